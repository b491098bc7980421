// SPDX-License-Identifier: Apache-2.0

// Package site extends a scenario with what a user of TalosHosts does: running the CLI and kubectl, and waiting for
// hosts and nodes. The helpers work on simulated and on real machines. Only tests may import the package.
package site

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/plantest"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/tools"
)

// Site is a scenario whose cluster runs on TalosHosts, with helpers for the steps that a user takes.
type Site struct {
	*scenario.Scenario

	T *testing.T

	described bool
}

// New starts a scenario. If it fails, it logs the state of its hosts and Machines.
func New(t *testing.T, suite *scenario.Suite) *Site {
	t.Helper()

	s := &Site{Scenario: suite.New(t), T: t}
	t.Cleanup(s.LogFailure)

	return s
}

// LogFailure logs the state of the hosts and Machines once, if the test has failed.
func (s *Site) LogFailure() {
	if s.T.Failed() && !s.described {
		s.described = true
		s.T.Log(s.describe())
	}
}

// CLI runs a command of clusterctl-ichor, and returns its output and exit code.
func CLI(args ...string) (string, int) {
	streams, _, out, messages := genericiooptions.NewTestIOStreams()
	exit := cli.Main(append([]string{"clusterctl-ichor"}, args...), "test", streams)

	return out.String() + messages.String(), exit
}

// Init runs clusterctl-ichor init for the scenario's Cluster, and returns the directory that holds the generated manifests.
func (s *Site) Init(args ...string) string {
	s.T.Helper()

	folder := s.T.TempDir()
	output, exit := CLI(append([]string{"init", scenario.Cluster, "-n", s.Namespace, "--output-dir", folder}, args...)...)
	s.Expect(exit).To(BeZero(), output)

	return folder
}

// Kubectl runs kubectl against the scenario's namespace, and returns its output.
func (s *Site) Kubectl(args ...string) string {
	s.T.Helper()

	kubectl, err := tools.Path(s.Ctx, tools.Kubectl)
	s.Expect(err).NotTo(HaveOccurred())

	args = append(args, "--kubeconfig", s.KubeconfigPath(), "--cache-dir", s.T.TempDir(), "-n", s.Namespace)
	output, err := exec.CommandContext(s.Ctx, kubectl, args...).CombinedOutput()
	s.Expect(err).NotTo(HaveOccurred(), "%s", output)

	return string(output)
}

// Apply applies manifest files and folders with kubectl. In virtual time, where kubectl cannot run, it uses server-side apply.
func (s *Site) Apply(paths ...string) {
	s.T.Helper()

	if !tier.Virtual {
		s.Kubectl("apply", "--filename", strings.Join(paths, ","))

		return
	}

	for _, path := range paths {
		files, err := filepath.Glob(filepath.Join(path, "*.yaml"))
		s.Expect(err).NotTo(HaveOccurred())

		if len(files) > 0 {
			s.Apply(files...)

			continue
		}

		content, err := os.ReadFile(path)
		s.Expect(err).NotTo(HaveOccurred())

		objects, err := management.DecodeYAML(content)
		s.Expect(err).NotTo(HaveOccurred())

		for _, object := range objects {
			object.SetNamespace(s.Namespace)
			s.Expect(s.Client.Apply(s.Ctx, client.ApplyConfigurationFromUnstructured(object), client.FieldOwner("kubectl"), client.ForceOwnership)).To(Succeed())
		}
	}
}

// Host reads a TalosHost.
func (s *Site) Host(name string) *infrastructurev1.TalosHost {
	return scenario.Get(s, name, &infrastructurev1.TalosHost{})
}

// Hosts lists the TalosHosts.
func (s *Site) Hosts() []infrastructurev1.TalosHost {
	return scenario.List(s, &infrastructurev1.TalosHostList{}).Items
}

// HostIs waits until a TalosHost has the given phase, and its Ready condition has the reason and contains all the parts.
func (s *Site) HostIs(name string, phase infrastructurev1.HostPhase, reason string, parts ...string) {
	s.T.Helper()
	s.Eventually(func(g Gomega) {
		host := s.Host(name)
		message := conditions.GetMessage(host, infrastructurev1.ReadyCondition)

		g.Expect(string(host.Status.Phase)+" "+conditions.GetReason(host, infrastructurev1.ReadyCondition)).To(Equal(string(phase)+" "+reason), message)

		for _, part := range parts {
			g.Expect(message).To(ContainSubstring(part))
		}
	}).Should(Succeed())
}

// MachineOn returns the name of the Machine that holds a host.
func (s *Site) MachineOn(host string) string { return s.Host(host).Status.Claim.MachineName }

// Cluster returns a Cluster that has only the namespace and name of the scenario's.
func (s *Site) Cluster() *clusterv1.Cluster {
	return &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: scenario.Cluster}}
}

// Summary reads the summary of the node operations.
func (s *Site) Summary(g Gomega) schedule.Summary {
	summary, err := plantest.ReadSummary(s.Ctx, s.Client, s.Cluster())
	g.Expect(err).NotTo(HaveOccurred())

	return summary
}

// Leases reads the entries of the disruption lease, by Machine.
func (s *Site) Leases(g Gomega) map[string]disruption.Entry {
	lease, err := disruption.Read(s.Ctx, s.Client, s.Cluster())
	g.Expect(err).NotTo(HaveOccurred())

	return lease.Entries
}

// UpToDate waits until there are exactly count Machines, all with a ready Node and nothing to change.
func (s *Site) UpToDate(count int) {
	s.T.Helper()

	s.Eventually(func(g Gomega) {
		machines := &clusterv1.MachineList{}
		g.Expect(s.Client.List(s.Ctx, machines, client.InNamespace(s.Namespace))).To(Succeed())
		g.Expect(len(machines.Items)).To(Equal(count), "Machines")

		for _, machine := range machines.Items {
			g.Expect(conditions.IsTrue(&machine, clusterv1.MachineNodeReadyCondition) && machine.DeletionTimestamp.IsZero()).To(BeTrue(), machine.Name)
		}

		g.Expect(s.Summary(g)).To(And(HaveField("Total", count), HaveField("UpToDate", count)))
		g.Expect(s.Leases(g)).To(BeEmpty())
	}).Should(Succeed())
}

// Available waits until Cluster API reports the Cluster as Available.
func (s *Site) Available() {
	s.T.Helper()
	s.AwaitCondition(&clusterv1.Cluster{}, scenario.Cluster, clusterv1.ClusterAvailableCondition, metav1.ConditionTrue)
}

func (s *Site) describe() string {
	ctx := context.WithoutCancel(s.Ctx)
	hosts := &infrastructurev1.TalosHostList{}
	machines := &clusterv1.MachineList{}

	if err := errors.Join(s.Client.List(ctx, hosts, client.InNamespace(s.Namespace)), s.Client.List(ctx, machines, client.InNamespace(s.Namespace))); err != nil {
		return err.Error()
	}

	plan, _ := s.Ichor("plan")
	lines := []string{plan}

	for _, host := range hosts.Items {
		lines = append(lines, fmt.Sprintf("TalosHost %s: %s: %s", host.Name, host.Status.Phase, conditions.GetMessage(&host, infrastructurev1.ReadyCondition)))
	}

	for _, machine := range machines.Items {
		lines = append(lines, fmt.Sprintf("Machine %s: %s", machine.Name, conditions.GetMessage(&machine, clusterv1.MachineReadyCondition)))
	}

	return strings.Join(lines, "\n")
}
