// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"reflect"
	"time"

	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// Decision is what happens next.
type Decision struct {
	// Action to take. It is never nil: Rest and Wait are actions too.
	Action Action

	// Reason is one of the Plan...Reason constants of the TalosControlPlane's API.
	Reason string

	// Message explains the action or the blocker. It is deterministic, has no secrets or relative times, and fits
	// status.plan.message.
	Message string

	// RetryAfter is the requeue delay. It is never zero, because nodes, etcd and deadlines produce no watch events.
	RetryAfter time.Duration

	// Remediation is the update to an unhealthy Machine's OwnerRemediated condition, or nil.
	Remediation *RemediationNote
}

// RemediationNote is the status of an unhealthy machine's remediation.
type RemediationNote struct {
	Machine string

	// Reason is one of the MachineRemediation...Reason constants of the TalosControlPlane's API.
	Reason  string
	Message string
}

// Action is one externally visible change, or Rest or Wait.
//
//sumtype:decl
type Action interface{ isAction() }

type (
	// Rest means there is nothing to do.
	Rest struct{}

	// Wait means progress is blocked.
	Wait struct{}

	// AdoptMachine makes the control plane the controller of a Machine that has none.
	AdoptMachine struct{ Machine string }

	// AddHook adds the etcd pre-terminate hook to a Machine.
	AddHook struct{ Machine string }

	// RecordAddress sets HadAddressAnnotation on a Machine.
	RecordAddress struct{ Machine string }

	// RecordMember records a node's etcd member ID on its Machine.
	RecordMember struct {
		Machine string
		Member  etcd.MemberID
	}

	// RecordBootstrap writes the bootstrap record to the bundle Secret, then to the control plane, each with an optimistic
	// lock. It is only planned while the secrets are usable.
	RecordBootstrap struct{ Record BootstrapRecord }

	// RecordAdoption sets AdoptedAnnotation on the control plane.
	RecordAdoption struct{}

	// RecordServing sets ServedElsewhereAnnotation on the control plane.
	RecordServing struct{}

	// Bootstrap calls Talos' Bootstrap. "Already exists" counts as success, because the record names this Machine.
	Bootstrap struct{ Machine string }

	// CreateMachine creates the infrastructure machine, the TalosConfig and the Machine with its etcd hook.
	CreateMachine struct {
		// FailureDomain is empty if the Cluster has none.
		FailureDomain string

		// Remediation is the record to put on the Machine when it replaces an unhealthy one.
		Remediation *RemediationRecord

		// Version is the Kubernetes version of the Machine if it is not to get the desired one yet, or empty.
		Version string
	}

	// DeleteMachine deletes a Machine. Its hook keeps its infrastructure until its etcd member has left.
	DeleteMachine struct{ Machine string }

	// RecordRemediation records on the control plane which Machine is about to be replaced.
	RecordRemediation struct{ Record RemediationRecord }

	// ClearRemediation removes the remediation record.
	ClearRemediation struct{}

	// ForwardLeadership makes the etcd leader step down. Talos chooses the successor; To is the preferred one.
	ForwardLeadership struct {
		Machine  string
		From, To etcd.MemberID
	}

	// LeaveEtcd makes a node's own member leave etcd.
	LeaveEtcd struct {
		Machine string
		Member  etcd.MemberID
	}

	// RemoveEtcdMember removes a member by its ID, through the node of another. Machine is empty for an orphan.
	RemoveEtcdMember struct {
		Machine string
		Member  etcd.MemberID

		// Through names the Machine whose node performs the removal. It runs a healthy voter.
		Through string
	}

	// Defragment frees the unused space in the database of a node's etcd member, which serves no request meanwhile.
	Defragment struct{ Machine string }

	// DisarmAlarms ends etcd's alarms through a node.
	DisarmAlarms struct{ Machine string }

	// ShutDownNode shuts down a node without draining it, provided that it still has no etcd data.
	ShutDownNode struct{ Machine string }

	// ReleaseHook removes the etcd pre-terminate hook from a Machine.
	ReleaseHook struct{ Machine string }

	// ReleaseHooks removes the hook from several Machines when the control plane is deleted.
	ReleaseHooks struct{ Machines []string }

	// DeleteMachines deletes several Machines when the control plane is deleted.
	DeleteMachines struct{ Machines []string }

	// ReleaseControlPlane removes the finalizer: no Machine is left.
	ReleaseControlPlane struct{}
)

func (Rest) isAction()                {}
func (Wait) isAction()                {}
func (AdoptMachine) isAction()        {}
func (AddHook) isAction()             {}
func (RecordAddress) isAction()       {}
func (RecordMember) isAction()        {}
func (RecordBootstrap) isAction()     {}
func (RecordAdoption) isAction()      {}
func (RecordServing) isAction()       {}
func (Bootstrap) isAction()           {}
func (CreateMachine) isAction()       {}
func (DeleteMachine) isAction()       {}
func (RecordRemediation) isAction()   {}
func (ClearRemediation) isAction()    {}
func (ForwardLeadership) isAction()   {}
func (LeaveEtcd) isAction()           {}
func (RemoveEtcdMember) isAction()    {}
func (Defragment) isAction()          {}
func (DisarmAlarms) isAction()        {}
func (ShutDownNode) isAction()        {}
func (ReleaseHook) isAction()         {}
func (ReleaseHooks) isAction()        {}
func (DeleteMachines) isAction()      {}
func (ReleaseControlPlane) isAction() {}

// Name returns an action's name for status and events: the name of its type, or "None" for Rest.
func Name(a Action) string {
	if _, rests := a.(Rest); rests {
		return "None"
	}

	return reflect.TypeOf(a).Name()
}

// Acts reports whether an action changes something.
func Acts(a Action) bool {
	_, rests := a.(Rest)
	_, waits := a.(Wait)

	return !rests && !waits
}
