// SPDX-License-Identifier: Apache-2.0

// Package objects holds the reads and patches of management-cluster objects that all reconcilers need.
package objects

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/maesh-dev/ichor/internal/core/secrets"
)

type pointerTo[T any] interface {
	*T
	client.Object
}

// Find returns an object, or nil if it does not exist. Use FindSecret for Secrets.
func Find[T any, P pointerTo[T]](ctx context.Context, reader client.Reader, namespace, name string) (*T, error) {
	object := new(T)

	switch err := reader.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, P(object)); {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read %s %s: %w", reflect.TypeFor[T]().Name(), name, err)
	}

	return object, nil
}

// FindSecret returns a Secret, or nil if it does not exist. Its error never quotes the Secret.
func FindSecret(ctx context.Context, reader client.Reader, key client.ObjectKey, options ...client.GetOption) (*corev1.Secret, error) {
	secret := &corev1.Secret{}

	switch err := reader.Get(ctx, key, secret, options...); {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, &secrets.ReadError{Object: "Secret " + key.Name, Err: err}
	}

	return secret, nil
}

// All is the filter that accepts every object.
func All(client.Object) bool { return true }

// Keys returns the keys of the cached objects in a namespace that the filter accepts. The filter must not modify them.
func Keys[T client.Object](ctx context.Context, cache client.Reader, list client.ObjectList, namespace string, filter func(T) bool,
	options ...client.ListOption,
) ([]client.ObjectKey, error) {
	if err := cache.List(ctx, list, append(options, client.InNamespace(namespace), client.UnsafeDisableDeepCopy)...); err != nil {
		return nil, fmt.Errorf("list %T: %w", list, err)
	}

	var keys []client.ObjectKey

	err := meta.EachListItem(list, func(item runtime.Object) error {
		if object := item.(T); filter(object) {
			keys = append(keys, client.ObjectKeyFromObject(object))
		}

		return nil
	})

	return keys, err
}

// Requests is Keys for an event handler, which can only log an error. The periodic resync covers the objects that it then misses.
func Requests[T client.Object](ctx context.Context, cache client.Reader, list client.ObjectList, namespace string, filter func(T) bool,
	options ...client.ListOption,
) []reconcile.Request {
	keys, err := Keys(ctx, cache, list, namespace, filter, options...)
	if err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Failed to list the objects that a change affects")
	}

	return xslices.Map(keys, func(key client.ObjectKey) reconcile.Request { return reconcile.Request{NamespacedName: key} })
}

// LabeledCluster maps an object to the Cluster that its cluster-name label names.
func LabeledCluster(_ context.Context, object client.Object) []reconcile.Request {
	name := object.GetLabels()[clusterv1.ClusterNameLabel]
	if name == "" {
		return nil
	}

	return []reconcile.Request{{NamespacedName: client.ObjectKey{Namespace: object.GetNamespace(), Name: name}}}
}

// IfUnchanged returns a merge patch that fails with a conflict if the object has changed since it was read.
func IfUnchanged(before client.Object) client.Patch {
	return client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})
}

// Machines lists the Machines of a Cluster. They are the cache's own objects, and must not be modified.
func Machines(ctx context.Context, cache client.Reader, cluster client.ObjectKey) ([]clusterv1.Machine, error) {
	list := &clusterv1.MachineList{}
	err := cache.List(ctx, list, client.InNamespace(cluster.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}, client.UnsafeDisableDeepCopy)

	return list.Items, err
}

// HealthChecks returns the MachineHealthChecks of a Cluster. They are the cache's own objects, and must not be modified.
func HealthChecks(ctx context.Context, cache client.Reader, cluster client.ObjectKey) ([]clusterv1.MachineHealthCheck, error) {
	list := &clusterv1.MachineHealthCheckList{}
	if err := cache.List(ctx, list, client.InNamespace(cluster.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list MachineHealthChecks: %w", err)
	}

	return xslices.Filter(list.Items, func(check clusterv1.MachineHealthCheck) bool { return check.Spec.ClusterName == cluster.Name }), nil
}

// Annotate sets annotations without a lock, and removes those that are nil. It fails if the object has been recreated.
func Annotate(ctx context.Context, c client.Writer, object client.Object, values map[string]*string) error {
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"uid": object.GetUID(), "annotations": values}})
	if err != nil {
		return err
	}

	return c.Patch(ctx, object, client.RawPatch(types.MergePatchType, patch))
}

// Edited passes the changes of an object's spec, labels and annotations.
var Edited = predicate.Or[client.Object](predicate.GenerationChangedPredicate{}, predicate.LabelChangedPredicate{}, predicate.AnnotationChangedPredicate{})
