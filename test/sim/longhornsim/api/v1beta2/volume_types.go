// SPDX-License-Identifier: Apache-2.0

package v1beta2

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// DataEngine is the version of Longhorn's data path that a volume uses.
// +kubebuilder:validation:Enum=v1;v2
type DataEngine string

// Data engines.
const (
	DataEngineV1 DataEngine = "v1"
	DataEngineV2 DataEngine = "v2"
)

// VolumeState is the state of a volume.
type VolumeState string

// States of volumes.
const (
	VolumeCreating  VolumeState = "creating"
	VolumeAttached  VolumeState = "attached"
	VolumeDetached  VolumeState = "detached"
	VolumeAttaching VolumeState = "attaching"
	VolumeDetaching VolumeState = "detaching"
	VolumeDeleting  VolumeState = "deleting"
)

// Robustness is the health of a volume.
type Robustness string

// Values of Robustness. That of a detached volume is unknown, however many replicas it has.
const (
	RobustnessHealthy  Robustness = "healthy"
	RobustnessDegraded Robustness = "degraded"
	RobustnessFaulted  Robustness = "faulted"
	RobustnessUnknown  Robustness = "unknown"
)

// Values of settings that a volume may override.
const (
	Ignored  = "ignored"
	Enabled  = "enabled"
	Disabled = "disabled"

	DataLocalityDisabled    = "disabled"
	DataLocalityBestEffort  = "best-effort"
	DataLocalityStrictLocal = "strict-local"

	AccessReadWriteOnce = "rwo"
	AccessReadWriteMany = "rwx"

	LayoutSharded = "sharded"
)

// Conditions of volumes, and their reasons.
const (
	VolumeConditionScheduled = "Scheduled"

	ReasonReplicaSchedulingFailure      = "ReplicaSchedulingFailure"
	ReasonLocalReplicaSchedulingFailure = "LocalReplicaSchedulingFailure"
)

// DataLayout describes how a volume's data is distributed over the nodes (Longhorn 1.12.1, experimental).
type DataLayout struct {
	// +kubebuilder:validation:Enum=replicated;sharded
	// +optional
	Type string `json:"type,omitempty"`
}

// VolumeSpec is the desired state of a volume.
type VolumeSpec struct {
	// Size in bytes.
	// +kubebuilder:validation:Type=string
	// +optional
	Size int64 `json:"size,string,omitempty"`
	// +kubebuilder:validation:Enum=disabled;best-effort;strict-local
	// +optional
	DataLocality string `json:"dataLocality,omitempty"`
	// StaleReplicaTimeout in minutes.
	// +optional
	StaleReplicaTimeout int `json:"staleReplicaTimeout,omitempty"`
	// NodeID is the node to attach the volume to. The attachment controller writes it.
	// +optional
	NodeID string `json:"nodeID,omitempty"`
	// +optional
	MigrationNodeID string `json:"migrationNodeID,omitempty"`
	// +optional
	DiskSelector []string `json:"diskSelector,omitempty"`
	// +optional
	NodeSelector []string `json:"nodeSelector,omitempty"`
	// +kubebuilder:validation:Enum=rwo;rwop;rwx
	// +optional
	AccessMode string `json:"accessMode,omitempty"`
	// +optional
	Migratable bool `json:"migratable,omitempty"`
	// +optional
	NumberOfReplicas int `json:"numberOfReplicas,omitempty"`
	// +kubebuilder:validation:Enum=ignored;enabled;disabled
	// +optional
	OfflineRebuilding string `json:"offlineRebuilding,omitempty"`
	// +optional
	DataEngine DataEngine `json:"dataEngine,omitempty"`
	// +optional
	DataLayout *DataLayout `json:"dataLayout,omitempty"`
	// Standby marks a disaster recovery volume, which keeps restoring the latest backup.
	// +optional
	Standby bool `json:"Standby,omitempty"`
}

// CloneStatus is the state of the copy into a cloned volume.
type CloneStatus struct {
	// +optional
	State string `json:"state,omitempty"`
}

// KubernetesStatus holds a volume's PersistentVolume, claim and workloads.
type KubernetesStatus struct {
	// +optional
	Namespace string `json:"namespace,omitempty"`
	// +optional
	PVCName string `json:"pvcName,omitempty"`
}

// VolumeStatus is the observed state of a volume.
type VolumeStatus struct {
	// +optional
	OwnerID string `json:"ownerID,omitempty"`
	// +optional
	State VolumeState `json:"state,omitempty"`
	// +optional
	Robustness Robustness `json:"robustness,omitempty"`
	// +optional
	CurrentNodeID string `json:"currentNodeID,omitempty"`
	// +optional
	CurrentMigrationNodeID string `json:"currentMigrationNodeID,omitempty"`
	// +optional
	KubernetesStatus KubernetesStatus `json:"kubernetesStatus,omitempty"`
	// +nullable
	// +optional
	Conditions []Condition `json:"conditions,omitempty"`
	// +optional
	ExpansionRequired bool `json:"expansionRequired,omitempty"`
	// +optional
	RestoreRequired bool `json:"restoreRequired,omitempty"`
	// +optional
	CloneStatus CloneStatus `json:"cloneStatus,omitempty"`
	// ActualSize is how many bytes of the volume are in use.
	// +optional
	ActualSize int64 `json:"actualSize,omitempty"`
	// +optional
	LastDegradedAt string `json:"lastDegradedAt,omitempty"`
	// +optional
	ShareEndpoint string `json:"shareEndpoint,omitempty"`
	// +optional
	ShareState string `json:"shareState,omitempty"`
}

// Volume is a block device with replicas on several nodes.
// +kubebuilder:object:root=true
// +kubebuilder:resource:shortName=lhv
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Data Engine",type=string,JSONPath=`.spec.dataEngine`
// +kubebuilder:printcolumn:name="State",type=string,JSONPath=`.status.state`
// +kubebuilder:printcolumn:name="Robustness",type=string,JSONPath=`.status.robustness`
// +kubebuilder:printcolumn:name="Node",type=string,JSONPath=`.status.currentNodeID`
type Volume struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   VolumeSpec   `json:"spec,omitempty"`
	Status VolumeStatus `json:"status,omitempty"`
}

// VolumeList is a list of Volumes.
// +kubebuilder:object:root=true
type VolumeList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`

	Items []Volume `json:"items"`
}
