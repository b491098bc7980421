// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// The MachineHealthCheck would remediate the node after one second if the upgrade did not suspend remediation.
func TestNodeNeverReturnsFromRebootAndBlocksTheUpgradeUntilDeleted(t *testing.T) {
	c := parallel(t, shape{workers: 2})
	c.first("w1")

	check := builder.HealthCheck(scenario.Cluster, "impatient")
	check[0].(*clusterv1.MachineHealthCheck).Spec.Selector = *named("w1")
	c.Create(check)

	c.Node("w1").SetFaults(talossim.Faults{BootHangs: ":" + talos114})
	c.upgradeWorkers()
	c.reports(controlplanev1.OperationStuckReason, "has not returned", "delete the Machine")
	c.eventually(func(g Gomega) {
		g.Expect(conditions.IsTrue(c.machine("w1"), clusterv1.MachineNodeReadyCondition)).To(BeFalse())
	})
	c.Steady()
	c.Expect(conditions.Has(c.machine("w1"), clusterv1.MachineOwnerRemediatedCondition)).To(BeFalse())
	c.Expect(c.changes()).To(Equal([]string{"w1 Reboot"}))

	c.Delete(&clusterv1.Machine{}, "w1")
	c.workers = []string{"w2"}
	c.upgraded(talos114, "w2")
}

func TestMachineDeletedMidwayDoesNotBlockTheUpgrade(t *testing.T) {
	c := parallel(t, shape{workers: 2})
	c.first("w1")

	c.Node("w1").SetFaults(talossim.Faults{InstallHeld: true})
	c.upgradeWorkers()
	c.atStep("w1", nodeops.StepInstall)
	c.Delete(&clusterv1.Machine{}, "w1")
	c.workers = []string{"w2"}
	c.upgraded(talos114, "w2")
	c.Expect(c.changes()).To(Equal([]string{"w2 Reboot"}))
}

func TestRevertedSchematicRollsBackANodeThatNeverBecameReady(t *testing.T) {
	c := parallel(t, shape{workers: 1})
	c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.ReadyTimeoutSeconds = 3600 })

	c.Node("w1").SetFaults(talossim.Faults{NeverReady: schematic})
	c.setTarget(nodeops.System{Schematic: schematic}, "w1")
	c.reports(controlplanev1.PlanOperationRunningReason, "waiting for the node to become ready")

	c.setVersion(talos113)
	c.upgraded(talos113, "w1")
	c.Expect(c.changes()).To(Equal([]string{"w1 Reboot", "w1 Rollback"}))
}
