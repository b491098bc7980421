// SPDX-License-Identifier: Apache-2.0

package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/core/configchange"
)

// StaticPod is a control-plane component as Talos wants the kubelet to run it.
type StaticPod struct {
	// Versions are the pod's annotations. Talos has one each for the component's flags, config files and secrets.
	Versions map[string]string
	Image    string
}

// Kubernetes is what the workload cluster's API reports about one node.
type Kubernetes struct {
	// Unreadable is why the API could not be read.
	Unreadable string

	// Node is nil if the kubelet has not registered it.
	Node *corev1.Node

	// Heartbeat is when the kubelet last renewed its lease, or empty if that was not read.
	Heartbeat string

	// MirrorPods holds the control-plane components by name. The kubelet replaces one only after its pod has stopped.
	MirrorPods map[string]*corev1.Pod
}

// Checks compares the Node and its mirror pods with the node's boot and with the pods that Talos wants. The components
// in upgraded must also run the given images.
func (k Kubernetes) Checks(bootID string, wanted map[string]StaticPod, upgraded map[string]string) Checks {
	var checks Checks

	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		pod := wanted[name]
		pod.Image = cmp.Or(upgraded[name], pod.Image)

		checks = append(checks, k.mirrorCheck(name, pod))
	}

	checks = append(checks, k.nodeCheck(bootID))

	if image := upgraded[configchange.Kubelet.String()]; image != "" {
		checks = append(checks, k.kubeletVersionCheck(image))
	}

	if k.Unreadable != "" {
		for i := range checks {
			checks[i] = Check{Name: checks[i].Name, Problem: "failed to read its Node and pods: " + k.Unreadable, Severity: Unreadable}
		}
	}

	return checks
}

// ChecksWithoutPods fails the checks of each component and its mirror pod, for a node on which Talos has rendered no pod yet.
func ChecksWithoutPods(components []string) Checks {
	var checks Checks

	for _, name := range components {
		problem := name + " is not running"
		checks = append(checks, Check{Name: name, Problem: problem}, Check{Name: mirrorCheckName(name), Problem: problem})
	}

	return checks
}

func mirrorCheckName(component string) string { return component + " pod" }

// mirrorCheck checks that a component's mirror pod has the config and image that Talos wants, and is ready.
func (k Kubernetes) mirrorCheck(name string, wanted StaticPod) Check {
	check := Check{Name: mirrorCheckName(name)}
	pod := k.MirrorPods[name]

	switch {
	case pod == nil:
		check.Problem = name + " has no pod"

		return check
	case !hasAnnotations(pod, wanted.Versions):
		check.Problem = "its kubelet has not reported a " + name + " pod with the new config"
		check.Severity = Outdated
	case !slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Image == wanted.Image }):
		check.Problem = name + " does not run " + wanted.Image
		check.Severity = Outdated
	case !slices.ContainsFunc(pod.Status.Conditions, isPodReady):
		check.Problem = name + " is not ready"
		check.Starting = slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return c.State.Running != nil })
	}

	for _, container := range pod.Status.ContainerStatuses {
		check.Run += container.ContainerID // a restart changes it
	}

	return check
}

func hasAnnotations(pod *corev1.Pod, versions map[string]string) bool {
	for annotation, version := range versions {
		if pod.Annotations[annotation] != version {
			return false
		}
	}

	return true
}

func isPodReady(c corev1.PodCondition) bool {
	return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
}

// NodeReady reports whether a Node's Ready condition is true.
func NodeReady(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// NodeProblem returns why a Node is not ready or evicts pods, or "".
func NodeProblem(node *corev1.Node) string {
	if !NodeReady(node) {
		return "its Node is not ready"
	}

	return pressureOf(node)
}

func (k Kubernetes) nodeCheck(bootID string) Check {
	check := Check{Name: "Node", Heartbeat: k.Heartbeat}

	switch {
	case k.Node == nil:
		check.Problem = "its kubelet has not registered a Node"
		check.Unregistered = true
	case k.Node.Status.NodeInfo.BootID != bootID:
		check.Problem = "its kubelet has not reported since the reboot"
	case !NodeReady(k.Node):
		check.Problem = "its Node is not ready"
	}

	return check
}

// kubeletVersionCheck fails while the Node's kubelet version is not that of image. nodeCheck covers a missing Node.
func (k Kubernetes) kubeletVersionCheck(image string) Check {
	check := Check{Name: "kubelet version"}

	if k.Node != nil && !isTagged(image, k.Node.Status.NodeInfo.KubeletVersion) {
		check.Problem = fmt.Sprintf("its kubelet still runs %s", k.Node.Status.NodeInfo.KubeletVersion)
		check.Severity = Outdated
	}

	return check
}

// isTagged reports whether an image's tag is the version, which a suffix such as -fat and a digest may follow.
func isTagged(image, version string) bool {
	image, _, _ = strings.Cut(image, "@")

	return strings.Contains(image+"-", ":"+version+"-")
}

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

// Pressure fails if a Node is short of a resource. Every further second would evict more pods, so the check has the
// severity Crashing, which undoes a config change at once.
func Pressure(node *corev1.Node) Check {
	if pressure := pressureOf(node); pressure != "" {
		return Check{Problem: pressure, Severity: Crashing}
	}

	return Check{}
}
