// SPDX-License-Identifier: Apache-2.0

// Package v1alpha1 holds the kinds of the simulated infrastructure provider: SimCluster, SimMachine, SimRemediation,
// their templates, and SimMachinePool. They follow Cluster API's v1beta2 contract. Package talossim simulates the
// machines.
//
// Packages under test/ and programs that start the test world may import it.
//
// +kubebuilder:object:generate=true
// +groupName=infrastructure.ichor.maesh.dev
package v1alpha1
