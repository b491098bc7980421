// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// The management cluster has the secrets and endpoint of a running control plane, but none of its Machines. No second
// one is started, even while the first is unreachable or after a manager restart, until the user confirms that it is
// gone.
//
// contract: etcd is never bootstrapped while another control plane of the cluster is running.
func TestEtcdIsNotBootstrappedBesideARunningControlPlane(t *testing.T) {
	there := secondStage(t)
	s := newScenario(t)
	s.Create(clusterOf(infrav1.FidelityInMemory, 1))
	original := s.Node(s.settled(1)[0].Name)

	// The test destroys the first control plane, and starts another.
	s.Watch.Pause(invariants.Bootstrap)
	s.Watch.Pause(invariants.Quorum)
	s.Watch.Pause(invariants.Disturbances)

	s.restore(there, s.backUpWithoutMachines())
	moved := s.at(there)

	waits := func() {
		moved.Plans(controlplanev1.PlanServedElsewhereReason)
		moved.Consistently(func(g Gomega) {
			tcp := moved.ControlPlane()
			g.Expect(tcp.Status.Plan.Reason).To(Equal(controlplanev1.PlanServedElsewhereReason))
			g.Expect(conditions.GetReason(tcp, controlplanev1.InitializedCondition)).To(Equal(controlplanev1.ServedElsewhereReason))
			g.Expect(moved.ControlPlaneMachines()).To(BeEmpty())
			g.Expect(s.Bootstraps()).To(Equal(1))
		}).WithTimeout(time.Minute).WithPolling(time.Second).Should(Succeed())
		moved.AwaitCondition(&controlplanev1.TalosControlPlane{}, "cp", controlplanev1.InitializedCondition, metav1.ConditionFalse,
			"accept served-elsewhere-")
	}

	waits()
	s.Expect(original.Destroy()).To(Succeed())
	moved.Restart(installation.ControlPlane)
	waits()

	moved.Accept(moved.ControlPlane().Status.Plan.Message)
	moved.Settled(1)
	s.Expect(s.Bootstraps()).To(Equal(2))
	moved.DeleteCluster()
}

// A backup without Machines is restored while the original control plane still runs. With secretsRef, Ichor has no
// credentials before the first Machine, so it cannot detect that and creates one. Its node joins the running etcd by
// itself. Ichor must not bootstrap again, and must wait because the original member has no Machine.
func TestFirstMachineBesideARunningControlPlaneJoinsItsEtcd(t *testing.T) {
	there := secondStage(t)
	s := newScenario(t)
	s.Create(clusterOf(infrav1.FidelityInMemory, 1))
	original := s.settled(1)[0].Name

	// Each management cluster knows only one of the two members.
	s.Watch.Pause(invariants.Quorum)
	s.Watch.Pause(invariants.Disturbances)

	s.restore(there, s.withSecretsRef(s.backUpWithoutMachines()))
	moved := s.at(there)

	moved.Plans(controlplanev1.PlanEtcdUnaccountedReason, original)
	moved.Consistently(func(g Gomega) {
		g.Expect(moved.ControlPlaneMachines()).To(HaveLen(1))
		g.Expect(s.Bootstraps()).To(Equal(1))
	}).WithTimeout(time.Minute).WithPolling(time.Second).Should(Succeed())
}

func (s *scenario) backUpWithoutMachines() backup {
	return s.backUp().withoutRecords().without("Machine", "TalosConfig", "SimMachine")
}

// withSecretsRef replaces the Secrets of a backup with a copy of the secrets bundle that the TalosClusterConfig names.
func (s *scenario) withSecretsRef(objects backup) backup {
	supplied := unstructured.Unstructured{Object: map[string]any{}}
	supplied.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Secret"))
	supplied.SetNamespace(s.Namespace)
	supplied.SetName("supplied")

	for _, object := range objects {
		if object.GetName() == secrets.BundleName("c") {
			supplied.Object["data"] = object.Object["data"]
		} else if object.GetKind() == "TalosClusterConfig" {
			s.Expect(unstructured.SetNestedField(object.Object, supplied.GetName(), "spec", "secretsRef", "name")).To(Succeed())
		}
	}

	return append(objects.without("Secret"), supplied)
}
