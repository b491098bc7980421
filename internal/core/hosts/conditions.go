// SPDX-License-Identifier: Apache-2.0

package hosts

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// deleteForMoveAnnotation replaces all annotations of an object that clusterctl move is about to delete from the source cluster.
const deleteForMoveAnnotation = "clusterctl.cluster.x-k8s.io/delete-for-move"

// Paused reports whether an object is paused or is being moved. Its deletion then releases nothing.
func Paused(object metav1.Object) bool {
	_, paused := object.GetAnnotations()[clusterv1.PausedAnnotation]
	_, moving := object.GetAnnotations()[deleteForMoveAnnotation]

	return paused || moving
}

// Status is the reason and the message of a condition.
type Status struct{ Reason, Message string }

// Ready reports whether the reason is one for which the Ready condition is true.
func (s Status) Ready() bool {
	return s.Reason == infrastructurev1.AvailableReason || s.Reason == infrastructurev1.ProvisionedReason
}

// Condition returns the status as a Ready condition.
func (s Status) Condition() metav1.Condition {
	status := metav1.ConditionFalse
	if s.Ready() {
		status = metav1.ConditionTrue
	}

	return metav1.Condition{Type: infrastructurev1.ReadyCondition, Status: status, Reason: s.Reason, Message: prose.Message(s.Message)}
}

func (s Status) isSet() bool { return s.Reason != "" }
