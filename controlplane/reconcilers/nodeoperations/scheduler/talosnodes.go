// SPDX-License-Identifier: Apache-2.0

package scheduler

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"
	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/delivery"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/reasons"
)

const (
	// One pass makes at most writesPerPass writes, so that it soon schedules again. While work that interrupts nothing
	// waits for slots, the API server limits the rollout, so the pass makes only writesDuringRollout.
	writesPerPass       = 200
	writesDuringRollout = 30

	parallelWrites = 8
)

// write brings one object up to date.
type write func(context.Context) error

// nodeWriter maintains the TalosNodes of a Cluster, and the NodeOperations condition of its Machines.
type nodeWriter struct{ *scope.Scope }

// writesFor returns the writes that publish the rows. Those that begin or end a notable situation come first.
func (s nodeWriter) writesFor(ctx context.Context, v *clusterView, rows []schedule.Row) ([]write, error) {
	nodes, err := disruption.ListNodes(ctx, s.Client, s.Cluster)
	if err != nil {
		return nil, err
	}

	var first, rest []write

	stored := make(map[string]*controlplanev1.TalosNode, len(nodes))

	for i := range nodes {
		stored[nodes[i].Name] = &nodes[i]

		if machine := v.machineByName[nodes[i].Name]; !delivery.BelongsTo(&nodes[i], machine) {
			first = append(first, s.retire(&nodes[i], machine))
		}
	}

	for _, report := range s.reportsOf(v, rows, stored) {
		node := stored[report.Row.Machine]
		writes := slices.Concat(s.reportNode(report, node), s.reportMachine(report))

		if wasNotable := node != nil && !reasons.Of(node.Status.Reason).Routine(); wasNotable || report.Notable() {
			first = append(first, writes...)
		} else {
			rest = append(rest, writes...)
		}
	}

	return append(first, rest...), nil
}

func (s nodeWriter) reportsOf(v *clusterView, rows []schedule.Row, stored map[string]*controlplanev1.TalosNode) []schedule.NodeReport {
	assessed := make(map[string]*nodeops.Machine, len(v.Machines))
	for i := range v.Machines {
		assessed[v.Machines[i].Name] = &v.Machines[i]
	}

	positions := schedule.Positions(rows, func(machine string) int64 {
		if node := stored[machine]; node != nil {
			return node.Status.Position
		}

		return 0
	})

	reports := make([]schedule.NodeReport, len(rows))

	for i := range rows {
		name := rows[i].Machine
		reports[i] = schedule.NodeReport{Row: rows[i], Position: positions[i], Machine: assessed[name], Object: v.machineByName[name], ControlPlane: s.TCP}

		if reports[i].Machine == nil {
			reports[i].Machine = &nodeops.Machine{}
		}
	}

	return reports
}

// retire deletes a TalosNode whose Machine is gone, and records that deletion first. namesake is the Machine that has its
// name now, if any. That may be the same one, restored from a backup.
func (s nodeWriter) retire(node *controlplanev1.TalosNode, namesake *clusterv1.Machine) write {
	return func(ctx context.Context) error {
		if namesake == nil || schedule.IsDeleting(node) {
			if err := history.Append(ctx, s.Client, s.Cluster, schedule.DeletionEntry(node, s.Clock.Now())); err != nil {
				return err
			}
		}

		if err := s.Client.Delete(ctx, node.DeepCopy(), client.Preconditions{UID: new(node.UID)}); err != nil {
			return fmt.Errorf("delete TalosNode %s: %w", node.Name, err)
		}

		s.WakeScheduler(publishInterval) // a namesake needs its own

		return nil
	}
}

// reportNode returns the write, if any, that creates or updates a TalosNode. stored is nil if it does not exist.
func (s nodeWriter) reportNode(report schedule.NodeReport, stored *controlplanev1.TalosNode) []write {
	if stored == nil {
		return []write{func(ctx context.Context) error {
			node := delivery.NewNode(s.Cluster, report.Object)
			if err := s.Client.Create(ctx, node); err != nil {
				return fmt.Errorf("create TalosNode %s: %w", node.Name, err)
			}

			return s.writeStatus(ctx, node, report.Status(&node.Status, s.Clock.Now()))
		}}
	}

	if !delivery.BelongsTo(stored, report.Object) {
		return nil
	}

	if host := report.Object.Labels[infrastructurev1.HostLabel]; host != stored.Labels[infrastructurev1.HostLabel] {
		return []write{func(ctx context.Context) error {
			node := stored.DeepCopy()
			node.Labels[infrastructurev1.HostLabel] = host // the entry of the Machine's deletion needs it

			if err := s.Client.Patch(ctx, node, objects.IfUnchanged(stored)); err != nil {
				return fmt.Errorf("label TalosNode %s: %w", node.Name, err)
			}

			return s.writeStatus(ctx, node, report.Status(&node.Status, s.Clock.Now()))
		}}
	}

	return s.update(stored, report.Status(&stored.Status, s.Clock.Now()))
}

func (s nodeWriter) update(stored *controlplanev1.TalosNode, status controlplanev1.TalosNodeStatus) []write {
	if equality.Semantic.DeepEqual(stored.Status, status) {
		return nil
	}

	return []write{func(ctx context.Context) error { return s.writeStatus(ctx, stored, status) }}
}

func (s nodeWriter) writeStatus(ctx context.Context, stored *controlplanev1.TalosNode, status controlplanev1.TalosNodeStatus) error {
	changed := stored.DeepCopy()
	status.DeepCopyInto(&changed.Status)

	if err := s.Client.Status().Patch(ctx, changed, objects.IfUnchanged(stored)); err != nil {
		return fmt.Errorf("write the status of TalosNode %s: %w", stored.Name, err)
	}

	return nil
}

// reportMachine returns the write, if any, that sets or removes the NodeOperations condition of a Machine.
func (s nodeWriter) reportMachine(report schedule.NodeReport) []write {
	const name = controlplanev1.NodeOperationsCondition

	machine := report.Object
	wanted := report.MachineCondition()

	if wanted == (nodeops.Blocker{Reason: conditions.GetReason(machine, name), Message: conditions.GetMessage(machine, name)}) {
		return nil
	}

	return []write{func(ctx context.Context) error {
		changed := machine.DeepCopy()

		if wanted.Blocks() {
			conditions.Set(changed, metav1.Condition{Type: name, Status: metav1.ConditionFalse, Reason: wanted.Reason, Message: wanted.Message})
		} else {
			meta.RemoveStatusCondition(&changed.Status.Conditions, name)
		}

		if err := s.Client.Status().Patch(ctx, changed, objects.IfUnchanged(machine)); err != nil {
			return fmt.Errorf("write the status of Machine %s: %w", machine.Name, err)
		}

		return nil
	}}
}

// reportUnrefreshed makes the conditions of the TalosNodes Unknown, for a Cluster that is paused or being deleted.
func (s nodeWriter) reportUnrefreshed(ctx context.Context) error {
	nodes, err := disruption.ListNodes(ctx, s.Client, s.Cluster)
	if err != nil {
		return err
	}

	var writes []write
	for i := range nodes {
		writes = append(writes, s.update(&nodes[i], schedule.UnrefreshedStatus(&nodes[i].Status, s.Deleting(), s.Clock.Now()))...)
	}

	unfinished, err := perform(ctx, writes, writesPerPass)
	if unfinished {
		s.WakeScheduler(publishInterval)
	}

	return err
}

// perform makes the first writes, up to a limit. unfinished is true if any are left, or have met a stale cache.
func perform(ctx context.Context, writes []write, limit int) (unfinished bool, _ error) {
	results := make([]error, min(len(writes), limit))
	writers := errgroup.Group{}
	writers.SetLimit(parallelWrites)

	for i := range results {
		writers.Go(func() error {
			results[i] = writes[i](ctx)

			return nil
		})
	}

	_ = writers.Wait() // The results hold the errors.

	failures := xslices.Filter(results, func(err error) bool { return err != nil && !isStale(err) })

	return len(writes) > limit || slices.ContainsFunc(results, isStale), errors.Join(failures[:min(len(failures), 1)]...)
}

func isStale(err error) bool {
	return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) || apierrors.IsNotFound(err)
}
