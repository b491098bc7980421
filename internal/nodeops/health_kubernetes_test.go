// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"maps"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/nodeops"
)

func TestMirrorPodMustCarryEveryVersion(t *testing.T) {
	wanted := nodeops.StaticPod{
		Image:    "kube-apiserver:v1.35.4",
		Versions: map[string]string{"talos.dev/config-version": "2", "talos.dev/config-file-version": "1121", "talos.dev/secrets-version": "3"},
	}

	check := func(stale string) nodeops.Check {
		pod := &corev1.Pod{}
		pod.Annotations = maps.Clone(wanted.Versions)
		pod.Annotations[stale] = "1"
		pod.Spec.Containers = []corev1.Container{{Image: wanted.Image}}
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}

		found := nodeops.Kubernetes{MirrorPods: map[string]*corev1.Pod{"kube-apiserver": pod}}

		return found.Checks("", map[string]nodeops.StaticPod{"kube-apiserver": wanted}, nodeops.Work{})[0]
	}

	for annotation := range wanted.Versions {
		if got := check(annotation); got.Severity != nodeops.Outdated {
			t.Errorf("a ready pod with an old %s gives %+v", annotation, got)
		}
	}

	if got := check("kubernetes.io/config.hash"); got.Problem != "" {
		t.Errorf("a current pod gives %+v", got)
	}
}
