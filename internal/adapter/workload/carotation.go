// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rotation"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

const (
	// rootCAConfigMap is where the pods of each namespace get the Kubernetes CA.
	rootCAConfigMap = "kube-root-ca.crt"

	// restartedAnnotation is the one that kubectl rollout restart sets.
	restartedAnnotation = "kubectl.kubernetes.io/restartedAt"
)

// SystemPods reads the CA that new pods in kube-system get, and the workloads there that Restart can roll out.
func (a *APIServer) SystemPods(ctx context.Context) rotation.Pods {
	published, publishedErr := a.client.CoreV1().ConfigMaps(metav1.NamespaceSystem).Get(ctx, rootCAConfigMap, metav1.GetOptions{})
	sets, setsErr := bounded.List(ctx, a.client.AppsV1().DaemonSets(metav1.NamespaceSystem).List, metav1.ListOptions{})
	deployments, deploymentsErr := bounded.List(ctx, a.client.AppsV1().Deployments(metav1.NamespaceSystem).List, metav1.ListOptions{})

	// Without the ConfigMap, no pod can start with the old CA.
	if err := cmp.Or(client.IgnoreNotFound(publishedErr), setsErr, deploymentsErr); err != nil {
		return rotation.Pods{Unreadable: a.failed("read namespace "+metav1.NamespaceSystem, err).Error()}
	}

	pods := rotation.Pods{Published: secrets.Fingerprints([]byte(published.Data[corev1.ServiceAccountRootCAKey]))}

	add := func(kind, name string, template *corev1.PodTemplateSpec, state controller) {
		pods.System = append(pods.System, rotation.SystemWorkload{
			Workload:    nodeops.Workload{Kind: kind, Namespace: metav1.NamespaceSystem, Name: name},
			HostNetwork: template.Spec.HostNetwork, Restarted: restartTime(template.Annotations), Complete: state.complete(),
		})
	}

	for i := range sets.Items {
		if d := &sets.Items[i]; d.Spec.UpdateStrategy.Type != appsv1.OnDeleteDaemonSetStrategyType {
			add(nodeops.KindDaemonSet, d.Name, &d.Spec.Template, daemonSetController(d))
		}
	}

	for i := range deployments.Items {
		if d := &deployments.Items[i]; !d.Spec.Paused {
			add(nodeops.KindDeployment, d.Name, &d.Spec.Template, deploymentController(d))
		}
	}

	return pods
}

// complete reports whether all pods are available with the current template.
func (c controller) complete() bool {
	return c.observedGeneration >= c.generation && c.updated >= max(c.desired, c.created) && c.available >= c.desired
}

func restartTime(annotations map[string]string) time.Time {
	restarted, _ := time.Parse(time.RFC3339, annotations[restartedAnnotation]) // An error leaves it zero.

	return restarted
}

// Restart has a DaemonSet or a Deployment replace its pods by its own update strategy.
func (a *APIServer) Restart(ctx context.Context, w nodeops.Workload, now time.Time) (err error) {
	patch := fmt.Appendf(nil, `{"spec":{"template":{"metadata":{"annotations":{%q:%q}}}}}`, restartedAnnotation, now.UTC().Format(time.RFC3339))
	options := metav1.PatchOptions{FieldManager: "ichor-rotate-ca"}

	if w.Kind == nodeops.KindDaemonSet {
		_, err = a.client.AppsV1().DaemonSets(w.Namespace).Patch(ctx, w.Name, types.MergePatchType, patch, options)
	} else {
		_, err = a.client.AppsV1().Deployments(w.Namespace).Patch(ctx, w.Name, types.MergePatchType, patch, options)
	}

	return a.failed("restart "+w.String(), err)
}

// StalePods returns the running pods that mount the Kubernetes CA and were created before switched, and so may still
// use the old CA. The result is a sorted list of NAMESPACE/NAME.
func StalePods(ctx context.Context, management client.Reader, cluster client.ObjectKey, switched time.Time) ([]string, error) {
	a, err := NewAPIServer(ctx, management, cluster, "")
	if err != nil {
		return nil, err
	}

	var names []string

	for page, err := range bounded.Pages(ctx, a.client.CoreV1().Pods(metav1.NamespaceAll).List, metav1.ListOptions{}) {
		if err != nil {
			return nil, a.failed("list Pods", err)
		}

		for _, pod := range page.Items {
			running := pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp.IsZero()

			// A restart annotation shows that a pod is new, even if the API server's clock is behind.
			older := pod.CreationTimestamp.Time.Before(switched) && restartTime(pod.Annotations).Before(switched)

			if running && older && slices.ContainsFunc(pod.Spec.Volumes, hasRootCA) {
				names = append(names, pod.Namespace+"/"+pod.Name)
			}
		}
	}

	slices.Sort(names)

	return names, nil
}

func hasRootCA(volume corev1.Volume) bool {
	if volume.Projected == nil {
		return volume.ConfigMap != nil && volume.ConfigMap.Name == rootCAConfigMap
	}

	return slices.ContainsFunc(volume.Projected.Sources, func(source corev1.VolumeProjection) bool {
		return source.ConfigMap != nil && source.ConfigMap.Name == rootCAConfigMap
	})
}
