// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

const (
	// resumeInterval is the shortest time between two watches of a kind.
	resumeInterval = time.Second

	// absentInterval is how often an optional kind is retried. Upgrading Longhorn may add it.
	absentInterval = time.Minute
)

// mirror keeps the trimmed objects of one cluster up to date. It stops at its first error, whereas an informer would
// keep serving old objects and make a Longhorn that cannot be read look healthy.
type mirror struct {
	api api

	// ctx is done once the mirror has stopped. Its cause is the error.
	ctx  context.Context
	stop context.CancelCauseFunc

	idle    time.Duration
	expiry  *time.Timer
	changed func()

	// listed is closed after the initial lists. Until then, only its own list writes a kind. Afterwards, mu guards all.
	listed chan struct{}

	mu      sync.Mutex
	objects longhorn.Objects

	// versions has the resource version up to which each kind is complete. It omits the kinds that are selected by
	// labels, and those that appeared after the lists, whose first events are not in the order of their versions.
	versions versions

	// interrupted is true once a watch has ended early. The next may have reached another API server, and if that has a
	// restored etcd, the same versions stand for other changes.
	interrupted bool

	// detached has the kinds whose objects no state shares. Any other is copied before it changes.
	detached map[collection]bool

	// indexed is nil if the objects have changed since it was built.
	indexed *longhorn.State
}

func startMirror(ctx context.Context, a api, idle time.Duration, changed func()) *mirror {
	m := &mirror{api: a, idle: idle, changed: changed, listed: make(chan struct{}), versions: versions{}, detached: map[collection]bool{}}
	m.objects.Namespace = a.namespace
	m.objects.Cached = true
	m.ctx, m.stop = context.WithCancelCause(ctx)
	m.expiry = time.AfterFunc(idle, func() { m.stop(errors.New("the cache was idle")) })

	go m.run()

	return m
}

func (m *mirror) running() bool { return m != nil && m.ctx.Err() == nil }

func (m *mirror) run() {
	defer m.expiry.Stop()

	if err := m.api.listAll(m.ctx, &m.objects, m.startWatch); err != nil {
		m.stop(err)

		return
	}

	close(m.listed)
	<-m.ctx.Done()
	m.changed() // The state has become unreadable.
}

// startWatch records the version of a kind's list, and watches the kind from there.
func (m *mirror) startWatch(k kind, resourceVersion string) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if resourceVersion != "" && len(k.labels) == 0 {
		m.versions[k.GroupVersionKind] = resourceVersion
	}

	go m.follow(k, resourceVersion)
}

// follow watches one kind until the mirror stops. If resourceVersion is empty, the kind is absent and is polled for.
func (m *mirror) follow(k kind, resourceVersion string) {
	interval := resumeInterval
	if resourceVersion == "" {
		interval = absentInterval
	}

	err := wait.PollUntilContextCancel(m.ctx, interval, resourceVersion != "", func(ctx context.Context) (_ bool, err error) {
		began := time.Now()

		resourceVersion, err = m.api.watch(ctx, k, resourceVersion, watchDuration, func(e event) error { return m.apply(k, e) })
		if stillAbsent := resourceVersion == "" && apierrors.IsNotFound(err); stillAbsent {
			return false, nil
		}

		if time.Since(began) < watchDuration-time.Second {
			m.markInterrupted()
		}

		return false, err
	})

	m.stop(fmt.Errorf("watch %s: %w", k.GroupKind(), err))
}

func (m *mirror) markInterrupted() {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.interrupted = true
}

func (m *mirror) apply(k kind, e event) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	if !m.detached[k.items] {
		k.items.detach()
		m.detached[k.items] = true
	}

	changed, err := e.applyTo(k.items)
	if err != nil {
		delete(m.versions, k.GroupVersionKind) // No later version may hide the lost change.

		return err
	}

	if _, tracked := m.versions[k.GroupVersionKind]; tracked {
		m.versions[k.GroupVersionKind] = e.resourceVersion
	}

	if changed {
		m.indexed = nil
		m.changed()
	}

	// Longhorn was uninstalled, and may return in another namespace.
	if k.GroupVersionKind == nodeKind && len(m.objects.Nodes) == 0 {
		return errors.New("no Longhorn node is left")
	}

	return nil
}

// checkpoint copies the kinds that are large enough for a replay. It postpones the mirror's idle shutdown. It has no
// kinds if the mirror is still listing, or follows another namespace. An interrupted mirror stops instead, so that the
// next one can be used.
func (m *mirror) checkpoint(namespace string) checkpoint {
	if !m.running() || m.api.namespace != namespace {
		return checkpoint{}
	}

	m.expiry.Reset(m.idle)

	select {
	case <-m.listed:
	default:
		return checkpoint{}
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	c := newCheckpoint(m.objects, m.versions)
	if m.interrupted && len(c.versions) > 0 {
		m.stop(errors.New("a watch was interrupted"))

		return checkpoint{}
	}

	return c
}

// maxIndexAge bounds how long an unchanged state is reused. A block disk counts as failed only after some time.
const maxIndexAge = time.Minute

// state returns the mirrored objects once they have first been listed, and postpones the mirror's idle shutdown.
func (m *mirror) state(ctx context.Context) *longhorn.State {
	m.expiry.Reset(m.idle)

	select {
	case <-m.listed:
	case <-m.ctx.Done():
	case <-ctx.Done():
	}

	if err := cmp.Or(context.Cause(m.ctx), ctx.Err()); err != nil {
		return longhorn.Unreadable(err)
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	if m.indexed == nil || time.Since(m.objects.CachedAt) > maxIndexAge {
		m.objects.CachedAt = time.Now()

		snapshot := m.objects
		m.indexed = longhorn.NewState(&snapshot)

		clear(m.detached)
	}

	return m.indexed
}
