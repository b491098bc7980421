// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// SimRemediation is a MachineHealthCheck's request to power-cycle the Machine of the same name.
//
// +kubebuilder:object:root=true
// +kubebuilder:metadata:labels="cluster.x-k8s.io/v1beta2=v1alpha1"
type SimRemediation struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// poweredOff is when the provider cut the power.
	// +optional
	PoweredOff *metav1.Time `json:"poweredOff,omitempty"`
}

// SimRemediationList is a list of SimRemediations.
//
// +kubebuilder:object:root=true
type SimRemediationList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []SimRemediation `json:"items"`
}

// SimRemediationTemplate is the template from which a MachineHealthCheck creates SimRemediations.
//
// +kubebuilder:object:root=true
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1alpha1","clusterctl.cluster.x-k8s.io/move="}
type SimRemediationTemplate struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec must be {template: {}}, because a remediation has no settings.
	// +required
	Spec runtime.RawExtension `json:"spec"`
}
