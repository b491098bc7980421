// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// Cluster API cannot finish deleting Machines whose Cluster was force-deleted. The control plane must remove its own
// hooks and advise recreating the Cluster, after which the deletion completes.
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
