// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// Snapshot holds all inputs of a decision, read once. Unreadable state, such as an unreachable node, is recorded as
// unknown and does not affect the rest.
type Snapshot struct {
	Now time.Time

	// Cluster is the owning Cluster, or nil if it does not exist.
	Cluster *Cluster

	ControlPlane ControlPlane

	// Machines are the Cluster's Machines with the control-plane label, regardless of owner or deletion.
	Machines []Machine

	// Workers names the Cluster's other Machines and MachinePools.
	Workers []string

	// Nodes of the workload cluster.
	Nodes Nodes

	// Orphans records when each orphaned member was first seen. Losing it restarts the grace period.
	Orphans map[etcd.MemberID]time.Time
}

// Cluster is the relevant state of the Cluster object.
type Cluster struct {
	Name     string
	Paused   bool
	Deleting bool

	// HeldElsewhere explains a pause that Ichor has set because another manager holds the cluster.
	HeldElsewhere string

	// InfrastructureProvisioned mirrors the Cluster's status. Endpoint is true if the control-plane endpoint is valid.
	InfrastructureProvisioned bool
	Endpoint                  bool

	// FailureDomains that are meant for control planes.
	FailureDomains []string

	// TopologyVersion is the topology's version, or empty. UpgradeStep is that of its upgrade-step annotation.
	TopologyVersion string
	UpgradeStep     string
}

// ControlPlane is the state of the TalosControlPlane and the cluster's secrets.
type ControlPlane struct {
	Name     string
	Paused   bool
	Deleting bool
	Spec     controlplanev1.TalosControlPlaneSpec

	// Orphaning is true during a deletion with --cascade=orphan, until the garbage collector has finished.
	Orphaning bool

	// Initialized is true once the Kubernetes API server has responded, ever, by status or by any other evidence.
	Initialized bool

	// Serving is true if an API server signed by the cluster CA just responded although Ichor never bootstrapped etcd (see
	// Begins). ServedElsewhere is true if that is recorded for the current endpoint.
	Serving, ServedElsewhere bool

	// ServedEndpoint is the endpoint that is recorded, or empty.
	ServedEndpoint string

	// SecretsProblem explains why the secrets bundle is unusable, or is empty.
	SecretsProblem string

	// TemplateProblem explains why the infrastructure template is unusable, or is empty.
	TemplateProblem string

	// Adopted is true once every etcd member of an adopted control plane has had a Machine.
	Adopted bool

	// Restoring is true while the etcd restore command is to bootstrap etcd.
	Restoring bool

	// HeldForRestore is true while that command deletes the Machines.
	HeldForRestore bool

	// RestoreProgress identifies the snapshot and the step of that command, or is empty.
	RestoreProgress string

	// SecondCluster says what serves other data than the members, or is empty.
	SecondCluster string

	// Shutdown is the reason while the cluster is being shut down, is off or is starting, and otherwise empty.
	Shutdown string

	// Activated is true once node operations are.
	Activated bool

	// ClosedWindow says when the next maintenance window opens. It is empty if one is open, or the cluster has none.
	ClosedWindow string

	// HeldImages blocks the rollout of a new infrastructure template while a Talos release waits for an earlier stage.
	HeldImages admission.Blocker

	// RemovedAPIs is why clients are not ready for the Kubernetes version of the spec, or empty.
	RemovedAPIs string

	// SnapshotDue says that a rollout waits for an etcd snapshot, or is empty. SnapshotExpired is true if that only
	// renews one, so that the rollout has begun.
	SnapshotDue     string
	SnapshotExpired bool

	// ClusterConfigProblem explains that the Cluster has lost its TalosClusterConfig, or is empty.
	ClusterConfigProblem string

	// JoinProblem is why a new Machine must not join with its versions of Talos and Kubernetes, or empty.
	JoinProblem string

	// Bootstrap and BundleBootstrap are the records of the bootstrap on the TalosControlPlane and on the Secret with the bundle.
	Bootstrap, BundleBootstrap BootstrapMark

	// Remediation is the record of a remediation in progress, or nil.
	Remediation *RemediationRecord
}

// Machine is the planner's view of a control-plane Machine. MachineOf fills in the stored state.
type Machine struct {
	Name    string
	Created time.Time

	// Ours is true when the control plane is its controller, Orphan when it has none.
	Ours, Orphan bool

	// Deletion is nil unless the Machine is being deleted.
	Deletion *Deletion

	// Hook is true if the Machine has the etcd pre-terminate hook. OtherHooks lists its other pre-terminate hooks.
	Hook       bool
	OtherHooks []string

	FailureDomain string
	Version       string

	// Addresses are its IP addresses; HadAddress is true if it ever had one, as far as that can be known. AddressRecorded
	// is true when that is recorded on the Machine and outlasts its status.
	Addresses                   []string
	HadAddress, AddressRecorded bool

	// NodeName is the name of its Node, or empty as long as Cluster API has not linked one.
	NodeName string

	// Conditions of the Machine.
	Conditions []metav1.Condition

	// DeleteRequested and RemediateRequested reflect the delete-machine and remediate-machine annotations.
	DeleteRequested, RemediateRequested bool

	// Differences is empty if the Machine is up to date.
	Differences []Difference

	// RemediationFor is the record of the remediation that created the Machine, or nil.
	RemediationFor *RemediationRecord

	// RecordedMembers are the member IDs in EtcdMembersAnnotation.
	RecordedMembers []etcd.MemberID

	// Operation is the name of the in-place operation that is running on it, or empty.
	Operation string

	// InMaintenance is true from the request of a maintenance on, also if its node is down and the operation cannot start.
	InMaintenance bool

	// OutageGrace is why its node still has time to return from an outage, or empty.
	OutageGrace string

	// StorageBlocker explains why its volumes prevent or delay its deletion, or is empty. For a Machine that is not
	// deleted yet, the observer sets it only when a plan would delete the Machine.
	StorageBlocker string

	// StorageNeedsUser is true if only the user can remove the StorageBlocker of a Machine that is not deleted yet.
	StorageNeedsUser bool

	// NeedsStorageNode is true if it is being deleted and its replicas have no node to move to.
	NeedsStorageNode bool

	// LeaveFailed is true if its member failed to leave etcd and must be removed by ID. It is kept only in memory.
	LeaveFailed bool

	// ForwardFailed is true if leadership transfers failed. The member then leaves as the leader, and etcd elects another.
	// It is kept only in memory.
	ForwardFailed bool

	// BootstrapCalled is the time of the last Bootstrap call that may have succeeded, or zero. It is kept only in memory.
	BootstrapCalled time.Time

	// ShutdownCalled is the time of the first Shutdown call, or zero. It is kept only in memory.
	ShutdownCalled time.Time

	// DefragmentFailed is the time of the last Defragment call that has failed, or zero. It is kept only in memory.
	DefragmentFailed time.Time

	// Steady is true if the node is booting or running rather than shutting down.
	Steady bool

	// ComponentsStarting is true if the node's services are healthy and only its control-plane components are not ready
	// yet, in a way that a normal start explains.
	ComponentsStarting bool

	// ServiceError describes a Talos service that is failing, with its last error, or is empty.
	ServiceError string

	// Etcd is the node's view of etcd.
	Etcd etcd.View
}

// Deletion is the progress of a Machine's deletion.
type Deletion struct {
	Since time.Time

	// Stage is the reason of the Machine's Deleting condition.
	Stage string

	// AtHook is true while Cluster API waits for pre-terminate hooks: the node is drained, and the infrastructure still
	// exists.
	AtHook bool
}

// Nodes are the Nodes of the workload cluster.
type Nodes struct {
	// Known is false when they could not be read.
	Known bool
	Items []Node
}

// Node is a Node of the workload cluster.
type Node struct {
	Name      string
	Addresses []string
	Ready     bool
}

// required are the conditions of a control-plane Machine that must be true before anything else is disrupted.
var required = []string{
	controlplanev1.MachineAPIServerPodHealthyCondition,
	controlplanev1.MachineControllerManagerPodHealthyCondition,
	controlplanev1.MachineSchedulerPodHealthyCondition,
	controlplanev1.MachineEtcdMemberHealthyCondition,
	controlplanev1.MachineTalosHealthyCondition,
}

// componentConditions are the conditions of the Kubernetes control-plane components.
var componentConditions = required[:3]

// joinConditions are the conditions that must hold for other machines to join.
var joinConditions = []string{controlplanev1.MachineAPIServerPodHealthyCondition, controlplanev1.MachineEtcdMemberHealthyCondition}

// ShowsAPIServer reports whether the Machine has a Node, which proves that an API server responded. A deleted Machine
// without the hook does not count: the control plane would stay initialized after its etcd is gone with that Machine.
func (m *Machine) ShowsAPIServer() bool {
	return m.NodeName != "" && (m.Deletion == nil || m.Hook)
}

// EtcdOf evaluates a Snapshot's etcd cluster, as Plan does.
func EtcdOf(s Snapshot) etcd.Cluster { return etcdOf(&s) }

func etcdOf(s *Snapshot) etcd.Cluster {
	hosts := make([]etcd.Host, len(s.Machines))
	for i := range s.Machines {
		m := &s.Machines[i]
		hosts[i] = etcd.Host{Name: m.Name, Addresses: m.Addresses, NodeName: m.NodeName, Recorded: m.RecordedMembers, View: m.Etcd}
	}

	return etcd.Assess(hosts)
}
