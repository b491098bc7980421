// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/api/machine"
)

// bootstrapDelay is the time between the response to Bootstrap and etcd's start. A real node first pulls an image.
const bootstrapDelay = 20 * time.Millisecond

// bootstrapEtcd starts a new etcd cluster after a delay. Until then the data directory is empty, and repeated calls
// succeed without effect. The request is only in memory, so a node that goes down first needs another call. Source:
// Talos, internal/app/machined/internal/server/v1alpha1, Bootstrap; v1alpha1 sequencer, Bootstrap.
func (b *boot) bootstrapEtcd(etcd etcdMember, request *machine.BootstrapRequest) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.bootstrapping != nil || b.etcdService != "" || b.stalled {
		return
	}
	done := make(chan struct{})
	b.bootstrapping = done
	b.tasks.Go(func() {
		defer close(done)
		select {
		case <-time.After(bootstrapDelay):
			if b.node.awaitNo(b.ctx, func(f Faults) bool { return f.BootstrapWaits }) == nil && !etcd.exists() && b.recoverEtcd(etcd, request) {
				err := etcd.bootstrap(b.ctx)
				b.node.fail(err)
				if err == nil {
					b.node.world.bootstraps.Add(1)
				}
			}
		case <-b.ctx.Done():
		}
		b.mu.Lock()
		b.bootstrapping = nil
		b.mu.Unlock()
		b.publish()
	})
}

// Bootstraps returns how many etcd clusters the machines have created, including destroyed machines. That can be fewer
// than the successful Bootstrap calls: a node that goes down before etcd starts forgets the call, and a repeated call
// has no effect.
func (w *World) Bootstraps() int { return int(w.bootstraps.Load()) }

// awaitBootstrap waits until the work started by Bootstrap is done.
func (b *boot) awaitBootstrap(ctx context.Context) {
	b.mu.Lock()
	done := b.bootstrapping
	b.mu.Unlock()
	if done == nil {
		return
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
}
