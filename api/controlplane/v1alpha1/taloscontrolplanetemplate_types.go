// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// TalosControlPlaneTemplateSpec is immutable. To change it, create a new template and reference that.
type TalosControlPlaneTemplateSpec struct {
	// template of the TalosControlPlane.
	// +required
	Template TalosControlPlaneTemplateResource `json:"template,omitempty,omitzero"`
}

// TalosControlPlaneTemplateResource is the metadata and spec of a TalosControlPlane created from a template.
// +kubebuilder:validation:MinProperties=1
type TalosControlPlaneTemplateResource struct {
	// metadata is the labels and annotations of the TalosControlPlane.
	// +optional
	ObjectMeta clusterv1.ObjectMeta `json:"metadata,omitempty,omitzero"`

	// spec of the TalosControlPlane, without the fields that the topology sets: replicas, version and infrastructureRef.
	// +optional
	Spec TalosControlPlaneTemplateResourceSpec `json:"spec,omitempty,omitzero"`
}

// TalosControlPlaneTemplateResourceSpec is a TalosControlPlaneSpec without the fields that the topology sets.
type TalosControlPlaneTemplateResourceSpec struct {
	// machineTemplate specifies how Machines are created.
	// +optional
	MachineTemplate TalosControlPlaneTemplateMachineTemplate `json:"machineTemplate,omitempty,omitzero"`

	// talosConfigSpec is the spec of the machines' TalosConfigs.
	// +optional
	TalosConfigSpec bootstrapv1.TalosConfigSpec `json:"talosConfigSpec,omitempty,omitzero"`

	// rollout specifies when and how machines are brought up to date.
	// +optional
	Rollout RolloutSpec `json:"rollout,omitempty,omitzero"`

	// remediation limits how often unhealthy machines are replaced.
	// +optional
	Remediation RemediationSpec `json:"remediation,omitempty,omitzero"`

	// machineNaming specifies how Machines are named.
	// +optional
	MachineNaming MachineNamingSpec `json:"machineNaming,omitempty,omitzero"`

	// nodeOperations controls upgrades, config changes and reboots of all the Cluster's nodes, including workers.
	// +optional
	NodeOperations NodeOperationsSpec `json:"nodeOperations,omitempty,omitzero"`
}

// TalosControlPlaneTemplateMachineTemplate specifies how the machines of a control plane are created, but for the
// infrastructure.
// +kubebuilder:validation:MinProperties=1
type TalosControlPlaneTemplateMachineTemplate struct {
	// metadata is the labels and annotations of Machines, infrastructure machines and TalosConfigs.
	// +optional
	ObjectMeta clusterv1.ObjectMeta `json:"metadata,omitempty,omitzero"`

	// spec of the Machines.
	// +optional
	Spec TalosControlPlaneTemplateMachineTemplateSpec `json:"spec,omitempty,omitzero"`
}

// TalosControlPlaneTemplateMachineTemplateSpec is the part of a Machine's spec that neither the cluster class nor the
// topology specifies.
// +kubebuilder:validation:MinProperties=1
type TalosControlPlaneTemplateMachineTemplateSpec struct {
	// deletion specifies how long the steps of a Machine's deletion may take.
	// +optional
	Deletion MachineDeletionTimeouts `json:"deletion,omitempty,omitzero"`

	// taints of the Node that Cluster API manages.
	// +optional
	// +listType=map
	// +listMapKey=key
	// +listMapKey=effect
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	Taints []clusterv1.MachineTaint `json:"taints,omitempty"`
}

// TalosControlPlaneTemplate is the template from which ClusterClasses create TalosControlPlanes.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=taloscontrolplanetemplates,scope=Namespaced,categories=cluster-api
// +kubebuilder:storageversion
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1alpha1","clusterctl.cluster.x-k8s.io/move="}
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp",description="Time since creation"
type TalosControlPlaneTemplate struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the immutable template.
	// +required
	Spec TalosControlPlaneTemplateSpec `json:"spec,omitempty,omitzero"`
}

// TalosControlPlaneTemplateList is a list of TalosControlPlaneTemplates.
//
// +kubebuilder:object:root=true
type TalosControlPlaneTemplateList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []TalosControlPlaneTemplate `json:"items"`
}

func init() {
	objectTypes = append(objectTypes, &TalosControlPlaneTemplate{}, &TalosControlPlaneTemplateList{})
}
