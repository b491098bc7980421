// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// HostSelection specifies which TalosHosts of the namespace may be claimed.
// +kubebuilder:validation:XValidation:rule="has(self.hostName) != has(self.hostSelector)",message="exactly one of hostName and hostSelector must be set"
type HostSelection struct {
	// hostName is the name of the only TalosHost to claim.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	HostName string `json:"hostName,omitempty"`

	// hostSelector selects TalosHosts by label. An empty selector matches all.
	// +optional
	HostSelector *metav1.LabelSelector `json:"hostSelector,omitempty"`
}

// HostMode specifies how a host becomes a node.
// +kubebuilder:validation:Enum=Provision;Adopt
type HostMode string

const (
	// HostModeProvision sends a config to a host in maintenance mode.
	HostModeProvision HostMode = "Provision"

	// HostModeAdopt accepts a host that responds with the cluster's CA and in the Machine's role.
	HostModeAdopt HostMode = "Adopt"
)

// TalosHostMachineSpec specifies which host a Machine runs on.
// +kubebuilder:validation:XValidation:rule="has(oldSelf.hostName) ? has(self.hostName) && self.hostName == oldSelf.hostName : has(self.hostSelector) && self.hostSelector == oldSelf.hostSelector",message="hostName and hostSelector are immutable: replace the Machine"
// +kubebuilder:validation:XValidation:rule="(has(self.mode) && self.mode == 'Adopt') == (has(oldSelf.mode) && oldSelf.mode == 'Adopt')",message="mode is immutable: replace the Machine"
// +kubebuilder:validation:XValidation:rule="!has(self.mode) || self.mode != 'Adopt' || has(self.hostName)",message="mode Adopt needs hostName"
type TalosHostMachineSpec struct {
	HostSelection `json:",inline"`

	// mode is Provision or Adopt. An adopted host already runs as a node of the cluster, receives no config from this
	// provider, and is retained on release unless its release policy is Reset. Defaults to Provision.
	// +optional
	Mode HostMode `json:"mode,omitempty"`

	// providerID is set by the provider: ichor://NAMESPACE/HOST, or the ID that the host's Node already has.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	ProviderID string `json:"providerID,omitempty"`
}

// TalosHostMachineStatus is the observed state of a TalosHostMachine.
// +kubebuilder:validation:MinProperties=1
type TalosHostMachineStatus struct {
	// conditions of the TalosHostMachine: Ready, NodeLinked, Paused.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=32
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// initialization reports the first provisioning, for Cluster API.
	// +optional
	Initialization TalosHostMachineInitializationStatus `json:"initialization,omitempty,omitzero"`

	// hostName is the name of the claimed TalosHost.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	HostName string `json:"hostName,omitempty"`

	// addresses holds the host's address, once the host may have received its config.
	// +optional
	Addresses clusterv1.MachineAddresses `json:"addresses,omitempty"`

	// failureDomain is that of the host.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	FailureDomain string `json:"failureDomain,omitempty"`
}

// TalosHostMachineInitializationStatus reports the first provisioning.
// +kubebuilder:validation:MinProperties=1
type TalosHostMachineInitializationStatus struct {
	// provisioned is true once the host has responded as a node of the cluster.
	// +optional
	Provisioned *bool `json:"provisioned,omitempty"`
}

// TalosHostMachine is the infrastructure of a Machine that runs on a TalosHost.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=taloshostmachines,scope=Namespaced,categories=cluster-api
// +kubebuilder:storageversion
// +kubebuilder:subresource:status
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1alpha1"}
// +kubebuilder:printcolumn:name="Cluster",type="string",JSONPath=".metadata.labels['cluster\\.x-k8s\\.io/cluster-name']",description="Cluster of the Machine"
// +kubebuilder:printcolumn:name="Host",type="string",JSONPath=".status.hostName",description="Claimed TalosHost"
// +kubebuilder:printcolumn:name="Ready",type="string",JSONPath=".status.conditions[?(@.type=='Ready')].status",description="Whether the host is provisioned"
// +kubebuilder:printcolumn:name="Message",type="string",priority=1,JSONPath=".status.conditions[?(@.type=='Ready')].message",description="What is wrong"
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp",description="Time since creation"
type TalosHostMachine struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec specifies the host.
	// +required
	Spec TalosHostMachineSpec `json:"spec,omitempty,omitzero"`

	// status is the observed state.
	// +optional
	Status TalosHostMachineStatus `json:"status,omitempty,omitzero"`
}

// GetConditions returns the conditions of the TalosHostMachine.
func (m *TalosHostMachine) GetConditions() []metav1.Condition { return m.Status.Conditions }

// SetConditions sets the conditions of the TalosHostMachine.
func (m *TalosHostMachine) SetConditions(conditions []metav1.Condition) {
	m.Status.Conditions = conditions
}

// TalosHostMachineList is a list of TalosHostMachines.
//
// +kubebuilder:object:root=true
type TalosHostMachineList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []TalosHostMachine `json:"items"`
}

func init() {
	objectTypes = append(objectTypes, &TalosHostMachine{}, &TalosHostMachineList{})
}
