// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"encoding/json"
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func TestTalosIsUpgradedInPlaceAndADowngradeIsRefused(t *testing.T) {
	tier.OnlyLong(t) // CI has TestTalosIsUpgradedByOneMinorAtATimeAndNeverDowngraded and TestLegacyUpgradeKeepsQuorum.

	c := parallel(t, shape{controlPlanes: 3, workers: 2, talos: talos112})

	c.Step("skip a minor version", func() {
		c.setVersion(talos114)
		c.reports(controlplanev1.UpgradeUnsupportedReason, "first upgrade to the latest patch release of v1.13")
		c.Plans(controlplanev1.UpgradeUnsupportedReason)
	})

	for _, step := range []struct{ version, call string }{{talos113, "Upgrade"}, {talos114, "Reboot"}} {
		c.Step("upgrade to "+step.version, func() {
			c.setVersion(step.version)
			c.upgraded(step.version, c.all()...)

			calls := c.changes()
			c.Expect(calls).To(ConsistOf(each(c.all(), step.call)))
			c.Expect(calls[:3]).To(ConsistOf(each(c.controlPlanes, step.call)), "the control plane goes first")
		})
	}

	c.Step("report the result", func() {
		c.eventually(func(g Gomega) {
			g.Expect(c.ControlPlane().Status.Nodes).To(Equal(controlplanev1.NodesStatus{TalosVersion: talos114, Progress: "5/5"}))
		})
		c.Steady()
	})
	c.Step("downgrade", func() {
		c.setVersion(talos113)
		c.reports(controlplanev1.UpgradeUnsupportedReason, "is a downgrade", "set the version to")
		c.Expect(c.changes()).To(BeEmpty())
	})
}

// A cluster from an Ichor release without node operations has neither the annotation that activates them nor a record
// of its running configs. An upgrade must then only be shown in the plan. It starts once operations are activated, the
// mode is Automatic and the Machine is unlocked.
func TestExistingClusterIsNotUpgradedUntilOperationsAreActivated(t *testing.T) {
	c := parallel(t, shape{workers: 1})
	tcp := &controlplanev1.TalosControlPlane{}

	c.Patch(tcp, "cp", func() { delete(tcp.Annotations, controlplanev1.NodeOperationsAnnotation) })
	c.reports(controlplanev1.PlanUpToDateReason, "not activated")
	c.edit("w1", func(meta *metav1.ObjectMeta) {
		meta.Annotations = nil
		meta.Labels[controlplanev1.LockLabel] = ""
	})
	c.upgradeWorkers()
	c.reports(controlplanev1.NodeOperationsDisabledReason, "upgrade Talos from v1.13.9 to v1.14.1 on Machine w1", "clusterctl ichor enable-operations")
	c.Plans(controlplanev1.NodeOperationsDisabledReason)
	c.Steady()

	// The plan command prints the stored plan, as JSON and as a table.
	var plan schedule.Plan

	stored := c.plan()
	stored.Settings = "" // only the managers read these
	stored.Runs = nil

	c.Expect(json.Unmarshal([]byte(c.run("plan", "-o", "json")), &plan)).To(Succeed())
	c.Expect(plan).To(Equal(stored))
	c.Expect(c.run("plan", "--cluster", scenario.Cluster)).To(MatchRegexp(`(?s)w1: node operations are not activated.*STEP\nw1 +\S+ +v1.13.9 +v1.14.1 +Upgrade +-\n`))

	// After the activation, PlanOnly and then the lock still block the upgrade.
	c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Mode = controlplanev1.PlanOnlyMode })
	c.Patch(tcp, "cp", func() {
		tcp.Annotations[controlplanev1.NodeOperationsAnnotation] = controlplanev1.NodeOperationsEnabledValue
	})
	c.reports(controlplanev1.PlanOnlyReason)
	c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Mode = controlplanev1.AutomaticMode })
	c.reports(controlplanev1.MachineLockedReason, controlplanev1.LockLabel)
	c.Expect(c.changes()).To(BeEmpty())
	c.Expect(c.installs("w1")).To(BeZero())

	c.edit("w1", func(meta *metav1.ObjectMeta) { delete(meta.Labels, controlplanev1.LockLabel) })
	c.upgraded(talos114, "w1")

	// The plan also reports a paused Cluster.
	object := c.object()
	c.Patch(object, scenario.Cluster, func() { object.Spec.Paused = new(true) })
	c.Plans(controlplanev1.PlanPausedReason)
	c.Expect(c.run("plan")).To(ContainSubstring("unpause it to continue"))
	c.Patch(object, scenario.Cluster, func() { object.Spec.Paused = nil })
}

// The Cluster is paused while w1 installs v1.14.0, and its target then changes to a later release. The node must not
// reboot during the pause. Afterward it boots the image that is already installed, and only then installs the new one.
func TestUpgradeRespectsAPauseAndAChangedTargetVersion(t *testing.T) {
	tier.OnlyLong(t) // CI has TestInstalledImageBootsBeforeATargetThatWasSetDuringAPause.

	c := parallel(t, shape{workers: 1})
	object := &clusterv1.Cluster{}

	c.Node("w1").SetFaults(talossim.Faults{InstallHeld: true})
	c.setTarget(nodeops.System{Version: "v1.14.0"}, "w1")
	c.atStep("w1", nodeops.StepInstall)

	c.Patch(object, scenario.Cluster, func() { object.Spec.Paused = new(true) })
	c.Plans(controlplanev1.PlanPausedReason)
	c.upgradeWorkers()
	c.Node("w1").SetFaults(talossim.Faults{})
	c.atStep("w1", nodeops.StepRecheck)
	c.Steady()
	c.Expect(c.changes()).To(BeEmpty())
	c.Expect(c.run("plan")).To(ContainSubstring("unpause it to continue"))

	c.Patch(object, scenario.Cluster, func() { object.Spec.Paused = nil })
	c.upgraded(talos114, "w1")
	c.Expect(c.changes()).To(Equal([]string{"w1 Reboot", "w1 Reboot"}), "the installed image boots before the next is installed")
	c.Expect(c.installs("w1")).To(Equal(2))
}
