// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

const (
	// FollowersAnnotation on a Cluster lists the other namespaces whose control planes may wait for it, separated by commas.
	FollowersAnnotation = "controlplane.ichor.maesh.dev/followers"

	// PromotedAnnotation on a Cluster records the versions and shared patches that its earlier stage has let through, as
	// JSON. Do not edit it.
	PromotedAnnotation = "controlplane.ichor.maesh.dev/promoted"
)

// Reasons of the NodeOperations condition for a cluster with nodeOperations.after.
const (
	// WaitingForStageReason means that a Cluster of the earlier stage has not run a change for long enough.
	WaitingForStageReason = "WaitingForStage"

	// StageInvalidReason means that a change waits, and nodeOperations.after selects no Cluster or forms a cycle.
	StageInvalidReason = "StageInvalid"
)

// EarlierStage selects the Clusters that must run a change first.
type EarlierStage struct {
	// clusterSelector matches the labels of those Clusters. It must match one in each of the namespaces.
	// +required
	ClusterSelector *metav1.LabelSelector `json:"clusterSelector,omitempty"`

	// healthyMinutes is how long all of them must have been healthy with the change.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=129600
	HealthyMinutes int32 `json:"healthyMinutes,omitempty"`

	// namespaces are where those Clusters are. Defaults to that of the control plane. A Cluster of another namespace
	// counts only if its annotation controlplane.ichor.maesh.dev/followers lists this one.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=63
	// +kubebuilder:validation:items:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Namespaces []string `json:"namespaces,omitempty"`
}

// IsDefined reports whether the control plane waits for other Clusters.
func (s *EarlierStage) IsDefined() bool { return s.ClusterSelector != nil }

// StageStatus reports the place of a cluster with nodeOperations.after among the stages.
// +kubebuilder:validation:MinProperties=1
type StageStatus struct {
	// number is 2 for a cluster that waits only for clusters without nodeOperations.after, and so on. It is unset in a cycle.
	// +optional
	// +kubebuilder:validation:Minimum=2
	Number int32 `json:"number,omitempty"`

	// waiting names the changes that the earlier stage has not let through.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=8192
	Waiting string `json:"waiting,omitempty"`

	// until is when the last of them may start if the earlier stage stays healthy. It is unset while that is unknown.
	// +optional
	Until metav1.Time `json:"until,omitempty,omitzero"`
}

// Run is a version or a shared setting that a cluster has or has had.
type Run struct {
	// name is Talos, Kubernetes, or the kind and the name of an object.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=320
	Name string `json:"name,omitempty"`

	// value is the version, or a digest of the object. It is unset for an object that no longer applies.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Value string `json:"value,omitempty"`

	// healthySince is since when all nodes have had it, and have been healthy without a break.
	// +optional
	HealthySince metav1.Time `json:"healthySince,omitempty,omitzero"`

	// ended is when the cluster was given another value.
	// +optional
	Ended metav1.Time `json:"ended,omitempty,omitzero"`
}
