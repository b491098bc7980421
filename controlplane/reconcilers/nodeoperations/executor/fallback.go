// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"context"
	"errors"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// dropFallback keeps Talos from going back to the previous image. Where Talos denies that, it installs the running
// image again, which overwrites the previous one, so that both boot entries read etcd's data. A repeated install does
// no harm here, so nothing is stored before the call.
func dropFallback(ctx context.Context, nodes *talos.Nodes, machine string, work *nodeops.Work, bootID string) error {
	err := nodes.DropFallback(ctx, machine)

	// Only the legacy call, which also drains and reboots, keeps the kernel arguments of the config.
	if !errors.Is(err, talos.ErrRefused) || work.Impact == nodeops.ImpactLegacyUpgrade {
		return err
	}

	return nodes.Install(ctx, machine, work.Installer, talos.Once{BootID: bootID, Claim: func(context.Context) error { return nil }})
}
