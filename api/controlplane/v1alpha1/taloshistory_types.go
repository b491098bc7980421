// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// TalosHistorySpec is one page of a Cluster's history.
// +kubebuilder:validation:MinProperties=1
type TalosHistorySpec struct {
	// entries are in the order in which Ichor recorded them.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=200
	Entries []HistoryEntry `json:"entries,omitempty"`
}

// HistoryEntry is something that has happened to a node or a Cluster.
type HistoryEntry struct {
	// id is unique within the Cluster, so that nothing is recorded twice.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	ID string `json:"id,omitempty"`

	// kind is Upgrade, Config, Reboot, Maintenance, Shutdown, Start, Delete, Retry or Consent.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=32
	Kind string `json:"kind,omitempty"`

	// machine is the name of the Machine. It is empty if the entry concerns the whole Cluster.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Machine string `json:"machine,omitempty"`

	// nodeName is the name of the Machine's Node.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	NodeName string `json:"nodeName,omitempty"`

	// hostName is the name of the Machine's TalosHost, if it has one.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	HostName string `json:"hostName,omitempty"`

	// description tells what was done.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	Description string `json:"description,omitempty"`

	// cause names the input whose change caused it.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	Cause string `json:"cause,omitempty"`

	// requestedBy is the user who asked for it.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	RequestedBy string `json:"requestedBy,omitempty"`

	// startTime is when it began.
	// +required
	StartTime metav1.Time `json:"startTime,omitempty,omitzero"`

	// endTime is when it ended.
	// +optional
	EndTime metav1.Time `json:"endTime,omitempty,omitzero"`

	// downSeconds is for how long the node was down.
	// +optional
	// +kubebuilder:validation:Minimum=1
	DownSeconds int32 `json:"downSeconds,omitempty"`

	// blockedBy is what it had to wait for.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	BlockedBy string `json:"blockedBy,omitempty"`

	// result is how it ended, in CamelCase.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=32
	Result string `json:"result,omitempty"`

	// message is the cause of the result.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message,omitempty"`
}

// TalosHistory is one page of a Cluster's history, which the history command prints. Ichor writes it.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=taloshistories,scope=Namespaced,categories=cluster-api
// +kubebuilder:storageversion
// +kubebuilder:metadata:labels="clusterctl.cluster.x-k8s.io/move="
// +kubebuilder:printcolumn:name="Cluster",type="string",JSONPath=".metadata.labels['cluster\\.x-k8s\\.io/cluster-name']",description="Cluster"
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp",description="Time since creation"
type TalosHistory struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec holds the entries. They are not in a status, because clusterctl move drops that.
	// +required
	Spec TalosHistorySpec `json:"spec,omitempty,omitzero"`
}

// TalosHistoryList is a list of TalosHistories.
//
// +kubebuilder:object:root=true
type TalosHistoryList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []TalosHistory `json:"items"`
}

func init() {
	objectTypes = append(objectTypes, &TalosHistory{}, &TalosHistoryList{})
}
