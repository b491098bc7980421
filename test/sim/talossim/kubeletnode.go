// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/constants"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// own sets the configured labels and annotations on the Node, and removes those that it set earlier and are no longer
// configured. A control-plane node uses admin credentials. A worker uses its kubelet's, with which the API server
// forbids some labels. Like Talos, the fake kubelet continues after a rejection, and records it in LabelError. Source:
// Talos, internal/app/machined/pkg/controllers/k8s, NodeApplyController.
func (k *kubelet) own(ctx context.Context) {
	n := k.boot.node
	labels, annotations := k.boot.nodeLabels(k.config)
	err := k.apply(ctx, labels, annotations)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.labelError = err
}

func (k *kubelet) apply(ctx context.Context, labels, annotations map[string]string) error {
	node, err := k.nodes.Get(ctx, k.name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	ownedLabels, err := json.Marshal(slices.Sorted(maps.Keys(labels)))
	if err != nil {
		return err
	}
	ownedAnnotations, err := json.Marshal(slices.Sorted(maps.Keys(annotations)))
	if err != nil {
		return err
	}
	setLabels := withRemoved(labels, node, constants.AnnotationOwnedLabels)
	setAnnotations := withRemoved(annotations, node, constants.AnnotationOwnedAnnotations)
	setAnnotations[constants.AnnotationOwnedLabels] = string(ownedLabels)
	setAnnotations[constants.AnnotationOwnedAnnotations] = string(ownedAnnotations)
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"labels": setLabels, "annotations": setAnnotations}})
	if err != nil {
		return err
	}
	_, err = k.admin.Patch(ctx, k.name, types.StrategicMergePatchType, patch, metav1.PatchOptions{})
	return err
}

// withRemoved builds the labels or annotations for a merge patch: the wanted ones, plus a null that deletes each key
// that was set earlier and is no longer wanted. The Node annotation named by listedIn lists the earlier keys.
func withRemoved(wanted map[string]string, node *corev1.Node, listedIn string) map[string]any {
	all := stringMap(wanted)
	var before []string
	if json.Unmarshal([]byte(node.Annotations[listedIn]), &before) != nil {
		return all // there is no list yet
	}
	for _, key := range before {
		if _, kept := wanted[key]; !kept {
			all[key] = nil
		}
	}
	return all
}

// mirror creates mirror pods for the running static pods, with Talos' version annotations. A changed pod is replaced.
func (k *kubelet) mirror(ctx context.Context, shown map[string]*corev1.Pod) {
	running := k.boot.runningPods()
	for _, id := range slices.Sorted(maps.Keys(running)) {
		name := id + "-" + k.name
		old := shown[name]
		delete(shown, name)
		if old != nil && old.Annotations[corev1.MirrorPodAnnotationKey] != running[id].hash() {
			k.remove(ctx, old)
			old = nil
		}
		if old == nil {
			created, err := k.createMirror(ctx, name, running[id])
			if err != nil {
				continue
			}
			old = created
		}
		k.showReadiness(ctx, old, running[id])
	}
	for _, gone := range shown {
		k.remove(ctx, gone)
	}
}

// hash identifies a static pod's spec in its mirror pod.
func (c component) hash() string { return c.version + "-" + c.filesVersion + "-" + c.secretsVersion }

func (k *kubelet) createMirror(ctx context.Context, name string, p pod) (*corev1.Pod, error) {
	node, err := k.nodes.Get(ctx, k.name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	annotations := p.annotations()
	annotations[corev1.MirrorPodAnnotationKey] = p.hash()
	mirrored := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Name: name, Labels: p.labels(), Annotations: annotations,
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: k.name, UID: node.UID, Controller: new(true)}},
		},
		Spec: corev1.PodSpec{
			NodeName: k.name, HostNetwork: true, PriorityClassName: "system-cluster-critical",
			Containers:  []corev1.Container{{Name: p.id, Image: p.image}},
			Tolerations: []corev1.Toleration{{Effect: corev1.TaintEffectNoExecute, Operator: corev1.TolerationOpExists}},
		},
	}
	created, err := k.pods(systemNamespace).Create(ctx, mirrored, metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		return k.pods(systemNamespace).Get(ctx, name, metav1.GetOptions{})
	}
	return created, err
}

// showReadiness updates a mirror pod's status. The next tick retries failures.
func (k *kubelet) showReadiness(ctx context.Context, mirrored *corev1.Pod, p pod) {
	condition := corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionStatus(boolWord(p.ready))}
	container := corev1.ContainerStatus{Name: p.id, Image: p.image, Ready: p.ready, ContainerID: p.containerURL(), RestartCount: int32(p.restarts)}
	if p.containerID != "" && !p.crashes {
		container.State.Running = &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(p.started)}
	}
	sameContainer := slices.ContainsFunc(mirrored.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		return c.ContainerID == container.ContainerID && (c.State.Running == nil) == (container.State.Running == nil)
	})
	for _, known := range mirrored.Status.Conditions {
		if known.Type == condition.Type && known.Status == condition.Status && sameContainer {
			return
		}
	}
	updated := mirrored.DeepCopy()
	updated.Status.Phase = corev1.PodRunning
	updated.Status.HostIP = k.boot.node.address
	updated.Status.PodIP = k.boot.node.address
	updated.Status.Conditions = []corev1.PodCondition{condition}
	updated.Status.ContainerStatuses = []corev1.ContainerStatus{container}
	_, _ = k.pods(systemNamespace).UpdateStatus(ctx, updated, metav1.UpdateOptions{})
}
