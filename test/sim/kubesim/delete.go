// SPDX-License-Identifier: Apache-2.0

package kubesim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
)

// propagationFinalizers are the finalizers with which the garbage collector implements a propagation policy.
var propagationFinalizers = map[metav1.DeletionPropagation]string{
	metav1.DeletePropagationForeground: metav1.FinalizerDeleteDependents, metav1.DeletePropagationOrphan: metav1.FinalizerOrphanDependents,
}

func (s *Server) serveDelete(r *request) (*stored, error) {
	options := &metav1.DeleteOptions{}

	if len(r.body) > 0 {
		body, err := r.decode(nil)
		if err != nil {
			return nil, err
		}

		r.options = body.Object

		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(body.Object, options); err != nil {
			return nil, err
		}
	}

	return retryStale(func() (*stored, error) {
		old, err := s.existing(r)
		if err != nil {
			return nil, err
		}

		wanted := ptr.Deref(options.Preconditions, metav1.Preconditions{})
		if ptr.Deref(wanted.UID, old.GetUID()) != old.GetUID() || ptr.Deref(wanted.ResourceVersion, old.GetResourceVersion()) != old.GetResourceVersion() {
			return nil, apierrors.NewConflict(r.kind.resource, r.Name, errors.New("precondition failed"))
		}

		if err := s.admit(r, validating, admissionv1.Delete, nil, old.Unstructured); err != nil || len(options.DryRun) > 0 {
			return old, err
		}

		return s.delete(old, options)
	})
}

// delete removes an object, or marks it as deleted while it has finalizers or a grace period.
func (s *Server) delete(old *stored, options *metav1.DeleteOptions) (*stored, error) {
	object := old.DeepCopy()
	grace := gracePeriod(old, options)

	if old.GetDeletionTimestamp() != nil && *old.GetDeletionGracePeriodSeconds() <= grace {
		return old, nil
	}

	if finalizer := propagationFinalizers[ptr.Deref(options.PropagationPolicy, "")]; finalizer != "" {
		controllerutil.AddFinalizer(object, finalizer)
	}

	object.SetDeletionTimestamp(new(metav1.NewTime(time.Now().Add(time.Duration(grace) * time.Second))))
	object.SetDeletionGracePeriodSeconds(&grace)
	object.SetGeneration(old.GetGeneration() + 1)

	return s.commit(old.kind, old, object, isFinalized(object))
}

// gracePeriod is zero except for a pod that a kubelet must stop. Source: Kubernetes, pkg/registry/core/pod, CheckGracefulDelete.
func gracePeriod(object *stored, options *metav1.DeleteOptions) int64 {
	if object.kind.resource.String() != "pods" {
		return 0
	}

	pod := as[corev1.Pod](object.Unstructured)
	if pod.Spec.NodeName == "" || hasEnded(pod) {
		return 0
	}

	return ptr.Deref(options.GracePeriodSeconds, ptr.Deref(pod.Spec.TerminationGracePeriodSeconds, corev1.DefaultTerminationGracePeriodSeconds))
}

func isFinalized(object *unstructured.Unstructured) bool {
	return object.GetDeletionTimestamp() != nil && *object.GetDeletionGracePeriodSeconds() == 0 && len(object.GetFinalizers()) == 0
}

// evict deletes a pod if its PodDisruptionBudgets allow it. Source: Kubernetes, pkg/registry/core/pod/storage/eviction.go.
func (s *Server) evict(r *request) error {
	_, err := retryStale(func() (*stored, error) {
		old, err := s.existing(r)
		if err != nil {
			return nil, err
		}

		pod := as[corev1.Pod](old.Unstructured)
		ignoresBudgets := hasEnded(pod) || pod.Status.Phase == corev1.PodPending || pod.DeletionTimestamp != nil

		for _, object := range s.all("poddisruptionbudgets.policy") {
			budget := as[policyv1.PodDisruptionBudget](object.Unstructured)
			if ignoresBudgets || !covers(budget, old) {
				continue
			}

			status := s.budgetStatus(budget)
			if isSurplus := !isReady(pod) && status.CurrentHealthy >= status.DesiredHealthy; status.DisruptionsAllowed == 0 && !isSurplus {
				blocked := apierrors.NewTooManyRequests("Cannot evict pod as it would violate the pod's disruption budget.", 0)
				blocked.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: policyv1.DisruptionBudgetCause, Message: fmt.Sprintf(
					"The disruption budget %s needs %d healthy pods and has %d currently", budget.Name, status.DesiredHealthy, status.CurrentHealthy)}}

				return nil, blocked
			}
		}

		return s.delete(old, &metav1.DeleteOptions{})
	})

	return err
}

// collectGarbage deletes the objects whose owners are all gone, and completes foreground and orphaning deletions. A
// write that fails because of a concurrent one is repeated in the next round. Source: Kubernetes,
// pkg/controller/garbagecollector.
func (s *Server) collectGarbage() {
	objects := map[types.UID]*stored{}
	dependents := map[types.UID]int{}

	s.mu.Lock()

	for _, t := range s.tables {
		for _, object := range t.objects {
			objects[object.GetUID()] = object
		}
	}

	s.mu.Unlock()

	// The finalizer of a propagation policy takes effect only once its object is deleted.
	hasFinalizer := func(uid types.UID, finalizer string) bool {
		return objects[uid] != nil && objects[uid].GetDeletionTimestamp() != nil && controllerutil.ContainsFinalizer(objects[uid], finalizer)
	}
	orphans := func(owner metav1.OwnerReference) bool {
		return hasFinalizer(owner.UID, metav1.FinalizerOrphanDependents)
	}
	keeps := func(owner metav1.OwnerReference) bool {
		return objects[owner.UID] != nil && !hasFinalizer(owner.UID, metav1.FinalizerDeleteDependents)
	}

	for _, object := range objects {
		owners := object.GetOwnerReferences()
		for _, owner := range owners {
			dependents[owner.UID]++
		}

		remaining := slices.DeleteFunc(slices.Clone(owners), func(owner metav1.OwnerReference) bool { return orphans(owner) || !keeps(owner) })

		if len(owners) > 0 && !slices.ContainsFunc(owners, keeps) {
			s.retryLater(s.delete(object, &metav1.DeleteOptions{}))
		} else if len(remaining) < len(owners) {
			s.retryLater(s.edit(object, func(o *unstructured.Unstructured) { o.SetOwnerReferences(remaining) }))
		}
	}

	for uid, object := range objects {
		for _, finalizer := range propagationFinalizers {
			if dependents[uid] == 0 && hasFinalizer(uid, finalizer) {
				s.retryLater(s.edit(object, func(o *unstructured.Unstructured) { controllerutil.RemoveFinalizer(o, finalizer) }))
			}
		}
	}
}

func (s *Server) edit(old *stored, change func(*unstructured.Unstructured)) (*stored, error) {
	object := old.DeepCopy()
	change(object)

	return s.commit(old.kind, old, object, isFinalized(object))
}
