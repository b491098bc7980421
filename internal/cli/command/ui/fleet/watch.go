// SPDX-License-Identifier: Apache-2.0

package fleet

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"github.com/gobuffalo/flect"
	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	listTimeout = 30 * time.Second

	// retryInterval is the delay after a watch ends, and absentInterval the delay if the kind is not installed.
	retryInterval  = 2 * time.Second
	absentInterval = 30 * time.Second

	// staleAfter is how long objects count as current after the API server last responded.
	heartbeatInterval = 2 * time.Second
	staleAfter        = heartbeatInterval + grace
)

// heartbeat records when the API server last responded. A watch cannot tell a hanging server from one without changes.
type heartbeat struct{ last atomic.Pointer[time.Time] }

func startHeartbeat(ctx context.Context, c client.Reader, namespace string) *heartbeat {
	h := &heartbeat{}
	h.last.Store(new(time.Now()))

	go wait.UntilWithContext(ctx, func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, listTimeout)
		defer cancel()

		if err := c.List(ctx, &clusterv1.ClusterList{}, client.InNamespace(namespace), client.Limit(1)); err == nil || apierrors.IsForbidden(err) {
			h.last.Store(new(time.Now())) // A denial is a response too.
		}
	}, heartbeatInterval)

	return h
}

// mirror keeps the objects of one kind up to date, and reports since when they are stale, and why. It runs a reflector
// itself, because an informer hides a refused connection, and waits up to a minute before it retries.
type mirror struct {
	kind      string
	emptyList client.ObjectList
	options   []client.ListOption
	heartbeat *heartbeat

	// optional kinds may not be installed.
	optional bool

	// attempted is closed once the first attempt has a result.
	attempted chan struct{}
	once      sync.Once

	objects   cache.Store
	reflector *cache.Reflector

	// watching is set while the objects are current. Otherwise, asOf is when they last were, and err is why they are not.
	mu       sync.Mutex
	watching bool
	asOf     time.Time
	err      error
}

func (m *mirror) start(ctx context.Context, c client.WithWatch) {
	m.objects = cache.NewStore(cache.MetaNamespaceKeyFunc, cache.WithTransformer(slim))
	m.reflector = cache.NewReflectorWithOptions(listFirst{m.listWatch(c)}, nil, m.objects, cache.ReflectorOptions{
		Backoff: &wait.Backoff{Duration: retryInterval},
	})

	go wait.UntilWithContext(logr.NewContext(ctx, logr.Discard()), m.run, retryInterval)
}

// run lists and watches once, and records the outcome. An optional kind that is not served counts as empty, and run
// then waits for absentInterval before it returns.
func (m *mirror) run(ctx context.Context) {
	err := m.reflector.ListAndWatchWithContext(ctx)

	if absent := meta.IsNoMatchError(err) || apierrors.IsNotFound(err); !absent || !m.optional {
		m.setStatus(false, err)

		return
	}

	m.setStatus(true, nil)

	select {
	case <-ctx.Done():
	case <-time.After(absentInterval):
	}
}

func (m *mirror) listWatch(c client.WithWatch) *cache.ListWatch {
	newList := func() client.ObjectList { return m.emptyList.DeepCopyObject().(client.ObjectList) }

	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, page metav1.ListOptions) (runtime.Object, error) {
			ctx, cancel := context.WithTimeout(ctx, listTimeout)
			defer cancel()

			list := newList()
			paging := &client.ListOptions{Limit: page.Limit, Continue: page.Continue}

			return list, c.List(ctx, list, append(slices.Clone(m.options), paging)...)
		},
		WatchFuncWithContext: func(ctx context.Context, from metav1.ListOptions) (watch.Interface, error) {
			from.AllowWatchBookmarks = false // Each would count as a change.

			watcher, err := c.Watch(ctx, newList(), append(slices.Clone(m.options), &client.ListOptions{Raw: &from})...)
			m.setStatus(err == nil, err)

			return watcher, err
		},
	}
}

// listFirst makes a reflector list before it watches, so that the objects are complete once a watch starts.
type listFirst struct{ *cache.ListWatch }

func (listFirst) IsWatchListSemanticsUnSupported() bool { return true }

// slim saves memory: it drops managed fields, and all but the name of events unrelated to Cluster API and Ichor.
func slim(object any) (any, error) {
	if event, isEvent := object.(*corev1.Event); isEvent && !isClusterAPIOrIchorEvent(event) {
		return &corev1.Event{ObjectMeta: metav1.ObjectMeta{Namespace: event.Namespace, Name: event.Name}}, nil
	}

	object.(client.Object).SetManagedFields(nil)

	return object, nil
}

func (m *mirror) setStatus(watching bool, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.asOf = m.lastCurrent()

	// A list is current once it is stored, even if the watch after it is denied.
	if listed := m.reflector.LastSyncResourceVersion() != ""; watching || (listed && m.asOf.IsZero()) {
		m.asOf = time.Now()
	}

	m.watching = watching
	m.err = err
	m.once.Do(func() { close(m.attempted) })
}

// lastCurrent returns when the objects were last known to be current. The caller holds mu.
func (m *mirror) lastCurrent() time.Time {
	if responded := *m.heartbeat.last.Load(); m.watching && responded.After(m.asOf) {
		return responded
	}

	return m.asOf
}

// status returns the version of the objects, and a notice if they are not current.
func (m *mirror) status() (version string, notices []Notice) {
	m.mu.Lock()
	defer m.mu.Unlock()

	what := flect.Pluralize(m.kind)

	switch asOf := m.lastCurrent(); {
	case m.err != nil:
		notices = []Notice{failure(what, m.err, asOf)}
	case asOf.IsZero():
		notices = []Notice{{Kind: Loading, Message: "Reading " + what}}
	case time.Since(asOf) <= staleAfter: // The objects are current.
	case m.watching:
		notices = []Notice{{Kind: Stale, Message: "The management cluster does not respond", AsOf: asOf}}
	default:
		notices = []Notice{{Kind: Stale, Message: "Lost the watch of " + what + "; reconnecting", AsOf: asOf}}
	}

	return m.reflector.LastSyncResourceVersion(), notices
}

// sorted returns the objects by namespace and name. They must not be modified.
func sorted[T client.Object](m *mirror) []T {
	typed := xslices.Map(m.objects.List(), func(object any) T { return object.(T) })

	slices.SortFunc(typed, func(a, b T) int {
		return cmp.Or(cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetName(), b.GetName()))
	})

	return typed
}
