// SPDX-License-Identifier: Apache-2.0

package scenario_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

func TestClusterBootstrapsAndSurvivesANodeOutage(t *testing.T) {
	s := suite.New(t) // creates a namespace and starts checking invariants
	t.Parallel()

	var machines []clusterv1.Machine

	s.Step("create the cluster", func() {
		s.Create(
			builder.Cluster(scenario.Cluster).Light(), // without Light: real etcd members and API servers
			builder.ControlPlaneMachine(scenario.Cluster, "cp1"),
			builder.ControlPlaneMachine(scenario.Cluster, "cp2").Sim(infrav1.SimMachineSpec{Image: "ghcr.io/siderolabs/installer:v1.14.0"}),
			builder.Workers(scenario.Cluster, "workers", 2), // a MachineDeployment
		)
		machines = s.Machines(4) // waits until all have an address
	})
	s.Step("bootstrap", func() {
		s.Bootstrap(machines) // with the talosconfig that Ichor keeps
		s.Voters(machines, 2)
	})
	s.Step("break cp2 for a while", func() {
		cp2 := s.Node("cp2") // the simulated node behind a SimMachine
		object := &infrav1.SimMachine{}
		s.Patch(object, "cp2", func() { object.Spec.Faults.Unreachable = true }) // as kubectl does it
		s.Eventually(func() bool { return cp2.Faults().Unreachable }).Should(BeTrue())
		s.Patch(object, "cp2", func() { object.Spec.Faults.Unreachable = false })
		s.Eventually(func() bool { return cp2.Faults().Unreachable }).Should(BeFalse())
	})
	s.Steady()        // no manager writes anything
	s.DeleteCluster() // verifies that nothing is left
}

func TestReadmeScenariosMatchTheTests(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("..", "README.md"))
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	own, err := os.ReadFile("readme_test.go")
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	example := regexp.MustCompile(`(?ms)^func TestClusterBootstrapsAndSurvivesANodeOutage.*?^}$`).FindString(string(own))
	NewWithT(t).Expect(string(page)).To(ContainSubstring("```go\n" + example + "\n```"))
}
