// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"testing"
	"time"

	"github.com/go-logr/logr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// While the control plane waits for something that it watches, such as the Cluster being unpaused, it reports the reason once and does not
// poll for the change.
func TestWaitingForAWatchEventDoesNotPoll(t *testing.T) {
	ctrl.SetLogger(logr.Discard())

	made := newLifeSecrets(t)

	tests := map[string]struct {
		change func(*life, *clusterv1.Cluster, *controlplanev1.TalosControlPlane)
		reason string
		again  time.Duration // zero: no requeue
	}{
		"the Cluster is paused": {
			func(l *life, cluster *clusterv1.Cluster, _ *controlplanev1.TalosControlPlane) {
				l.change(cluster, func() { cluster.Spec.Paused = new(true) })
			},
			controlplanev1.PlanPausedReason, 0,
		},
		"the control plane is paused": {
			func(l *life, _ *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane) {
				l.change(tcp, func() { tcp.Annotations = map[string]string{clusterv1.PausedAnnotation: ""} })
			},
			controlplanev1.PlanPausedReason, 0,
		},
		"the infrastructure is not provisioned": {
			func(*life, *clusterv1.Cluster, *controlplanev1.TalosControlPlane) {}, controlplanev1.PlanWaitingForInfrastructureReason, pollPeriod,
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			l := newLife(t, 1, made, 1)
			t.Cleanup(l.end)

			l.storm = false
			l.ownCluster()

			cluster, tcp := &clusterv1.Cluster{}, l.controlPlane()
			l.must(l.store.Get(l.ctx, client.ObjectKey{Namespace: lifeNamespace, Name: lifeCluster}, cluster))

			before := cluster.DeepCopy()
			cluster.Status.Initialization.InfrastructureProvisioned = new(false)
			l.must(l.store.Status().Patch(l.ctx, cluster, client.MergeFrom(before)))

			test.change(l, cluster, tcp)

			p := l.processes[0]
			reconcile := func() ctrl.Result {
				p.syncCache()
				l.clock.Step(pollPeriod)

				result, err := p.Reconcile(p.ctx, ctrl.Request{NamespacedName: lifeKey})
				l.must(err)

				return result
			}

			// Reconcile until the status settles: the finalizer, the condition and the plan are each written in a separate step.
			for range 4 {
				reconcile()
			}

			writes := l.store.writes

			for range 3 {
				if got, want := reconcile(), (ctrl.Result{RequeueAfter: test.again}); got != want {
					t.Errorf("the result is %+v, want %+v\n%s", got, want, l)
				}
			}

			if n := l.store.writes - writes; n > 0 {
				t.Errorf("%d times something is written, and nothing has changed\n%s", n, l)
			}

			if plan := l.controlPlane().Status.Plan; plan.Reason != test.reason || len(l.machines()) > 0 {
				t.Errorf("there are %d machines, and the plan is %s: %s", len(l.machines()), plan.Reason, plan.Message)
			}
		})
	}
}
