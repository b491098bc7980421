// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// A worker is lost in the middle of an upgrade path. After the user sets the control plane's version back, deleting
// that Machine must yield a replacement.
func TestWorkerThatIsLostDuringAnUpgradePathCanBeReplaced(t *testing.T) {
	t.Parallel()

	c, lost := loseWorkerDuringUpgradePath(t)
	tcp := &controlplanev1.TalosControlPlane{}

	c.Patch(tcp, "cp", func() { tcp.Spec.Version = kubernetesVersion })
	c.deleteAndAwaitReplacement(lost)
}

// A worker is lost when an upgrade path begins, and the only control-plane node then waits for allowDowntime. Although
// Cluster API creates no workers during an upgrade, deleting that Machine must yield a replacement while the control
// plane keeps its version.
func TestLostWorkerIsReplacedWhileAnUpgradePathWaitsForTheUser(t *testing.T) {
	t.Parallel()

	c, lost := loseWorkerDuringUpgradePath(t)

	c.deleteAndAwaitReplacement(lost)
	c.Expect(scenario.Get(c, "cp", &controlplanev1.TalosControlPlane{}).Status.Version).To(Equal(kubernetesVersion))
}

func loseWorkerDuringUpgradePath(t *testing.T) (*cluster, string) {
	t.Helper()

	created := suite.New(t)
	s := create(created, shape{})
	sim := builder.Sim{Fidelity: infrav1.FidelityInMemory, MachineSpec: infrav1.SimMachineSpec{Image: "ghcr.io/siderolabs/installer:" + talos113}}
	created.Create(builder.Workers(scenario.Cluster, "pool", 1).On(sim).With(func(d *clusterv1.MachineDeployment) { d.Spec.Template.Spec.Version = kubernetesVersion }))

	s.workers++
	c := await(t, created, s)
	tcp := &controlplanev1.TalosControlPlane{}
	lost := c.workers[0]

	c.Step("the plan names the exit", func() {
		c.Power(lost, "Off")
		c.setVersion(talos114)
		c.Patch(tcp, "cp", func() {
			tcp.Spec.Version = kubernetes137
			tcp.Spec.Rollout.Strategy.Type = controlplanev1.InPlaceRollout
			tcp.Spec.NodeOperations.UpgradePath.Mode = controlplanev1.StepwiseUpgradePath
		})
		c.eventually(func(g Gomega) {
			g.Expect(c.run("plan")).To(MatchRegexp("To replace %s now, .* to %s,", lost, kubernetesVersion))
		})
	})

	return c, lost
}

func (c *cluster) deleteAndAwaitReplacement(lost string) {
	c.Annotate(&clusterv1.Machine{}, lost, clusterv1.ExcludeNodeDrainingAnnotation, "")
	c.Delete(&clusterv1.Machine{}, lost)
	c.Gone(&clusterv1.Machine{}, lost)
	c.Expect(c.Machines(2)).NotTo(ContainElement(HaveField("Name", lost)))
}
