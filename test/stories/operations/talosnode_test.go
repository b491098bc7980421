// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
)

func talosNode(c *bubble.Cluster, name string) *controlplanev1.TalosNode {
	return bubble.Get(c, name, &controlplanev1.TalosNode{})
}

func TestTalosNodeAndMachineShowABlockedDrain(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		unblock := c.BlockDrain("w1")
		c.RequestReboot("w1")
		c.RunTo("w1", nodeops.StepDrain)
		c.Resume()
		c.RunFor(time.Minute)

		status := talosNode(c, "w1").Status
		c.Expect(status.Operation).To(And(HaveField("Step", "Drain"), HaveField("Effect", "Reboot"), HaveField("StartTime.Time", Not(BeZero()))))
		c.Expect(status.Since.Time).To(BeTemporally("~", time.Now().Add(-time.Minute), 5*time.Second))
		c.Expect(status.Message).To(ContainSubstring("PodDisruptionBudget"))
		c.Expect(status.Running).To(And(HaveField("Talos", Not(BeEmpty())), HaveField("Kubernetes", Not(BeEmpty()))))
		c.Expect(conditions.IsFalse(talosNode(c, "w1"), controlplanev1.TalosNodeUpToDateCondition)).To(BeTrue())
		c.Expect(conditions.GetMessage(c.Machine("w1"), controlplanev1.NodeOperationsCondition)).To(And(ContainSubstring("step Drain"), ContainSubstring(status.Message)))
		c.Expect(conditions.Has(c.Machine("w2"), controlplanev1.NodeOperationsCondition)).To(BeFalse())

		unblock()
		c.Converge()

		c.Expect(talosNode(c, "w1").Status).To(And(HaveField("State", "Done"), HaveField("Operation", BeZero()), HaveField("Conditions", HaveEach(HaveField("Status", metav1.ConditionTrue)))))
		c.Expect(conditions.Has(c.Machine("w1"), controlplanev1.NodeOperationsCondition)).To(BeFalse())
	})
}

func TestTalosNodeKeepsTheStepAndTheStartOfAFailedOperation(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		unblock := c.BlockDrain("w1")
		c.RequestReboot("w1")
		c.RunTo("w1", nodeops.StepDrain)
		c.Resume()
		c.RunFor(10 * time.Second)

		started := talosNode(c, "w1").Status.Operation.StartTime

		c.Abort("w1")
		c.Stops("abort")
		c.Expect(talosNode(c, "w1").Status.Operation).To(And(HaveField("Step", "Drain"), HaveField("StartTime", started), HaveField("Failure", Not(BeEmpty()))))
		c.Expect(c.Plan().Nodes).To(HaveEach(HaveField("Step", BeEmpty())), "no step is running")

		unblock()
		c.Retry()
	})
}

func TestNothingIsUpToDateWhileAMachineAwaitsARollout(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		report := func(status metav1.ConditionStatus, reason string) {
			c.EditMachines("w1", func(m *clusterv1.Machine) {
				conditions.Set(m, metav1.Condition{Type: clusterv1.MachineUpToDateCondition, Status: status, Reason: reason})
			})
		}

		report(metav1.ConditionFalse, clusterv1.MachineNotUpToDateReason)
		c.Reports(controlplanev1.AwaitingRolloutReason, "Machine w1")
		c.Expect(c.Plan().UpToDate).To(Equal(c.Plan().Total - 1))
		c.Expect(talosNode(c, "w1").Status.Reason).To(Equal(controlplanev1.AwaitingRolloutReason))

		report(metav1.ConditionTrue, clusterv1.MachineUpToDateReason)
	})
}

func TestConditionsOfATalosNodeAreUnknownDuringAPause(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		pause := func(paused bool, want metav1.ConditionStatus) {
			cluster := bubble.Get(c, bubble.ClusterName, &clusterv1.Cluster{})
			cluster.Spec.Paused = &paused
			cluster.Generation++
			bubble.Must(c.API.Update(c.Ctx, cluster))

			c.RunFor(time.Minute)
			c.Expect(talosNode(c, "w1").Status.Conditions).To(HaveEach(HaveField("Status", want)))
		}

		pause(true, metav1.ConditionUnknown)
		pause(false, metav1.ConditionTrue)
	})
}
