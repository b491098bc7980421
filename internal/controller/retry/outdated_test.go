// SPDX-License-Identifier: Apache-2.0

package retry

import (
	"context"
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// staleReader has read a Pod once, and patches that copy through SkipOutdated.
type staleReader struct {
	server, client client.Client
	clock          *clocktesting.FakeClock
	read           *corev1.Pod

	// sent counts the patches that reach the server through client.
	sent int
}

func newStaleReader() *staleReader {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "a", UID: "a", ResourceVersion: "9"}}
	server := fake.NewClientBuilder().WithObjects(pod).Build()
	r := &staleReader{server: server, clock: clocktesting.NewFakeClock(time.Now()), read: pod.DeepCopy()}

	r.client = SkipOutdated(interceptor.NewClient(server, interceptor.Funcs{
		Patch: func(ctx context.Context, c client.WithWatch, object client.Object, patch client.Patch, options ...client.PatchOption) error {
			r.sent++

			return c.Patch(ctx, object, patch, options...)
		},
		SubResourcePatch: func(ctx context.Context, c client.Client, _ string, object client.Object, patch client.Patch, options ...client.SubResourcePatchOption) error {
			r.sent++

			return c.Status().Patch(ctx, object, patch, options...)
		},
	}), r.clock)

	return r
}

func (r *staleReader) label(ctx context.Context, c client.Client, options ...client.MergeFromOption) error {
	changed := r.read.DeepCopy()
	changed.Labels = map[string]string{"sent": fmt.Sprint(r.sent)}

	return c.Patch(ctx, changed, client.MergeFromWithOptions(r.read, options...))
}

func (r *staleReader) report(ctx context.Context) error {
	changed := r.read.DeepCopy()
	changed.Status.Message = "reported"

	return r.client.Status().Patch(ctx, changed, client.MergeFromWithOptions(r.read, locked))
}

var (
	locked   = client.MergeFromWithOptimisticLock{}
	conflict = MatchError(apierrors.IsConflict, "IsConflict")
)

func TestOnlyTheFirstPatchFromAStaleCacheIsSent(t *testing.T) {
	g, ctx, r := NewWithT(t), t.Context(), newStaleReader()

	g.Expect(r.label(ctx, r.server)).To(Succeed())
	g.Expect(r.label(ctx, r.client, locked)).To(conflict)
	g.Expect(r.label(ctx, r.client, locked)).To(conflict)
	g.Expect(r.report(ctx)).To(conflict)
	g.Expect(r.sent).To(Equal(1))

	g.Expect(r.server.Get(ctx, client.ObjectKeyFromObject(r.read), r.read)).To(Succeed())
	g.Expect(r.report(ctx)).To(Succeed())
}

func TestPatchThatPredatesAnOwnWriteIsSentOnlyWithoutALock(t *testing.T) {
	g, ctx, r := NewWithT(t), t.Context(), newStaleReader()

	g.Expect(r.report(ctx)).To(Succeed())
	g.Expect(r.label(ctx, r.client, locked)).To(conflict)
	g.Expect(r.sent).To(Equal(1))
	g.Expect(r.label(ctx, r.client)).To(Succeed())
}

// The object returns with its UID and its former resource version.
func TestPatchIsSentAgainAfterARestoreOfEtcd(t *testing.T) {
	g, ctx, r := NewWithT(t), t.Context(), newStaleReader()

	g.Expect(r.report(ctx)).To(Succeed())
	r.clock.Step(versionLifetime + time.Second)
	g.Expect(r.report(ctx)).To(conflict)
	g.Expect(r.sent).To(Equal(2))
}

func TestDelayAfterAConflictGrowsWhileTheCacheStaysBehind(t *testing.T) {
	g, ctx, r := NewWithT(t), t.Context(), newStaleReader()

	g.Expect(r.label(ctx, r.server)).To(Succeed())

	var delays []time.Duration

	for range 8 {
		result, err := OnConflict(ctrl.Result{}, fmt.Errorf("report: %w", r.report(ctx)))
		g.Expect(err).NotTo(HaveOccurred())

		delays = append(delays, result.RequeueAfter/time.Millisecond)
		r.clock.Step(result.RequeueAfter)
	}

	g.Expect(delays).To(Equal([]time.Duration{100, 100, 200, 400, 800, 1600, 3200, 5000}))
}
