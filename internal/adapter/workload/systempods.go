// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// AwaitedSystemPods returns what the DaemonSets and Deployments in kube-system wait for, or "" if all are available.
func AwaitedSystemPods(ctx context.Context, management client.Reader, cluster client.ObjectKey) (string, error) {
	server, err := NewAPIServer(ctx, management, cluster, "")
	if err != nil {
		return "", err
	}

	return awaitedSystemPods(ctx, server.client)
}

func awaitedSystemPods(ctx context.Context, c kubernetes.Interface) (string, error) {
	controllers, err := systemControllers(ctx, c)
	if err != nil {
		return "", fmt.Errorf("failed to list the workloads in namespace %s: %w", metav1.NamespaceSystem, err)
	}

	var awaited []string

	for name, found := range controllers {
		if found.observedGeneration >= found.generation && found.available >= found.desired {
			continue
		}

		pods, err := found.pods(ctx, c, metav1.NamespaceSystem, "", func(pod *corev1.Pod) bool { return !serving(pod) })
		if err != nil {
			return "", err
		}

		cause := "its controller has not created all Pods"
		if len(pods) > 0 {
			cause = describePod(&pods[0])
		}

		awaited = append(awaited, name+": "+cause)
	}

	return prose.Named(awaited), nil
}

func systemControllers(ctx context.Context, c kubernetes.Interface) (map[string]controller, error) {
	sets, err := bounded.List(ctx, c.AppsV1().DaemonSets(metav1.NamespaceSystem).List, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}

	deployments, err := bounded.List(ctx, c.AppsV1().Deployments(metav1.NamespaceSystem).List, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}

	controllers := map[string]controller{}

	for i := range sets.Items {
		controllers[nodeops.KindDaemonSet+" "+sets.Items[i].Name] = daemonSetController(&sets.Items[i])
	}

	for i := range deployments.Items {
		// Require only one replica, because further ones may need more nodes than the cluster has.
		found := deploymentController(&deployments.Items[i])
		found.desired = min(found.desired, 1)
		controllers[nodeops.KindDeployment+" "+deployments.Items[i].Name] = found
	}

	return controllers, nil
}
