// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// joinTime is for how long a new Machine is expected not to be ready.
const joinTime = 10 * time.Minute

// Joining reports whether a Machine is new, and its Node is missing or has never been ready. It only selects the words
// of a report: the safety rules treat such a node as unavailable.
func Joining(machine *clusterv1.Machine, now time.Time) bool {
	if !machine.DeletionTimestamp.IsZero() || now.Sub(machine.CreationTimestamp.Time) >= joinTime {
		return false
	}

	ready := meta.FindStatusCondition(machine.Status.Conditions, clusterv1.MachineReadyCondition)
	nodeReady := meta.FindStatusCondition(machine.Status.Conditions, clusterv1.MachineNodeReadyCondition)

	switch {
	case !machine.Status.NodeRef.IsDefined():
		return true
	case ready == nil || nodeReady == nil || nodeReady.Status != metav1.ConditionFalse:
		return false
	default: // if the Node had been ready, both would have changed at once
		return ready.Status != metav1.ConditionTrue && ready.LastTransitionTime.Before(&nodeReady.LastTransitionTime)
	}
}
