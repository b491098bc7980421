// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// The conditions of a TalosNode. All are Unknown while Ichor cannot assess the node, and while the Cluster is paused.
const (
	// TalosNodeUpToDateCondition is true when the node has no work left, and its Machine awaits no rollout.
	TalosNodeUpToDateCondition = "UpToDate"

	// TalosNodeHealthyCondition is true when the node responds, is ready and is under no pressure.
	TalosNodeHealthyCondition = "Healthy"

	// TalosNodeEffectiveCondition is false when a setting of the node's config has no effect.
	TalosNodeEffectiveCondition = "Effective"
)

// TalosNodeSpec holds your requests for a node. Each new value of reboot, abort or retry is one request.
// +kubebuilder:validation:MinProperties=0
type TalosNodeSpec struct {
	// reboot requests a reboot, which waits for the safety rules. Remove it to cancel a reboot that has not started.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Reboot string `json:"reboot,omitempty"`

	// abort ends the running operation after its cleanup, and stops the rollout as a failure does.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Abort string `json:"abort,omitempty"`

	// retry clears the failed or postponed operation, and reboots a node whose boot has failed.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Retry string `json:"retry,omitempty"`

	// maintenance takes the node out of service, once the safety rules allow that. Remove it to return the node.
	// +optional
	Maintenance NodeMaintenance `json:"maintenance,omitempty,omitzero"`

	// requestedBy names the users who set the other fields. The webhook sets it.
	// +optional
	RequestedBy Requesters `json:"requestedBy,omitempty,omitzero"`
}

// Requesters are the users who made the requests of a TalosNode.
// +kubebuilder:validation:MinProperties=1
type Requesters struct {
	// reboot is the user who set or removed spec.reboot.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	Reboot string `json:"reboot,omitempty"`

	// abort is the user who set spec.abort.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	Abort string `json:"abort,omitempty"`

	// retry is the user who set spec.retry.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	Retry string `json:"retry,omitempty"`

	// maintenance is the user who set, changed or removed spec.maintenance.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	Maintenance string `json:"maintenance,omitempty"`
}

// TalosNodeStatus reports what a node runs, what happens to it next, and what blocks that.
// +kubebuilder:validation:MinProperties=1
type TalosNodeStatus struct {
	// conditions are UpToDate, Healthy and Effective.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=32
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// state tells whether the situation ends without you: Done, Progress, Wait or Needs you.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=32
	State string `json:"state,omitempty"`

	// reason identifies the situation, in CamelCase.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	Reason string `json:"reason,omitempty"`

	// message tells what the node waits for or why it has failed, and the remedy.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=8192
	Message string `json:"message,omitempty"`

	// since is when the current step began, or else when the reason was first reported.
	// +optional
	Since metav1.Time `json:"since,omitempty,omitzero"`

	// nodeName is the name of the Node in the workload cluster.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	NodeName string `json:"nodeName,omitempty"`

	// running is what the node runs.
	// +optional
	Running NodeVersions `json:"running,omitempty,omitzero"`

	// desired is what the node is to run next.
	// +optional
	Desired NodeVersions `json:"desired,omitempty,omitzero"`

	// operation is the running or next operation.
	// +optional
	Operation NodeOperation `json:"operation,omitempty,omitzero"`

	// volumes are the user and raw volumes that the node has had, or is to have.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=256
	Volumes []NodeVolume `json:"volumes,omitempty"`

	// position orders the nodes with pending work. A lower one goes first.
	// +optional
	// +kubebuilder:validation:Minimum=1
	Position int64 `json:"position,omitempty"`
}

// NodeVersions identify the software of a node.
// +kubebuilder:validation:MinProperties=1
type NodeVersions struct {
	// talos is the Talos version.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Talos string `json:"talos,omitempty"`

	// schematic is the ID of the Image Factory schematic.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Schematic string `json:"schematic,omitempty"`

	// kubernetes is the kubelet's version.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Kubernetes string `json:"kubernetes,omitempty"`
}

// NodeOperation describes the running or next operation of a node.
// +kubebuilder:validation:MinProperties=1
type NodeOperation struct {
	// kind is Upgrade, Config, Reboot, Maintenance or Delete.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=32
	Kind string `json:"kind,omitempty"`

	// description tells what the operation does.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=8192
	Description string `json:"description,omitempty"`

	// effect is what it interrupts: None, Restart of services, Network, Reboot, Maintenance or Deletion.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=32
	Effect string `json:"effect,omitempty"`

	// step is the step that is running, or in which the operation has failed.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	Step string `json:"step,omitempty"`

	// startTime is when the operation began.
	// +optional
	StartTime metav1.Time `json:"startTime,omitempty,omitzero"`

	// deadline is when the step times out.
	// +optional
	Deadline metav1.Time `json:"deadline,omitempty,omitzero"`

	// cause is why Cluster API or the control plane deletes the Machine.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	Cause string `json:"cause,omitempty"`

	// blockedBy is the last obstacle that the deletion of the Machine has met.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	BlockedBy string `json:"blockedBy,omitempty"`

	// failure is why the operation has failed.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=8192
	Failure string `json:"failure,omitempty"`

	// recovery is what Ichor is doing about the failure.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=8192
	Recovery string `json:"recovery,omitempty"`
}

// NodeVolume is a volume on a node's disks.
type NodeVolume struct {
	// name is Talos' ID of the volume.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name,omitempty"`

	// disk describes the disk on which the volume was last ready.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	Disk string `json:"disk,omitempty"`

	// uuid identifies the partition or the file system.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=128
	UUID string `json:"uuid,omitempty"`

	// problem is why the volume is not ready.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=8192
	Problem string `json:"problem,omitempty"`
}

// GetConditions returns the conditions of the TalosNode.
func (n *TalosNode) GetConditions() []metav1.Condition { return n.Status.Conditions }

// SetConditions sets the conditions of the TalosNode.
func (n *TalosNode) SetConditions(conditions []metav1.Condition) { n.Status.Conditions = conditions }

// TalosNode reports on the node of the Machine of the same name, and takes your requests for it. Ichor creates and
// deletes it.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=talosnodes,shortName=tn,scope=Namespaced,categories=cluster-api
// +kubebuilder:storageversion
// +kubebuilder:metadata:labels="clusterctl.cluster.x-k8s.io/move="
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Cluster",type="string",JSONPath=".metadata.labels['cluster\\.x-k8s\\.io/cluster-name']",description="Cluster"
// +kubebuilder:printcolumn:name="Node",type="string",priority=1,JSONPath=".status.nodeName",description="Name of the Node"
// +kubebuilder:printcolumn:name="Talos",type="string",JSONPath=".status.running.talos",description="Running Talos version"
// +kubebuilder:printcolumn:name="Kubernetes",type="string",priority=1,JSONPath=".status.running.kubernetes",description="Running kubelet version"
// +kubebuilder:printcolumn:name="Healthy",type="string",JSONPath=".status.conditions[?(@.type=='Healthy')].status",description="Whether the node responds and is ready"
// +kubebuilder:printcolumn:name="State",type="string",JSONPath=".status.state",description="Whether the situation ends without you"
// +kubebuilder:printcolumn:name="Reason",type="string",JSONPath=".status.reason",description="What happens, or what blocks it"
// +kubebuilder:printcolumn:name="Step",type="string",JSONPath=".status.operation.step",description="Running step"
// +kubebuilder:printcolumn:name="Since",type="date",JSONPath=".status.since",description="Time in this step or situation"
// +kubebuilder:printcolumn:name="Operation",type="string",JSONPath=".status.operation.description",description="Running or next operation"
// +kubebuilder:printcolumn:name="Message",type="string",JSONPath=".status.message",description="Cause and remedy"
type TalosNode struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec holds your requests.
	// +optional
	Spec TalosNodeSpec `json:"spec,omitempty,omitzero"`

	// status is the observed state.
	// +optional
	Status TalosNodeStatus `json:"status,omitempty,omitzero"`
}

// TalosNodeList is a list of TalosNodes.
//
// +kubebuilder:object:root=true
type TalosNodeList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []TalosNode `json:"items"`
}

func init() {
	objectTypes = append(objectTypes, &TalosNode{}, &TalosNodeList{})
}
