// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/analysis"
	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/storage"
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
	statusBlocked = status{toneWarn, "Blocked"}
	statusUnknown = status{toneUnknown, "Unknown"}
)

// planStatus classifies the reason of a plan or of one of its rows.
func planStatus(reason string) status {
	switch reason {
	case "":
		return status{toneUnknown, "No plan"}
	case controlplanev1.PlanUpToDateReason:
		return status{toneOK, "Up to date"}
	case controlplanev1.PlanOperationRunningReason, controlplanev1.CARotationInProgressReason:
		return status{toneBusy, "In progress"}
	case controlplanev1.OperationQueuedReason:
		return status{toneIdle, "Queued"}
	case controlplanev1.OperationFailedReason:
		return status{toneBad, "Failed"}
	case controlplanev1.OperationStuckReason:
		return status{toneBad, "Stuck"}
	case controlplanev1.NodesUnknownReason:
		return statusUnknown
	default:
		return statusBlocked
	}
}

// activities are the conditions that are true while something happens, and false otherwise.
var activities = []string{
	clusterv1.DeletingCondition, clusterv1.MachineUpdatingCondition, clusterv1.RollingOutCondition,
	clusterv1.ScalingUpCondition, clusterv1.ScalingDownCondition, clusterv1.RemediatingCondition,
}

// conditionStatus treats every other false condition as a failure, including informational ones such as ExtensionsPresent.
func conditionStatus(condition metav1.Condition) status {
	isTrue := condition.Status == metav1.ConditionTrue
	isActivity, isPause := slices.Contains(activities, condition.Type), condition.Type == clusterv1.PausedCondition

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
	case condition.Type == clusterv1.MachineUpToDateCondition:
		return status{toneWarn, "Pending"}
	default:
		return status{toneBad, "Failed"}
	}
}

func hostStatus(phase infrastructurev1.HostPhase) status {
	switch phase {
	case "":
		return status{toneUnknown, "No phase"}
	case infrastructurev1.HostProvisioned:
		return status{toneOK, string(phase)}
	case infrastructurev1.HostAvailable:
		return status{toneIdle, string(phase)}
	case infrastructurev1.HostRetained:
		return status{toneWarn, string(phase)}
	default:
		return status{toneBusy, string(phase)}
	}
}

var effectMeanings = map[string]string{
	configchange.Immediate.String(): "Takes effect without interrupting anything.",
	configchange.Restart.String():   "May restart the kubelet, a static pod or another service.",
	configchange.Try.String():       "Could cut the node off the network, so it is applied in try mode.",
	configchange.Reboot.String():    "Takes effect at the next boot.",
	configchange.Reinstall.String(): "Takes effect when the installer runs again.",
}

func effectStatus(effect string) status {
	switch effect {
	case analysis.EffectUnchanged:
		return status{toneOK, effect}
	case analysis.EffectImpossible, analysis.EffectReset, analysis.EffectDeleted:
		return status{toneBad, effect}
	case configchange.Reboot.String(), configchange.Reinstall.String():
		return status{toneWarn, effect}
	case analysis.EffectUnknown:
		return statusUnknown
	default:
		return status{toneInfo, effect}
	}
}

func severityStatus(severity analysis.Severity) status {
	if severity == analysis.SeverityError {
		return status{toneBad, "Error"}
	}

	return status{toneWarn, "Warning"}
}

func healthStatus(health storage.Health) status {
	switch health {
	case storage.HealthHealthy:
		return status{toneOK, string(health)}
	case storage.HealthRebuilding:
		return status{toneBusy, string(health)}
	case storage.HealthDegraded, storage.HealthUnavailable:
		return status{toneWarn, string(health)}
	case storage.HealthUnknown:
		return statusUnknown
	case storage.HealthEmpty:
		return status{toneIdle, string(health)}
	default:
		return status{toneBad, string(health)}
	}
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
