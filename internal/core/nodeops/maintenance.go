// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// Maintenance is the request to keep a node out of service.
type Maintenance struct {
	// Spec is the zero value once the user has ended the maintenance.
	Spec controlplanev1.NodeMaintenance `json:"spec,omitzero"`

	// Goal identifies the maintenance. It outlasts Spec, so that a failure during the node's return stays reported.
	Goal Goal   `json:"goal,omitempty"`
	By   string `json:"by,omitempty"`
}

// Wanted reports whether the node is to be out of service.
func (m Maintenance) Wanted() bool { return m.Spec != controlplanev1.NodeMaintenance{} }

// PowersOff reports whether the node is to be shut down.
func (m Maintenance) PowersOff() bool { return m.Spec.Mode == controlplanev1.PowerOffMaintenance }

// Duration is how long the user expects the node to be out of service.
func (m Maintenance) Duration() time.Duration {
	return time.Duration(m.Spec.DurationSeconds) * time.Second
}

// Work returns the work that the request needs, or none once it has ended.
func (m Maintenance) Work() Work {
	if !m.Wanted() {
		return Work{}
	}

	return Work{
		Kind: KindMaintenance, Summary: "take the node out for maintenance", Impact: ImpactReboot, PowersOff: m.PowersOff(),
		Goal: m.Goal, Key: WorkKey(m.Goal), Signature: Signature(m.Goal),
	}
}

// OutOfService reports whether the node is drained, and waits for the user to end its maintenance.
func (s State) OutOfService() bool { return s.Record.Step == StepOutOfService }

// Absence is what a node's maintenance means for its data.
type Absence struct {
	// AtRisk describes the data that has one copy fewer meanwhile.
	AtRisk string `json:"atRisk,omitempty"`

	// NeedsRebuild is why storage systems must no longer wait for the node, or empty.
	NeedsRebuild string `json:"needsRebuild,omitempty"`
}

// RebuildPause records that storage systems may have been told not to rebuild a node's data. It is stored before they
// are, and it outlasts the operation until that is undone.
type RebuildPause struct {
	// Node is the name of the Node, which a deleted Machine may no longer have.
	Node string `json:"node,omitempty"`

	// Longhorn is the namespace of a Longhorn with replicas on the node. Ceph is true if the node has an OSD.
	Longhorn string `json:"longhorn,omitempty"`
	Ceph     bool   `json:"ceph,omitempty"`

	// Wait is what the systems have last confirmed. Zero means their own settings.
	Wait time.Duration `json:"wait,omitempty"`

	// Problem is why the last change has failed, and RetryAt when it is repeated.
	Problem string    `json:"problem,omitempty"`
	RetryAt time.Time `json:"retryAt,omitzero"`
}

// Pending reports whether there may be a pause to undo.
func (p RebuildPause) Pending() bool { return p.Longhorn != "" || p.Ceph }
