// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"regexp"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	"github.com/maesh-dev/ichor/test/framework/builder"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/tools"
)

func TestNewClusterIsHealthyInClusterctlDescribe(t *testing.T) {
	tier.OnlyLong(t) // CI has TestMovePreservesSecretsAndRestoresStatus, and the failure domains in TestDeletedAndDeadMachinesAreReplaced.
	tier.OnlyReal(t)

	s := parallel(t)

	s.Step("create the cluster", func() {
		s.Create(
			builder.Cluster("c").On(builder.Sim{Fidelity: infrav1.FidelityInMemory, FailureDomains: domains}).ControlPlane(builder.ControlPlane("c", "cp", 3)),
			builder.Workers("c", "workers", 1),
		)
		s.spread(s.settled(3))
		s.available()
	})
	s.describesGreen()
	s.DeleteCluster()
}

// domains lists three control-plane failure domains, and one that is not for the control plane and sorts first by name.
var domains = []clusterv1.FailureDomain{
	{Name: "a", ControlPlane: new(false)}, {Name: "b", ControlPlane: new(true)}, {Name: "c", ControlPlane: new(true)}, {Name: "d", ControlPlane: new(true)},
}

// spread checks that no two Machines share a failure domain, if there are enough domains.
func (s *scenario) spread(list []clusterv1.Machine) {
	s.t.Helper()

	used := map[string]bool{}
	for i := range list {
		used[list[i].Spec.FailureDomain] = true
	}

	s.Expect(used).To(HaveLen(len(list)))
	s.Expect(used).NotTo(Or(HaveKey("a"), HaveKey("")))
}

// available waits until Cluster API reports the Cluster and all its parts as available, and nothing changes any more.
func (s *scenario) available() {
	s.t.Helper()

	s.Eventually(func(g Gomega) {
		cluster := &clusterv1.Cluster{}
		g.Expect(s.Client.Get(s.Ctx, s.Key("c"), cluster)).To(Succeed())

		for _, condition := range []string{
			clusterv1.ClusterAvailableCondition, clusterv1.ClusterControlPlaneAvailableCondition, clusterv1.ClusterControlPlaneInitializedCondition,
			clusterv1.ClusterControlPlaneMachinesReadyCondition, clusterv1.ClusterControlPlaneMachinesUpToDateCondition,
			clusterv1.ClusterWorkersAvailableCondition, clusterv1.ClusterWorkerMachinesReadyCondition, clusterv1.ClusterWorkerMachinesUpToDateCondition,
			clusterv1.ClusterInfrastructureReadyCondition, clusterv1.ClusterRemoteConnectionProbeCondition,
		} {
			g.Expect(conditions.IsTrue(cluster, condition)).To(BeTrue(), "%s: %s", condition, play.Describe(cluster))
		}

		for _, condition := range []string{
			clusterv1.ClusterRollingOutCondition, clusterv1.ClusterScalingUpCondition, clusterv1.ClusterScalingDownCondition,
			clusterv1.ClusterRemediatingCondition, clusterv1.ClusterDeletingCondition, clusterv1.PausedCondition,
		} {
			g.Expect(conditions.IsFalse(cluster, condition)).To(BeTrue(), "%s: %s", condition, play.Describe(cluster))
		}
	}).Should(Succeed())
}

// wanted lists the condition types for which False is the healthy status.
var wanted = []string{
	clusterv1.PausedCondition, clusterv1.DeletingCondition, clusterv1.ScalingUpCondition, clusterv1.ScalingDownCondition,
	clusterv1.RollingOutCondition, clusterv1.RemediatingCondition, clusterv1.MachineUpdatingCondition,
}

// describesGreen checks that clusterctl describe shows the control plane, its machines and the workers, with no unknown
// or wrongly false condition.
func (s *scenario) describesGreen() {
	s.t.Helper()

	s.Eventually(func(g Gomega) {
		text := s.describes()

		for _, object := range []string{"Cluster /c", "SimCluster /c", "TalosControlPlane /cp", "MachineDeployment /workers", "Machine /cp-", "TalosConfig /cp-", "Machine /workers-"} {
			kind, name, _ := strings.Cut(object, " ")
			g.Expect(text).To(MatchRegexp(kind + " " + s.Namespace + name + `.* True `))
		}

		for line := range strings.Lines(s.describes("--show-conditions", "all")) {
			if bad := status.FindStringSubmatch(line); bad != nil {
				g.Expect(bad[2]).NotTo(Equal("Unknown"), text)
				g.Expect(wanted).To(ContainElement(bad[1]), "%s\n%s", line, text)
			}
		}
	}).Should(Succeed())
}

// status matches a False or Unknown condition in the output of clusterctl describe, and captures its type and status.
var status = regexp.MustCompile(`(\w+):?\s+(False|Unknown)\b`)

func (s *scenario) describes(arguments ...string) string {
	s.t.Helper()

	arguments = append([]string{
		"describe", "cluster", "c", "--namespace", s.Namespace, "--kubeconfig", s.KubeconfigPath(), "--grouping=false", "--color=false", "--echo",
	}, arguments...)
	command, err := tools.ClusterctlCommand(s.Ctx, s.t.TempDir(), arguments...)
	s.Expect(err).NotTo(HaveOccurred())

	output, err := command.Output()
	s.Expect(err).NotTo(HaveOccurred())
	s.t.Logf("clusterctl %s\n%s", strings.Join(arguments, " "), output)

	return string(output)
}
