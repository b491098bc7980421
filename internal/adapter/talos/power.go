// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"maps"
	"slices"

	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"golang.org/x/sync/errgroup"

	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
)

// maxConcurrentBoots is high, because each node that is off takes a whole timeout.
const maxConcurrentBoots = 256

// PowerOff shuts a node down. Talos stops its pods and services first, and does not drain it.
func (n *Nodes) PowerOff(ctx context.Context, machine string, once Once) error {
	return n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		if err := once.claim(ctx, s); err != nil {
			return err
		}

		return send(ctx, s, operationTimeout, s.conn.machine.Shutdown, &machineapi.ShutdownRequest{Force: true})
	})
}

// Boots returns the current boot of each Machine whose node responds.
func (n *Nodes) Boots(ctx context.Context) map[string]power.Boot {
	names := slices.Collect(maps.Keys(n.machines))
	found := make([]power.Boot, len(names))

	var queries errgroup.Group

	queries.SetLimit(maxConcurrentBoots)

	for i, name := range names {
		queries.Go(func() error {
			found[i] = n.boot(ctx, name)

			return nil
		})
	}

	_ = queries.Wait() // A node that fails has no boot.

	boots := map[string]power.Boot{}

	for i, name := range names {
		if found[i].Responds {
			boots[name] = found[i]
		}
	}

	return boots
}

func (n *Nodes) boot(ctx context.Context, machine string) power.Boot {
	ctx, cancel := context.WithTimeout(ctx, n.cluster.timeout/2)
	defer cancel()

	s, err := n.open(ctx, n.machines[machine], admin) // Before Talos 1.14.0, only a file has the boot ID.
	if err != nil {
		return power.Boot{}
	}
	defer s.close()

	id, _ := s.bootID(ctx) // After an error, the node still counts as responding.

	return power.Boot{Responds: true, ID: id, GoingDown: s.facts.goingDown(), Platform: s.facts.platform}
}
