// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
)

// deleteGuarded deletes a Machine whose drain is blocked by a PodDisruptionBudget. It checks that the Machine's etcd
// member and all other machines remain, and that a new drain timeout still reaches the Machine. It then deletes the
// budget, after which Cluster API deletes the Machine and its Node.
func (s *scenario) deleteGuarded(name string, members []clusterv1.Machine) {
	s.t.Helper()

	release := s.guard(name)
	machine := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: name}}
	s.Expect(s.Client.Delete(s.Ctx, machine)).To(Succeed())

	s.Eventually(func(g Gomega) {
		g.Expect(s.Client.Get(s.Ctx, s.Key(name), machine)).To(Succeed())
		g.Expect(conditions.GetReason(machine, clusterv1.MachineDeletingCondition)).To(Equal(clusterv1.MachineDeletingDrainingNodeReason), play.Describe(machine))
		g.Expect(conditions.GetMessage(machine, clusterv1.MachineDeletingCondition)).To(ContainSubstring("guarded"))
	}).Should(Succeed())

	// The drain timeout is long enough that only deleting the PodDisruptionBudget ends the drain.
	const timeout = 3600

	s.change(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.MachineTemplate.Spec.Deletion.NodeDrainTimeoutSeconds = new(int32(timeout))
	})
	s.Eventually(func(g Gomega) {
		g.Expect(s.Client.Get(s.Ctx, s.Key(name), machine)).To(Succeed())
		g.Expect(machine.Spec.Deletion.NodeDrainTimeoutSeconds).To(HaveValue(BeEquivalentTo(timeout)))
	}).Should(Succeed())

	s.Consistently(func(g Gomega) {
		for _, member := range members {
			g.Expect(s.VotersOf(g, member)).To(Equal(len(members)), member.Name)
		}
	}).WithTimeout(5 * time.Second).WithPolling(time.Second).Should(Succeed())
	s.Expect(s.Watch.Left(name)).To(BeFalse())

	release()
	s.Gone(machine, name)
	s.Expect(s.Watch.Check(s.Ctx)).To(Succeed())
	s.Expect(s.Watch.Left(name)).To(BeTrue(), "the etcd member left after the drain")
	s.Expect(s.Watch.NodeDeletedBy(name)).To(ContainSubstring("cluster-api"))
}

// guard creates a pod on a node, protected by a PodDisruptionBudget. The returned function deletes the budget.
func (s *scenario) guard(node string) (release func()) {
	s.t.Helper()

	kubernetes := s.Workload()
	labels := map[string]string{"app": "guarded"}
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "guarded", Labels: labels},
		Spec: corev1.PodSpec{
			NodeName: node, Containers: []corev1.Container{{Name: "c", Image: "example.com/c"}},
			Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
		},
	}
	s.Eventually(func() error {
		return kubernetes.Create(s.Ctx, pod) // until the namespace has its service account
	}).Should(Succeed())

	// Mark the pod as running, because a pod that is not running can be evicted regardless of its budget.
	before := pod.DeepCopy()
	pod.Status.Phase = corev1.PodRunning
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	s.Expect(kubernetes.Status().Patch(s.Ctx, pod, client.MergeFrom(before))).To(Succeed())

	budget := &policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "guarded"},
		Spec: policyv1.PodDisruptionBudgetSpec{
			MinAvailable: new(intstr.FromInt32(1)), Selector: &metav1.LabelSelector{MatchLabels: labels},
		},
	}
	s.Expect(kubernetes.Create(s.Ctx, budget)).To(Succeed())
	s.Eventually(func(g Gomega) {
		g.Expect(kubernetes.Get(s.Ctx, client.ObjectKeyFromObject(budget), budget)).To(Succeed())
		g.Expect(budget.Status.CurrentHealthy).To(BeEquivalentTo(1))
	}).Should(Succeed())

	return func() { s.Expect(kubernetes.Delete(s.Ctx, budget)).To(Succeed()) }
}
