// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/core/expiry"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// Source is a connection to a cluster.
type Source struct {
	// Reader must be uncached.
	Reader client.Reader

	// Config's timeout applies to each page of a list.
	Config *rest.Config
}

// Read returns the storage state of the cluster. It includes every change that was stored before the call. Errors
// become a state whose verdicts are unknown.
//
// If Longhorn is not in the namespace, Read searches the others, so that a wrong namespace never hides the volumes.
func (s Source) Read(ctx context.Context, namespace string) *longhorn.State {
	a, unavailable := s.open(ctx, namespace)
	if unavailable != nil {
		return unavailable
	}

	return a.read(ctx)
}

// read lists all objects.
func (a api) read(ctx context.Context) *longhorn.State {
	objects := &longhorn.Objects{Namespace: a.namespace, ReadAt: time.Now()}

	var lists []listed
	if err := a.listAll(ctx, objects, func(k kind, resourceVersion string) { lists = append(lists, listed{k, resourceVersion}) }); err != nil {
		return longhorn.Unreadable(err)
	}

	return a.liveState(ctx, objects, lists)
}

// liveState returns the state of objects that have just been read, with their age.
func (a api) liveState(ctx context.Context, objects *longhorn.Objects, lists []listed) *longhorn.State {
	// The data is as old as the start of the lists, unless they were slow and catchUp has applied the changes since.
	validAt := objects.ReadAt
	if ended := time.Now(); expiry.Age(validAt, ended) > slowRead && a.catchUp(ctx, lists) == nil {
		validAt = ended
	}

	objects.Age = expiry.Age(validAt, time.Now())

	return longhorn.NewState(objects)
}

// open locates Longhorn. If there are no objects to read, it returns the state that explains why.
func (s Source) open(ctx context.Context, namespace string) (_ api, unavailable *longhorn.State) {
	found, err := locate(ctx, s.Reader, namespace)
	if err != nil {
		return api{}, diagnose(ctx, s.Reader, err)
	}

	if found == "" {
		return api{}, confirmAbsence(ctx, s.Reader)
	}

	a, err := newAPI(s.Config, found)
	if err != nil {
		return api{}, longhorn.Unreadable(err)
	}

	return a, nil
}

// HasCRDs reports, with one request, whether a cluster has Longhorn's CRDs.
func HasCRDs(ctx context.Context, reader client.Reader) (bool, error) {
	_, err := volumeCRD(ctx, reader)

	return err == nil, client.IgnoreNotFound(err)
}

func volumeCRD(ctx context.Context, reader client.Reader) (*unstructured.Unstructured, error) {
	crd := newObject(apiextensionsv1.SchemeGroupVersion.WithKind("CustomResourceDefinition"))

	return crd, reader.Get(ctx, client.ObjectKey{Name: "volumes." + groupVersion.Group}, crd)
}

// locate returns the namespace that has Longhorn nodes, or "" if none has.
func locate(ctx context.Context, reader client.Reader, preferred string) (string, error) {
	for _, namespace := range []string{preferred, corev1.NamespaceAll} {
		nodes := newList(nodeKind)
		if err := reader.List(ctx, nodes, client.InNamespace(namespace), client.Limit(1)); err != nil {
			return "", fmt.Errorf("list %s: %w", nodeKind.GroupKind(), err)
		}

		if len(nodes.Items) > 0 {
			return nodes.Items[0].GetNamespace(), nil
		}
	}

	return "", nil
}

// diagnose returns the state after listing Longhorn's nodes failed with cause. The CRD shows whether Longhorn is not
// installed, has an unsupported API version, or just cannot be read.
func diagnose(ctx context.Context, reader client.Reader, cause error) *longhorn.State {
	object, err := volumeCRD(ctx, reader)
	if apierrors.IsNotFound(err) {
		return confirmAbsence(ctx, reader)
	}

	if err != nil {
		return longhorn.Unreachable(cause)
	}

	var crd apiextensionsv1.CustomResourceDefinition
	if runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &crd) != nil {
		return longhorn.Unreadable(cause)
	}

	var served []string

	for _, version := range crd.Spec.Versions {
		if version.Served {
			served = append(served, version.Name)
		}
	}

	if len(served) > 0 && !slices.Contains(served, groupVersion.Version) {
		return longhorn.UnknownVersion(strings.Join(served, ", "))
	}

	return longhorn.Unreadable(cause)
}

// confirmAbsence reports Longhorn as not installed only if no PersistentVolume uses it.
func confirmAbsence(ctx context.Context, reader client.Reader) *longhorn.State {
	err := forEach(ctx, reader, corev1.SchemeGroupVersion.WithKind("PersistentVolume"), func(volume *unstructured.Unstructured) error {
		if driver, _, _ := unstructured.NestedString(volume.Object, "spec", "csi", "driver"); driver == CSIDriver {
			return fmt.Errorf("PersistentVolume %s uses %s, but Longhorn's CRDs or nodes are missing", volume.GetName(), CSIDriver)
		}

		return nil
	})
	if err != nil && !meta.IsNoMatchError(err) {
		return longhorn.Unreadable(err)
	}

	return longhorn.NotInstalled()
}

// forEach lists objects one page at a time, so that they are never all in memory.
func forEach(ctx context.Context, reader client.Reader, gvk schema.GroupVersionKind, visit func(*unstructured.Unstructured) error) error {
	for page, err := range bounded.Pages(ctx, bounded.From(reader, newList(gvk), ""), metav1.ListOptions{}) {
		if err != nil {
			return fmt.Errorf("list %s: %w", gvk.GroupKind(), err)
		}

		for i := range page.Items {
			if err := visit(&page.Items[i]); err != nil {
				return err
			}
		}
	}

	return nil
}
