// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// TalosHostMachineTemplateSpec holds the template.
type TalosHostMachineTemplateSpec struct {
	// template is copied into each new TalosHostMachine. A change does not affect existing ones.
	// +required
	Template TalosHostMachineTemplateResource `json:"template,omitempty,omitzero"`
}

// TalosHostMachineTemplateResource is the content of a new TalosHostMachine.
type TalosHostMachineTemplateResource struct {
	// metadata holds its labels and annotations.
	// +optional
	ObjectMeta clusterv1.ObjectMeta `json:"metadata,omitempty,omitzero"`

	// spec specifies the hosts that it may claim.
	// +required
	Spec HostSelection `json:"spec,omitempty,omitzero"`
}

// TalosHostMachineTemplate is the template of the TalosHostMachines of a control plane or a MachineDeployment.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=taloshostmachinetemplates,scope=Namespaced,categories=cluster-api
// +kubebuilder:storageversion
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1alpha1","clusterctl.cluster.x-k8s.io/move="}
type TalosHostMachineTemplate struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec holds the template.
	// +required
	Spec TalosHostMachineTemplateSpec `json:"spec,omitempty,omitzero"`
}

// TalosHostMachineTemplateList is a list of TalosHostMachineTemplates.
//
// +kubebuilder:object:root=true
type TalosHostMachineTemplateList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []TalosHostMachineTemplate `json:"items"`
}

func init() {
	objectTypes = append(objectTypes, &TalosHostMachineTemplate{}, &TalosHostMachineTemplateList{})
}
