// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// tone selects the icon and the color of a status. Each has its own shape.
type tone string

const (
	toneOK      tone = "ok"
	toneBusy    tone = "busy"
	toneWarn    tone = "warn"
	toneBad     tone = "bad"
	toneIdle    tone = "idle"
	toneInfo    tone = "info"
	toneUnknown tone = "unknown"
)

// status is shown as an icon with its text.
type status struct {
	Tone tone
	Text string
}

var (
	statusBlocked   = status{toneWarn, "Blocked"}
	statusDeleting  = status{toneBusy, "Deleting"}
	statusJoining   = status{toneBusy, "Joining"}
	statusNeedsUser = status{toneBad, string(reasons.NeedsUser)}
	statusUnchecked = status{toneWarn, "Not checked"}
	statusUnhealthy = status{toneBad, "Unhealthy"}
	statusUnknown   = status{toneUnknown, "Unknown"}
)

// unknownIf returns Unknown in place of an OK status if the data is outdated. It keeps every other status.
func (s status) unknownIf(outdated bool) status {
	if outdated && s.Tone == toneOK {
		return statusUnknown
	}

	return s
}

// planStatus classifies the reason of a plan or of one of its rows.
func planStatus(reason string) status { return classStatus(reasons.Of(reason).Class, reason) }

func classStatus(class reasons.Class, reason string) status {
	switch {
	case class == reasons.Progress:
		return status{toneBusy, "In progress"}
	case class == reasons.NeedsUser && !reasons.Of(reason).Expected:
		return cmp.Or(planStatuses[reason], statusNeedsUser)
	default:
		return cmp.Or(planStatuses[reason], statusBlocked)
	}
}

// planStatuses are the labels that say more than the class of their reason.
var planStatuses = map[string]status{
	controlplanev1.PlanPausedReason:      {toneWarn, "Paused"},
	controlplanev1.PlanUpToDateReason:    {toneOK, "Up to date"},
	controlplanev1.OperationQueuedReason: {toneIdle, "Queued"},
	controlplanev1.OperationFailedReason: {toneBad, "Failed"},
	controlplanev1.OperationStuckReason:  {toneBad, "Stuck"},
	controlplanev1.NodesUnknownReason:    statusUnknown,
}

// activities are the conditions that are true while something happens, and false otherwise.
var activities = []string{
	clusterv1.DeletingCondition, clusterv1.MachineUpdatingCondition, clusterv1.RollingOutCondition,
	clusterv1.ScalingUpCondition, clusterv1.ScalingDownCondition, clusterv1.RemediatingCondition,
}

// waits are the conditions that are false while Ichor works or waits. Their reasons are those of the plan.
var waits = []string{controlplanev1.NodeOperationsCondition, controlplanev1.MachineStorageEvacuatedCondition, controlplanev1.MachineDeletionAllowedCondition}

// conditionStatus returns a condition's badge. False is a failure, except for activities, waits, Paused and UpToDate.
func conditionStatus(condition metav1.Condition) status {
	isTrue := condition.Status == metav1.ConditionTrue
	isActivity := slices.Contains(activities, condition.Type)
	isPause := condition.Type == clusterv1.PausedCondition

	switch {
	case condition.Status == metav1.ConditionUnknown:
		return statusUnknown
	case !isTrue && (isActivity || isPause):
		return status{toneIdle, "No"}
	case isActivity:
		return status{toneBusy, "Yes"}
	case isPause:
		return status{toneWarn, "Yes"}
	case isTrue:
		return status{toneOK, "OK"}
	case slices.Contains(waits, condition.Type), reasons.Of(condition.Reason).Class == reasons.Progress:
		return planStatus(condition.Reason)
	case condition.Type == clusterv1.MachineUpToDateCondition:
		return status{toneWarn, "Pending"}
	default:
		return status{toneBad, "Failed"}
	}
}

var hostTones = map[infrastructurev1.HostPhase]tone{
	"": toneUnknown, infrastructurev1.HostProvisioned: toneOK, infrastructurev1.HostAvailable: toneIdle, infrastructurev1.HostRetained: toneWarn,
}

func hostStatus(phase infrastructurev1.HostPhase) status {
	return status{cmp.Or(hostTones[phase], toneBusy), cmp.Or(string(phase), "No phase")}
}

var effectMeanings = map[string]string{
	configchange.Immediate.String(): "Takes effect without interrupting anything.",
	configchange.Restart.String():   "May restart the kubelet, a static pod or another service.",
	configchange.Try.String():       "Could cut the node off the network, so it is applied in try mode.",
	configchange.Reboot.String():    "Takes effect at the next boot.",
	configchange.Reinstall.String(): "Takes effect when the installer runs again.",
}

var effectTones = map[string]tone{
	analysis.EffectUnchanged: toneOK, analysis.EffectUnknown: toneUnknown,
	analysis.EffectImpossible: toneBad, analysis.EffectReset: toneBad, analysis.EffectDeleted: toneBad, analysis.EffectReplaced: toneBad,
	configchange.Reboot.String(): toneWarn, configchange.Reinstall.String(): toneWarn,
}

func effectStatus(effect string) status {
	return status{cmp.Or(effectTones[effect], toneInfo), analysis.EffectText(effect)}
}

func severityStatus(severity analysis.Severity) status {
	if severity == analysis.SeverityError {
		return status{toneBad, "Error"}
	}

	return status{toneWarn, "Warning"}
}

var healthTones = map[longhorn.Health]tone{
	longhorn.HealthHealthy: toneOK, longhorn.HealthRebuilding: toneBusy, longhorn.HealthEmpty: toneIdle,
	longhorn.HealthDegraded: toneWarn, longhorn.HealthUnavailable: toneWarn, longhorn.HealthUnknown: toneUnknown,
}

func healthStatus(health longhorn.Health) status {
	return status{cmp.Or(healthTones[health], toneBad), string(health)}
}

func verdictStatus(verdict storage.Verdict) status {
	switch {
	case verdict.OK():
		return status{toneOK, "Safe"}
	case verdict.Result == storage.ResultUnknown:
		return statusUnknown
	case verdict.MayStart():
		return status{toneInfo, "After eviction"}
	default:
		return statusBlocked
	}
}
