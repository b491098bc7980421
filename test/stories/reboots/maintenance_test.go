// SPDX-License-Identifier: Apache-2.0

package reboots_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	drain    = controlplanev1.DrainMaintenance
	powerOff = controlplanev1.PowerOffMaintenance

	inMaintenance = controlplanev1.InMaintenanceReason
)

func talosNode(c *bubble.Cluster, name string) *controlplanev1.TalosNode {
	return bubble.Get(c, name, &controlplanev1.TalosNode{})
}

func TestMaintenance(t *testing.T) {
	bubble.Tell(t, map[string]bubble.Story{
		"maintenance-of-a-worker": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
			c.StartMaintenance("w1", powerOff, time.Hour)
			c.Reports(inMaintenance, "Machine w1 is in maintenance: new memory: the node is off", "maintenance end w1")
			c.Expect(c.Node("w1").State()).To(Equal(talossim.NodeOff))
			c.Expect(c.Machine("w1").Annotations).To(HaveKey(clusterv1.MachineSkipRemediationAnnotation))
			c.Expect(conditions.GetReason(talosNode(c, "w1"), controlplanev1.TalosNodeHealthyCondition)).To(Equal(inMaintenance))

			c.RequestReboot("w2")
			c.StaysPut()
			c.Expect(talosNode(c, "w2").Status.Message).To(ContainSubstring("(maxUnavailableWorkers is 1); in maintenance: w1"))

			c.SwitchOn("w1")
			c.Reports(inMaintenance, "the node is drained, and runs")
			c.StaysPut()
			c.EndMaintenance("w1")
			c.Converge()

			c.Expect(c.History()[0]).To(And(
				HaveField("Kind", "Maintenance"), HaveField("Cause", "new memory"), HaveField("RequestedBy", bubble.Operator),
				HaveField("Result", nodeops.OutcomeSucceeded), HaveField("DownSeconds", BeNumerically(">", 120)), HaveField("BlockedBy", BeEmpty())))
		}),

		"maintenance-outlasts-its-time-and-its-talosnode": bubble.OneWorker.Story(func(c *bubble.Cluster) {
			c.StartMaintenance("w1", drain, time.Minute)
			c.Reports(controlplanev1.MaintenanceOverdueReason, "the maintenance was to end at")

			bubble.Must(c.API.Delete(c.Ctx, talosNode(c, "w1")))
			c.RunFor(time.Minute)
			c.Expect(c.Cordoned("w1")).To(BeTrue())
			c.Expect(talosNode(c, "w1").Spec.Maintenance.Reason).To(Equal("new memory"))

			c.StartMaintenance("w1", drain, time.Hour)
			c.Reports(inMaintenance)
			c.EndMaintenance("w1")
		}),

		"maintenance-ends-before-the-node-is-on": bubble.OneWorker.Story(func(c *bubble.Cluster) {
			c.StartMaintenance("w1", powerOff, time.Hour)
			c.Reports(inMaintenance)
			c.EndMaintenance("w1")
			c.Reports(bubble.Stuck, "unreachable")
			c.Expect(c.Machine("w1").Annotations).To(HaveKey(clusterv1.MachineSkipRemediationAnnotation))
			c.SwitchOn("w1")
		}),

		"maintenance-of-a-node-that-is-down": bubble.OneWorker.Story(func(c *bubble.Cluster) {
			c.Node("w1").PowerOff()
			c.Reports(controlplanev1.NodesUnknownReason)
			c.StartMaintenance("w1", drain, time.Hour)
			c.Reports(controlplanev1.NodesUnknownReason, "nothing replaces the Machine")
			c.Expect(c.Machine("w1").Annotations).To(HaveKey(clusterv1.MachineSkipRemediationAnnotation))
			c.SwitchOn("w1")
			c.Reports(inMaintenance)
			c.EndMaintenance("w1")
		}),
	})
}

func TestMaintenanceTakesOneControlPlaneNodeOutAtATime(t *testing.T) {
	bubble.ThreeControlPlanes.Run(t, func(c *bubble.Cluster) {
		first, second := "cp1", "cp2"
		if c.Node(second).HoldsVIP() {
			first, second = second, first
		}

		c.StartMaintenance(first, drain, time.Hour)
		c.Reports(inMaintenance)
		c.Expect(c.Node(first).HoldsVIP()).To(BeFalse())

		c.StartMaintenance(second, powerOff, time.Hour)
		c.StaysPut()
		c.Expect(talosNode(c, second).Status.Message).To(ContainSubstring("control-plane Machine " + first + " is in maintenance"))

		// A maintenance must not hide an outage.
		c.Network.EndpointDown.Store(true)
		c.RunUntil("the outage is reported", func() bool { return c.Plan().EndpointDown != "" })
		c.Network.EndpointDown.Store(false)

		c.EndMaintenance(first)
		c.Reports(inMaintenance, second, "off")
		c.SwitchOn(second)
		c.EndMaintenance(second)
		c.Converge()
	})
}

func TestMaintenanceOnAProviderThatSwitchesMachinesOnIsRefused(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		c.EditMachines("w1", func(m *clusterv1.Machine) { m.Spec.InfrastructureRef.Kind = "Metal3Machine" })
		c.StartMaintenance("w1", powerOff, time.Hour)
		c.Reports(controlplanev1.PowerOffUnsupportedReason, "spec.online", "without powering off")
		c.Expect(c.Cordoned("w1")).To(BeFalse())

		c.StartMaintenance("w1", drain, time.Hour)
		c.Reports(inMaintenance)
		c.EndMaintenance("w1")
		c.Converge()
	})
}

func longhornState(c *bubble.Cluster, sim bubble.LonghornSim) *model.State {
	return nodeopstest.Must(sim.State(c.Ctx))
}

func expectOwnWaits(c *bubble.Cluster, sim bubble.LonghornSim) {
	c.T.Helper()

	state := longhornState(c, sim)
	c.Expect(state.Settings).To(HaveKeyWithValue(model.SettingReplenishmentWait, "60"))
	c.Expect(state.Volumes).To(HaveEach(And(HaveField("Spec.StaleReplicaTimeout", 2880), HaveField("Annotations", BeEmpty()))))
}

func withLonghorn(c *bubble.Cluster) bubble.LonghornSim {
	c.LonghornSettings = map[string]string{model.SettingReplenishmentWait: "60"}

	return c.InstallLonghorn("cp1", []string{"w1", "w2", "cp1"})
}

func TestMaintenancePausesRebuildsUntilTheyAreNeeded(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		duration time.Duration
		then     func(*bubble.Cluster)
		cause    string
	}{
		"another node fails": {time.Hour, func(c *bubble.Cluster) { c.Node("w2").PowerOff() }, "has lost its replica on node w2"},
		"it is overdue":      {3 * time.Minute, func(*bubble.Cluster) {}, "the maintenance is overdue"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Shape{Workers: 3}.Run(t, func(c *bubble.Cluster) {
				sim := withLonghorn(c)

				c.StartMaintenance("w1", powerOff, test.duration)
				c.Reports(inMaintenance, "Longhorn volumes have one replica fewer: data-0", "Rebuilds are paused")
				c.RunFor(2 * time.Minute)
				c.Expect(longhornState(c, sim).Replicas).To(HaveLen(3))

				test.then(c)
				c.RunUntil("the spare node has a copy", func() bool {
					rebuilt, _ := ContainElement(HaveField("Spec.NodeID", "w3")).Match(longhornState(c, sim).Replicas)

					return rebuilt
				})
				c.RunFor(time.Minute)
				c.Expect(talosNode(c, "w1").Status.Message).To(ContainSubstring(test.cause))
				expectOwnWaits(c, sim)

				c.SwitchOn("w")
				c.EndMaintenance("w1")
				c.Converge()
				c.RunFor(3 * time.Minute)
				expectOwnWaits(c, sim)
			})
		})
	}
}

var maintenanceSteps = []nodeops.Step{
	nodeops.StepPrepare, nodeops.StepDrain, nodeops.StepStopStorage, nodeops.StepPowerOff, nodeops.StepOutOfService,
	nodeops.StepVerify, nodeops.StepRestore, nodeops.StepHeal,
}

func TestMaintenanceFinishesAfterTheManagerIsKilledAtEachStep(t *testing.T) {
	bubble.Shape{Workers: 3}.Run(t, func(c *bubble.Cluster) {
		sim := withLonghorn(c)
		c.StartMaintenance("w1", powerOff, time.Hour)

		for _, step := range maintenanceSteps {
			c.RunTo("w1", step)
			c.RestartManagerAfter(bubble.Tick)

			if step == nodeops.StepOutOfService {
				c.RunFor(2 * time.Minute)
				c.Expect(c.Node("w1").State()).To(Equal(talossim.NodeOff))
				c.SwitchOn("w1")
				c.EndMaintenance("w1")
			}
		}

		c.Converge()
		expectOwnWaits(c, sim)
		c.Expect(longhornState(c, sim).Replicas).NotTo(ContainElement(HaveField("Spec.NodeID", "w3")))
	})
}

func TestMaintenanceThatIsCanceledAtEachStepLeavesNothingBehind(t *testing.T) {
	bubble.Shape{Workers: 3}.Run(t, func(c *bubble.Cluster) {
		sim := withLonghorn(c)

		for _, step := range maintenanceSteps[:5] { // the others follow its end
			c.StartMaintenance("w1", powerOff, time.Hour)
			c.RunTo("w1", step)
			c.EndMaintenance("w1")
			c.RunFor(3 * bubble.Tick)
			c.Expect(c.Node("w1").State() == talossim.NodeOff).To(Equal(step == nodeops.StepPowerOff || step == nodeops.StepOutOfService), string(step))
			c.SwitchOn("w1")
			c.Converge()

			expectOwnWaits(c, sim)
			c.Expect(c.Machine("w1").Annotations).NotTo(Or(HaveKey(clusterv1.MachineSkipRemediationAnnotation), HaveKey(controlplanev1.AfterRebootHookAnnotation)))
		}

		c.Expect(longhornState(c, sim).Replicas).NotTo(ContainElement(HaveField("Spec.NodeID", "w3")))
	})
}
