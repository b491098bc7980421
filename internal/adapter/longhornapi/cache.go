// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"context"
	"errors"
	"sync"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// Cache serves the storage state of workload clusters from watches. All controllers of a manager share one.
//
// The result of State can lag, and each kind lags separately. Use it to wait and to report, and confirm with Fresh
// before a disruption.
type Cache struct {
	// ctx ends all watches when the manager stops.
	ctx  context.Context
	stop context.CancelFunc
	idle time.Duration

	mu          sync.Mutex
	mirrors     map[client.ObjectKey]*mirror
	subscribers []func(cluster client.ObjectKey)
}

// NewCache returns a cache that stops watching a cluster once its state has not been requested for the idle duration.
func NewCache(idle time.Duration) *Cache {
	ctx, stop := context.WithCancel(context.Background())

	return &Cache{ctx: ctx, stop: stop, idle: idle, mirrors: map[client.ObjectKey]*mirror{}}
}

// Start implements manager.Runnable. It ends all watches when ctx is done.
func (c *Cache) Start(ctx context.Context) error {
	<-ctx.Done()
	c.stop()

	return nil
}

// Subscribe has notify called whenever the state of a cluster changes. It must not block.
func (c *Cache) Subscribe(notify func(cluster client.ObjectKey)) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.subscribers = append(c.subscribers, notify)
}

// State returns the storage state of a cluster. Unless the cluster is already watched, it connects, locates Longhorn as
// Read does, and waits for the initial lists. Only an installed Longhorn is cached.
func (c *Cache) State(ctx context.Context, cluster client.ObjectKey, namespace string, connect func() (Source, error)) *longhorn.State {
	if m := c.existing(cluster); m.running() {
		return m.state(ctx)
	}

	source, err := connect()
	if err != nil {
		return longhorn.Unreachable(err)
	}

	a, unavailable := source.open(ctx, namespace)
	if unavailable != nil {
		return unavailable
	}

	return c.mirror(cluster, a).state(ctx)
}

// Fresh returns what Source.Read would. If the cluster is watched, it reads only the recent changes of the large kinds.
// If those cannot be verified to be complete, it lists all objects.
func (c *Cache) Fresh(ctx context.Context, cluster client.ObjectKey, namespace string, source Source) *longhorn.State {
	a, unavailable := source.open(ctx, namespace)
	if unavailable != nil {
		return unavailable
	}

	m := c.existing(cluster)

	from := m.checkpoint(a.namespace)
	if len(from.versions) == 0 {
		return a.read(ctx)
	}

	state, err := a.readFrom(ctx, from)
	if err == nil {
		return state
	}

	if errors.Is(err, errDiverged) {
		m.stop(err)
	}

	log.FromContext(ctx).V(3).Info("Failed to verify the cached Longhorn objects, listing all of them", "err", err)

	return a.read(ctx)
}

// existing returns the cluster's mirror, or nil.
func (c *Cache) existing(cluster client.ObjectKey) *mirror {
	c.mu.Lock()
	defer c.mu.Unlock()

	return c.mirrors[cluster]
}

// mirror returns the cluster's running mirror, or starts one, which removes itself from the cache when it stops.
func (c *Cache) mirror(cluster client.ObjectKey, a api) *mirror {
	c.mu.Lock()
	defer c.mu.Unlock()

	if m := c.mirrors[cluster]; m.running() {
		return m
	}

	m := startMirror(c.ctx, a, c.idle, func() { c.notify(cluster) })
	c.mirrors[cluster] = m

	context.AfterFunc(m.ctx, func() {
		c.mu.Lock()
		defer c.mu.Unlock()

		if c.mirrors[cluster] == m {
			delete(c.mirrors, cluster)
		}
	})

	return m
}

func (c *Cache) notify(cluster client.ObjectKey) {
	c.mu.Lock()
	subscribers := c.subscribers
	c.mu.Unlock()

	for _, notify := range subscribers {
		notify(cluster)
	}
}
