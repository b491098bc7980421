// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"cmp"
	"math"
	"slices"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/reasons"
)

// Status returns the part of a TalosNode's status that the row holds. RowsOf reads it back.
func (r Row) Status() controlplanev1.TalosNodeStatus {
	return controlplanev1.TalosNodeStatus{
		State:    string(reasons.Of(r.Reason).Class),
		Reason:   r.Reason,
		Message:  clipText(r.Message),
		NodeName: r.Node,
		Running:  controlplanev1.NodeVersions{Talos: clipVersion(r.Current.Version), Schematic: clipVersion(r.Current.Schematic)},
		Desired:  controlplanev1.NodeVersions{Talos: clipVersion(r.Target.Version), Schematic: clipVersion(r.Target.Schematic)},
		Operation: controlplanev1.NodeOperation{
			Kind:        string(r.Operation),
			Description: clipText(r.Description),
			Step:        string(r.Step),
			Deadline:    storedTime(r.Until),
			Failure:     clipText(r.Failure),
			Recovery:    clipText(r.Recovery),
		},
	}
}

// RowsOf returns the rows of the TalosNodes that have a status: those with work in the order in which they will go, then
// the control plane, then the workers.
func RowsOf(nodes []controlplanev1.TalosNode) []Row {
	reported := make([]*controlplanev1.TalosNode, 0, len(nodes))

	for i := range nodes {
		if nodes[i].Status.Reason != "" {
			reported = append(reported, &nodes[i])
		}
	}

	slices.SortFunc(reported, func(a, b *controlplanev1.TalosNode) int {
		return cmp.Or(
			cmp.Compare(cmp.Or(a.Status.Position, math.MaxInt64), cmp.Or(b.Status.Position, math.MaxInt64)),
			trueFirst(isControlPlane(a), isControlPlane(b)),
			cmp.Compare(a.Name, b.Name),
		)
	})

	rows := make([]Row, len(reported))
	for i, node := range reported {
		rows[i] = storedRow(node)
	}

	return rows
}

func isControlPlane(node *controlplanev1.TalosNode) bool {
	_, labeled := node.Labels[clusterv1.MachineControlPlaneLabel]

	return labeled
}

func storedRow(node *controlplanev1.TalosNode) Row {
	status := &node.Status

	row := Row{
		Machine:      node.Name,
		Node:         status.NodeName,
		ControlPlane: isControlPlane(node),
		Current:      nodeops.System{Version: status.Running.Talos, Schematic: status.Running.Schematic},
		Target:       nodeops.System{Version: status.Desired.Talos, Schematic: status.Desired.Schematic},
		Operation:    nodeops.Kind(status.Operation.Kind),
		Description:  status.Operation.Description,
		Step:         nodeops.Step(status.Operation.Step),
		Until:        status.Operation.Deadline.UTC(),
		Blocker:      nodeops.Blocker{Reason: status.Reason, Message: status.Message},
		Failure:      status.Operation.Failure,
		Recovery:     status.Operation.Recovery,
	}

	if row.hasStopped() { // a row has only a step that is running
		row.Step = ""
	}

	return row
}

// hasStopped reports whether the operation has failed, and Ichor does nothing more about that.
func (r Row) hasStopped() bool { return r.Failure != "" && r.Recovery == "" }

// Positions numbers the rows that have work, in ascending order, and gives the others zero. It keeps the stored numbers
// where they fit, so that a node that finishes or moves ahead does not renumber all others.
func Positions(rows []Row, stored func(machine string) int64) []int64 {
	positions := make([]int64, len(rows))

	var previous int64

	for i := range rows {
		if rows[i].Operation == "" || rows[i].Operation == operationDelete {
			continue
		}

		position := stored(rows[i].Machine)
		movedAhead := i+1 < len(rows) && stored(rows[i+1].Machine) > previous && stored(rows[i+1].Machine) <= position

		if position <= previous || movedAhead {
			position = previous + 1
		}

		positions[i] = position
		previous = position
	}

	return positions
}

// Disrupts reports whether the node's operation or deletion has begun.
func (r Row) Disrupts() bool {
	return r.Step != "" || r.Reason == controlplanev1.PlanOperationRunningReason || r.Description == deleting
}
