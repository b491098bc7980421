// SPDX-License-Identifier: Apache-2.0

// Package v1alpha1 defines the control-plane provider's kinds: TalosControlPlane and TalosControlPlaneTemplate.
//
// It imports only apimachinery, Cluster API types and the bootstrap provider's kinds.
//
// +kubebuilder:object:generate=true
// +groupName=controlplane.ichor.maesh.dev
package v1alpha1
