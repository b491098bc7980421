// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"context"
	"errors"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/storage/ceph"
)

// handOver moves etcd leadership and the virtual IPs off a control-plane node. A failure is only logged, because both
// also move once the node is down.
func (a *actor) handOver(ctx context.Context) {
	if !a.observed.facts.Disruption.ControlPlane || a.observed.safety.Etcd.Voters() < 2 {
		return
	}

	a.forwardLeadership(ctx)

	if err := a.scope.Talos.MoveVIP(ctx, a.store.machine.Name, a.observed.safetyCheckTime()); err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Failed to hand over the virtual IP; it may be unavailable for up to a minute if the node loses power")
	}
}

func (a *actor) powerOff(ctx context.Context, once talos.Once) error {
	a.handOver(ctx)

	if err := a.letManagerReturn(ctx); err != nil {
		return err
	}

	return a.scope.Talos.PowerOff(ctx, a.store.machine.Name, once)
}

// pauseRebuilds tells the storage systems how long to wait for the node. One system's error does not skip the other.
func (a *actor) pauseRebuilds(ctx context.Context, wait time.Duration) error {
	pause := a.observed.facts.State.History.Rebuilds

	return a.inWorkloadCluster(ctx, func(live client.Client) (err error) {
		if pause.Longhorn != "" {
			err = longhornapi.DelayRebuilds(ctx, live, pause.Longhorn, pause.Node, wait)
		}

		if pause.Ceph {
			err = errors.Join(err, ceph.New(a.scope.Storage().Source(ctx), a.scope.Clock.Now()).KeepOSDsIn(pause.Node, wait > 0))
		}

		return err
	})
}
