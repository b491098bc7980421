// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import corev1 "k8s.io/api/core/v1"

// EtcdSnapshotSpec specifies whether, and to where, a snapshot of etcd is taken.
// +kubebuilder:validation:XValidation:rule="self.mode != 'BeforeUpgrade' || has(self.directory) != has(self.s3)",message="mode BeforeUpgrade needs exactly one of directory and s3"
// +kubebuilder:validation:XValidation:rule="self.mode != 'Scheduled' || has(self.schedule) && has(self.directory) != has(self.s3)",message="mode Scheduled needs schedule and exactly one of directory and s3"
// +kubebuilder:validation:XValidation:rule="self.mode != 'Off' || !has(self.schedule)",message="schedule needs mode Scheduled or BeforeUpgrade"
type EtcdSnapshotSpec struct {
	// mode BeforeUpgrade takes one before control-plane nodes are upgraded or replaced by a rollout; neither begins
	// without it. Scheduled takes only those of schedule. Off takes none.
	// +required
	Mode EtcdSnapshotMode `json:"mode,omitempty"`

	// schedule is a five-field cron expression in UTC for regular snapshots, for example "0 */6 * * *". Defaults to none.
	// +optional
	// +kubebuilder:validation:MinLength=9
	// +kubebuilder:validation:MaxLength=128
	Schedule string `json:"schedule,omitempty"`

	// retention is how many of this cluster's snapshots are kept. Older ones are deleted after a new one is stored. Defaults to 10.
	// +optional
	// +kubebuilder:validation:Minimum=1
	Retention int32 `json:"retention,omitempty"`

	// directory is an absolute path inside the manager's --etcd-snapshot-root. Snapshots are stored in NAMESPACE/CLUSTER below it.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self.startsWith('/') && !self.contains('..')",message="directory must be an absolute path"
	// +kubebuilder:validation:MinLength=2
	// +kubebuilder:validation:MaxLength=512
	Directory string `json:"directory,omitempty"`

	// s3 is an S3-compatible bucket.
	// +optional
	S3 S3Target `json:"s3,omitempty,omitzero"`
}

// HasTarget reports whether a directory or a bucket is set.
func (s EtcdSnapshotSpec) HasTarget() bool { return s.Directory != "" || s.S3.Bucket != "" }

// EtcdSnapshotMode specifies when a snapshot of etcd is taken.
// +kubebuilder:validation:Enum=BeforeUpgrade;Scheduled;Off
type EtcdSnapshotMode string

const (
	// SnapshotBeforeUpgrade takes one before control-plane nodes are upgraded.
	SnapshotBeforeUpgrade EtcdSnapshotMode = "BeforeUpgrade"

	// SnapshotScheduled takes only scheduled snapshots.
	SnapshotScheduled EtcdSnapshotMode = "Scheduled"

	// SnapshotOff takes none.
	SnapshotOff EtcdSnapshotMode = "Off"
)

// S3Target is an S3-compatible bucket.
type S3Target struct {
	// endpoint is the URL of the service, for example "https://s3.eu-central-1.amazonaws.com".
	// +required
	// +kubebuilder:validation:Pattern=`^https?://[^/@?#]+$`
	// +kubebuilder:validation:MinLength=8
	// +kubebuilder:validation:MaxLength=512
	Endpoint string `json:"endpoint,omitempty"`

	// bucket to write to.
	// +required
	// +kubebuilder:validation:MinLength=3
	// +kubebuilder:validation:MaxLength=63
	Bucket string `json:"bucket,omitempty"`

	// region of the bucket. Detected if unset.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Region string `json:"region,omitempty"`

	// prefix of the objects' names.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	Prefix string `json:"prefix,omitempty"`

	// credentialsSecretRef names a Secret in this namespace with the keys "accessKeyID" and "secretAccessKey".
	// +required
	// +kubebuilder:validation:XValidation:rule="has(self.name) && self.name != ''",message="name must be set"
	CredentialsSecretRef *corev1.LocalObjectReference `json:"credentialsSecretRef,omitempty"`
}
