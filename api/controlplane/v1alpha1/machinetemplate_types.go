// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// TalosControlPlaneMachineTemplate specifies how the machines of a control plane are created.
type TalosControlPlaneMachineTemplate struct {
	// metadata holds labels and annotations for Machines, infrastructure machines and TalosConfigs. Changes propagate
	// without a rollout.
	// +optional
	ObjectMeta clusterv1.ObjectMeta `json:"metadata,omitempty,omitzero"`

	// spec of the Machines.
	// +required
	Spec TalosControlPlaneMachineTemplateSpec `json:"spec,omitempty,omitzero"`
}

// TalosControlPlaneMachineTemplateSpec is the user-defined part of a Machine's spec. All fields except
// infrastructureRef propagate without a rollout.
type TalosControlPlaneMachineTemplateSpec struct {
	// infrastructureRef references the infrastructure machine template. Changing it triggers a rollout.
	// +required
	InfrastructureRef clusterv1.ContractVersionedObjectReference `json:"infrastructureRef,omitempty,omitzero"`

	// readinessGates are additional conditions that must be true for a Machine to be ready.
	// +optional
	// +listType=map
	// +listMapKey=conditionType
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	ReadinessGates []clusterv1.MachineReadinessGate `json:"readinessGates,omitempty"`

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

// MachineDeletionTimeouts specifies how long the steps of a Machine's deletion may take, as in Cluster API.
// +kubebuilder:validation:MinProperties=1
type MachineDeletionTimeouts struct {
	// nodeDrainTimeoutSeconds bounds the drain of the Node. Unset or 0 means no limit.
	// +optional
	// +kubebuilder:validation:Minimum=0
	NodeDrainTimeoutSeconds *int32 `json:"nodeDrainTimeoutSeconds,omitempty"`

	// nodeVolumeDetachTimeoutSeconds bounds the wait for volumes to be detached. Unset or 0 means no limit.
	// +optional
	// +kubebuilder:validation:Minimum=0
	NodeVolumeDetachTimeoutSeconds *int32 `json:"nodeVolumeDetachTimeoutSeconds,omitempty"`

	// nodeDeletionTimeoutSeconds bounds the attempts to delete the Node. 0: no limit. Defaults to Cluster API's default
	// for Machines.
	// +optional
	// +kubebuilder:validation:Minimum=0
	NodeDeletionTimeoutSeconds *int32 `json:"nodeDeletionTimeoutSeconds,omitempty"`
}

// MachineNamingSpec specifies how Machines are named. Infrastructure machine and TalosConfig have their Machine's name.
// +kubebuilder:validation:MinProperties=1
type MachineNamingSpec struct {
	// template is a Go template with the variables .cluster.name, .talosControlPlane.name and .random (five random
	// characters, required). Defaults to "{{ .talosControlPlane.name }}-{{ .random }}". Names longer than 63 characters
	// are truncated to 58 and get five random characters.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	// +kubebuilder:validation:XValidation:rule="self.matches('[{][{]-? *[.]random *-?[}][}]')",message="template must contain {{ .random }}, so that no two Machines have the same name"
	Template string `json:"template,omitempty"`
}
