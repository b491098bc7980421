// SPDX-License-Identifier: Apache-2.0

package health_test

import (
	"fmt"
	"maps"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// Talos annotates a static pod with the versions of its config and secrets. A ready mirror pod is outdated if any of
// those annotations has an old value. withStale gives one annotation such a value.
func TestMirrorPodMustHaveTheCurrentConfigVersions(t *testing.T) {
	wanted := health.StaticPod{
		Image:    "kube-apiserver:v1.35.4",
		Versions: map[string]string{"talos.dev/config-version": "2", "talos.dev/config-file-version": "1121", "talos.dev/secrets-version": "3"},
	}

	withStale := func(stale string) health.Check {
		pod := &corev1.Pod{}
		pod.Annotations = maps.Clone(wanted.Versions)
		pod.Annotations[stale] = "1"
		pod.Spec.Containers = []corev1.Container{{Image: wanted.Image}}
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}

		found := health.Kubernetes{MirrorPods: map[string]*corev1.Pod{"kube-apiserver": pod}}

		return found.Checks("", map[string]health.StaticPod{"kube-apiserver": wanted}, nil)[0]
	}

	for annotation := range wanted.Versions {
		check.EqualIn(t, annotation, health.Outdated, withStale(annotation).Severity)
	}

	check.EqualIn(t, "an annotation that is not from Talos", "", withStale("kubernetes.io/config.hash").Problem)
}

func TestUnreadyOrOutdatedKubernetesComponentsFailTheHealthCheck(t *testing.T) {
	const apiServer = "kube-apiserver"

	upgradeOf := func(component, image string) nodeops.Work {
		return nodeops.Work{Component: component, Images: map[string]string{component: image}}
	}
	podNotReady := func(k *health.Kubernetes) {
		k.MirrorPods[apiServer].Status.Conditions[0].Status = corev1.ConditionFalse
	}
	unchanged := func(*health.Kubernetes) {}

	for name, test := range map[string]struct {
		change func(*health.Kubernetes)
		work   nodeops.Work
		want   string // the problem of a node that runs the API server image "old" and kubelet v1.35.4
	}{
		"healthy":            {change: unchanged},
		"missing pod":        {change: func(k *health.Kubernetes) { k.MirrorPods = nil }, want: "kube-apiserver has no pod"},
		"unready pod":        {change: podNotReady, want: "kube-apiserver is not ready"},
		"unready Node":       {change: func(k *health.Kubernetes) { k.Node.Status.Conditions[0].Status = corev1.ConditionUnknown }, want: "its Node is not ready"},
		"previous boot":      {change: func(k *health.Kubernetes) { k.Node.Status.NodeInfo.BootID = "earlier" }, want: "its kubelet has not reported since the reboot"},
		"missing Node":       {change: func(k *health.Kubernetes) { k.Node = nil }, want: "its kubelet has not registered a Node"},
		"previous image":     {change: unchanged, work: upgradeOf(apiServer, "new"), want: "kube-apiserver does not run new"},
		"previous kubelet":   {change: unchanged, work: upgradeOf("kubelet", "kubelet:v1.35.41"), want: "its kubelet still runs v1.35.4"},
		"variant of kubelet": {change: unchanged, work: upgradeOf("kubelet", "kubelet:v1.35.4-fat@sha256:0")},
	} {
		t.Run(name, func(t *testing.T) {
			pod := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Image: "old"}}}}
			pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}, {Type: corev1.PodScheduled, Status: corev1.ConditionTrue}}

			node := &corev1.Node{}
			node.Status.NodeInfo = corev1.NodeSystemInfo{BootID: "boot", KubeletVersion: "v1.35.4"}
			node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}

			found := health.Kubernetes{Node: node, MirrorPods: map[string]*corev1.Pod{apiServer: pod}}
			test.change(&found)

			var got string
			for _, result := range found.Checks("boot", map[string]health.StaticPod{apiServer: {Image: "old"}}, test.work.UpgradedImages()) {
				got += result.Problem
			}

			check.EqualIn(t, name, test.want, got)
		})
	}
}

func TestReadyNodeUnderPressureHasAProblem(t *testing.T) {
	for status, want := range map[corev1.ConditionStatus]string{corev1.ConditionTrue: "its Node reports DiskPressure", corev1.ConditionFalse: ""} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			node := &corev1.Node{}
			node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}, {Type: corev1.NodeDiskPressure, Status: status}}

			check.EqualIn(t, "DiskPressure "+string(status), want, health.NodeProblem(node))
		})
	}
}

// Except drops the named checks. It keeps that of a pod with an outdated config while the kubelet runs, because the
// kubelet can still replace that pod.
func TestOutdatedPodCannotBeExcludedFromTheChecksWhileTheKubeletRuns(t *testing.T) {
	kubelet := health.Check{Name: health.CheckKubelet}
	node := health.Check{Name: "Node", Problem: "not ready"}
	pod := health.Check{Name: "kube-apiserver pod", Problem: "old config", Severity: health.Outdated}
	checks := health.Checks{kubelet, node, pod}
	excluded := []string{node.Name, pod.Name}

	check.Equal(t, true, checks.IsOutdated("kube-apiserver"))
	check.Equal(t, false, checks.IsOutdated("kube-scheduler"))
	check.EqualIn(t, "the outdated pod still counts", health.Checks{kubelet, pod}, checks.Except(excluded))

	checks[0].Problem = "the kubelet has stopped"
	check.EqualIn(t, "without a kubelet, it is excluded", []string{kubelet.Name}, checks.Except(excluded).Failing())
}

// The manager may have no route to individual API servers. A timeout of /readyz on cp1 therefore counts as a problem
// only if the manager had a route before, or if another API server responds now.
func TestReadyzFailsAnAPIServerOnlyIfTheManagerHasOrHadARouteToIt(t *testing.T) {
	const hadRoute, hadNoRoute = true, false

	unreachable := health.APIServer{Machine: "cp1", NotReady: "timeout", PodReady: true}
	alone := health.APIServers{unreachable}
	withPeer := health.APIServers{unreachable, {Machine: "cp2", Responded: true}} // a response shows a route

	check.Equal(t, "", alone.Check("cp1", hadNoRoute).Problem)
	check.Contains(t, alone.Check("cp1", hadRoute).Problem, "timeout")
	check.Contains(t, withPeer.Check("cp1", hadNoRoute).Problem, "timeout")
	check.Equal(t, "", withPeer.Check("cp2", hadRoute).Problem)
}
