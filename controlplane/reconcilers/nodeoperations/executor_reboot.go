// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"errors"

	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/talos"
)

// once makes storing the next state the precondition of a call. It checks the pause live, because a move copies the Machines right
// after it has paused the Cluster.
func (o *operation) once(next nodeops.State) talos.Once {
	return talos.Once{BootID: o.Node.BootID, Claim: func(ctx context.Context) error {
		live, err := o.scopeOf(ctx, o.APIReader, o.key)
		if err != nil {
			return err
		}

		if live == nil || live.paused() {
			return errors.New("the Cluster is paused")
		}

		return o.save(ctx, next.At(next.Record.Step, o.Clock.Now()))
	}}
}

func (o *operation) reboot(ctx context.Context, next nodeops.State) error {
	work := &next.Record.Work
	options := talos.RebootOptions{PowerCycle: o.Settings.PowerCycle, Config: o.Assessment.Config}

	if work.Impact == nodeops.ImpactLegacyUpgrade {
		options.Installer = work.Installer
	}

	o.forwardLeadership(ctx)

	// Neither the manager nor Cluster API's webhooks could start on a cordoned node, so nothing would uncordon it.
	if o.Disruption.SoleHost {
		if err := o.uncordon(ctx); err != nil {
			return err
		}
	}

	return o.nodes.Reboot(ctx, o.machine.Name, options, o.once(next))
}

func (o *operation) rollback(ctx context.Context, next nodeops.State) error {
	o.forwardLeadership(ctx)

	return o.nodes.Rollback(ctx, o.machine.Name, o.once(next))
}

// forwardLeadership spares etcd an election. A failure does not hold up the reboot, because the other members are a healthy quorum.
func (o *operation) forwardLeadership(ctx context.Context) {
	members := o.safety.etcd

	if leader, ok := members.Member(members.Leader); ok && leader.Host == o.machine.Name && members.Voters() > 1 {
		if _, err := o.nodes.ForwardLeadership(ctx, o.machine.Name, leader.ID); err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to move etcd leadership")
		}
	}
}
