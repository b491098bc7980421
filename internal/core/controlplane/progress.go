// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

var stoppedReasons = []string{
	controlplanev1.NodeOperationsDisabledReason, controlplanev1.PlanOnlyReason, controlplanev1.MachineLockedReason,
	controlplanev1.UpgradeUnsupportedReason, controlplanev1.ConfigInvalidReason, controlplanev1.ConfigNotApplicableReason,
	controlplanev1.OperationFailedReason, controlplanev1.OperationStuckReason, controlplanev1.DowntimeNotAllowedReason,

	controlplanev1.PlanPausedReason, controlplanev1.PlanInPlaceImpossibleReason, controlplanev1.PlanOnDeleteReason,
	controlplanev1.PlanControlPlaneLostReason, controlplanev1.PlanBootstrapMachineGoneReason, controlplanev1.PlanBootstrapRecordInvalidReason,
	controlplanev1.PlanServedElsewhereReason, controlplanev1.PlanRecordInvalidReason, controlplanev1.PlanWaitingForRestoreReason,
}

// Stopped reports whether only the user can remove a reason of the control plane's plan or of the node operations.
func Stopped(reason string) bool { return slices.Contains(stoppedReasons, reason) }

// RolledOut returns the RolledOut condition for such a reason and its message.
func RolledOut(reason, message string) metav1.Condition {
	condition := metav1.Condition{Type: controlplanev1.RolledOutCondition, Status: metav1.ConditionFalse, Reason: controlplanev1.RolloutInProgressReason, Message: message}

	switch {
	case reason == controlplanev1.PlanUpToDateReason:
		condition.Status, condition.Reason, condition.Message = metav1.ConditionTrue, controlplanev1.RolledOutReason, ""
	case Stopped(reason):
		condition.Reason = controlplanev1.RolloutStoppedReason
	}

	return condition
}
