// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// TalosHostClusterStatus is the observed state of a TalosHostCluster.
// +kubebuilder:validation:MinProperties=1
type TalosHostClusterStatus struct {
	// conditions of the TalosHostCluster: Ready.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=32
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// initialization tells Cluster API that Machines can be created.
	// +optional
	Initialization TalosHostClusterInitializationStatus `json:"initialization,omitempty,omitzero"`
}

// TalosHostClusterInitializationStatus tells Cluster API that Machines can be created.
// +kubebuilder:validation:MinProperties=1
type TalosHostClusterInitializationStatus struct {
	// provisioned is true once the provider has seen the Cluster. Hosts share nothing that needs provisioning.
	// +optional
	Provisioned *bool `json:"provisioned,omitempty"`
}

// TalosHostCluster is the infrastructure of a Cluster on TalosHosts, which Cluster API requires before it reports the
// Cluster as Available. It has no settings. The provider creates it, and sets the Cluster's spec.infrastructureRef.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=taloshostclusters,scope=Namespaced,categories=cluster-api
// +kubebuilder:storageversion
// +kubebuilder:subresource:status
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1alpha1"}
type TalosHostCluster struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// status is the observed state.
	// +optional
	Status TalosHostClusterStatus `json:"status,omitempty,omitzero"`
}

// GetConditions returns the conditions of the TalosHostCluster.
func (c *TalosHostCluster) GetConditions() []metav1.Condition { return c.Status.Conditions }

// SetConditions sets the conditions of the TalosHostCluster.
func (c *TalosHostCluster) SetConditions(conditions []metav1.Condition) {
	c.Status.Conditions = conditions
}

// TalosHostClusterList is a list of TalosHostClusters.
//
// +kubebuilder:object:root=true
type TalosHostClusterList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []TalosHostCluster `json:"items"`
}

func init() {
	objectTypes = append(objectTypes, &TalosHostCluster{}, &TalosHostClusterList{})
}
