// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
)

// checkSnapshot blocks the upgrade of a control-plane Machine that has passed all other gates, if an etcd snapshot is required.
func (s *scope) checkSnapshot(_ context.Context, _ *nodeops.Machine) nodeops.Blocker {
	if s.tcp.Spec.NodeOperations.EtcdSnapshot.Mode != controlplanev1.SnapshotBeforeUpgrade {
		return nodeops.Blocker{}
	}

	return nodeops.Blocked(controlplanev1.WaitingForSnapshotReason,
		"this release cannot take etcd snapshots; run talosctl etcd snapshot and set spec.nodeOperations.etcdSnapshot.mode to Off")
}
