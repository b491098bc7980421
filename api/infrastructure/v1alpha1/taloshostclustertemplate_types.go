// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// TalosHostClusterTemplate is the infrastructure template of a ClusterClass on TalosHosts. Like a TalosHostCluster, it
// has no settings.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=taloshostclustertemplates,scope=Namespaced,categories=cluster-api
// +kubebuilder:storageversion
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1alpha1"}
type TalosHostClusterTemplate struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
}

// TalosHostClusterTemplateList is a list of TalosHostClusterTemplates.
//
// +kubebuilder:object:root=true
type TalosHostClusterTemplateList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []TalosHostClusterTemplate `json:"items"`
}

func init() {
	objectTypes = append(objectTypes, &TalosHostClusterTemplate{}, &TalosHostClusterTemplateList{})
}
