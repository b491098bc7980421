// SPDX-License-Identifier: Apache-2.0

package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// graceTimeout is how long to wait for a status that changes only after a grace period, as for an unreachable node or
// an orphaned etcd member.
const graceTimeout = 8 * time.Minute

// ControlPlane fetches the namespace's only TalosControlPlane.
func (s *Scenario) ControlPlane() *controlplanev1.TalosControlPlane {
	list := List(s, &controlplanev1.TalosControlPlaneList{})
	s.Expect(list.Items).To(HaveLen(1), "TalosControlPlanes in the namespace")

	return &list.Items[0]
}

// ControlPlaneMachines returns the control-plane Machines of the namespace, the oldest first.
func (s *Scenario) ControlPlaneMachines() []clusterv1.Machine {
	machines := ControlPlanes(List(s, &clusterv1.MachineList{}).Items)
	slices.SortFunc(machines, func(a, b clusterv1.Machine) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})

	return machines
}

// Settled waits until the TalosControlPlane has the given number of ready, up-to-date Machines, its conditions agree
// and no action is pending. It returns the Machines, oldest first. A control plane never settles on light machines,
// which have no Kubernetes.
func (s *Scenario) Settled(replicas int) []clusterv1.Machine {
	s.Eventually(func(g Gomega) {
		list := &controlplanev1.TalosControlPlaneList{}
		g.Expect(s.Client.List(s.Ctx, list, client.InNamespace(s.Namespace))).To(Succeed())
		g.Expect(list.Items).To(HaveLen(1), "TalosControlPlanes in the namespace")

		tcp := &list.Items[0]
		plan := fmt.Sprintf("%s %s: %s\n%s", tcp.Status.Plan.Action, tcp.Status.Plan.Reason, tcp.Status.Plan.Message, Describe(tcp))

		g.Expect(tcp.Status.ObservedGeneration).To(Equal(tcp.Generation), plan)
		g.Expect(tcp.Status.Plan.Action).To(Equal("None"), plan)

		for _, count := range []*int32{tcp.Status.Replicas, tcp.Status.ReadyReplicas, tcp.Status.AvailableReplicas, tcp.Status.UpToDateReplicas} {
			g.Expect(ptr.Deref(count, -1)).To(BeEquivalentTo(replicas), plan)
		}

		for _, condition := range []string{
			controlplanev1.AvailableCondition, controlplanev1.InitializedCondition, controlplanev1.CertificatesAvailableCondition,
			controlplanev1.EtcdClusterHealthyCondition, controlplanev1.ControlPlaneComponentsHealthyCondition,
			controlplanev1.MachinesReadyCondition, controlplanev1.MachinesUpToDateCondition,
		} {
			g.Expect(conditions.IsTrue(tcp, condition)).To(BeTrue(), "%s: %s", condition, plan)
		}

		for _, condition := range []string{
			controlplanev1.RollingOutCondition, controlplanev1.ScalingUpCondition, controlplanev1.ScalingDownCondition,
			controlplanev1.RemediatingCondition, controlplanev1.DeletingCondition, clusterv1.PausedCondition,
		} {
			g.Expect(conditions.IsFalse(tcp, condition)).To(BeTrue(), "%s: %s", condition, plan)
		}

		g.Expect(tcp.Status.Versions).To(ConsistOf(clusterv1.StatusVersion{Version: tcp.Spec.Version, Replicas: int32(replicas)}), plan)
	}).Should(Succeed())

	machines := s.ControlPlaneMachines()
	s.Expect(machines).To(HaveLen(replicas))

	return machines
}

// ConditionObject is an object with conditions.
type ConditionObject interface {
	client.Object
	conditions.Getter
}

// AwaitCondition waits until a condition has the given status and its message contains all the words.
func (s *Scenario) AwaitCondition(object ConditionObject, name, condition string, status metav1.ConditionStatus, words ...string) {
	s.Eventually(func(g Gomega) {
		g.Expect(s.Client.Get(s.Ctx, s.Key(name), object)).To(Succeed())

		found := conditions.Get(object, condition)
		g.Expect(found).NotTo(BeNil(), "there is no condition %s:\n%s", condition, Describe(object))
		g.Expect(found.Status).To(Equal(status), "%s: %s", condition, found.Message)

		for _, word := range words {
			g.Expect(found.Message).To(ContainSubstring(word), condition)
		}
	}).WithTimeout(graceTimeout).Should(Succeed())
}

// Plans waits until the TalosControlPlane's plan has the given reason and its message contains all the words.
func (s *Scenario) Plans(reason string, words ...string) {
	s.Eventually(func(g Gomega) {
		plan := s.ControlPlane().Status.Plan
		g.Expect(plan.Reason).To(Equal(reason), plan.Message)

		for _, word := range words {
			g.Expect(plan.Message).To(ContainSubstring(word), reason)
		}
	}).WithTimeout(graceTimeout).Should(Succeed())
}

// Power sets the power state of the named Machine or SimMachine, and waits until the infrastructure provider reports it.
func (s *Scenario) Power(name string, state infrav1.Power) {
	machine := &infrav1.SimMachine{}
	reason := infrav1.RunningReason
	if state == infrav1.PowerOff {
		reason = infrav1.PoweredOffReason
	}

	s.Patch(machine, name, func() { machine.Spec.Power = state })
	s.Ready(name, reason)
}
