// SPDX-License-Identifier: Apache-2.0

package v1alpha1

// PlanSnapshotBeforeRolloutReason means that a rollout waits for its etcd snapshot before it replaces a Machine.
const PlanSnapshotBeforeRolloutReason = "SnapshotBeforeRollout"

// TalosControlPlane's EtcdSnapshotsCurrent condition and its reasons.
const (
	// EtcdSnapshotsCurrentCondition is true unless the last automatic etcd snapshot has failed, or a scheduled one is
	// overdue. It is absent without automatic snapshots.
	EtcdSnapshotsCurrentCondition = "EtcdSnapshotsCurrent"

	// SnapshotsCurrentReason means that no snapshot is missing.
	SnapshotsCurrentReason = "SnapshotsCurrent"

	// SnapshotFailedReason means that the last attempt to store a snapshot, or to delete an old one, has failed.
	SnapshotFailedReason = "SnapshotFailed"

	// SnapshotOverdueReason means that a scheduled snapshot is more than 15 minutes late.
	SnapshotOverdueReason = "SnapshotOverdue"
)
