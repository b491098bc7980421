// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// RolledOut returns the RolledOut condition for the reason and message of a plan.
func RolledOut(reason, message string) metav1.Condition {
	condition := metav1.Condition{Type: controlplanev1.RolledOutCondition, Status: metav1.ConditionFalse, Reason: controlplanev1.RolloutInProgressReason, Message: message}

	switch {
	case reason == controlplanev1.PlanUpToDateReason, reason == controlplanev1.AwaitingRolloutReason: // with OnDelete, that can last for good
		condition.Status = metav1.ConditionTrue
		condition.Reason = controlplanev1.RolledOutReason
		condition.Message = ""
	case reasons.Of(reason).Class == reasons.NeedsUser:
		condition.Reason = controlplanev1.RolloutStoppedReason
	}

	return condition
}

// Headline returns the message that the Cluster shows for a plan: the plan's own if it waits for the user or a
// schedule. A running rollout gets a constant one, because every write to a Cluster wakes many controllers.
func Headline(reason, message string) string {
	if row := reasons.Of(reason); row.Class == reasons.NeedsUser || row.Scheduled {
		return message
	}

	return "The rollout is in progress; see " + prose.Command("plan")
}
