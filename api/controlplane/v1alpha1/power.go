// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// NodeMaintenance keeps a node out of service.
type NodeMaintenance struct {
	// durationSeconds is how long the node is expected to be out of service, counted from the end of its drain. Storage
	// systems wait that long before they rebuild its data. Afterwards, Ichor alerts, and the maintenance goes on.
	// +required
	// +kubebuilder:validation:Minimum=60
	// +kubebuilder:validation:Maximum=2592000
	DurationSeconds int32 `json:"durationSeconds,omitempty"`

	// mode PowerOff also shuts the node down. Defaults to Drain. Changing it ends the maintenance, and starts another.
	// +optional
	Mode MaintenanceMode `json:"mode,omitempty"`

	// reason appears in the status and in the history.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Reason string `json:"reason,omitempty"`
}

// MaintenanceMode specifies whether a node keeps running during its maintenance.
// +kubebuilder:validation:Enum=Drain;PowerOff
type MaintenanceMode string

const (
	// DrainMaintenance leaves the drained node running.
	DrainMaintenance MaintenanceMode = "Drain"

	// PowerOffMaintenance shuts the drained node down.
	PowerOffMaintenance MaintenanceMode = "PowerOff"
)

// ShutdownSpec requests the shutdown of all nodes of a Cluster. Removing it cancels one that is under way.
// +kubebuilder:validation:XValidation:rule="!has(self.deadline) || self.deadline > self.time",message="deadline must be after time"
type ShutdownSpec struct {
	// time is when the shutdown begins. Each new value is one request, which expires if it has not begun within an hour.
	// +required
	Time metav1.Time `json:"time,omitempty,omitzero"`

	// deadline is when the last node must have begun to shut down. Ichor skips waits to meet it. Defaults to none.
	// +optional
	Deadline metav1.Time `json:"deadline,omitempty,omitzero"`
}

const (
	// ShutdownAnnotation on a TalosControlPlane is the record of a shutdown, as JSON. On a Node or a Deployment of the
	// workload cluster, it holds what the start undoes. Do not edit it.
	ShutdownAnnotation = "controlplane.ichor.maesh.dev/shutdown"

	// ShutdownTaint is the key of a NoSchedule taint that only the control-plane manager tolerates. In a cluster that
	// manages itself, it replaces the cordon of the Nodes on which that manager must be able to start.
	ShutdownTaint = "controlplane.ichor.maesh.dev/shut-down"

	// RebuildWaitAnnotation on a Longhorn setting or volume records the value from before a maintenance. Do not edit it.
	RebuildWaitAnnotation = "controlplane.ichor.maesh.dev/rebuild-wait"
)

// Reasons of the NodeOperations condition that concern a maintenance or a shutdown.
const (
	// InMaintenanceReason means that the node is out of service on request.
	InMaintenanceReason = "InMaintenance"

	// MaintenanceOverdueReason means that the maintenance has lasted longer than its durationSeconds.
	MaintenanceOverdueReason = "MaintenanceOverdue"

	// PowerOffUnsupportedReason means that a machine would not stay off, or that Talos cannot shut it down.
	PowerOffUnsupportedReason = "PowerOffUnsupported"

	// ShuttingDownReason means that the cluster is being shut down.
	ShuttingDownReason = "ShuttingDown"

	// ShutDownReason means that the cluster is off.
	ShutDownReason = "ShutDown"

	// StartingUpReason means that the cluster is returning from a shutdown.
	StartingUpReason = "StartingUp"

	// StartOverdueReason means that a step of that return has waited for longer than readyTimeoutSeconds.
	StartOverdueReason = "StartOverdue"
)
