// SPDX-License-Identifier: Apache-2.0

package health

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
)

// pressureOf describes the first resource that a Node is short of, or returns "".
func pressureOf(node *corev1.Node) string {
	pressures := []corev1.NodeConditionType{corev1.NodeDiskPressure, corev1.NodeMemoryPressure, corev1.NodePIDPressure}

	for _, condition := range node.Status.Conditions {
		if slices.Contains(pressures, condition.Type) && condition.Status == corev1.ConditionTrue {
			return "its Node reports " + string(condition.Type)
		}
	}

	return ""
}

// Killed fails if the kubelet has ended one of the pods that ran before a live change, for example because it no longer admits it. A pod
// whose own containers fail has no reason.
func Killed(ran sets.Set[types.UID], pods []corev1.Pod) Check {
	for i := range pods {
		pod := &pods[i]
		leftToPressure := pod.Status.Reason == "Evicted"
		ownFailure := pod.Status.Reason == "" || pod.Status.Reason == "DeadlineExceeded"

		if ran.Has(pod.UID) && pod.Status.Phase == corev1.PodFailed && !ownFailure && !leftToPressure {
			return Check{Problem: "its kubelet killed Pod " + pod.Namespace + "/" + pod.Name + " (" + pod.Status.Reason + ")", Severity: Crashing}
		}
	}

	return Check{}
}

// Pressure fails if a Node is under pressure, or if its kubelet has evicted one of the pods for that since a time. Every further
// second would evict more pods, so the result is conclusive.
func Pressure(node *corev1.Node, pods []corev1.Pod, since time.Time) Check {
	if pressure := pressureOf(node); pressure != "" {
		return Check{Problem: pressure, Severity: Crashing}
	}

	// A pod that is evicted for exceeding its own storage limit does not get this condition.
	byKubelet := func(c corev1.PodCondition) bool {
		return c.Type == corev1.DisruptionTarget && c.Reason == corev1.PodReasonTerminationByKubelet && c.LastTransitionTime.After(since)
	}

	for i := range pods {
		if pod := &pods[i]; pod.Status.Reason == "Evicted" && slices.ContainsFunc(pod.Status.Conditions, byKubelet) {
			return Check{Problem: "its kubelet evicted Pod " + pod.Namespace + "/" + pod.Name, Severity: Crashing}
		}
	}

	return Check{}
}
