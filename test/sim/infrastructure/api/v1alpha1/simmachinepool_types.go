// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// MachinePoolFinalizer keeps a SimMachinePool until its machines are gone.
const MachinePoolFinalizer = "simmachinepool.infrastructure.ichor.maesh.dev"

// SimMachinePoolSpec is the desired pool. Its machines have the defaults of a SimMachine.
type SimMachinePoolSpec struct {
	// providerIDList lists the existing machines as sim:///NAMESPACE/POOL/POOL-ID/NAME. The provider sets it.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=1000
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=512
	ProviderIDList []string `json:"providerIDList,omitempty"`
}

// SimMachinePoolStatus is the observed pool.
// +kubebuilder:validation:MinProperties=1
type SimMachinePoolStatus struct {
	// conditions of the SimMachinePool: Ready, Paused.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=32
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// initialization reports the initial provisioning, as the Cluster API contract requires.
	// +optional
	Initialization InitializationStatus `json:"initialization,omitempty,omitzero"`

	// ready is the field that Cluster API's core manager reads for pools instead of initialization.
	// +optional
	Ready *bool `json:"ready,omitempty"`

	// replicas is the number of existing machines.
	// +optional
	Replicas *int32 `json:"replicas,omitempty"`
}

// SimMachinePool is a pool of simulated machines that run Talos, all from one config.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=simmachinepools,scope=Namespaced,categories=cluster-api
// +kubebuilder:storageversion
// +kubebuilder:subresource:status
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1alpha1","clusterctl.cluster.x-k8s.io/move="}
// +kubebuilder:printcolumn:name="Cluster",type="string",JSONPath=".metadata.labels['cluster\\.x-k8s\\.io/cluster-name']",description="Cluster"
// +kubebuilder:printcolumn:name="Replicas",type="integer",JSONPath=".status.replicas",description="Machines that there are"
// +kubebuilder:printcolumn:name="Ready",type="string",JSONPath=".status.conditions[?(@.type=='Ready')].status",description="Whether all machines run"
// +kubebuilder:printcolumn:name="Message",type="string",priority=1,JSONPath=".status.conditions[?(@.type=='Ready')].message",description="What is missing"
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp",description="Time since creation"
type SimMachinePool struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired pool.
	// +optional
	Spec SimMachinePoolSpec `json:"spec,omitempty,omitzero"`

	// status is the observed state.
	// +optional
	Status SimMachinePoolStatus `json:"status,omitempty,omitzero"`
}

// GetConditions returns the conditions of the SimMachinePool.
func (p *SimMachinePool) GetConditions() []metav1.Condition { return p.Status.Conditions }

// SetConditions sets the conditions of the SimMachinePool.
func (p *SimMachinePool) SetConditions(conditions []metav1.Condition) {
	p.Status.Conditions = conditions
}

// SimMachinePoolList is a list of SimMachinePools.
//
// +kubebuilder:object:root=true
type SimMachinePoolList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []SimMachinePool `json:"items"`
}
