// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"context"
	"sync"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// Cache serves the storage state of workload clusters from watches. All controllers of a manager share one.
//
// Its states can lag, and each kind lags separately. Use them to wait and to report, and confirm with Read before a disruption.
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
	c.mu.Lock()
	m := c.mirrors[cluster]
	c.mu.Unlock()

	if m.running() {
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
