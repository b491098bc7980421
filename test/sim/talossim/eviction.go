// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// freeDiskPercent is how much of a simulated node's EPHEMERAL volume is available.
const freeDiskPercent = 80

// diskPressure reports whether the node's free disk space is below the kubelet's hard eviction threshold. Only a
// threshold given as a percentage is evaluated. Source: Kubernetes, pkg/kubelet/eviction.
func (c *nodeConfig) diskPressure() bool {
	threshold, _, _ := unstructured.NestedFieldNoCopy(c.K8sKubeletConfig().ExtraConfig(), "evictionHard", "nodefs.available")
	text, _ := threshold.(string)
	percent, err := strconv.ParseFloat(strings.TrimSuffix(text, "%"), 64)

	// 100% disables the threshold.
	return err == nil && freeDiskPercent < percent && percent < 100
}

// evictForPressure marks a pod as failed, as a kubelet under disk pressure does, unless the pod is critical. If the
// update fails, the kubelet's next tick retries it.
func (k *kubelet) evictForPressure(ctx context.Context, pod *corev1.Pod) {
	if strings.HasPrefix(pod.Spec.PriorityClassName, "system-") {
		return
	}

	pod.Status.Phase = corev1.PodFailed
	pod.Status.Reason = "Evicted"
	pod.Status.Conditions = []corev1.PodCondition{{
		Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: corev1.PodReasonTerminationByKubelet, LastTransitionTime: metav1.Now(),
	}}
	_, _ = k.pods(pod.Namespace).UpdateStatus(ctx, pod, metav1.UpdateOptions{})
}
