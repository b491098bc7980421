// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/stages"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// activate enables node operations for a new cluster, before its first Machine. For an existing cluster, even one that
// has lost its Machines and its etcd, only the user enables them, so that upgrading Ichor reboots nothing.
func (r actor) activate(ctx context.Context, seen *observation) error {
	meta := seen.controlPlane.ObjectMeta
	lostEtcd := len(consents.Read(meta.Annotations).Of(consents.EtcdLost)) > 0

	if len(seen.machines) > 0 || metav1.HasAnnotation(meta, controlplanev1.NodeOperationsAnnotation) || lostEtcd {
		return nil
	}

	return r.annotate(ctx, seen, controlplanev1.NodeOperationsAnnotation, controlplanev1.NodeOperationsEnabledValue)
}

// observeNodeOperations reads the scheduler's summary, and what may block a new control-plane Machine.
func (r *Reconciler) observeNodeOperations(ctx context.Context, seen *observation) error {
	if seen.cluster == nil {
		return nil
	}

	seen.operations = schedule.SummaryOf(seen.controlPlane)

	if power.Suspends(seen.controlPlane) {
		seen.snapshot.ControlPlane.Shutdown = power.RecordOf(seen.controlPlane).Reason()
	}

	// If a Machine's config change cannot be applied in place, the fallback of the InPlace strategy must handle it.
	for i := range seen.snapshot.Machines {
		if m := &seen.snapshot.Machines[i]; len(m.Differences) > 0 && seen.controlPlane.NodeOperationsEnabled() && slices.Contains(seen.operations.Unapplied, m.Name) {
			m.Differences[0].InPlace = false // one such difference suffices
		}
	}

	seen.snapshot.ControlPlane.ClosedWindow = schedule.CheckWindows(seen.controlPlane.Spec.NodeOperations.Windows, seen.snapshot.Now).Message

	// The bootstrap provider reports invalid settings.
	config, configErr := talos.ClusterConfig(ctx, r.Client, seen.cluster)
	seen.snapshot.ControlPlane.JoinProblem = joinProblem(seen, config)
	seen.snapshot.ControlPlane.RemovedAPIs = r.prober().removedAPIsProblem(ctx, seen)
	seen.snapshot.ControlPlane.SnapshotDue, seen.snapshot.ControlPlane.SnapshotExpired = r.snapshotDue(seen)

	if lost := machineconfig.LostClusterConfig(seen.cluster, config); lost != nil && configErr == nil {
		seen.snapshot.ControlPlane.ClusterConfigProblem = lost.Error()
	}

	promoted, err := stages.Of(seen.cluster)
	if err != nil {
		seen.snapshot.ControlPlane.ClusterConfigProblem = err.Error()
	}

	seen.snapshot.ControlPlane.HeldImages = promoted.HoldsNewImages(config)

	return r.observeOutage(ctx, seen)
}

// observeOutage marks the Machines that still have time to return from an outage.
func (r *Reconciler) observeOutage(ctx context.Context, seen *observation) error {
	checks, err := objects.HealthChecks(ctx, r.Client, client.ObjectKeyFromObject(seen.cluster))

	for i, m := range seen.machines {
		seen.snapshot.Machines[i].OutageGrace = admission.AfterOutage(checks, m.object, seen.snapshot.Now).Message
	}

	return err
}

// joinProblem returns why a new control-plane Machine could not join, or "": its boot image has too old an etcd.
func joinProblem(seen *observation, config *bootstrapv1.TalosClusterConfig) string {
	settings, _ := machineconfig.TalosFor(config, labelsFor(seen.controlPlane, seen.clusterName))

	boot, err := version.ParseTalos(settings.BootVersion)
	if err != nil {
		return ""
	}

	for _, m := range seen.machines {
		if stored := seen.plane.views[m.object.UID].node.EtcdStorage; !version.EtcdReads(version.EtcdOf(boot), stored) {
			return fmt.Sprintf("bootVersion %s has etcd %s, which cannot join a cluster with storage version %s; use a newer boot image and update bootVersion in TalosClusterConfig %s",
				boot, version.EtcdOf(boot), stored, config.Name)
		}
	}

	return ""
}

// reportNodeOperations sets the NodeOperations condition and status.nodes. It returns the decision that status.plan
// shows: that of the scheduler, unless the control plane has something more urgent to report.
func reportNodeOperations(seen *observation, decision controlplane.Decision) controlplane.Decision {
	tcp := seen.controlPlane
	summary := seen.operations
	condition := metav1.Condition{
		Type: controlplanev1.NodeOperationsCondition, Status: metav1.ConditionFalse,
		Reason: cmp.Or(summary.Reason, controlplanev1.NodesUnknownReason), Message: cmp.Or(summary.Message, "The nodes have not been assessed yet"),
	}

	switch condition.Reason {
	case controlplanev1.PlanUpToDateReason:
		condition.Status = metav1.ConditionTrue
	case controlplanev1.NodesUnknownReason:
		condition.Status = metav1.ConditionUnknown
	}

	setCondition(tcp, condition, maxMessage)

	tcp.Status.EtcdSnapshot = schedule.SnapshotRecordOf(tcp).EtcdSnapshotStatus
	tcp.Status.Nodes = controlplanev1.NodesStatus{}

	if summary.Total > 0 {
		tcp.Status.Nodes = controlplanev1.NodesStatus{TalosVersion: summary.TalosVersion, Progress: fmt.Sprintf("%d/%d", summary.UpToDate, summary.Total)}
	}

	bothShutDown := power.IsReason(decision.Reason) && power.IsReason(condition.Reason)
	controlPlaneIdle := decision.Reason == controlplanev1.PlanUpToDateReason || decision.Reason == controlplanev1.PlanInPlaceReason || bothShutDown
	explainedByOperation := (decision.Reason == controlplanev1.PlanMachineUnhealthyReason || decision.Reason == controlplanev1.PlanWaitingForMachineReason) &&
		slices.ContainsFunc(seen.snapshot.Machines, func(m controlplane.Machine) bool { return m.Operation != "" })

	// If a replacement only waits for its maintenance window, report the nodes instead, unless they only wait too.
	controlPlaneIdle = controlPlaneIdle || (reasons.Of(decision.Reason).Scheduled && reasons.Of(condition.Reason).Class != reasons.Wait)

	// The control plane knows better than the scheduler what its own rollout waits for.
	ownRollout := condition.Reason == controlplanev1.AwaitingRolloutReason && decision.Reason != controlplanev1.PlanUpToDateReason

	if condition.Status != metav1.ConditionFalse || ownRollout || (!controlPlaneIdle && !explainedByOperation) {
		return decision
	}

	return controlplane.Decision{Action: controlplane.Wait{}, Reason: condition.Reason, Message: condition.Message}
}

// rolledOutCondition derives the condition from status.plan. It uses the NodeOperations condition instead for what the
// plan omits: nodes of unknown state, and a node's problem that needs the user while the control plane is busy.
func rolledOutCondition(tcp *controlplanev1.TalosControlPlane) metav1.Condition {
	plan := tcp.Status.Plan
	nodes := conditions.Get(tcp, controlplanev1.NodeOperationsCondition)

	if reasons.Of(nodes.Reason).Prevails() || plan.Reason == controlplanev1.PlanUpToDateReason {
		return controlplane.RolledOut(nodes.Reason, nodes.Message)
	}

	return controlplane.RolledOut(plan.Reason, plan.Message)
}
