// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/util/intstr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// A MachineDeployment's Kubernetes version is raised while Ichor may only report changes. The in-place update of the
// first worker must wait with a message, instead of changing the node or letting Cluster API replace it. The user can
// revert it, or allow changes to let it finish.
func TestWorkerUpdateThatIsOnlyReportedWaitsAndCanBeReverted(t *testing.T) {
	const olderKubernetes = "v1.35.0"

	created := suite.New(t)
	s := create(created, shape{controlPlanes: 1, full: true, talos: talos113})
	sim := builder.Sim{Fidelity: infrav1.FidelityFull, MachineSpec: infrav1.SimMachineSpec{Image: "ghcr.io/siderolabs/installer:" + talos113}}

	created.Create(builder.Workers(scenario.Cluster, "pool", 2).On(sim).With(func(d *clusterv1.MachineDeployment) {
		strategy := &d.Spec.Rollout.Strategy
		strategy.Type = clusterv1.RollingUpdateMachineDeploymentStrategyType
		strategy.RollingUpdate.MaxSurge = new(intstr.FromInt32(0))
		strategy.RollingUpdate.MaxUnavailable = new(intstr.FromInt32(1))
		d.Spec.Template.Spec.Version = olderKubernetes
	}))

	s.workers = 2
	c := await(t, created, s)
	pool := &clusterv1.MachineDeployment{}
	c.awaitExtension()

	setVersion := func(version string) { c.Patch(pool, "pool", func() { pool.Spec.Template.Spec.Version = version }) }
	upgradeWaits := func() {
		setVersion(kubernetesVersion)
		c.reports(controlplanev1.PlanOnlyReason)
		c.eventually(func(g Gomega) {
			var messages []string
			for _, name := range c.workers {
				messages = append(messages, conditions.GetMessage(c.machine(name), clusterv1.MachineUpdatingCondition))
			}

			g.Expect(messages).To(ConsistOf(BeEmpty(), ContainSubstring("only report the changes")))
		})
	}

	c.Step("an upgrade waits under PlanOnly", func() {
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Mode = controlplanev1.PlanOnlyMode })
		upgradeWaits()
	})
	c.Step("reverting it ends the rollout", func() {
		setVersion(olderKubernetes)
		c.eventually(func(g Gomega) { g.Expect(c.runKubernetes(olderKubernetes, c.workers...)).To(BeTrue()) })
	})
	c.Step("it also waits under Report", func() {
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) {
			spec.Mode = ""
			spec.ConfigChanges = controlplanev1.ReportConfigChanges
		})
		upgradeWaits()
		c.Expect(c.changes()).To(BeEmpty())
	})
	c.Step("the same Machines get it afterwards", func() {
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.ConfigChanges = "" })
		c.eventually(func(g Gomega) { g.Expect(c.runKubernetes(kubernetesVersion, c.workers...)).To(BeTrue()) })
		c.Machines(3)
	})
}
