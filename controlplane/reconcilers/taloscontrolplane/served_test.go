// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// The management cluster has the secrets and endpoint of a running control plane, but none of its Machines. No second one is started, even
// while the first is unreachable or after a manager restart, until the user confirms that it is gone.
//
// contract: etcd is never bootstrapped while another control plane of the cluster is running.
func TestEtcdIsNotBootstrappedBesideARunningControlPlane(t *testing.T) {
	ctrl.SetLogger(logr.Discard())

	made := newLifeSecrets(t)

	cases := map[string]struct {
		// secrets is true if the cluster's Secrets exist before the first machine is created.
		secrets bool

		machines int
	}{
		"secrets exist from the start":            {true, 0},
		"the secrets come with the first machine": {false, 1},
	}

	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			l := newLife(t, 1, made, 1)
			defer l.end()

			l.storm = false
			l.alive.Store(true)

			if test.secrets {
				l.makeSecrets()
			}

			rounds := func(n int) {
				t.Helper()

				for range n {
					l.round()
				}

				if got := len(l.machines()); l.once() != 0 || got != test.machines {
					t.Fatalf("etcd was bootstrapped %d times, and %d machines are there\n%s", l.once(), got, l)
				}

				tcp := l.controlPlane()
				condition := meta.FindStatusCondition(tcp.Status.Conditions, controlplanev1.InitializedCondition)

				if plan := tcp.Status.Plan; plan.Reason != controlplanev1.PlanServedElsewhereReason || condition == nil ||
					condition.Reason != controlplanev1.ServedElsewhereReason || !strings.Contains(condition.Message, controlplanev1.ServedElsewhereAnnotation) {
					t.Fatalf("the plan says %s %s, and the condition %v\n%s", plan.Reason, plan.Message, condition, l)
				}
			}

			rounds(30)

			l.alive.Store(false)
			l.processes[0].kill()
			rounds(10)

			tcp := l.controlPlane()
			before := tcp.DeepCopy()
			delete(tcp.Annotations, controlplanev1.ServedElsewhereAnnotation)
			l.must(l.store.Patch(l.ctx, tcp, client.MergeFrom(before)))

			l.finish(1, false)
		})
	}
}
