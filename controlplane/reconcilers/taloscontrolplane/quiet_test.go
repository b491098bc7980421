// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// While the control plane waits for something that it watches, such as the Cluster being unpaused, it reports the
// reason once and does not poll for the change.
func TestWaitingForAWatchEventDoesNotPoll(t *testing.T) {
	tests := map[string]struct {
		change  func(*fixture)
		reason  string
		requeue time.Duration // zero: no requeue
	}{
		"the Cluster is paused": {
			func(f *fixture) {
				f.cluster.Spec.Paused = new(true)
				f.Expect(f.store.Update(f.ctx, f.cluster)).To(Succeed())
			},
			controlplanev1.PlanPausedReason, 0,
		},
		"the control plane is paused": {
			func(f *fixture) {
				tcp := f.controlPlane()
				tcp.Annotations = map[string]string{clusterv1.PausedAnnotation: ""}
				f.Expect(f.store.Update(f.ctx, tcp)).To(Succeed())
			},
			controlplanev1.PlanPausedReason, 0,
		},
		"the infrastructure is not provisioned": {func(*fixture) {}, controlplanev1.PlanWaitingForInfrastructureReason, pollPeriod},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.setProvisioned(false)
			test.change(f)
			f.settle()

			writes := f.store.writes

			for range 3 {
				f.Expect(f.reconcile(1)).To(Equal(ctrl.Result{RequeueAfter: test.requeue}))
			}

			f.Expect(f.store.writes).To(Equal(writes), "nothing changed, so nothing is written")
			f.Expect(f.controlPlane().Status.Plan.Reason).To(Equal(test.reason))
			f.Expect(f.machines()).To(BeEmpty())
		})
	}
}
