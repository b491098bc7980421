// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

func metaOf(name string, uid types.UID, generation int64) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: "ns", Name: name, UID: uid, Generation: generation}
}

func patch(name string, uid types.UID, generation int64) client.Object {
	return &bootstrapv1.TalosConfigPatch{ObjectMeta: metaOf(name, uid, generation)}
}

func readerOf(t *testing.T, funcs interceptor.Funcs, objects ...client.Object) client.Reader {
	t.Helper()

	scheme := runtime.NewScheme()
	NewWithT(t).Expect(bootstrapv1.AddToScheme(scheme)).To(Succeed())

	return fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).WithInterceptorFuncs(funcs).Build()
}

// at returns fake client interceptors that set the given resource version on every list result, because the fake client
// sets none.
func at(version string) interceptor.Funcs {
	return interceptor.Funcs{List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
		err := c.List(ctx, list, options...)
		list.SetResourceVersion(version)

		return err
	}}
}

// StaleInput compares the cache with a live list, and names the first object that the cache lacks, has in an older
// version, or should no longer have. A cache that is ahead of the list is not stale. patch takes a name, a UID and a
// generation.
func TestStaleCacheIsDetected(t *testing.T) {
	elsewhere := patch("elsewhere", "e", 1)
	elsewhere.SetNamespace("other")

	for name, test := range map[string]struct {
		cached, live []client.Object

		// version is the live list's resource version. The fake client starts at 999.
		version, want string
	}{
		"no objects":                         {nil, nil, "1000", ""},
		"cache is current":                   {[]client.Object{patch("a", "a", 2)}, []client.Object{patch("a", "a", 2)}, "1000", ""},
		"a patch is new":                     {[]client.Object{patch("a", "a", 1)}, []client.Object{patch("a", "a", 1), patch("b", "b", 1)}, "1000", "TalosConfigPatch b"},
		"a patch has changed":                {[]client.Object{patch("a", "a", 1)}, []client.Object{patch("a", "a", 2)}, "1000", "TalosConfigPatch a"},
		"a patch was recreated":              {[]client.Object{patch("a", "a", 3)}, []client.Object{patch("a", "b", 1)}, "1000", "TalosConfigPatch a"},
		"a patch is gone":                    {[]client.Object{patch("a", "a", 1)}, nil, "1000", "TalosConfigPatch a"},
		"a patch was created after the list": {[]client.Object{patch("a", "a", 1)}, nil, "998", ""},
		"a patch changed after the list":     {[]client.Object{patch("a", "a", 2)}, []client.Object{patch("a", "a", 1)}, "998", ""},
		"settings are new":                   {nil, []client.Object{&bootstrapv1.TalosClusterConfig{ObjectMeta: metaOf("c", "c", 1)}}, "1000", "TalosClusterConfig c"},
		"storage is new":                     {nil, []client.Object{&bootstrapv1.TalosStorage{ObjectMeta: metaOf("s", "s", 1)}}, "1000", "TalosStorage s"},
		"another namespace's":                {nil, []client.Object{elsewhere}, "1000", ""},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			reader := NewReader(readerOf(t, interceptor.Funcs{}, test.cached...), readerOf(t, at(test.version), test.live...), nil)

			g.Expect(reader.StaleInput(t.Context(), "ns")).To(Equal(test.want))
		})
	}
}

func TestErrorForAForbiddenListCallNamesTheKind(t *testing.T) {
	denied := interceptor.Funcs{List: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error {
		return apierrors.NewForbidden(bootstrapv1.GroupVersion.WithResource("talosclusterconfigs").GroupResource(), "", errors.New("no"))
	}}

	_, err := NewReader(readerOf(t, interceptor.Funcs{}), readerOf(t, denied), nil).StaleInput(t.Context(), "ns")
	NewWithT(t).Expect(err).To(MatchError(ContainSubstring("TalosClusterConfigs: read")))
}

// Concurrent callers share reads from the API server, but never one that started before they called, because its result
// may be outdated. They all wait for the next read.
func TestConcurrentCallersShareAFreshLiveRead(t *testing.T) {
	const many = 50

	var (
		g               = NewWithT(t)
		stalenessChecks = newStalenessChecks()
		count           atomic.Int64
		entered         = make(chan struct{})
		leave           = make(chan struct{})
		done            sync.WaitGroup
	)

	done.Go(func() {
		_, _ = stalenessChecks.after("ns", func() (string, error) {
			close(entered)
			<-leave

			return "old", nil
		})
	})
	<-entered

	waiting := make(chan struct{}, many)
	answers := make(chan string, many)

	for range many {
		done.Go(func() {
			waiting <- struct{}{}

			got, err := stalenessChecks.after("ns", func() (string, error) {
				count.Add(1)

				return "new", nil
			})
			if err == nil {
				answers <- got
			}
		})
	}

	for range many {
		<-waiting
	}

	// Reads are shared per namespace, so a caller for another namespace does not wait for the blocked read.
	got, err := stalenessChecks.after("other", func() (string, error) { return "other", nil })
	g.Expect(got, err).To(Equal("other"))

	close(leave)
	done.Wait()
	close(answers)

	for answer := range answers {
		g.Expect(answer).To(Equal("new"))
	}

	g.Expect(count.Load()).To(And(BeNumerically(">=", 1), BeNumerically("<", many)), "a few may ask a moment after the others")
}

// Concurrent callers share one read. A caller uses the other caller's result ("theirs"), even an error, unless that
// read ended with its own context. Then it reads again ("ours").
func TestCallerRepeatsASharedReadThatTimedOutOrWasCanceled(t *testing.T) {
	for name, test := range map[string]struct {
		err  error
		want string
	}{
		"response":                    {nil, "theirs"},
		"rejection":                   {errors.New("no"), "theirs"},
		"other callers timed out":     {fmt.Errorf("list: %w", context.DeadlineExceeded), "ours"},
		"other callers were canceled": {context.Canceled, "ours"},
	} {
		t.Run(name, func(t *testing.T) {
			stalenessChecks := newStalenessChecks()

			// Preset the result of another caller's read, as if that read had started and finished while this caller was waiting
			// for its turn.
			last := stalenessChecks.byNamespace.GetOrAdd("ns", &stalenessCheck{})
			last.number = 7
			last.found = "theirs"
			last.err = test.err

			got, _ := stalenessChecks.after("ns", func() (string, error) { return "ours", nil })
			NewWithT(t).Expect(got).To(Equal(test.want), name)
		})
	}
}
