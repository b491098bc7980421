// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func TestFailedPullInstallOrBootStopsTheTalosUpgrade(t *testing.T) {
	c := parallel(t, shape{workers: 2})
	c.first("w1")

	c.Step("the pull fails", func() {
		c.Node("w1").SetFaults(talossim.Faults{ImageMissing: "v1.14.0", InstallExitCode: 1})
		c.setTarget(nodeops.System{Version: "v1.14.0"}, c.workers...)
		c.reports(controlplanev1.OperationPostponedReason, "failed to pull", "check that the image exists")
		c.Expect(c.cordoned("w1")).To(BeFalse())
	})
	c.Step("the install fails", func() {
		c.upgradeWorkers()
		c.reports(controlplanev1.OperationFailedReason, "exited with code 1", "clusterctl ichor retry w1")
		c.Expect(c.cordoned("w1")).To(BeFalse())
		c.Expect(c.changes()).To(BeEmpty())
	})
	c.Step("the node rolls back", func() {
		c.retry("w1", talossim.Faults{BootFails: ":" + talos114})
		c.reports(controlplanev1.OperationFailedReason, "rolled back to Talos v1.13.9", "clusterctl ichor retry w1")
		c.Steady()
		c.Expect(c.changes()).To(Equal([]string{"w1 Reboot"}))
		c.Expect(c.installs("w2")).To(BeZero())
	})
	c.Step("a retry succeeds", func() {
		c.retry("w1", talossim.Faults{})
		c.upgraded(talos114, c.workers...)
	})
	c.Step("an administrator boots the old image", func() {
		talosctl, err := stage.Talos(c.Ctx, c.Client, c.Key(scenario.Cluster), c.Node("w2").Address())
		c.Expect(err).NotTo(HaveOccurred())
		c.Expect(talosctl.Rollback(c.Ctx)).To(Succeed())
		c.Expect(talosctl.Close()).To(Succeed())
		c.reports(controlplanev1.OperationFailedReason, "Machine w2", "now runs v1.13.9")
		c.Steady()
		c.Expect(c.installs("w2")).To(Equal(1))
	})
}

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

func TestAbortEndsARunningInstall(t *testing.T) {
	c := parallel(t, shape{workers: 2})
	c.first("w1")

	c.Node("w1").SetFaults(talossim.Faults{InstallHeld: true})
	c.upgradeWorkers()
	c.atStep("w1", nodeops.StepInstall)
	c.edit("w1", func(meta *metav1.ObjectMeta) {
		metav1.SetMetaDataAnnotation(meta, controlplanev1.AbortOperationAnnotation, "")
	})

	c.reports(controlplanev1.OperationFailedReason, "aborted at step Install", "The rollout is stopped")
	c.Expect(c.cordoned("w1")).To(BeFalse())
	c.Expect(c.machine("w1").Annotations).NotTo(HaveKey(controlplanev1.AbortOperationAnnotation))
	c.Expect(c.changes()).To(BeEmpty())

	c.retry("w1", talossim.Faults{})
	c.upgraded(talos114, c.workers...)
}

func TestUnreadableMachineDoesNotBlockUpgradingOtherMachines(t *testing.T) {
	c := parallel(t, shape{workers: 2})
	c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.MaxUnavailableWorkers = new(intstr.FromInt32(2)) })

	c.Delete(&bootstrapv1.TalosConfig{}, c.machine("w1").Spec.Bootstrap.ConfigRef.Name)
	c.reports(controlplanev1.NodesUnknownReason, "Machine w1", "TalosConfig")

	c.upgradeWorkers()
	c.eventually(func(g Gomega) { g.Expect(c.Node("w2").Version()).To(Equal(talos114)) })
	c.reports(controlplanev1.NodesUnknownReason, "Machine w1", "TalosConfig")
	c.Expect(c.installs("w1")).To(BeZero())
}

func TestRebootHangsAreReportedAndTheUpgradeResumes(t *testing.T) {
	c := parallel(t, shape{workers: 2})
	c.first("w1")

	c.Node("w1").SetFaults(talossim.Faults{RebootHangs: true})
	c.upgradeWorkers()
	c.reports(controlplanev1.OperationStuckReason, "the reboot still hangs", "power-cycle")
	c.Expect(c.changes()).To(Equal([]string{"w1 Reboot"}))

	c.Node("w1").SetFaults(talossim.Faults{})
	c.upgraded(talos114, c.workers...)
	c.Expect(c.installs("w1")).To(Equal(1))
}

func TestCanaryNeverBecomingReadyStopsTheRollout(t *testing.T) {
	c := parallel(t, shape{workers: 3})
	c.configure(func(spec *controlplanev1.NodeOperationsSpec) {
		spec.Order.Canary, spec.MaxUnavailableWorkers = controlplanev1.CanaryPerPool, new(intstr.FromString("100%"))
	})

	for _, name := range c.workers {
		c.Node(name).SetFaults(talossim.Faults{NeverReady: ":" + talos114})
	}

	c.upgradeWorkers()
	c.reports(controlplanev1.OperationFailedReason, "was not ready on Talos v1.14.1 and was rolled back", "change the target")
	c.Steady()
	c.Expect(c.changes()).To(HaveExactElements(HaveSuffix(" Reboot"), HaveSuffix(" Rollback")))

	c.setVersion(talos113)
	c.upgraded(talos113, c.workers...)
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

func TestNoRollbackAfterEtcdUpgradedItsStorageVersion(t *testing.T) {
	c := parallel(t, shape{})
	c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.AllowDowntime = new(true) })

	c.Node(c.controlPlanes[0]).SetFaults(talossim.Faults{NeverReady: ":" + talos114})
	c.setVersion(talos114)
	c.reports(controlplanev1.OperationStuckReason, "not rolled back", "etcd's storage version")
	c.Expect(c.changes()).To(Equal(each(c.controlPlanes, "Reboot")))
}
