// SPDX-License-Identifier: Apache-2.0

package v1beta2

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// States of shards and of their groups.
const ()

// ShardSpec is the desired state of one shard of an erasure-coded volume (Longhorn 1.12.1, experimental).
type ShardSpec struct {
	// +optional
	NodeID string `json:"nodeID,omitempty"`
	// +optional
	ShardGroupName string `json:"shardGroupName,omitempty"`
}

// ShardStatus is the observed state of a shard.
type ShardStatus struct {
	// +optional
	State string `json:"state,omitempty"`
}

// Shard is a piece of a sharded volume.
// +kubebuilder:object:root=true
// +kubebuilder:resource:shortName=lhsd
// +kubebuilder:subresource:status
type Shard struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   ShardSpec   `json:"spec,omitempty"`
	Status ShardStatus `json:"status,omitempty"`
}

// ShardList is a list of Shards.
// +kubebuilder:object:root=true
type ShardList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`

	Items []Shard `json:"items"`
}

// ShardGroupSpec is the desired state of a volume's shards.
type ShardGroupSpec struct {
	// +optional
	VolumeName string `json:"volumeName,omitempty"`
	// +optional
	DataChunks int `json:"dataChunks,omitempty"`
	// +optional
	ParityChunks int `json:"parityChunks,omitempty"`
}

// ShardGroupStatus is the observed state of a volume's shards.
type ShardGroupStatus struct {
	// +optional
	State string `json:"state,omitempty"`
}

// ShardGroup is the set of shards of an erasure-coded volume.
// +kubebuilder:object:root=true
// +kubebuilder:resource:shortName=lhsg
// +kubebuilder:subresource:status
type ShardGroup struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   ShardGroupSpec   `json:"spec,omitempty"`
	Status ShardGroupStatus `json:"status,omitempty"`
}

// ShardGroupList is a list of ShardGroups.
// +kubebuilder:object:root=true
type ShardGroupList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`

	Items []ShardGroup `json:"items"`
}
