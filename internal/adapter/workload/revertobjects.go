// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// A take-back removes only these kinds. They can do harm, hold no data, and are fully restored by their manifest.
var (
	removablePolicies = []string{
		"ValidatingWebhookConfiguration.admissionregistration.k8s.io", "MutatingWebhookConfiguration.admissionregistration.k8s.io",
		"ValidatingAdmissionPolicyBinding.admissionregistration.k8s.io", "MutatingAdmissionPolicyBinding.admissionregistration.k8s.io",
		"NetworkPolicy.networking.k8s.io", "CiliumNetworkPolicy.cilium.io", "CiliumClusterwideNetworkPolicy.cilium.io",
		"APIService.apiregistration.k8s.io", "ResourceQuota", "LimitRange",
	}
	removableWorkloads = []string{"DaemonSet.apps", "Deployment.apps"}
)

// UndoneChange is a change of manifests that the node's config no longer has.
type UndoneChange struct {
	// Objects were in its manifests, and Current are in the node's manifests now.
	Objects, Current []nodeops.ObjectRef

	Began       time.Time
	Overwritten []Overwritten
}

type reverter struct {
	nodeops.RevertedObjects

	client client.Client

	// created are the objects that the change has created.
	created []*unstructured.Unstructured
}

// RevertObjects restores the objects that a change overwrote, and removes those that it created if nothing can be lost
// with them. It continues after an error, because any object may be the harmful one. The result is valid then too.
func RevertObjects(ctx context.Context, c client.Client, change UndoneChange) (_ nodeops.RevertedObjects, err error) {
	w := &reverter{client: c}

	var overwritten []Overwritten

	for _, ref := range change.Objects {
		object, readErr := readUnlessListed(ctx, c, ref, change.Current)
		if err = cmp.Or(err, readErr); object == nil || takenOverBy(object, objectOf(ref)) != "" {
			continue
		}

		switch i := slices.IndexFunc(change.Overwritten, func(o Overwritten) bool { return o.UID == object.GetUID() }); {
		case i < 0 && createdByTalos(object, change.Began):
			w.created = append(w.created, object)
		case i >= 0 && !change.Overwritten[i].Time.Before(change.Began):
			overwritten = append(overwritten, change.Overwritten[i])
		}
	}

	// Policies go first, because they may reject the other writes.
	err = cmp.Or(err, w.remove(ctx, removablePolicies, w.policyNeeded), w.restore(ctx, overwritten), w.remove(ctx, removableWorkloads, w.workloadNeeded))

	for _, object := range w.created {
		if ref := refOf(object); err == nil && !slices.Contains(w.Removed, ref) {
			w.Left = append(w.Left, ref)
		}
	}

	return w.RevertedObjects, err
}

// restore applies the undo patches. One that the API server rejects is recorded as unrestored, unless a policy that was
// just removed may be the cause. That case and all other failures return an error.
func (w *reverter) restore(ctx context.Context, overwritten []Overwritten) (first error) {
	policyMayLinger := len(w.Removed) > 0 // Admission learns of a deletion only after a moment.

	for _, each := range overwritten {
		switch err := w.client.Patch(ctx, objectOf(each.Object), client.RawPatch(types.MergePatchType, each.Undo), client.FieldOwner("ichor-take-back")); {
		case err == nil:
			w.Restored = append(w.Restored, each.Object)
		case !policyMayLinger && (apierrors.IsInvalid(err) || apierrors.IsForbidden(err) || apierrors.IsBadRequest(err)):
			w.Unrestored = append(w.Unrestored, each.Object)
		default:
			first = cmp.Or(first, fmt.Errorf("failed to restore %s: %w", each.Object, withoutContent(err)))
		}
	}

	return first
}

// remove deletes the created objects of some kinds, except for those that have finalizers or are needed.
func (w *reverter) remove(ctx context.Context, kinds []string, isNeeded func(context.Context, *unstructured.Unstructured) (bool, error)) (first error) {
	for _, object := range w.created {
		if !slices.Contains(kinds, object.GroupVersionKind().GroupKind().String()) || len(object.GetFinalizers()) > 0 {
			continue
		}

		if needed, err := isNeeded(ctx, object); needed || err != nil {
			first = cmp.Or(first, err)
		} else if err := deleteFormer(ctx, w.client, object); err != nil {
			first = cmp.Or(first, err)
		} else {
			w.Removed = append(w.Removed, refOf(object))
		}
	}

	return first
}

// policyNeeded reports whether a policy must be kept. That is so if the change also created its Namespace, because the
// policy then affects nothing that existed before.
func (w *reverter) policyNeeded(_ context.Context, policy *unstructured.Unstructured) (bool, error) {
	return slices.ContainsFunc(w.created, func(other *unstructured.Unstructured) bool {
		return other.GetKind() == "Namespace" && other.GetName() == policy.GetNamespace()
	}), nil
}

// workloadNeeded reports whether a workload that the change created must be kept: it uses or provides volumes, serves a
// webhook, or may be the operator of another created object, such as one with finalizers or a CRD.
func (w *reverter) workloadNeeded(ctx context.Context, object *unstructured.Unstructured) (bool, error) {
	var workload appsv1.Deployment // A DaemonSet has its template in the same field.
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &workload); err != nil {
		return false, withoutContent(err)
	}

	pod := &workload.Spec.Template
	usesClaim := slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil || v.Ephemeral != nil })
	mayBeOperator := slices.ContainsFunc(w.created, func(other *unstructured.Unstructured) bool {
		awaitsOperator := other.GroupVersionKind().Group != "" && len(other.GetFinalizers()) > 0
		if object.GetKind() == nodeops.KindDaemonSet {
			return awaitsOperator && other.GetNamespace() == object.GetNamespace()
		}

		return awaitsOperator || other.GetKind() == "CustomResourceDefinition"
	})

	if usesClaim || providesVolumes(&pod.Spec) || mayBeOperator {
		return true, nil
	}

	serves, err := w.servesWebhook(ctx, object.GetNamespace(), pod.Labels)
	if err != nil {
		return false, fmt.Errorf("failed to check whether a webhook needs %s: %w", refOf(object), withoutContent(err))
	}

	return serves, nil
}

// servesWebhook reports whether an admission webhook calls a Service of the pods. A workload may register such a
// webhook by itself, and without its pods the API server would reject the requests that the webhook matches.
func (w *reverter) servesWebhook(ctx context.Context, namespace string, podLabels labels.Set) (bool, error) {
	services := &corev1.ServiceList{}
	err := w.client.List(ctx, services, client.InNamespace(namespace))

	ofPods := slices.DeleteFunc(services.Items, func(s corev1.Service) bool { return !labels.SelectorFromSet(s.Spec.Selector).Matches(podLabels) })
	if err != nil || len(ofPods) == 0 {
		return false, err
	}

	validating := &admissionv1.ValidatingWebhookConfigurationList{}
	mutating := &admissionv1.MutatingWebhookConfigurationList{}
	err = cmp.Or(w.client.List(ctx, validating), w.client.List(ctx, mutating))

	var called []*admissionv1.ServiceReference

	for _, configuration := range validating.Items {
		for _, webhook := range configuration.Webhooks {
			called = append(called, webhook.ClientConfig.Service)
		}
	}

	for _, configuration := range mutating.Items {
		for _, webhook := range configuration.Webhooks {
			called = append(called, webhook.ClientConfig.Service)
		}
	}

	return slices.ContainsFunc(called, func(ref *admissionv1.ServiceReference) bool {
		return ref != nil && ref.Namespace == namespace && slices.ContainsFunc(ofPods, func(s corev1.Service) bool { return s.Name == ref.Name })
	}), err
}
