// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// RolloutStrategyType selects how outdated machines are updated.
// +kubebuilder:validation:Enum=InPlace;RollingUpdate;OnDelete
type RolloutStrategyType string

const (
	// InPlaceRollout changes the nodes that exist: upgrades, config changes and reboots, one node at a time.
	InPlaceRollout RolloutStrategyType = "InPlace"

	// RollingUpdateRollout replaces machines one at a time. The default.
	RollingUpdateRollout RolloutStrategyType = "RollingUpdate"

	// OnDeleteRollout leaves machines as they are until the user deletes them.
	OnDeleteRollout RolloutStrategyType = "OnDelete"
)

// RolloutSpec specifies when and how machines are brought up to date.
// +kubebuilder:validation:MinProperties=1
type RolloutSpec struct {
	// after triggers, at the given time, replacement of all Machines created before it, even with strategy InPlace. With
	// OnDelete they are only reported as outdated.
	// +optional
	After metav1.Time `json:"after,omitempty,omitzero"`

	// strategy specifies how outdated machines are updated.
	// +optional
	Strategy RolloutStrategy `json:"strategy,omitempty,omitzero"`
}

// RolloutStrategy specifies how machines are brought up to date.
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="!has(self.rollingUpdate) || (has(self.type) && self.type == 'RollingUpdate')",message="rollingUpdate is only for type RollingUpdate"
// +kubebuilder:validation:XValidation:rule="!has(self.inPlace) || !has(self.type) || self.type == 'InPlace'",message="inPlace is only for type InPlace"
type RolloutStrategy struct {
	// type of the strategy. Defaults to RollingUpdate, or InPlace when inPlace is set.
	// +optional
	Type RolloutStrategyType `json:"type,omitempty"`

	// rollingUpdate is for type RollingUpdate.
	// +optional
	RollingUpdate RollingUpdate `json:"rollingUpdate,omitempty,omitzero"`

	// inPlace is for type InPlace.
	// +optional
	InPlace InPlaceUpdate `json:"inPlace,omitempty,omitzero"`
}

// RollingUpdate specifies how machines are replaced.
// +kubebuilder:validation:MinProperties=1
type RollingUpdate struct {
	// maxSurge is the number of machines allowed above replicas. 1 (default) creates the new machine first. 0 deletes the
	// old one first and requires at least 3 replicas.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=1
	MaxSurge *int32 `json:"maxSurge,omitempty"`
}

// InPlaceUpdate specifies what happens when something cannot be changed in place.
// +kubebuilder:validation:MinProperties=1
type InPlaceUpdate struct {
	// fallback handles changes that cannot be applied in place. None (default) reports them and waits. Replace replaces
	// the machine, like RollingUpdate with maxSurge 1.
	// +optional
	Fallback InPlaceFallback `json:"fallback,omitempty"`
}

// InPlaceFallback specifies what happens when something cannot be changed in place.
// +kubebuilder:validation:Enum=None;Replace
type InPlaceFallback string

const (
	// NoFallback waits for the user.
	NoFallback InPlaceFallback = "None"

	// ReplaceFallback replaces the machine.
	ReplaceFallback InPlaceFallback = "Replace"
)
