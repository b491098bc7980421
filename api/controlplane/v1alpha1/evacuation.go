// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

// Deletion hooks of Machines whose volumes Ichor protects.
const (
	// StoragePreDrainHookAnnotation holds the drain of a deleted Machine until its node is evacuated.
	StoragePreDrainHookAnnotation = clusterv1.PreDrainDeleteHookAnnotationPrefix + "/ichor-storage"

	// StoragePreTerminateHookAnnotation keeps the infrastructure until a second check passes. It also covers deletions for
	// which Cluster API skips the drain.
	StoragePreTerminateHookAnnotation = clusterv1.PreTerminateDeleteHookAnnotationPrefix + "/ichor-storage"
)

// DeletionGuardAnnotation, with any value, keeps Cluster API's controllers from deleting a Machine of a MachineSet. Ichor
// removes it once the deletion may begin. It does not affect a deletion by anyone else.
const DeletionGuardAnnotation = "controlplane.ichor.maesh.dev/deletion-guard"

// MachineDeletionAllowedCondition is false while Ichor keeps Cluster API from deleting a Machine, and is otherwise absent.
const MachineDeletionAllowedCondition = "DeletionAllowed"

// The StorageEvacuated condition of a deleted Machine, and its reasons.
const (
	// MachineStorageEvacuatedCondition is true when no volume prevents the deletion.
	MachineStorageEvacuatedCondition = "StorageEvacuated"

	// StorageEvacuatedReason means that the deletion may proceed.
	StorageEvacuatedReason = "Evacuated"

	// StorageEvacuatingReason means that Longhorn is moving data off the node.
	StorageEvacuatingReason = "Evacuating"

	// StorageEvacuationStalledReason means that there was no progress for spec.delete.stallTimeoutSeconds of the TalosStorage.
	StorageEvacuationStalledReason = "EvacuationStalled"

	// StorageWaitingForLeaseReason means that only the disruption of other nodes delays the deletion.
	StorageWaitingForLeaseReason = "WaitingForDisruptionLease"

	// StorageWaitingForCapacityReason means that no other node can accept a replica.
	StorageWaitingForCapacityReason = "WaitingForCapacity"

	// StorageEvacuationBlockedReason means that a volume, a Ceph daemon or an error from Longhorn prevents the deletion.
	StorageEvacuationBlockedReason = "EvacuationBlocked"

	// StorageUnknownReason means that the state of a storage system or the storage policy cannot be read.
	StorageUnknownReason = "StorageUnknown"
)
