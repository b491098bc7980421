// SPDX-License-Identifier: Apache-2.0

package model

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

const (
	// ManagerApp is the name of longhorn-manager's DaemonSet, and the value of its pods' label app.
	ManagerApp = "longhorn-manager"

	// managerAge is how long a manager's pod claims to have been ready when it starts. Simulated controllers catch up at
	// once, so a reader need not wait for them.
	managerAge = time.Hour
)

// ManagerPodName returns the name of a node's longhorn-manager pod. The suffix is longer than a DaemonSet's, because a
// collision is not retried.
func ManagerPodName(node string) string { return ManagerApp + "-" + digest(ManagerApp, node)[:12] }

// IsManagerPod reports whether a pod is a longhorn-manager.
func IsManagerPod(pod *corev1.Pod) bool { return pod.Labels["app"] == ManagerApp }

// syncManagerPods acts as the DaemonSet of longhorn-manager and as its kubelet. Nothing updates the pod of a machine
// that is down.
func (s *State) syncManagerPods() {
	for name, pod := range s.Pods {
		node := pod.Spec.NodeName
		unwanted := s.KubeNodes[node] == nil || s.Reality.Faults.ManagerMissing[node] || pod.Status.Phase == corev1.PodFailed

		if IsManagerPod(pod) && unwanted {
			delete(s.Pods, name)
		}
	}

	for node := range s.KubeNodes {
		if s.Alive(node) && !s.Reality.Faults.ManagerMissing[node] {
			s.syncManagerPod(node)
		}
	}
}

func (s *State) syncManagerPod(node string) {
	name := ManagerPodName(node)
	if s.Pods[name] == nil {
		// The label makes drains leave the pod alone, as they do with the pod of a DaemonSet.
		s.Pods[name] = s.newPod(name, node, "longhornio/longhorn-manager:v1.12.1", map[string]string{"app": ManagerApp, clusterv1.PodDrainLabel: "skip"})
	}

	want := corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.NewTime(s.Now.Add(-managerAge))}
	if s.managerUp(node) {
		want.Status = corev1.ConditionTrue
	}

	status := &s.Pods[name].Status
	upToDate := slices.ContainsFunc(status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == want.Type && c.Status == want.Status && !c.LastTransitionTime.IsZero() && !c.LastTransitionTime.After(want.LastTransitionTime.Time)
	})

	if !upToDate {
		status.Phase = corev1.PodRunning
		status.Conditions = []corev1.PodCondition{want}
	}
}

// managerUp reports whether a node's longhorn-manager is working. Otherwise its node-local work is not done.
func (s *State) managerUp(node string) bool {
	r := s.Reality

	return s.Alive(node) && r.machines[node].managerStarted && !r.Faults.ManagerDown[node] && !r.Faults.ManagerMissing[node]
}

// anyManagerUp reports whether anything updates Longhorn's objects.
func (s *State) anyManagerUp() bool { return slices.ContainsFunc(sortedKeys(s.KubeNodes), s.managerUp) }

// managerCrashLoops reports whether a node has a manager pod that does not work. Its objects get no other owner.
// Source: datastore/longhorn.go, IsNodeDownOrDeletedOrMissingManager.
func (s *State) managerCrashLoops(node string) bool {
	return s.Reality.Faults.ManagerDown[node] && !s.Reality.Faults.ManagerMissing[node] && !s.downOrDeleted(node)
}
