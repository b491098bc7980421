// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// NodeOperationsStatus summarizes the TalosNodes of the Cluster, and reports what concerns all of them.
// +kubebuilder:validation:MinProperties=1
type NodeOperationsStatus struct {
	// reason is that of the most urgent node.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	Reason string `json:"reason,omitempty"`

	// message tells what happens next, or what blocks it.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=32768
	Message string `json:"message,omitempty"`

	// talosVersion is the oldest Talos version that a node runs.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	TalosVersion string `json:"talosVersion,omitempty"`

	// upToDate is the number of nodes that have no work left.
	// +optional
	// +kubebuilder:validation:Minimum=1
	UpToDate int32 `json:"upToDate,omitempty"`

	// total is the number of nodes.
	// +optional
	// +kubebuilder:validation:Minimum=1
	Total int32 `json:"total,omitempty"`

	// hops are the upgrades that remain of the upgrade path.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=256
	Hops []UpgradeHop `json:"hops,omitempty"`

	// pathProblem is why the hops end before the desired versions.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=8192
	PathProblem string `json:"pathProblem,omitempty"`

	// unapplied names the control-plane Machines with a config change that is impossible in place.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=253
	Unapplied []string `json:"unapplied,omitempty"`

	// takingBack is true while a failed change is still to be taken back on a node.
	// +optional
	TakingBack *bool `json:"takingBack,omitempty"`

	// aftermath is the part of the message that reports how far a failed change is undone.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=8192
	Aftermath string `json:"aftermath,omitempty"`

	// caRotation describes the phase of a running rotation, or of a move of the endpoint.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=8192
	CARotation string `json:"caRotation,omitempty"`

	// watchedUntil is until when a failure takes the last config change back.
	// +optional
	WatchedUntil metav1.Time `json:"watchedUntil,omitempty,omitzero"`

	// insistID is the ID to accept in order to keep a change that is taken back.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=128
	InsistID string `json:"insistID,omitempty"`

	// endpointDown is why the control-plane endpoint does not serve.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=8192
	EndpointDown string `json:"endpointDown,omitempty"`

	// warnings name known problems ahead, and what operations could not verify.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=8192
	Warnings []string `json:"warnings,omitempty"`

	// stage is set for a cluster with nodeOperations.after.
	// +optional
	Stage StageStatus `json:"stage,omitempty,omitzero"`

	// runs tells later stages what the cluster has run, and for how long.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=1024
	Runs []Run `json:"runs,omitempty"`

	// settingsRevision identifies the namespace's settings that the nodes were assessed against.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	SettingsRevision string `json:"settingsRevision,omitempty"`

	// leaderLease is NAMESPACE/NAME of the Lease that the manager renews while it runs.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	LeaderLease string `json:"leaderLease,omitempty"`
}

// UpgradeHop is one upgrade of an upgrade path. Exactly one field is set.
// +kubebuilder:validation:MinProperties=1
type UpgradeHop struct {
	// talos is a Talos version.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Talos string `json:"talos,omitempty"`

	// kubernetes is a Kubernetes version.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Kubernetes string `json:"kubernetes,omitempty"`
}
