// SPDX-License-Identifier: Apache-2.0

package v1beta2

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// InstanceState is the state of an engine's or a replica's process.
// +kubebuilder:validation:Enum=running;stopped;error;starting;stopping;unknown;""
type InstanceState string

// States of instances.
const (
	InstanceRunning InstanceState = "running"
	InstanceStopped InstanceState = "stopped"
	InstanceError   InstanceState = "error"
	InstanceUnknown InstanceState = "unknown"
)

// ReplicaMode is how an engine uses a replica.
type ReplicaMode string

// Replica modes: read-write, write-only (during a rebuild), and failed.
const (
	ModeRW  ReplicaMode = "RW"
	ModeWO  ReplicaMode = "WO"
	ModeERR ReplicaMode = "ERR"
)

// InstanceSpec is common to engines and replicas.
type InstanceSpec struct {
	// +optional
	VolumeName string `json:"volumeName,omitempty"`
	// +kubebuilder:validation:Type=string
	// +optional
	VolumeSize int64 `json:"volumeSize,string,omitempty"`
	// +optional
	NodeID string `json:"nodeID,omitempty"`
	// +optional
	DesireState InstanceState `json:"desireState,omitempty"`
	// +optional
	DataEngine DataEngine `json:"dataEngine,omitempty"`
}

// InstanceStatus is common to engines and replicas.
type InstanceStatus struct {
	// +optional
	OwnerID string `json:"ownerID,omitempty"`
	// +optional
	InstanceManagerName string `json:"instanceManagerName,omitempty"`
	// +optional
	CurrentState InstanceState `json:"currentState,omitempty"`
	// +optional
	IP string `json:"ip,omitempty"`
}

// ReplicaSpec is the desired state of a replica.
type ReplicaSpec struct {
	InstanceSpec `json:",inline"`

	// +optional
	EngineName string `json:"engineName,omitempty"`
	// HealthyAt is when the replica became complete. It is empty during a rebuild.
	// +optional
	HealthyAt string `json:"healthyAt,omitempty"`
	// +optional
	LastHealthyAt string `json:"lastHealthyAt,omitempty"`
	// FailedAt is when the replica failed, or empty.
	// +optional
	FailedAt string `json:"failedAt,omitempty"`
	// +optional
	LastFailedAt string `json:"lastFailedAt,omitempty"`
	// DiskID is the UUID of the disk.
	// +optional
	DiskID string `json:"diskID,omitempty"`
	// +optional
	Active bool `json:"active,omitempty"`
	// +optional
	HardNodeAffinity string `json:"hardNodeAffinity,omitempty"`
	// +optional
	RebuildRetryCount int `json:"rebuildRetryCount,omitempty"`
	// +optional
	EvictionRequested bool `json:"evictionRequested,omitempty"`
}

// ReplicaStatus is the observed state of a replica.
type ReplicaStatus struct {
	InstanceStatus `json:",inline"`
}

// Replica is a copy of a volume.
// +kubebuilder:object:root=true
// +kubebuilder:resource:shortName=lhr
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="State",type=string,JSONPath=`.status.currentState`
// +kubebuilder:printcolumn:name="Node",type=string,JSONPath=`.spec.nodeID`
// +kubebuilder:printcolumn:name="Disk",type=string,JSONPath=`.spec.diskID`
type Replica struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   ReplicaSpec   `json:"spec,omitempty"`
	Status ReplicaStatus `json:"status,omitempty"`
}

// ReplicaList is a list of Replicas.
// +kubebuilder:object:root=true
type ReplicaList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`

	Items []Replica `json:"items"`
}

// EngineSpec is the desired state of an engine.
type EngineSpec struct {
	InstanceSpec `json:",inline"`

	// +optional
	Active bool `json:"active,omitempty"`
}

// RebuildStatus is the progress of one replica's rebuild.
type RebuildStatus struct {
	// +optional
	IsRebuilding bool `json:"isRebuilding,omitempty"`
	// Progress in percent.
	// +optional
	Progress int `json:"progress,omitempty"`
	// +optional
	State string `json:"state,omitempty"`
}

// EngineStatus is the observed state of an engine.
type EngineStatus struct {
	InstanceStatus `json:",inline"`

	// +nullable
	// +optional
	ReplicaModeMap map[string]ReplicaMode `json:"replicaModeMap,omitempty"`
	// RebuildStatus holds the progress of each rebuild, by replica address.
	// +nullable
	// +optional
	RebuildStatus map[string]RebuildStatus `json:"rebuildStatus,omitempty"`
	// PurgeStatus is keyed by the address of the replica.
	// +nullable
	// +optional
	PurgeStatus map[string]PurgeStatus `json:"purgeStatus,omitempty"`
}

// PurgeStatus reports whether a replica is merging deleted snapshots.
type PurgeStatus struct {
	// +optional
	IsPurging bool `json:"isPurging,omitempty"`
}

// Engine is the process through which a node reads and writes a volume.
// +kubebuilder:object:root=true
// +kubebuilder:resource:shortName=lhe
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="State",type=string,JSONPath=`.status.currentState`
// +kubebuilder:printcolumn:name="Node",type=string,JSONPath=`.spec.nodeID`
type Engine struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   EngineSpec   `json:"spec,omitempty"`
	Status EngineStatus `json:"status,omitempty"`
}

// EngineList is a list of Engines.
// +kubebuilder:object:root=true
type EngineList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`

	Items []Engine `json:"items"`
}
