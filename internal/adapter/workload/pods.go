// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// crashPeriod is how long a container must run before the kubelet forgets that it has crashed.
const crashPeriod = 10 * time.Minute

// recoveryPeriod is how long a container must run after a crash before its Pod counts as available again.
const recoveryPeriod = 30 * time.Second

// endedByReboot is the reason that containerd gives to a container whose exit it has missed.
const endedByReboot = "Unknown"

// Reasons of a waiting container. Source: Kubernetes, pkg/kubelet/images and pkg/kubelet/kuberuntime.
var (
	startingReasons = []string{"", "ContainerCreating", "PodInitializing"}
	imageReasons    = []string{"ErrImagePull", "ImagePullBackOff", "InvalidImageName"}
)

func podCondition(pod *corev1.Pod, kind corev1.PodConditionType) corev1.PodCondition {
	for _, condition := range pod.Status.Conditions {
		if condition.Type == kind {
			return condition
		}
	}

	return corev1.PodCondition{}
}

// serving reports whether a Pod is ready, and has neither finished nor been deleted.
func serving(pod *corev1.Pod) bool {
	return podCondition(pod, corev1.PodReady).Status == corev1.ConditionTrue && !finished(pod) && pod.DeletionTimestamp == nil
}

// shouldRun reports whether a Pod that is not deleted is meant to keep running: it restarts always and has not
// finished, or the kubelet ended it, as by eviction. Only the kubelet sets a status reason other than DeadlineExceeded.
func shouldRun(pod *corev1.Pod) bool {
	runsToCompletion := pod.Spec.RestartPolicy == corev1.RestartPolicyNever || pod.Spec.RestartPolicy == corev1.RestartPolicyOnFailure
	endedByKubelet := pod.Status.Reason != "" && pod.Status.Reason != "DeadlineExceeded"

	return pod.DeletionTimestamp == nil && (endedByKubelet || (!runsToCompletion && !finished(pod)))
}

func unschedulable(pod *corev1.Pod) bool {
	return podCondition(pod, corev1.PodScheduled).Status == corev1.ConditionFalse
}

// flapping reports whether a container has failed lately, so that the Pod may be ready only until its next crash.
func flapping(pod *corev1.Pod, now time.Time) bool {
	return slices.ContainsFunc(pod.Status.ContainerStatuses, func(container corev1.ContainerStatus) bool {
		last := container.LastTerminationState.Terminated

		return last != nil && last.ExitCode != 0 && now.Sub(last.FinishedAt.Time) < crashPeriod
	})
}

// restartedAfterCrash reports whether a container has run for less than the recoveryPeriod since it failed.
func restartedAfterCrash(pod *corev1.Pod, now time.Time) bool {
	return slices.ContainsFunc(pod.Status.ContainerStatuses, func(container corev1.ContainerStatus) bool {
		last := container.LastTerminationState.Terminated
		running := container.State.Running
		crashed := last != nil && last.ExitCode != 0 && last.Reason != endedByReboot

		return crashed && running != nil && now.Sub(running.StartedAt.Time) < recoveryPeriod
	})
}

// containerProblem returns why one of a Pod's containers has failed or cannot start, or "".
func containerProblem(pod *corev1.Pod) string {
	for _, container := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		switch waiting, ended := container.State.Waiting, container.State.Terminated; {
		case ended != nil && ended.ExitCode != 0:
			return fmt.Sprintf("has a container that exited with code %d", ended.ExitCode)
		case waiting == nil || slices.Contains(startingReasons, waiting.Reason):
		case slices.Contains(imageReasons, waiting.Reason):
			return prose.WithCause("cannot pull "+container.Image, prose.RootCause(waiting.Message))
		default:
			return "has a container in " + waiting.Reason
		}
	}

	return ""
}

// podProblem completes a sentence about a Pod that is not ready.
func podProblem(pod *corev1.Pod) string {
	switch waiting := containerState(pod).Waiting; {
	case unschedulable(pod):
		reasons, _, _ := strings.Cut(podCondition(pod, corev1.PodScheduled).Message, ". ") // the rest is about preemption

		return "is unschedulable: " + reasons
	case pod.Spec.NodeName == "":
		return "is waiting for kube-scheduler"
	case pod.Status.Phase == corev1.PodFailed && pod.Status.Reason != "":
		return "was ended by its kubelet (" + pod.Status.Reason + ")"
	case containerProblem(pod) != "":
		return containerProblem(pod)
	case waiting != nil:
		return "is still in " + waiting.Reason
	case pod.Status.Phase == corev1.PodRunning:
		return "is not ready"
	default:
		return "is " + string(cmp.Or(pod.Status.Phase, corev1.PodPending))
	}
}

func describePod(pod *corev1.Pod) string {
	if serving(pod) {
		return "Pod " + pod.Name + " has just restarted after a crash"
	}

	return "Pod " + pod.Name + " " + podProblem(pod)
}

// providesVolumes reports whether a pod registers a plugin with the kubelet, as the node part of a CSI driver does.
func providesVolumes(pod *corev1.PodSpec) bool {
	return slices.ContainsFunc(pod.Volumes, func(v corev1.Volume) bool {
		return v.HostPath != nil && strings.Contains(v.HostPath.Path, "/plugins_registry")
	})
}
