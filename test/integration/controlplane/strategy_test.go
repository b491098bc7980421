// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// With the OnDelete strategy, an outdated Machine stays until the user deletes it. It is the only Machine, so its replacement is created
// before its etcd member leaves. The test then switches to rolling updates with spec.rollout.after in the future, which replaces the
// Machine again.
func TestOnDeleteKeepsOutdatedMachinesUntilDeleted(t *testing.T) {
	s := parallel(t, clusterOf(infrav1.FidelityFull, 1))
	first := s.settled(1)[0].Name

	s.change(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.Rollout.Strategy = controlplanev1.RolloutStrategy{Type: controlplanev1.OnDeleteRollout}
		tcp.Spec.Version = "v1.36.2"
	})
	s.Eventually(func(g Gomega) {
		tcp := s.ControlPlane()
		g.Expect(tcp.Status.Plan.Reason).To(Equal(controlplanev1.PlanOnDeleteReason), play.Describe(tcp))
		g.Expect(tcp.Status.Plan.Message).To(ContainSubstring(first))
		g.Expect(tcp.Status.UpToDateReplicas).To(HaveValue(BeEquivalentTo(0)))
	}).Should(Succeed())
	s.Steady()
	s.Expect(names(s.ControlPlaneMachines())).To(ConsistOf(first))

	s.Delete(&clusterv1.Machine{}, first)

	second := s.settled(1)[0]
	s.Expect(second.Spec.Version).To(Equal("v1.36.2"))
	s.Expect(s.Watch.Left(first)).To(BeTrue())

	s.change(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.Rollout = controlplanev1.RolloutSpec{
			After:    metav1.NewTime(time.Now().Add(5 * time.Second)),
			Strategy: controlplanev1.RolloutStrategy{Type: controlplanev1.RollingUpdateRollout},
		}
	})
	s.Eventually(func() []string { return names(s.ControlPlaneMachines()) }).ShouldNot(ContainElement(second.Name))
	s.settled(1)
	s.DeleteCluster()
}

// After its Cluster was force-deleted, the control plane's deletion proceeds as far as Cluster API allows.
func TestMissingClusterIsReportedDuringDeletion(t *testing.T) {
	s := parallel(t, clusterOf(infrav1.FidelityLight, 1))
	s.bootstrappedOnce()

	lost := s.tearOutCluster()

	s.Eventually(func(g Gomega) {
		tcp := s.ControlPlane()
		g.Expect(tcp.DeletionTimestamp).NotTo(BeNil(), "it is garbage collected with its Cluster")
		g.Expect(tcp.Status.Plan.Reason).To(Equal(controlplanev1.PlanMachineDeletingReason))
		g.Expect(tcp.Status.Plan.Message).To(ContainSubstring("recreate the Cluster"))

		for _, machine := range s.ControlPlaneMachines() {
			g.Expect(machine.DeletionTimestamp).NotTo(BeNil())
			g.Expect(machine.Annotations).NotTo(HaveKey(controlplanev1.PreTerminateHookAnnotation))
		}
	}).Should(Succeed())

	lost.ObjectMeta = metav1.ObjectMeta{Namespace: lost.Namespace, Name: lost.Name}
	s.Expect(s.Client.Create(s.Ctx, lost)).To(Succeed())
	s.Gone(&controlplanev1.TalosControlPlane{}, "cp")
	s.DeleteCluster()
}
