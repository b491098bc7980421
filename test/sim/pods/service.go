// SPDX-License-Identifier: Apache-2.0

package pods

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Endpoint resolves a Service's cluster IP or DNS name, and a port, to the address of a ready Pod's process. An error
// explains what the Service lacks.
func (r *Runner) Endpoint(ctx context.Context, host string, port int) (string, error) {
	services := &corev1.ServiceList{}
	if err := r.List(ctx, services); err != nil {
		return "", fmt.Errorf("services: %w", err)
	}

	for i := range services.Items {
		if service := &services.Items[i]; host == service.Spec.ClusterIP || host == service.Name+"."+service.Namespace+".svc" {
			return r.behind(ctx, service, port)
		}
	}

	return "", fmt.Errorf("no Service has the address %s", host)
}

func (r *Runner) behind(ctx context.Context, service *corev1.Service, port int) (string, error) {
	name := client.ObjectKeyFromObject(service)

	if len(service.Spec.Selector) == 0 {
		return "", fmt.Errorf("service %s selects no Pods", name)
	}

	wanted := slices.IndexFunc(service.Spec.Ports, func(each corev1.ServicePort) bool { return int(each.Port) == port })
	if wanted < 0 {
		return "", fmt.Errorf("service %s has no port %d", name, port)
	}

	selected := &corev1.PodList{}
	if err := r.List(ctx, selected, client.InNamespace(service.Namespace), client.MatchingLabels(service.Spec.Selector)); err != nil {
		return "", fmt.Errorf("service %s: %w", name, err)
	}

	for i := range selected.Items {
		object := &selected.Items[i]

		r.mu.Lock()
		p, ok := r.pods[object.UID]
		r.mu.Unlock()

		if !ok || !ready(object) {
			continue
		}

		local, err := p.port(&object.Spec.Containers[0], service.Spec.Ports[wanted].TargetPort)
		if err != nil {
			return "", fmt.Errorf("service %s: %w", name, err)
		}

		return net.JoinHostPort(p.ip, strconv.Itoa(local)), nil
	}

	return "", fmt.Errorf("service %s has no endpoint: none of %d Pods is ready", name, len(selected.Items))
}

func ready(object *corev1.Pod) bool {
	return object.DeletionTimestamp == nil && slices.ContainsFunc(object.Status.Conditions, func(condition corev1.PodCondition) bool {
		return condition.Type == corev1.PodReady && condition.Status == corev1.ConditionTrue
	})
}
