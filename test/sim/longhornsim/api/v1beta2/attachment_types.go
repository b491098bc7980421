// SPDX-License-Identifier: Apache-2.0

package v1beta2

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// The types of client that can request a volume attachment.
const (
	AttacherCSI          = "csi-attacher"
	AttacherAPI          = "longhorn-api"
	AttacherShareManager = "share-manager-controller"
	AttacherEviction     = "volume-eviction-controller"
	AttacherRebuilding   = "volume-rebuilding-controller"
	AttacherRestore      = "volume-restore-controller"
	AttacherExpansion    = "volume-expansion-controller"
	AttacherClone        = "volume-clone-controller"
	AttacherSnapshot     = "snapshot-controller"
	AttacherBackup       = "backup-controller"
)

// AttachmentTicket is a request to attach a volume to a node.
type AttachmentTicket struct {
	// ID is also the ticket's key in the map.
	ID string `json:"id"`
	// Type is the type of client that requests the attachment.
	Type string `json:"type"`
	// NodeID is the node to attach the volume to.
	NodeID string `json:"nodeID"`
	// +optional
	Generation int64 `json:"generation,omitempty"`
}

// AttachmentTicketStatus reports whether an attachment request is satisfied.
type AttachmentTicketStatus struct {
	ID string `json:"id"`
	// +optional
	Satisfied bool `json:"satisfied"`
	// +nullable
	Conditions []Condition `json:"conditions"`
	// +optional
	Generation int64 `json:"generation,omitempty"`
}

// VolumeAttachmentSpec holds the attachment requests.
type VolumeAttachmentSpec struct {
	// +optional
	AttachmentTickets map[string]AttachmentTicket `json:"attachmentTickets,omitempty"`
	Volume            string                      `json:"volume"`
}

// VolumeAttachmentStatus holds the status of each attachment request.
type VolumeAttachmentStatus struct {
	// +optional
	AttachmentTicketStatuses map[string]AttachmentTicketStatus `json:"attachmentTicketStatuses,omitempty"`
}

// VolumeAttachment holds the attachment requests for the volume with the same name.
// +kubebuilder:object:root=true
// +kubebuilder:resource:shortName=lhva
// +kubebuilder:subresource:status
type VolumeAttachment struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   VolumeAttachmentSpec   `json:"spec,omitempty"`
	Status VolumeAttachmentStatus `json:"status,omitempty"`
}

// VolumeAttachmentList is a list of VolumeAttachments.
// +kubebuilder:object:root=true
type VolumeAttachmentList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`

	Items []VolumeAttachment `json:"items"`
}

// States of a backing image's file.
const (
	FileReady      = "ready"
	FileInProgress = "in-progress"
)

// BackingImageDiskFileSpec requests a copy of a backing image on one disk.
type BackingImageDiskFileSpec struct {
	// +optional
	EvictionRequested bool `json:"evictionRequested,omitempty"`
}

// BackingImageSpec is the desired state of a backing image. Disks are identified by their UUIDs.
type BackingImageSpec struct {
	// +kubebuilder:validation:Minimum=1
	// +optional
	MinNumberOfCopies int `json:"minNumberOfCopies,omitempty"`
	// +optional
	DiskFileSpecMap map[string]BackingImageDiskFileSpec `json:"diskFileSpecMap,omitempty"`
	// +optional
	NodeSelector []string `json:"nodeSelector,omitempty"`
	// +optional
	DiskSelector []string `json:"diskSelector,omitempty"`
}

// BackingImageDiskFileStatus is the observed state of a backing image's copy on one disk.
type BackingImageDiskFileStatus struct {
	// +optional
	State string `json:"state,omitempty"`
}

// BackingImageStatus is the observed state of a backing image.
type BackingImageStatus struct {
	// +nullable
	// +optional
	DiskFileStatusMap map[string]BackingImageDiskFileStatus `json:"diskFileStatusMap,omitempty"`
	// +optional
	RealSize int64 `json:"realSize,omitempty"`
}

// BackingImage is an image from which volumes are created, with its copies.
// +kubebuilder:object:root=true
// +kubebuilder:resource:shortName=lhbi
// +kubebuilder:subresource:status
type BackingImage struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   BackingImageSpec   `json:"spec,omitempty"`
	Status BackingImageStatus `json:"status,omitempty"`
}

// BackingImageList is a list of BackingImages.
// +kubebuilder:object:root=true
type BackingImageList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`

	Items []BackingImage `json:"items"`
}
