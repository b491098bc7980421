// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
)

// Cluster is the state of a Cluster and its Machines.
type Cluster struct {
	Now      time.Time
	Spec     controlplanev1.NodeOperationsSpec
	Machines []Machine

	// Disconnected is true if the workload cluster's Nodes could not be read.
	Disconnected bool

	// NeverServed is true until the cluster's first API server has responded.
	NeverServed bool

	// ControlPlaneChanging is true while control-plane Machines are being added, removed or replaced.
	ControlPlaneChanging bool

	// Restoring is true while etcd restore replaces the control plane.
	Restoring bool

	// FailedChanges is the result of rolloutwatch.TrackFailures.
	FailedChanges FailedChanges

	Timing Timing
	Vitals Vitals

	// Insist is a revision that the user wants kept even if it does harm, or empty.
	Revision, Insist Revision
}

// Machine is one Machine of a Cluster.
type Machine struct {
	Name, NodeName string
	Created        time.Time

	ControlPlane, Deleting bool

	// Deletion is what a deleted Machine waits for, or why Cluster API may not delete the Machine yet.
	Deletion Blocker

	// AwaitsRollout is true if the control plane or a MachineDeployment has yet to replace or update the Machine.
	AwaitsRollout bool

	// Unavailable is true if the Node is missing, not ready or about to be deleted.
	Unavailable bool

	// Interruptible is true if the provider may reclaim the node at any time.
	Interruptible bool

	// NodeDown is true if the Node is known not to be ready.
	NodeDown bool

	// Unjoined is true if the Machine has no Node, and its node is not ready. It serves nothing that an operation could interrupt.
	Unjoined bool

	// Joining is the result of the function Joining.
	Joining bool

	// Unhealthy is why the node is unreachable, not ready or under pressure, or empty.
	Unhealthy string

	// KubeletCertificateExpires is set only if the kubelet's self-signed serving certificate has expired or is about to.
	KubeletCertificateExpires time.Time

	// Ineffective describes the settings that have no effect on the node.
	Ineffective []string

	// OtherCA is true if the node's certificate is not from a CA of the cluster.
	OtherCA bool

	// IsEndpoint is true if the node's address is the endpoint. HoldsVIP is true if its work would move a virtual IP.
	IsEndpoint, HoldsVIP bool

	// RunsManager is true if the manager's own Pod runs on the node.
	RunsManager bool

	// Leased is true if the Machine has a lease entry.
	Leased bool

	// Skew is set if the version skew policy forbids the Machine's Kubernetes upgrade.
	Skew Blocker

	Settings   Settings
	State      State
	Assessment Assessment
}

// Work returns the running work, or else the next.
func (m *Machine) Work() *Work {
	if m.State.Running() {
		return &m.State.Record.Work
	}

	return &m.Assessment.Work
}

// Proof returns the map key that records that a node of this Machine's pool has been healthy with a change.
func (m *Machine) Proof(signature Signature) Proof {
	return ProofOf(m.ControlPlane, &m.Settings, signature)
}

// PostponedUntil returns the end of the last postponement of the Machine's work, or the zero time.
func (m *Machine) PostponedUntil() time.Time {
	if p := m.State.History.Postponed; p != nil && p.Key == m.Work().Key {
		return p.Until
	}

	return time.Time{}
}

// NeedsSnapshot reports whether the Machine's work upgrades Talos or Kubernetes on the control plane.
func (m *Machine) NeedsSnapshot() bool {
	return m.ControlPlane && (m.Work().Kind == KindUpgrade || m.Work().Component != "")
}

// Busy reports whether an operation is changing the node or checking the result, so that the node may be unhealthy for
// that reason. It is false in the steps that follow the checks or an undo, during a maintenance, and once the operation is stuck.
func (m *Machine) Busy() bool {
	record := &m.State.Record
	checksPassed := record.Step == StepSync || record.Step == StepRestore || record.Step == StepAfterHook || record.Step.InService()
	changeUndone := record.Step == StepRetest || record.Step == StepCompare

	return m.State.Running() && !checksPassed && !changeUndone && !record.Stuck && !m.State.OutOfService()
}

// SoleControlPlane returns the cluster's only control-plane Machine, or nil. While that Machine reboots, workers lose
// the Kubernetes API, and Ichor cannot reach those that it connects to through that node's apid.
func (c *Cluster) SoleControlPlane() *Machine {
	var sole *Machine

	for i := range c.Machines {
		switch m := &c.Machines[i]; {
		case !m.ControlPlane:
		case sole != nil:
			return nil
		default:
			sole = m
		}
	}

	return sole
}

// Vitals are recent readings of the health of the control-plane endpoint, etcd and the API servers.
type Vitals struct {
	// Endpoint is why the control-plane endpoint does not serve, or empty.
	Endpoint string

	// NoResponse is true if the manager runs outside the cluster, and has lately reached neither the endpoint nor any
	// node. Its own network may be down, and it could take nothing back anyway.
	NoResponse bool

	// Unreachable names the control-plane Machines whose nodes do not respond. It is read only while the endpoint fails,
	// and a change is watched or an operation runs.
	Unreachable []string

	// Etcd and APIServers are set only if rolloutwatch.NeedsControlPlane holds.
	Etcd       etcd.Cluster
	APIServers health.APIServers
}
