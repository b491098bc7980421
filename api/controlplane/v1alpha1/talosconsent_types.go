// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// TalosConsentSpec names what is accepted, and by whom.
// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="a consent cannot be changed: delete it, and create another"
type TalosConsentSpec struct {
	// clusterName is the name of the Cluster.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	ClusterName string `json:"clusterName,omitempty"`

	// id is the ID from the message that asks for the consent.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=128
	ID string `json:"id,omitempty"`

	// acceptedBy is the user who created the object. The webhook sets it.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	AcceptedBy string `json:"acceptedBy,omitempty"`
}

// TalosConsent is a one-time yes, which the accept command creates. Ichor records it and deletes the object.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=talosconsents,scope=Namespaced,categories=cluster-api
// +kubebuilder:storageversion
// +kubebuilder:metadata:labels="clusterctl.cluster.x-k8s.io/move="
// +kubebuilder:printcolumn:name="Cluster",type="string",JSONPath=".spec.clusterName",description="Cluster"
// +kubebuilder:printcolumn:name="ID",type="string",JSONPath=".spec.id",description="What is accepted"
// +kubebuilder:printcolumn:name="By",type="string",JSONPath=".spec.acceptedBy",description="Who accepted it"
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp",description="Time since creation"
type TalosConsent struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec names what is accepted.
	// +required
	Spec TalosConsentSpec `json:"spec,omitempty,omitzero"`
}

// TalosConsentList is a list of TalosConsents.
//
// +kubebuilder:object:root=true
type TalosConsentList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []TalosConsent `json:"items"`
}

func init() {
	objectTypes = append(objectTypes, &TalosConsent{}, &TalosConsentList{})
}
