// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// If only the control plane is deleted, it keeps serving until the workers are gone, because draining needs it. Workers of other clusters
// do not count.
//
// contract: a control plane is deleted after the worker Machines and MachinePools.
func TestWorkersAreDeletedBeforeTheControlPlane(t *testing.T) {
	l, p := grown(t)
	own := l.machines()[0]

	meta := func(name, cluster string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: lifeNamespace, Name: name, Labels: map[string]string{clusterv1.ClusterNameLabel: cluster}}
	}
	worker, pool := &clusterv1.Machine{ObjectMeta: meta("worker", lifeCluster)}, &clusterv1.MachinePool{ObjectMeta: meta("pool", lifeCluster)}

	l.create(worker, pool, &clusterv1.Machine{ObjectMeta: meta("stranger", "other")}, &clusterv1.MachinePool{ObjectMeta: meta("strange-pool", "other")})
	l.must(l.store.Delete(l.ctx, l.controlPlane()))

	serves := func(workers string) {
		t.Helper()

		for range 3 {
			p.syncCache()
			p.reconcile()
		}

		if plan := l.controlPlane().Status.Plan; plan.Reason != controlplanev1.PlanWaitingForWorkersReason || !strings.HasSuffix(plan.Message, ": "+workers+". Delete their MachineDeployments, or delete Cluster "+lifeCluster) {
			t.Errorf("the plan is %s: %s; it should wait for %s", plan.Reason, plan.Message, workers)
		}

		l.must(l.store.Get(l.ctx, client.ObjectKeyFromObject(&own), &own))

		if _, held := own.Annotations[controlplanev1.PreTerminateHookAnnotation]; !held || !own.DeletionTimestamp.IsZero() {
			t.Errorf("its Machine's hook was removed\n%s", l)
		}
	}

	serves("pool, worker")
	l.must(l.store.Delete(l.ctx, worker))
	serves("pool")
	l.must(l.store.Delete(l.ctx, pool))

	for range 10 {
		if err := l.store.Get(l.ctx, lifeKey, &controlplanev1.TalosControlPlane{}); err != nil {
			if !apierrors.IsNotFound(err) {
				t.Error(err)
			}

			return
		}

		l.round()
	}

	t.Errorf("the workers are gone, and the control plane is not\n%s", l)
}
