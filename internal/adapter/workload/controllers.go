// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"fmt"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

func workloadOf(pod *corev1.Pod) nodeops.Workload {
	owner := ptr.Deref(metav1.GetControllerOf(pod), metav1.OwnerReference{})
	named := func(kind, name string) nodeops.Workload {
		return nodeops.Workload{Kind: kind, Namespace: pod.Namespace, Name: name}
	}

	// A Deployment names each ReplicaSet after itself and the hash.
	deployment, ofDeployment := strings.CutSuffix(owner.Name, "-"+pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey])

	switch inApps := owner.APIVersion == appsv1.SchemeGroupVersion.String(); {
	case metav1.HasAnnotation(pod.ObjectMeta, corev1.MirrorPodAnnotationKey):
		return named(nodeops.KindStaticPod, strings.TrimSuffix(pod.Name, "-"+pod.Spec.NodeName))
	case inApps && owner.Kind == nodeops.KindReplicaSet && ofDeployment:
		return named(nodeops.KindDeployment, deployment)
	case inApps:
		return named(owner.Kind, owner.Name)
	default:
		return named(nodeops.KindPod, pod.Name)
	}
}

// operatorOf returns the UID of the object that keeps a Pod running, or "" if the Pod has none or ends by itself.
func operatorOf(pod *corev1.Pod) types.UID {
	if owner := metav1.GetControllerOf(pod); owner != nil && shouldRun(pod) {
		return owner.UID
	}

	return ""
}

// operatedPods counts the ready pods that share the workload's operator, whose status has no standard count to read.
func operatedPods(ctx context.Context, c kubernetes.Interface, w nodeops.Workload) (ready int32, err error) {
	if w.Operator == "" {
		return 0, nil
	}

	for page, err := range bounded.Pages(ctx, c.CoreV1().Pods(w.Namespace).List, metav1.ListOptions{}) {
		if err != nil {
			return 0, err
		}

		for i := range page.Items {
			if pod := &page.Items[i]; operatorOf(pod) == w.Operator && serving(pod) {
				ready++
			}
		}
	}

	return ready, nil
}

// controller is the state of a Deployment, StatefulSet, ReplicaSet or DaemonSet.
type controller struct {
	object metav1.Object

	generation, observedGeneration       int64
	desired, created, updated, available int32

	// rolls is true if an update reaches all pods without the user.
	rolls bool

	selector *metav1.LabelSelector
	pod      *corev1.PodSpec
}

func deploymentController(d *appsv1.Deployment) controller {
	return controller{
		generation: d.Generation, observedGeneration: d.Status.ObservedGeneration, selector: d.Spec.Selector,
		desired: ptr.Deref(d.Spec.Replicas, 1), created: d.Status.Replicas, updated: d.Status.UpdatedReplicas, available: d.Status.AvailableReplicas,
		rolls: !d.Spec.Paused, object: d,
	}
}

func daemonSetController(d *appsv1.DaemonSet) controller {
	return controller{
		generation: d.Generation, observedGeneration: d.Status.ObservedGeneration, selector: d.Spec.Selector, pod: &d.Spec.Template.Spec,
		desired: d.Status.DesiredNumberScheduled, updated: d.Status.UpdatedNumberScheduled, available: d.Status.NumberAvailable,
		rolls: d.Spec.UpdateStrategy.Type != appsv1.OnDeleteDaemonSetStrategyType, object: d,
	}
}

// readController returns a workload's controller, or the zero value if it has none. For a Pod, it sets only available.
func readController(ctx context.Context, c kubernetes.Interface, w nodeops.Workload) (found controller, err error) {
	switch apps := c.AppsV1(); w.Kind {
	case nodeops.KindPod:
		found.available, err = operatedPods(ctx, c, w)
	case nodeops.KindDeployment:
		var d *appsv1.Deployment
		if d, err = apps.Deployments(w.Namespace).Get(ctx, w.Name, metav1.GetOptions{}); err == nil {
			found = deploymentController(d)
		}
	case nodeops.KindDaemonSet:
		var d *appsv1.DaemonSet
		if d, err = apps.DaemonSets(w.Namespace).Get(ctx, w.Name, metav1.GetOptions{}); err == nil {
			found = daemonSetController(d)
		}
	case nodeops.KindStatefulSet:
		var s *appsv1.StatefulSet
		if s, err = apps.StatefulSets(w.Namespace).Get(ctx, w.Name, metav1.GetOptions{}); err == nil {
			found = controller{
				generation: s.Generation, observedGeneration: s.Status.ObservedGeneration, selector: s.Spec.Selector,
				desired: ptr.Deref(s.Spec.Replicas, 1), created: s.Status.Replicas, updated: s.Status.UpdatedReplicas, available: s.Status.AvailableReplicas,
				rolls: s.Spec.UpdateStrategy.Type != appsv1.OnDeleteStatefulSetStrategyType, object: s,
			}
		}
	case nodeops.KindReplicaSet:
		var r *appsv1.ReplicaSet
		if r, err = apps.ReplicaSets(w.Namespace).Get(ctx, w.Name, metav1.GetOptions{}); err == nil {
			found = controller{
				generation: r.Generation, observedGeneration: r.Status.ObservedGeneration, selector: r.Spec.Selector, object: r,
				desired: ptr.Deref(r.Spec.Replicas, 1), created: r.Status.Replicas, updated: r.Status.Replicas, available: r.Status.AvailableReplicas,
			}
		}
	}

	if err != nil && !apierrors.IsNotFound(err) {
		return controller{}, fmt.Errorf("failed to read %s: %w", w, err)
	}

	return found, nil
}

// pods lists the controller's Pods that match the field selector and for which keep is true.
func (c controller) pods(ctx context.Context, client kubernetes.Interface, namespace, fields string, keep func(*corev1.Pod) bool) ([]corev1.Pod, error) {
	selector, err := metav1.LabelSelectorAsSelector(c.selector)
	if err != nil {
		return nil, err
	}

	options := metav1.ListOptions{LabelSelector: selector.String(), FieldSelector: fields, ResourceVersion: "0"}

	list, err := bounded.List(ctx, bounded.Pods(client.CoreV1().Pods(namespace).List, keep), options)
	if err != nil {
		return nil, fmt.Errorf("failed to list the Pods in namespace %s: %w", namespace, err)
	}

	return list.Items, nil
}

// updating reports whether the controller is partway through an automatic rolling update.
func (c controller) updating() bool { return c.rolls && c.updated > 0 && c.updated < c.desired }
