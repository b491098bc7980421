// SPDX-License-Identifier: Apache-2.0

// Package delivery decides how the requests in a TalosNode's spec reach the state on its Machine. It is pure.
//
// That state holds the values that it has received. So a restart, a move or a new TalosNode repeats and loses nothing.
package delivery

import (
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/records"
)

// Retired are the annotations in which earlier releases took requests. nodeops.StateOf converts them.
var Retired = []string{controlplanev1.RebootAnnotation, controlplanev1.AbortOperationAnnotation}

// Decision is what one delivery changes.
type Decision struct {
	// Machine has the requests. It is a copy if Changed is true.
	Machine *clusterv1.Machine
	Changed bool

	// Retry is the history entry of a new retry, without its times. Its ID is empty if there is none.
	Retry controlplanev1.HistoryEntry

	// Reboot is to become spec.reboot if it is set. That field lacks a pending reboot, which nobody could then cancel.
	Reboot string

	// Maintenance is likewise to become spec.maintenance, unless it is the zero value.
	Maintenance controlplanev1.NodeMaintenance
}

// NewNode returns the TalosNode of a Machine, without requests. The Cluster owns it too, so that it outlives the Machine
// until the deletion is in the history.
func NewNode(cluster *clusterv1.Cluster, machine *clusterv1.Machine) *controlplanev1.TalosNode {
	version := clusterv1.GroupVersion.String()

	node := &controlplanev1.TalosNode{ObjectMeta: metav1.ObjectMeta{
		Namespace: machine.Namespace, Name: machine.Name, Labels: map[string]string{clusterv1.ClusterNameLabel: cluster.Name},
		OwnerReferences: []metav1.OwnerReference{
			{APIVersion: version, Kind: clusterv1.ClusterKind, Name: cluster.Name, UID: cluster.UID},
			{APIVersion: version, Kind: "Machine", Name: machine.Name, UID: machine.UID},
		},
	}}

	if isControlPlane(machine) {
		node.Labels[clusterv1.MachineControlPlaneLabel] = ""
	}

	return node
}

// BelongsTo reports whether a TalosNode is that of a Machine, and not of an earlier one of that name. Either may be nil.
func BelongsTo(node *controlplanev1.TalosNode, machine *clusterv1.Machine) bool {
	return node != nil && machine != nil && slices.ContainsFunc(node.OwnerReferences, func(owner metav1.OwnerReference) bool {
		return owner.Kind == "Machine" && owner.Name == machine.Name && owner.UID == machine.UID
	})
}

// Decide delivers the new requests of a TalosNode, which may be nil, and removes the retired annotations.
func Decide(machine *clusterv1.Machine, node *controlplanev1.TalosNode) (Decision, error) {
	d := Decision{Machine: machine}

	state, _ := nodeops.StateOf(machine) // The plan reports an unreadable state.
	if slices.Contains(state.Unreadable, controlplanev1.RequestsAnnotation) {
		return d, nil
	}

	before := state.Requests

	if BelongsTo(node, machine) {
		// The retry goes first, so that the removal of spec.reboot also cancels the reboot of a retry.
		d.Retry = retry(&state, &node.Spec, machine)
		reboot(&state, &node.Spec)
		abort(&state, &node.Spec)
		d.Maintenance = maintenance(&state, &node.Spec)

		if state.RebootRequested() && node.Spec.Reboot == "" {
			d.Reboot = string(state.Requests.RebootGoal)
		}
	}

	if state.Requests == before && before.Converted == (nodeops.Converted{}) {
		return d, nil
	}

	annotations, err := store(machine, &state)
	if err == nil && !maps.Equal(annotations, machine.Annotations) {
		d.Changed = true
		d.Machine = machine.DeepCopy()
		d.Machine.Annotations = annotations
	}

	return d, err
}

// store returns the Machine's annotations with the state. A retired annotation stays if an applier would restore it.
func store(machine *clusterv1.Machine, state *nodeops.State) (map[string]string, error) {
	annotations := map[string]string{}
	maps.Copy(annotations, machine.Annotations)

	if records.ApplierOf(machine, controlplanev1.RebootAnnotation) == "" {
		delete(annotations, controlplanev1.RebootAnnotation) // Converted keeps its value: a restore drops the applier, which then returns
	}

	if records.ApplierOf(machine, controlplanev1.AbortOperationAnnotation) == "" {
		delete(annotations, controlplanev1.AbortOperationAnnotation)
		state.Requests.Converted.Abort = ""
	}

	return annotations, state.Store(annotations)
}

func reboot(s *nodeops.State, spec *controlplanev1.TalosNodeSpec) {
	r := &s.Requests

	// A removal names its user. That tells it from the empty spec of a new TalosNode.
	removed := spec.Reboot == "" && spec.RequestedBy.Reboot != ""

	switch asGoal := nodeops.Goal(spec.Reboot); {
	case removed && !r.RebootRemoved:
		r.Reboot.Value = ""
		r.RebootGoal = ""
	case spec.Reboot == "", spec.Reboot == r.Reboot.Value:
	case asGoal == r.RebootGoal, asGoal == s.History.HandledRebootRequest: // it is an earlier Decision.Reboot
		r.Reboot.Value = spec.Reboot
	default:
		r.Reboot = nodeops.Request{Value: spec.Reboot, By: spec.RequestedBy.Reboot}
		r.RebootGoal = nodeops.RebootGoal(spec.Reboot)
	}

	r.RebootRemoved = removed
}

// maintenance starts, changes or ends a maintenance. It returns the one that a new TalosNode lacks, or the zero value.
func maintenance(s *nodeops.State, spec *controlplanev1.TalosNodeSpec) (missing controlplanev1.NodeMaintenance) {
	stored := &s.Requests.Maintenance
	given := nodeops.Maintenance{Spec: spec.Maintenance, By: spec.RequestedBy.Maintenance}

	switch {
	case !given.Wanted() && given.By == "": // A removal names its user.
		return stored.Spec
	case !given.Wanted() && stored.Wanted() && s.Failure.Kind == nodeops.KindMaintenance:
		s.Failure = nodeops.Failure{}
	case given.Wanted() && (!stored.Wanted() || given.PowersOff() != stored.PowersOff()):
		stored.Goal = nodeops.Goal(nodeops.Digest(string(nodeops.KindMaintenance), string(stored.Goal), s.History.LastOperation))
		stored.By = given.By
	}

	stored.Spec = given.Spec

	return missing
}

func abort(s *nodeops.State, spec *controlplanev1.TalosNodeSpec) {
	if spec.Abort != "" && spec.Abort != s.Requests.Abort.Value {
		s.Requests.Abort = nodeops.Request{Value: spec.Abort, By: spec.RequestedBy.Abort}
		s.Abort = s.Running()
	}
}

// retry clears the failure and the postponement, and returns the history entry. Talos starts a failed service only at
// boot, so a retry also reboots a node whose boot has failed.
func retry(s *nodeops.State, spec *controlplanev1.TalosNodeSpec, machine *clusterv1.Machine) controlplanev1.HistoryEntry {
	if spec.Retry == "" || spec.Retry == s.Requests.Retry.Value {
		return controlplanev1.HistoryEntry{}
	}

	entry := controlplanev1.HistoryEntry{
		ID: "retry-" + nodeops.Digest(machine.Name, string(machine.UID), s.Requests.Retry.Value, spec.Retry), Kind: "Retry",
		Machine: machine.Name, NodeName: machine.Status.NodeRef.Name, RequestedBy: spec.RequestedBy.Retry, Description: describeRetry(s),
	}

	if BootFailed(machine, s) {
		entry.Description += ", with a reboot"
		s.Requests.RebootGoal = nodeops.RebootGoal(entry.ID)
		s.Requests.Reboot.By = spec.RequestedBy.Retry
	}

	s.Requests.Retry = nodeops.Request{Value: spec.Retry, By: spec.RequestedBy.Retry}
	s.Failure = nodeops.Failure{}
	s.History.Postponed = nil
	s.Unreadable = slices.DeleteFunc(s.Unreadable, func(name string) bool { return name == controlplanev1.OperationFailedAnnotation })

	return entry
}

func describeRetry(s *nodeops.State) string {
	switch {
	case s.Failed():
		return "retry the failed operation"
	case s.History.Postponed != nil:
		return "retry the postponed operation"
	default:
		return "retry"
	}
}

// BootFailed reports whether a node needs a reboot: its operation is stuck waiting for readiness after the boot, or has
// ended on a control-plane node with its cleanup pending, which shows that the Kubernetes API is down.
func BootFailed(m *clusterv1.Machine, state *nodeops.State) bool {
	stuck := state.Record.Stuck && state.Record.AwaitsReadiness()
	leftDown := state.CleanupPending() && isControlPlane(m) && !state.Record.Work.Urgent() && state.Record.Step != nodeops.StepAfterHook

	return stuck || leftDown
}

// Preview replaces each Machine with what it is once the requests of its TalosNode are delivered.
func Preview(machines []clusterv1.Machine, nodes []controlplanev1.TalosNode) error {
	byName := map[string]*controlplanev1.TalosNode{}
	for i := range nodes {
		byName[nodes[i].Name] = &nodes[i]
	}

	for i := range machines {
		d, err := Decide(&machines[i], byName[machines[i].Name])
		if err != nil {
			return err
		}

		machines[i] = *d.Machine
	}

	return nil
}

// Requesters returns spec.requestedBy after a user's update of a TalosNode. The user's own edits of it do not count.
func Requesters(before, after *controlplanev1.TalosNodeSpec, user string) controlplanev1.Requesters {
	by := before.RequestedBy

	if after.Reboot != before.Reboot {
		by.Reboot = user
	}

	if after.Abort != before.Abort {
		by.Abort = user
	}

	if after.Retry != before.Retry {
		by.Retry = user
	}

	if after.Maintenance != before.Maintenance {
		by.Maintenance = user
	}

	return by
}

func isControlPlane(machine *clusterv1.Machine) bool {
	_, labeled := machine.Labels[clusterv1.MachineControlPlaneLabel]

	return labeled
}
