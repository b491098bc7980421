// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"os"
	"regexp"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// addTemplateHealthCheck creates the MachineHealthCheck of a shipped template.
func (c *cluster) addTemplateHealthCheck() {
	template, err := os.ReadFile("../../../templates/cluster-template-proxmox.yaml")
	c.Expect(err).NotTo(HaveOccurred())

	document := regexp.MustCompile(`(?s)kind: MachineHealthCheck\n.*?(\n---|$)`).FindString(string(template))
	values := map[string]string{"CLUSTER_NAME": scenario.Cluster, "NAMESPACE": c.Namespace}

	check := &clusterv1.MachineHealthCheck{}
	c.Expect(yaml.Unmarshal([]byte(os.Expand(document, func(name string) string { return values[name] })), check)).To(Succeed())
	c.Create(builder.These{check})
	c.Watch.Pause(invariants.Disturbances)
}

func (c *cluster) mustRun(args ...string) string {
	c.t.Helper()

	output, status := c.Ichor(args...)
	c.Expect(status).To(BeZero(), output)

	return output
}

// keeps asserts that no Machine is replaced for a while.
func (c *cluster) keeps(machines []string, period time.Duration) {
	c.t.Helper()
	c.Consistently(c.undeleted, period, 10*time.Second).Should(ConsistOf(machines))
}

func replicaNames(c *cluster, sim *scenario.Longhorn) (names []string) {
	state, err := sim.State(c.Ctx)
	c.Expect(err).NotTo(HaveOccurred())

	for name := range state.Replicas {
		names = append(names, name)
	}

	return names
}

// Longhorn has a spare node, and would use it after ten minutes, as the health check would replace the Machine. The
// volume has the staleReplicaTimeout of Longhorn's StorageClass. Only the long tier waits until those times have passed.
func TestNodesInMaintenanceAreNeitherReplacedNorRebuilt(t *testing.T) {
	absence := tier.Pick(90*time.Second, 2*time.Hour)

	c := newCluster(t, shape{controlPlanes: 3})
	workers := c.deploy(1)
	sim := c.installLonghorn()
	c.addVolume(sim, "data", c.nodeName(c.controlPlanes[2]), c.nodeName(workers[0]), c.nodeName(c.controlPlanes[0]), c.nodeName(c.controlPlanes[2]))
	c.addTemplateHealthCheck()

	volume := &lh.Volume{ObjectMeta: metav1.ObjectMeta{Namespace: sim.Namespace(), Name: "data"}}
	c.Expect(sim.Client().Patch(c.Ctx, volume, client.RawPatch(types.MergePatchType, []byte(`{"spec": {"staleReplicaTimeout": 30}}`)))).To(Succeed())

	machines, replicas := c.undeleted(), replicaNames(c, sim)

	for _, name := range []string{workers[0], c.controlPlanes[0]} {
		c.mustRun("maintenance", "start", name, "--power-off", "--for", absence.String(), "--reason", "new memory")
		c.reports(controlplanev1.InMaintenanceReason, name, "new memory", "Rebuilds are paused")
		c.Expect(c.machine(name).Annotations).To(HaveKey(clusterv1.MachineSkipRemediationAnnotation))
		c.keeps(machines, absence-time.Minute)

		c.Expect(c.Node(name).State()).To(Equal(talossim.NodeOff))
		c.Expect(c.ControlPlane().Status.Plan.Reason).To(Equal(controlplanev1.InMaintenanceReason))

		if name == c.controlPlanes[0] {
			c.mustRun("maintenance", "start", c.controlPlanes[1])
			c.eventually(func(g Gomega) {
				g.Expect(c.run("plan")).To(MatchRegexp(`control-plane\s+Machine\s+%s\s+is\s+in\s+maintenance`, name))
			})
			c.Expect(c.cordoned(c.controlPlanes[1])).To(BeFalse())
			c.mustRun("maintenance", "end", c.controlPlanes[1])
		}

		c.Expect(c.Node(name).PowerOn(c.Ctx)).To(Succeed())
		c.mustRun("maintenance", "end", name)
		c.upToDate()
		c.intact(sim)
	}

	c.Expect(c.undeleted()).To(ConsistOf(machines))
	c.Expect(replicaNames(c, sim)).To(ConsistOf(replicas))
	c.Expect(sim.Client().Get(c.Ctx, client.ObjectKeyFromObject(volume), volume)).To(Succeed())
	c.Expect(volume.Spec.StaleReplicaTimeout).To(Equal(30))
	c.Expect(c.mustRun("history")).To(ContainSubstring("new memory"))
}

// The last member is later than the health check allows, while the others have a quorum.
func TestClusterThatIsOffIsReportedAsOffAndLosesNoMachine(t *testing.T) {
	c := newCluster(t, shape{controlPlanes: 3})
	c.deploy(1)
	c.addTemplateHealthCheck()
	c.Watch.Pause(invariants.Quorum)

	machines := c.undeleted()

	c.Expect(c.mustRun("shutdown", "--yes")).To(ContainSubstring("switches off the control plane"))
	c.Plans(controlplanev1.ShutDownReason, "switch its machines on")
	c.keeps(machines, tier.Pick(10*time.Second, 11*time.Minute))
	c.AwaitCondition(&controlplanev1.TalosControlPlane{}, c.ControlPlane().Name, clusterv1.AvailableCondition, metav1.ConditionFalse, "shut down")

	for _, name := range c.all()[1:] {
		c.Expect(c.Node(name).PowerOn(c.Ctx)).To(Succeed())
	}

	c.keeps(machines, 11*time.Minute)
	c.reports(controlplanev1.StartOverdueReason, "switch on Machine "+c.controlPlanes[0])
	c.Expect(c.Node(c.controlPlanes[0]).PowerOn(c.Ctx)).To(Succeed())

	c.upToDate()
	c.Expect(c.undeleted()).To(ConsistOf(machines))
	c.Expect(c.mustRun("history")).To(And(ContainSubstring("shut the cluster down"), ContainSubstring("return the cluster to service")))
}

// The topology controller must leave the requests alone, and the class' health check the Machines.
func TestClusterOfAClassIsMaintainedAndShutDown(t *testing.T) {
	c := clusterOfTheClass(t, controlplanev1.InPlaceRollout)
	c.Watch.Pause(invariants.Disturbances)
	c.Watch.Pause(invariants.Quorum)

	machines := c.undeleted()

	c.mustRun("maintenance", "start", c.workers[0], "--power-off")
	c.reports(controlplanev1.InMaintenanceReason)
	c.mustRun("shutdown", "--yes")
	c.Plans(controlplanev1.ShutDownReason, "switch its machines on")
	c.keeps(machines, 30*time.Second)

	for _, name := range c.all() {
		c.Expect(c.Node(name).PowerOn(c.Ctx)).To(Succeed())
	}

	c.mustRun("maintenance", "end", c.workers[0])
	c.upToDate()
	c.Expect(c.undeleted()).To(ConsistOf(machines))
}
