// SPDX-License-Identifier: Apache-2.0

// Package v1alpha1 defines the infrastructure provider's kinds: TalosHost, and TalosHostCluster and TalosHostMachine
// with their templates.
//
// It imports only apimachinery and Cluster API types.
//
// +kubebuilder:object:generate=true
// +groupName=infrastructure.ichor.maesh.dev
package v1alpha1
