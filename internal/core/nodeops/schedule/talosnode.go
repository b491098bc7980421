// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// NodeReport is what a Machine's TalosNode and its NodeOperations condition are derived from.
type NodeReport struct {
	Row      Row
	Position int64

	// Machine is the zero value if no node could be assessed.
	Machine      *nodeops.Machine
	Object       *clusterv1.Machine
	ControlPlane *controlplanev1.TalosControlPlane
}

// Status returns the status of the TalosNode. It takes from the stored one since when the situation has lasted.
func (r NodeReport) Status(stored *controlplanev1.TalosNodeStatus, now time.Time) controlplanev1.TalosNodeStatus {
	status := r.Row.Status()
	status.Position = r.Position
	status.Running.Kubernetes = clipVersion(ptr.Deref(r.Object.Status.NodeInfo, corev1.NodeSystemInfo{}).KubeletVersion)
	status.Desired.Kubernetes = clipVersion(r.desiredKubernetes())
	status.Volumes = r.volumes()

	switch record := &r.Machine.State.Record; {
	case r.Row.Operation == operationDelete:
		r.describeDeletion(&status.Operation, stored)
	case r.Row.Operation != "":
		status.Operation.Effect = effectOf(r.Machine.Work())
		status.Operation.StartTime = storedTime(record.Started)
	}

	if failed := r.Machine.State.History.FailedIn; r.Row.hasStopped() && failed.Goal == r.Machine.State.Failure.Goal {
		status.Operation.Step = string(failed.Step)
		status.Operation.StartTime = storedTime(failed.Started)
	}

	switch {
	case r.Row.Step != "":
		status.Since = storedTime(r.Machine.State.Record.Since)
	case stored.Reason == status.Reason && !stored.Since.IsZero():
		status.Since = stored.Since
	default:
		status.Since = storedTime(now)
	}

	status.Conditions = withConditions(stored.Conditions, now, r.upToDate(), r.healthy(), r.effective())

	return status
}

func (r NodeReport) desiredKubernetes() string {
	if r.Row.ControlPlane {
		return r.ControlPlane.Spec.Version
	}

	return upgradepath.KubernetesOf(r.ControlPlane, r.Object)
}

func effectOf(work *nodeops.Work) string {
	switch {
	case work.Kind == nodeops.KindMaintenance:
		return string(work.Kind)
	case work.Reboots():
		return "Reboot"
	case work.Light():
		return "None"
	case work.Impact == nodeops.ImpactNetwork:
		return "Network"
	default:
		return "Restart of services"
	}
}

// describeDeletion keeps the cause and the last blocker, because the history needs them when the Machine is gone.
func (r NodeReport) describeDeletion(operation *controlplanev1.NodeOperation, stored *controlplanev1.TalosNodeStatus) {
	operation.Effect = "Deletion"

	if deleted := r.Object.DeletionTimestamp; deleted != nil {
		operation.StartTime = *deleted
	}

	if stored.Operation.Kind == operation.Kind {
		operation.Cause = stored.Operation.Cause
		operation.BlockedBy = stored.Operation.BlockedBy
	}

	operation.Cause = cmp.Or(operation.Cause, prose.Shorten(deletionCause(r.Object)))

	if r.Row.Reason != controlplanev1.PlanMachineDeletingReason && !reasons.Of(r.Row.Reason).Routine() {
		operation.BlockedBy = prose.Shorten(r.Row.Message)
	}
}

// deletionCause returns why Cluster API or the control plane deletes a Machine, or "" after a scale-down or a user's deletion.
func deletionCause(machine *clusterv1.Machine) string {
	if check := meta.FindStatusCondition(machine.Status.Conditions, clusterv1.MachineHealthCheckSucceededCondition); check != nil && check.Status == metav1.ConditionFalse {
		return prose.WithCause("a MachineHealthCheck found it unhealthy", check.Message)
	}

	if outdated := meta.FindStatusCondition(machine.Status.Conditions, clusterv1.MachineUpToDateCondition); outdated != nil && outdated.Status == metav1.ConditionFalse {
		return prose.WithCause("it was not up to date", outdated.Message)
	}

	return ""
}

// volumes lists the volumes that have been ready, and those that are not.
func (r NodeReport) volumes() (all []controlplanev1.NodeVolume) {
	const maxName, maxUUID = 253, 128

	var unready volumes.Statuses

	if stored := r.Object.Annotations[bootstrapv1.UnreadyVolumesAnnotation]; stored != "" {
		_ = json.Unmarshal([]byte(stored), &unready) // The next poll of the node replaces an invalid value.
	}

	known := slices.Clone(r.Machine.State.Volumes)

	for _, status := range unready {
		if !slices.ContainsFunc(known, func(volume volumes.Identity) bool { return volume.ID == status.ID }) {
			known = append(known, volumes.Identity{ID: status.ID})
		}
	}

	for _, volume := range clipList(known) {
		reported := controlplanev1.NodeVolume{Name: prose.ShortenTo(volume.ID, maxName), Disk: prose.Shorten(volume.Disk), UUID: prose.ShortenTo(volume.UUID, maxUUID)}
		if status := unready.Of(volume.ID); status.Phase != "" {
			reported.Problem = clipText(status.Problem())
		}

		all = append(all, reported)
	}

	return all
}

func (r NodeReport) upToDate() metav1.Condition {
	condition := metav1.Condition{Type: controlplanev1.TalosNodeUpToDateCondition, Status: metav1.ConditionFalse, Reason: r.Row.Reason}

	switch r.Row.Reason {
	case controlplanev1.PlanUpToDateReason:
		condition.Status = metav1.ConditionTrue
	case controlplanev1.NodesUnknownReason:
		condition.Status = metav1.ConditionUnknown
	}

	return condition
}

func (r NodeReport) healthy() metav1.Condition {
	condition := metav1.Condition{Type: controlplanev1.TalosNodeHealthyCondition, Status: metav1.ConditionTrue, Reason: controlplanev1.MachineHealthyReason}

	switch m := r.Machine; {
	case m.Unhealthy != "" && m.State.OutOfService(), power.IsReason(r.Row.Reason):
		condition.Status = metav1.ConditionUnknown
		condition.Reason = r.Row.Reason
	case m.Unhealthy != "" && !m.Deleting:
		condition.Status = metav1.ConditionFalse
		condition.Reason = controlplanev1.MachineNotHealthyReason
		condition.Message = clipText(m.Unhealthy)
	case m.Deleting, m.Unavailable, m.Assessment.Current.Version == "": // it is not polled, or has not responded
		condition.Status = metav1.ConditionUnknown
		condition.Reason = controlplanev1.NodesUnknownReason
	}

	return condition
}

func (r NodeReport) effective() metav1.Condition {
	condition := metav1.Condition{Type: controlplanev1.TalosNodeEffectiveCondition, Status: metav1.ConditionTrue, Reason: bootstrapv1.TalosConfigPatchEffectiveReason}

	switch m := r.Machine; {
	case m.Deleting, m.Assessment.Current.Version == "": // it is not polled, or has not responded
		condition.Status = metav1.ConditionUnknown
		condition.Reason = controlplanev1.NodesUnknownReason
	case len(m.Ineffective) > 0:
		condition.Status = metav1.ConditionFalse
		condition.Reason = bootstrapv1.NoEffectReason
		condition.Message = clipText(prose.Named(m.Ineffective))
	}

	return condition
}

func withConditions(stored []metav1.Condition, now time.Time, observed ...metav1.Condition) []metav1.Condition {
	all := slices.Clone(stored)

	for _, condition := range observed {
		condition.LastTransitionTime = storedTime(now)
		meta.SetStatusCondition(&all, condition)
	}

	return all
}

// UnrefreshedStatus returns a stored status whose conditions are Unknown, because the Cluster is paused or being deleted.
func UnrefreshedStatus(stored *controlplanev1.TalosNodeStatus, clusterDeleted bool, now time.Time) controlplanev1.TalosNodeStatus {
	status := *stored
	cause := nodeops.Blocked(controlplanev1.PlanPausedReason, "The Cluster is paused, so this status is from before the pause")

	if clusterDeleted {
		cause = nodeops.Blocked(controlplanev1.PlanClusterDeletingReason, "The Cluster is being deleted")
		status = Row{Node: stored.NodeName, Blocker: cause}.Status()
		status.Conditions = stored.Conditions
	}

	for _, condition := range stored.Conditions {
		status.Conditions = withConditions(status.Conditions, now, metav1.Condition{
			Type: condition.Type, Status: metav1.ConditionUnknown, Reason: cause.Reason, Message: cause.Message,
		})
	}

	return status
}

// Notable reports whether the node has a running, blocked or failed operation. Waiting for its turn is not notable, and
// neither is a change that interrupts nothing, or each Machine of a large rollout would be written twice more.
func (r NodeReport) Notable() bool {
	if r.Row.Reason == controlplanev1.PlanOperationRunningReason {
		return !r.Machine.Work().Light()
	}

	return r.Row.Operation == operationDelete || !reasons.Of(r.Row.Reason).Routine()
}

// MachineCondition returns the reason and the message of the Machine's NodeOperations condition, or the zero value if it
// has none. A deletion has its own conditions.
func (r NodeReport) MachineCondition() nodeops.Blocker {
	if !r.Notable() || r.Row.Operation == operationDelete {
		return nodeops.Blocker{}
	}

	return nodeops.Blocker{Reason: r.Row.Reason, Message: prose.Message(r.Row.Sentence())}
}

// DeletionEntry returns the history entry for the deletion of a TalosNode's Machine.
func DeletionEntry(node *controlplanev1.TalosNode, now time.Time) controlplanev1.HistoryEntry {
	entry := controlplanev1.HistoryEntry{
		ID: "delete/" + node.Name + "/" + string(node.UID), Kind: string(operationDelete), Machine: node.Name, NodeName: node.Status.NodeName,
		HostName: node.Labels[infrastructurev1.HostLabel], Description: deleting,
		StartTime: storedTime(now), EndTime: storedTime(now), Result: nodeops.OutcomeSucceeded,
	}

	if operation := &node.Status.Operation; IsDeleting(node) {
		entry.Cause = operation.Cause
		entry.BlockedBy = operation.BlockedBy
		entry.StartTime = cmp.Or(operation.StartTime, entry.StartTime)
	}

	return entry
}

// IsDeleting reports whether a TalosNode last reported a deletion of its Machine.
func IsDeleting(node *controlplanev1.TalosNode) bool {
	return node.Status.Operation.Kind == string(operationDelete)
}
