// SPDX-License-Identifier: Apache-2.0

// Package v1alpha1 defines the bootstrap provider's kinds: TalosConfig, TalosConfigTemplate, TalosClusterConfig,
// TalosConfigPatch and TalosStorage.
//
// It imports only apimachinery, Cluster API types and the typed Talos documents. Single-object validation is declared
// on the fields. The renderer validates across objects and reports the result in conditions.
//
// +kubebuilder:object:generate=true
// +groupName=bootstrap.ichor.maesh.dev
package v1alpha1
