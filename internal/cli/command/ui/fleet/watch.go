// SPDX-License-Identifier: Apache-2.0

package fleet

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	pageSize    = 500
	listTimeout = 30 * time.Second

	// retryInterval is the delay after a watch ends, and absentInterval the delay if the kind is not installed.
	retryInterval  = 2 * time.Second
	absentInterval = 30 * time.Second

	// staleAfter is how long objects count as current after the API server last responded.
	heartbeatInterval = 2 * time.Second
	staleAfter        = heartbeatInterval + grace
)

// heartbeat records when the API server last responded. A watch cannot tell a server that hangs from one without changes.
type heartbeat struct{ last atomic.Pointer[time.Time] }

func startHeartbeat(ctx context.Context, c client.Reader, namespace string) *heartbeat {
	h := &heartbeat{}
	h.last.Store(new(time.Now()))

	go wait.UntilWithContext(ctx, func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, listTimeout)
		defer cancel()

		if err := c.List(ctx, &clusterv1.ClusterList{}, client.InNamespace(namespace), client.Limit(1)); err == nil || apierrors.IsForbidden(err) {
			h.last.Store(new(time.Now()))
		}
	}, heartbeatInterval)

	return h
}

// mirror keeps the objects of one kind up to date. Unlike an informer, it reports since when they are stale, and why.
type mirror struct {
	kind      string
	emptyList client.ObjectList
	options   []client.ListOption
	heartbeat *heartbeat

	// optional kinds may not be installed.
	optional bool

	// keep selects the objects to store. Nil selects all.
	keep func(client.Object) bool

	// attempted is closed once the first attempt has a result.
	attempted chan struct{}
	once      sync.Once

	mu      sync.Mutex
	objects map[client.ObjectKey]client.Object

	// version counts the changes to objects.
	version int

	// watching is set while the objects are current. Otherwise, asOf is when they last were, and err is why they are not.
	watching bool
	asOf     time.Time
	err      error
}

func (m *mirror) newList() client.ObjectList { return m.emptyList.DeepCopyObject().(client.ObjectList) }

func (m *mirror) run(ctx context.Context, c client.WithWatch) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		err := m.listAndWatch(ctx, c)

		if absent := meta.IsNoMatchError(err) || apierrors.IsNotFound(err); absent && m.optional {
			m.replace(nil)
			m.setStatus(true, nil)

			select {
			case <-ctx.Done():
			case <-time.After(absentInterval):
			}

			return
		}

		m.setStatus(false, err)
	}, retryInterval)
}

// listAndWatch returns nil if the watch ends without an error. The caller lists again even then, because client-go reports a broken
// connection in the same way.
func (m *mirror) listAndWatch(ctx context.Context, c client.WithWatch) error {
	resourceVersion, err := m.list(ctx, c)
	if err != nil {
		return err
	}

	from := &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: resourceVersion}}

	watcher, err := c.Watch(ctx, m.newList(), append(slices.Clone(m.options), from)...)
	if err != nil {
		return err
	}
	defer watcher.Stop()

	m.setStatus(true, nil)

	for event := range watcher.ResultChan() {
		object, ok := event.Object.(client.Object)
		if !ok {
			return apierrors.FromObject(event.Object)
		}

		m.apply(object, event.Type == watch.Deleted)
	}

	return nil
}

func (m *mirror) list(ctx context.Context, c client.Reader) (resourceVersion string, err error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()

	objects := map[client.ObjectKey]client.Object{}

	for next := ""; ; {
		list := m.newList()
		if err := c.List(ctx, list, append(slices.Clone(m.options), client.Limit(pageSize), client.Continue(next))...); err != nil {
			return "", err
		}

		if err := meta.EachListItemWithAlloc(list, func(item runtime.Object) error {
			m.store(objects, item.(client.Object))

			return nil
		}); err != nil {
			return "", err
		}

		if next = list.GetContinue(); next == "" {
			m.replace(objects)

			return list.GetResourceVersion(), nil
		}
	}
}

func (m *mirror) store(objects map[client.ObjectKey]client.Object, object client.Object) {
	if m.keep != nil && !m.keep(object) {
		delete(objects, client.ObjectKeyFromObject(object))

		return
	}

	object.SetManagedFields(nil)
	objects[client.ObjectKeyFromObject(object)] = object
}

func (m *mirror) replace(objects map[client.ObjectKey]client.Object) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.objects, m.asOf = objects, time.Now()
	m.version++
}

func (m *mirror) apply(object client.Object, deleted bool) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if deleted {
		delete(m.objects, client.ObjectKeyFromObject(object))
	} else {
		m.store(m.objects, object)
	}

	m.version++
}

func (m *mirror) setStatus(watching bool, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.asOf = m.lastCurrent()
	m.watching, m.err = watching, err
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
func (m *mirror) status() (version int, notices []Notice) {
	m.mu.Lock()
	defer m.mu.Unlock()

	switch what, asOf := plural(m.kind), m.lastCurrent(); {
	case m.err != nil:
		notices = []Notice{failure(what, m.err, asOf)}
	case asOf.IsZero():
		notices = []Notice{{Kind: Loading, Message: "Reading " + what}}
	case time.Since(asOf) <= staleAfter:
	case m.watching:
		notices = []Notice{{Kind: Stale, Message: "The management cluster does not respond", AsOf: asOf}}
	default:
		notices = []Notice{{Kind: Stale, Message: "Lost the watch of " + what + "; reconnecting", AsOf: asOf}}
	}

	return m.version, notices
}

func plural(kind string) string {
	if kind == KindPatch {
		return kind + "es"
	}

	return kind + "s"
}

// sorted returns the objects by namespace and name. They must not be modified.
func sorted[T client.Object](m *mirror) []T {
	var typed []T

	m.mu.Lock()
	for _, object := range m.objects {
		typed = append(typed, object.(T))
	}
	m.mu.Unlock()

	slices.SortFunc(typed, func(a, b T) int {
		return cmp.Or(cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetName(), b.GetName()))
	})

	return typed
}
