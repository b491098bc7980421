// SPDX-License-Identifier: Apache-2.0

// Package pause sets the Paused condition in memory, so that it is written with the rest of the status. Cluster API's
// paused.EnsurePausedCondition costs every new object an extra write and reconcile, and cannot report that a TalosHost is paused by
// its holder or by a move.
package pause

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
)

// SetCondition sets the Paused condition without writing it. The message is used only while the object is paused.
func SetCondition(object conditions.Setter, paused bool, message string) {
	condition := metav1.Condition{Type: clusterv1.PausedCondition, Status: metav1.ConditionFalse, Reason: clusterv1.NotPausedReason}
	if paused {
		condition.Status, condition.Reason, condition.Message = metav1.ConditionTrue, clusterv1.PausedReason, message
	}

	conditions.Set(object, condition)
}
