// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"errors"
	"fmt"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// After a failure the retry delay doubles from one second, up to the poll period or the requested requeue delay. Each
// want lists the delays of consecutive reconciles; plain numbers are seconds. Each control plane has its own backoff,
// and a success resets it.
func TestFailuresDoNotBackOffBeyondThePollPeriod(t *testing.T) {
	const poll, health = 20 * time.Second, time.Minute

	key := client.ObjectKey{Namespace: "ns", Name: "cp"}
	other := client.ObjectKey{Namespace: "ns", Name: "other"}
	failure := errors.New("the label cannot be written")

	tests := map[string]struct {
		result  ctrl.Result
		failure error
		want    []time.Duration
	}{
		"nothing failed":        {ctrl.Result{RequeueAfter: health}, nil, []time.Duration{health, health}},
		"steady state":          {ctrl.Result{RequeueAfter: health}, failure, []time.Duration{1, 2, 4, 8, 16, poll, poll}},
		"sooner than the retry": {ctrl.Result{RequeueAfter: 3 * time.Second}, failure, []time.Duration{1, 2, 3, 3}},
		"an action":             {ctrl.Result{RequeueAfter: afterAction}, failure, []time.Duration{1, 2, 4, 8, 16, poll, poll}},
		"no requeue requested":  {ctrl.Result{}, failure, []time.Duration{1, 2, 4, 8, 16, poll, poll}},
		"node is not ready yet": {
			ctrl.Result{RequeueAfter: afterAction}, &notYetError{failure}, []time.Duration{1, 2, 4, 8, 16, poll, poll},
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := &Reconciler{retries: newRetries(poll)}

			var want, got []time.Duration

			for _, delay := range test.want {
				if delay < time.Second {
					delay *= time.Second //nolint:durationcheck // The table gives these delays in seconds.
				}

				want = append(want, delay)
				got = append(got, r.nextReconcile(key, test.result, test.failure).RequeueAfter)
			}

			check.Equal(t, want, got)

			check.EqualIn(t, "another control plane", retryDelay, r.nextReconcile(other, ctrl.Result{}, failure).RequeueAfter)

			r.nextReconcile(key, test.result, nil)
			check.EqualIn(t, "the first failure after a success", retryDelay, r.nextReconcile(key, ctrl.Result{}, failure).RequeueAfter)
		})
	}
}

// An action that succeeds or fails emits one event. An expected wait or a lost race emits none, because it needs no
// attention. want is the number of events.
func TestNoEventIsEmittedForAnExpectedWaitOrAConflict(t *testing.T) {
	node := errors.New("machine cp-1: etcd cannot be bootstrapped yet: time is not in sync yet")

	tests := map[string]struct {
		failure error
		want    int
	}{
		"done":          {nil, 1},
		"failed":        {node, 1},
		"expected wait": {fmt.Errorf("bootstrap: %w", &notYetError{node}), 0},
		"conflict":      {apierrors.NewConflict(schema.GroupResource{}, "cp", node), 0},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			recorder := events.NewFakeRecorder(2)
			r := &Reconciler{Recorder: recorder}

			r.recordAction(&observation{controlPlane: planeWith(nil)}, controlplane.Decision{Action: controlplane.Bootstrap{Machine: "cp-1"}, Reason: "X"}, test.failure)

			check.Equal(t, test.want, len(recorder.Events))
		})
	}
}

// A new node is often not ready to bootstrap etcd, so that error is wrapped in notYetError, which marks an expected
// wait. Other errors remain failures, and a node that is already bootstrapped counts as a success.
func TestEtcdBootstrapTreatsOnlyANotReadyNodeErrorAsAWait(t *testing.T) {
	record := controlplane.BootstrapRecord{Machine: "cp-1"}
	tcp := planeWith(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Annotations = map[string]string{controlplanev1.BootstrapAnnotation: record.Marshal()}
	})

	r := &Reconciler{
		APIReader: newFake().WithObjects(tcp).Build(),
		Clock:     clocktesting.NewFakePassiveClock(time.Date(2026, 11, 30, 8, 0, 0, 0, time.UTC)),
	}
	call := func(class error) error {
		return r.actor().bootstrap(t.Context(), &observation{
			controlPlane: tcp, plane: newMemory().of(client.ObjectKeyFromObject(tcp), tcp.UID),
			nodes:    bootstrapStub{err: &talos.Error{Machine: "cp-1", Class: class}},
			machines: []*machine{{object: &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: "cp-1", UID: "u1"}}}},
		}, "cp-1")
	}

	for class, isWait := range map[error]bool{talos.ErrNotReady: true, talos.ErrRefused: false, talos.ErrUnreachable: false} {
		t.Run(fmt.Sprint(class), func(t *testing.T) {
			err := call(class)

			if _, waits := errors.AsType[*notYetError](err); waits != isWait || !errors.Is(err, class) {
				t.Errorf("%v: %v, treated as a wait: %t", class, err, waits)
			}
		})
	}

	check.NoError(t, call(talos.ErrAlreadyExists))
}

func TestStatusWriteErrorTakesPrecedenceOverAWaitError(t *testing.T) {
	wait := &notYetError{talos.ErrNotReady}
	failure := errors.New("write status")

	if err := reconcileError(wait, failure); !errors.Is(err, failure) || errors.Is(err, wait) {
		t.Errorf("got %v, want only the failure", err)
	}

	if err := reconcileError(wait, nil); !errors.Is(err, wait) {
		t.Errorf("got %v, want the wait", err)
	}
}
