// SPDX-License-Identifier: Apache-2.0

package kubesim

import (
	"bytes"
	"cmp"
	"context"
	"reflect"
	"slices"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// The defaults of kube-controller-manager.
const (
	nodeMonitorPeriod = 5 * time.Second
	nodeMonitorGrace  = 50 * time.Second
)

// react updates what the server derives from its objects, and wakes the controllers if a write may concern them. The
// caller holds the lock.
func (s *Server) react(old, written *stored, deleted bool) {
	switch k := written.kind; {
	case k.Kind == "CustomResourceDefinition":
		s.define(written.Unstructured, deleted)
	case k.Group == rbacv1.GroupName:
		s.policy = sync.OnceValue(s.readPolicy)
	case k.Group == "admissionregistration.k8s.io":
		s.webhooks = sync.OnceValue(s.readWebhooks)
	}

	changedOwners := old == nil || !reflect.DeepEqual(metadataOf(old.Unstructured)["ownerReferences"], metadataOf(written.Unstructured)["ownerReferences"])
	controlled := slices.Contains([]string{"ClusterRole", "DaemonSet", "Deployment", "Pod", "PodDisruptionBudget"}, written.kind.Kind)

	if controlled || (changedOwners && written.kind.Kind != "Event") || written.GetDeletionTimestamp() != nil {
		s.wake()
	}
}

func (s *Server) wake() {
	select {
	case s.dirty <- struct{}{}:
	default:
	}
}

func (s *Server) retryLater(_ *stored, err error) {
	if err != nil {
		s.wake()
	}
}

// runControllers does the work of kube-controller-manager that Ichor and Cluster API depend on.
func (s *Server) runControllers(ctx context.Context) {
	ticker := time.NewTicker(nodeMonitorPeriod)
	defer ticker.Stop()

	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			s.monitorNodes()
		case <-s.dirty:
			delay(5 * latency)
			s.collectGarbage()
			s.aggregateRoles()
			s.reportWorkloads()
		}
	}
}

// put writes a built-in object without admission, unless it is unchanged. old is nil for a new object.
func (s *Server) put(resource string, old *stored, typed runtime.Object) error {
	s.mu.Lock()
	k := s.kinds[schema.ParseGroupResource(resource)]
	s.mu.Unlock()

	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(typed)
	if err != nil {
		return err
	}

	object := &unstructured.Unstructured{Object: content}
	if object.SetGroupVersionKind(k.GroupVersionKind); old == nil {
		k.prepareForCreate(object)
	}

	if written, err := encode(k, object); err != nil || (old != nil && bytes.Equal(written.json, old.json)) {
		return err
	}

	_, err = s.commit(k, old, object, false)

	return err
}

func (s *Server) update(old *stored, typed runtime.Object) {
	s.retryLater(nil, s.put(old.kind.resource.String(), old, typed))
}

// monitorNodes sets the conditions of a Node whose kubelet is silent to Unknown, and deletes the pods of deleted Nodes.
// Source: Kubernetes, pkg/controller/nodelifecycle and podgc.
func (s *Server) monitorNodes() {
	exists := map[string]bool{"": true}

	for _, object := range s.all("nodes") {
		node := as[corev1.Node](object.Unstructured)
		exists[node.Name] = true

		for i := range node.Status.Conditions {
			c := &node.Status.Conditions[i]
			if c.Status != corev1.ConditionUnknown && time.Since(c.LastHeartbeatTime.Time) >= cmp.Or(s.options.NodeMonitorGrace, nodeMonitorGrace) {
				c.Status = corev1.ConditionUnknown
				c.Reason = "NodeStatusUnknown"
				c.Message = "Kubelet stopped posting node status."
				c.LastTransitionTime = metav1.Now()
			}
		}

		s.update(object, node)
	}

	for _, pod := range s.all("pods") {
		if node, _, _ := unstructured.NestedString(pod.Object, "spec", "nodeName"); !exists[node] {
			s.retryLater(s.delete(pod, &metav1.DeleteOptions{GracePeriodSeconds: new(int64(0))}))
		}
	}
}

// reportWorkloads updates the status of PodDisruptionBudgets, and reports DaemonSets and Deployments as rolled out.
// They get no pods.
func (s *Server) reportWorkloads() {
	for _, object := range s.all("poddisruptionbudgets.policy") {
		budget := as[policyv1.PodDisruptionBudget](object.Unstructured)
		budget.Status = s.budgetStatus(budget)
		s.update(object, budget)
	}

	for _, object := range s.all("daemonsets.apps") {
		set := as[appsv1.DaemonSet](object.Unstructured)
		set.Status.ObservedGeneration = set.Generation
		s.update(object, set)
	}

	for _, object := range s.all("deployments.apps") {
		deployment := as[appsv1.Deployment](object.Unstructured)
		n := *deployment.Spec.Replicas
		deployment.Status = appsv1.DeploymentStatus{ObservedGeneration: deployment.Generation, Replicas: n, UpdatedReplicas: n, ReadyReplicas: n, AvailableReplicas: n}
		s.update(object, deployment)
	}
}

func covers(budget *policyv1.PodDisruptionBudget, pod *stored) bool {
	return budget.Namespace == pod.GetNamespace() && selects(budget.Spec.Selector, pod)
}

// budgetStatus counts the existing pods as the expected ones. Source: Kubernetes, pkg/controller/disruption.
func (s *Server) budgetStatus(budget *policyv1.PodDisruptionBudget) policyv1.PodDisruptionBudgetStatus {
	status := policyv1.PodDisruptionBudgetStatus{ObservedGeneration: budget.Generation}

	for _, pod := range s.all("pods") {
		if !covers(budget, pod) {
			continue
		}

		if status.ExpectedPods++; pod.GetDeletionTimestamp() == nil && isReady(as[corev1.Pod](pod.Unstructured)) {
			status.CurrentHealthy++
		}
	}

	// A budget has only one of the two limits, and a missing one counts as zero.
	least, _ := intstr.GetScaledValueFromIntOrPercent(budget.Spec.MinAvailable, int(status.ExpectedPods), true)
	if most, err := intstr.GetScaledValueFromIntOrPercent(budget.Spec.MaxUnavailable, int(status.ExpectedPods), true); err == nil {
		least = max(int(status.ExpectedPods)-most, 0)
	}

	status.DesiredHealthy = int32(least)
	status.DisruptionsAllowed = max(status.CurrentHealthy-status.DesiredHealthy, 0)

	return status
}
