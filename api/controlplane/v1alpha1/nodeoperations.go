// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

const (
	// NodeOperationsAnnotation on a TalosControlPlane activates node operations when its value is NodeOperationsEnabledValue. The
	// controller sets it before it creates a cluster's first Machine. Without it, pending operations are only reported.
	NodeOperationsAnnotation = "controlplane.ichor.maesh.dev/node-operations"

	// NodeOperationsEnabledValue is the value of NodeOperationsAnnotation that activates node operations.
	NodeOperationsEnabledValue = "Enabled"

	// GatesOpenAnnotation on a TalosControlPlane records when the gates were last found open after a config change. Do not edit it.
	GatesOpenAnnotation = "controlplane.ichor.maesh.dev/gates-open"
)

// NodeOperationsEnabled reports whether node operations are activated for the control plane's Cluster.
func (c *TalosControlPlane) NodeOperationsEnabled() bool {
	return c.Annotations[NodeOperationsAnnotation] == NodeOperationsEnabledValue
}

// Machine annotations of node operations.
const (
	// RebootAnnotation is retired in favor of spec.reboot of the TalosNode. The controller converts a stored one.
	RebootAnnotation = "controlplane.ichor.maesh.dev/reboot"

	// AbortOperationAnnotation is retired in favor of spec.abort of the TalosNode. The controller converts a stored one.
	AbortOperationAnnotation = "controlplane.ichor.maesh.dev/abort-operation"

	// RequestsAnnotation holds the requests that the Machine has received from its TalosNode, as JSON. Do not edit it.
	RequestsAnnotation = "controlplane.ichor.maesh.dev/requests"

	// DropExtensionAnnotation is standing policy for a Machine template. It names a system extension that an upgrade may
	// remove although the infrastructure provider needs it.
	DropExtensionAnnotation = "controlplane.ichor.maesh.dev/drop-extension"

	// VolumesAnnotation identifies the volumes that the node has had ready, as JSON. Do not edit it.
	VolumesAnnotation = "controlplane.ichor.maesh.dev/volumes"

	// LastKnownNodeAnnotation holds the node's identity and addresses, as JSON, for when the infrastructure provider
	// reports no IP address. Remove it to have it recorded again from the Machine's Node.
	LastKnownNodeAnnotation = "controlplane.ichor.maesh.dev/last-known-node"

	// OperationAnnotation is the write-ahead record of the running operation, as JSON. Do not edit it.
	OperationAnnotation = "controlplane.ichor.maesh.dev/operation"

	// OperationHistoryAnnotation holds what later operations need to know about earlier ones, as JSON. Do not edit it.
	OperationHistoryAnnotation = "controlplane.ichor.maesh.dev/operation-history"

	// OperationFailedAnnotation describes a failed operation, as JSON. It stops the rollout until the target changes,
	// or until a retry. Do not edit it.
	OperationFailedAnnotation = "controlplane.ichor.maesh.dev/operation-failed"

	// GatesHookAnnotation holds the drain of a deleted Machine until the gates with deletions: Hold are open.
	GatesHookAnnotation = clusterv1.PreDrainDeleteHookAnnotationPrefix + "/ichor-gates"

	// AfterRebootHookAnnotation keeps a deleted Machine, and with it the record of its operation, until hooks.afterReboot has run
	// and a pause of rebuilds has ended.
	AfterRebootHookAnnotation = clusterv1.PreTerminateDeleteHookAnnotationPrefix + "/ichor-after-reboot"
)

// NodeChangesAnnotation on a Node lists the changes that the running operation undoes when it ends: cordon, scale-down.
const NodeChangesAnnotation = "controlplane.ichor.maesh.dev/changes"

// RebootPendingTaint is the key of the PreferNoSchedule taint on a Node that a running rollout has yet to drain.
const RebootPendingTaint = "controlplane.ichor.maesh.dev/reboot-pending"

// Reasons of the NodeOperations condition. It is true only with PlanUpToDateReason. When the control plane has nothing
// else to do, status.plan has the same reason and message. A running operation has PlanOperationRunningReason.
const (
	// NodesUnknownReason means that a node has not joined, is unreachable or has not been probed.
	NodesUnknownReason = "NodesUnknown"

	// NodeOperationsDisabledReason means that the TalosControlPlane lacks NodeOperationsAnnotation.
	NodeOperationsDisabledReason = "NodeOperationsDisabled"

	// PlanOnlyReason means that a setting limits Ichor to reporting the operation.
	PlanOnlyReason = "PlanOnly"

	// MachineLockedReason means that the Machine has LockLabel.
	MachineLockedReason = "MachineLocked"

	// UpgradeUnsupportedReason means that the node cannot be upgraded directly to the desired version or image.
	UpgradeUnsupportedReason = "UpgradeUnsupported"

	// KnownDefectReason means that the desired Talos release is known to break something that the node uses.
	KnownDefectReason = "KnownDefect"

	// ConfigInvalidReason means that the desired machine config cannot be rendered.
	ConfigInvalidReason = "ConfigInvalid"

	// ConfigNotApplicableReason means that a config change is impossible or destructive on a running node.
	ConfigNotApplicableReason = "ConfigNotApplicable"

	// DiskHoldsDataReason means that a new volume would overwrite data, and waits for the overwrite-disks annotation.
	DiskHoldsDataReason = "DiskHoldsData"

	// VolumeFailedReason means that Talos has failed to create or open a volume of the node's config.
	VolumeFailedReason = "VolumeFailed"

	// VolumeLostReason means that a volume which the node has had is missing, has been replaced by an empty one, or exists twice.
	VolumeLostReason = "VolumeLost"

	// PlacementUnsafeReason means that a new volume could be lost or doubled with a disk, and waits for the
	// overwrite-disks annotation.
	PlacementUnsafeReason = "PlacementUnsafe"

	// VolumePendingReason means that a volume of the node's config is not yet ready and mounted.
	VolumePendingReason = "VolumePending"

	// OperationFailedReason means that an operation failed and stopped the rollout.
	OperationFailedReason = "OperationFailed"

	// OperationStuckReason means that a running operation has exceeded its timeout.
	OperationStuckReason = "OperationStuck"

	// OperationPostponedReason means that an operation was undone before the reboot and will be retried.
	OperationPostponedReason = "OperationPostponed"

	// OperationQueuedReason means that other nodes go first.
	OperationQueuedReason = "OperationQueued"

	// AwaitingRolloutReason means that the node needs no operation, but a rollout has yet to replace or update its Machine.
	AwaitingRolloutReason = "AwaitingRollout"

	// OutsideWindowReason means that no maintenance window is open.
	OutsideWindowReason = "OutsideWindow"

	// NodesUnavailableReason means that too many other nodes are unavailable.
	NodesUnavailableReason = "NodesUnavailable"

	// EndpointDownReason means that the control-plane endpoint does not serve the Kubernetes API.
	EndpointDownReason = "EndpointDown"

	// GateClosedReason means that a gate is false or unreadable.
	GateClosedReason = "GateClosed"

	// EtcdUnsafeReason means that etcd cannot tolerate the reboot.
	EtcdUnsafeReason = "EtcdUnsafe"

	// DowntimeNotAllowedReason means that the reboot needs allowDowntime.
	DowntimeNotAllowedReason = "DowntimeNotAllowed"

	// StorageUnsafeReason means that the reboot would endanger a volume, or that Longhorn is unreadable.
	StorageUnsafeReason = "StorageUnsafe"

	// StorageBlockedReason means that a volume or a Longhorn setting prevents the reboot or deletion until the user changes it.
	StorageBlockedReason = "StorageBlocked"

	// WaitingForSnapshotReason means that the etcd snapshot before the upgrade has not succeeded.
	WaitingForSnapshotReason = "WaitingForSnapshot"

	// WaitingForSchematicReason means that a schematic of the TalosClusterConfig is not registered with the Image Factory.
	WaitingForSchematicReason = "WaitingForSchematic"
)

// NodesStatus summarizes the nodes of the Cluster, workers included.
// +kubebuilder:validation:MinProperties=1
type NodesStatus struct {
	// talosVersion is the oldest Talos version that a node runs.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	TalosVersion string `json:"talosVersion,omitempty"`

	// progress is the number of up-to-date nodes and the number of all nodes, for example "3/8".
	// +optional
	// +kubebuilder:validation:MinLength=3
	// +kubebuilder:validation:MaxLength=32
	Progress string `json:"progress,omitempty"`
}

// TalosControlPlane annotations of etcd snapshots.
const (
	// EtcdSnapshotAnnotation records the last etcd snapshot, as JSON, so that it survives a move.
	EtcdSnapshotAnnotation = "controlplane.ichor.maesh.dev/etcd-snapshot"

	// EtcdRestoreAnnotation keeps the controller from bootstrapping an empty etcd while the etcd restore command runs.
	EtcdRestoreAnnotation = "controlplane.ichor.maesh.dev/etcd-restore"
)

// PlanHeldForRestoreReason means that the etcd restore command may delete the Machines, and replace the etcd CA.
const PlanHeldForRestoreReason = "HeldForRestore"

// PlanWaitingForRestoreReason means that a Machine is ready to receive the snapshot from the etcd restore command.
const PlanWaitingForRestoreReason = "WaitingForRestore"

// EtcdSnapshotStatus reports the etcd snapshots that the controller takes.
// +kubebuilder:validation:MinProperties=1
type EtcdSnapshotStatus struct {
	// name is the file or object name of the last successful snapshot.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name,omitempty"`

	// lastSuccessTime is when that snapshot was started.
	// +optional
	LastSuccessTime metav1.Time `json:"lastSuccessTime,omitempty,omitzero"`

	// failure is the error of the last attempt, if it had one.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=2048
	Failure string `json:"failure,omitempty"`
}
