// SPDX-License-Identifier: Apache-2.0

package taloshost

import (
	"context"

	"github.com/siderolabs/gen/xslices"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/objects"
)

// peers reaches the other nodes of a host's cluster, which may have the copies that its reset relies on.
type peers struct {
	prober prober
	scope  *scope
}

// Silent implements resetguard.Peers. If it cannot connect to the nodes, none responds.
func (p peers) Silent(ctx context.Context, names []string) []string {
	var nodes *talos.Nodes

	machines, err := objects.Machines(ctx, p.prober.client, client.ObjectKeyFromObject(p.scope.cluster))
	if err == nil {
		nodes, err = p.prober.connectTo(ctx, p.scope, xslices.Map(machines, func(m clusterv1.Machine) talos.Machine { return talos.MachineOf(&m) }))
	}

	if err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Failed to connect to the nodes that have copies of the data")

		return names
	}

	return nodes.Silent(ctx, names)
}
