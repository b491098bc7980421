// SPDX-License-Identifier: Apache-2.0

//go:build !faketime

package harness

import "context"

func (mc *ManagementCluster) startCAPICore(ctx context.Context) error {
	return mc.startCAPIProcess(ctx)
}
