// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"testing"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// If only the control plane is deleted, it keeps serving until the workers are gone, because draining needs it. Workers
// of other clusters do not count.
//
// contract: a control plane is deleted after the worker Machines and MachinePools.
func TestWorkersAreDeletedBeforeTheControlPlane(t *testing.T) {
	f := newFixture(t)
	f.settle()

	own := f.machines()[0]
	meta := func(name, cluster string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: testNamespace, Name: name, Labels: map[string]string{clusterv1.ClusterNameLabel: cluster}}
	}
	worker := &clusterv1.Machine{ObjectMeta: meta("worker", testCluster)}
	pool := &clusterv1.MachinePool{ObjectMeta: meta("pool", testCluster)}

	f.create(worker, pool, &clusterv1.Machine{ObjectMeta: meta("other", "other")}, &clusterv1.MachinePool{ObjectMeta: meta("other-pool", "other")})

	waitsFor := func(workers string) {
		f.settle()

		plan := f.controlPlane().Status.Plan
		f.Expect(plan.Reason).To(Equal(controlplanev1.PlanWaitingForWorkersReason))
		f.Expect(plan.Message).To(HaveSuffix(": " + workers + ". Delete their MachineDeployments, or delete Cluster " + testCluster))

		f.Expect(f.store.Get(f.ctx, client.ObjectKeyFromObject(&own), &own)).To(Succeed())
		f.Expect(own.Annotations).To(HaveKey(controlplanev1.PreTerminateHookAnnotation))
		f.Expect(own.DeletionTimestamp).To(BeNil())
	}

	f.Expect(f.store.Delete(f.ctx, f.controlPlane())).To(Succeed())
	waitsFor("pool, worker")

	f.Expect(f.store.Delete(f.ctx, worker)).To(Succeed())
	waitsFor("pool")

	f.Expect(f.store.Delete(f.ctx, pool)).To(Succeed())
	f.settle()
	f.Expect(f.store.Get(f.ctx, planeKey, &controlplanev1.TalosControlPlane{})).To(Satisfy(apierrors.IsNotFound))
}
