// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// A user deletes and recreates the control plane of an existing Cluster. A restore might still be in progress, so the
// plan asks for confirmation, which the user gives.
//
// contract: etcd is bootstrapped once, unless a user names the machine whose etcd is lost.
func TestRecreatedControlPlaneBootstrapsEtcdOnlyAfterConfirmation(t *testing.T) {
	s := parallel(t)

	cluster := clusterOf(infrav1.FidelityInMemory, 1)
	s.Create(cluster)

	first := s.settled(1)[0].Name
	tcp := s.ControlPlane()
	s.Delete(tcp, "cp")
	s.Expect(s.ControlPlaneMachines()).To(BeEmpty())

	s.Watch.Pause(invariants.Bootstrap) // never resumed: a second bootstrap is expected

	again := &controlplanev1.TalosControlPlane{
		ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: "cp", Labels: tcp.Labels, OwnerReferences: tcp.OwnerReferences}, Spec: tcp.Spec,
	}
	s.Expect(s.Client.Create(s.Ctx, again)).To(Succeed())
	s.Plans(controlplanev1.PlanControlPlaneLostReason, "accept etcd-lost-", first)
	s.Steady()
	s.Expect(s.ControlPlaneMachines()).To(BeEmpty())

	s.Accept(s.ControlPlane().Status.Plan.Message)

	s.Expect(s.Settled(1)[0].Name).NotTo(Equal(first))
	s.Expect(s.Bootstraps()).To(Equal(2), "number of etcd clusters created")
	s.Eventually(s.ControlPlane).Should(HaveField("Annotations", Not(HaveKey(controlplanev1.ConsentsAnnotation))))
	s.Steady()
	s.DeleteCluster()
}
