// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/util/csaupgrade"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	// talosManager is the field manager of Talos and of talosctl.
	talosManager = constants.KubernetesFieldManagerName

	inventoryAnnotation = "config.k8s.io/owning-inventory"
	managedByLabel      = "app.kubernetes.io/managed-by"
)

// firstKinds are applied before all others, in this order, because other objects need them or read them when they start.
var firstKinds = []string{"Namespace", "CustomResourceDefinition", "ConfigMap", "Secret"}

// keptKinds are never pruned, because deleting them deletes data or objects that no manifest has.
var keptKinds = []string{"Namespace", "CustomResourceDefinition", "PersistentVolume", "PersistentVolumeClaim"}

// ApplyManifests applies Talos' own manifests as its field manager. It deletes nothing, and skips other tools' objects.
func ApplyManifests(ctx context.Context, c client.Client, objects []map[string]any) error {
	for _, fields := range objects {
		object := &unstructured.Unstructured{Object: fields}

		existing, err := readExisting(ctx, c, object)
		if err == nil && takenOverBy(existing, object) == "" {
			err = applyAsTalos(ctx, c, object, existing)
		}

		if err != nil {
			return fmt.Errorf("failed to apply %s %s from Talos' manifests: %w", object.GetKind(), object.GetName(), err)
		}
	}

	return nil
}

// ApplyExtraManifests is ApplyManifests for inline and extra manifests, and describes the skipped objects. It continues
// after an error, because an object may depend on a later one. The error has nothing of an object's content.
func ApplyExtraManifests(ctx context.Context, c client.Client, objects []map[string]any) (skipped []string, err error) {
	for _, object := range inApplyOrder(objects) {
		tool, applyErr := applyExtra(ctx, c, object)

		switch {
		case applyErr != nil:
			err = cmp.Or(err, fmt.Errorf("failed to apply %s %s of a manifest: %w", object.GetKind(), object.GetName(), withoutContent(applyErr)))
		case tool != "":
			skipped = append(skipped, fmt.Sprintf("%s %s (%s)", object.GetKind(), object.GetName(), tool))
		}
	}

	return skipped, err
}

func inApplyOrder(objects []map[string]any) []*unstructured.Unstructured {
	ordered := xslices.Map(objects, func(fields map[string]any) *unstructured.Unstructured {
		return &unstructured.Unstructured{Object: fields}
	})

	rank := func(object *unstructured.Unstructured) int { // Other kinds rank after firstKinds.
		return slices.Index(append(slices.Clone(firstKinds), object.GetKind()), object.GetKind())
	}
	slices.SortStableFunc(ordered, func(a, b *unstructured.Unstructured) int { return cmp.Compare(rank(a), rank(b)) })

	return ordered
}

// applyExtra applies an object of the extra manifests. If another tool manages it, it only returns that tool's name.
func applyExtra(ctx context.Context, c client.Client, object *unstructured.Unstructured) (string, error) {
	if err := normalizeNamespace(c, object); err != nil {
		return "", err
	}

	existing, err := readExisting(ctx, c, object)
	if tool := takenOverBy(existing, object); tool != "" || err != nil {
		return tool, err
	}

	// Talos 1.12 creates objects without server-side apply, and an apply removes only fields that were applied before.
	// So those fields are first marked as applied.
	upgrade, err := csaupgrade.UpgradeManagedFieldsPatch(existing, sets.New(talosManager), talosManager)
	if err == nil && upgrade != nil {
		err = c.Patch(ctx, existing, client.RawPatch(types.JSONPatchType, upgrade))
	}

	if err != nil {
		return "", err
	}

	return "", applyAsTalos(ctx, c, object, existing)
}

// normalizeNamespace sets the namespace as Talos does: "default" if it is omitted, and none for a cluster-scoped kind.
func normalizeNamespace(c client.Client, object *unstructured.Unstructured) error {
	namespaced, err := c.IsObjectNamespaced(object)

	if namespaced {
		object.SetNamespace(cmp.Or(object.GetNamespace(), metav1.NamespaceDefault))
	} else {
		object.SetNamespace("")
	}

	return err
}

// readExisting reads the cluster's version of an object, or returns an empty object if it does not exist.
func readExisting(ctx context.Context, c client.Client, object *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	existing := &unstructured.Unstructured{}
	existing.SetGroupVersionKind(object.GroupVersionKind())

	return existing, client.IgnoreNotFound(c.Get(ctx, client.ObjectKeyFromObject(object), existing))
}

// applyAsTalos applies an object as Talos' field manager, keeping the annotation by which talosctl recognizes it.
func applyAsTalos(ctx context.Context, c client.Client, object, existing *unstructured.Unstructured) error {
	if value, ok := existing.GetAnnotations()[inventoryAnnotation]; ok {
		metadata := metav1.ObjectMeta{Annotations: object.GetAnnotations()}
		metav1.SetMetaDataAnnotation(&metadata, inventoryAnnotation, value)
		object.SetAnnotations(metadata.Annotations)
	}

	return c.Apply(ctx, client.ApplyConfigurationFromUnstructured(object), client.FieldOwner(talosManager), client.ForceOwnership)
}

// takenOverBy names the tool that manages a live object in place of Talos, or returns "". inManifest is Talos' version.
func takenOverBy(object, inManifest *unstructured.Unstructured) string {
	labels := object.GetLabels()
	annotations := object.GetAnnotations()

	// A manifest from helm template has Helm's label too, so the label counts only if Talos did not set it.
	labeledByTalos := inManifest.GetLabels()[managedByLabel] != "" || hasManager(object, func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Manager == talosManager && entry.FieldsV1 != nil && bytes.Contains(entry.FieldsV1.GetRawBytes(), []byte(managedByLabel))
	})
	writtenByArgo := hasManager(object, func(entry metav1.ManagedFieldsEntry) bool { return entry.Manager == "argocd-controller" })
	inventory := cmp.Or(annotations[inventoryAnnotation], constants.KubernetesBootstrapManifestsInventoryName)

	switch {
	case annotations["meta.helm.sh/release-name"] != "", labels[managedByLabel] == "Helm" && !labeledByTalos:
		return "Helm"
	case labels["kustomize.toolkit.fluxcd.io/name"] != "", labels["helm.toolkit.fluxcd.io/name"] != "":
		return "Flux"
	case annotations["argocd.argoproj.io/tracking-id"] != "", labels["argocd.argoproj.io/instance"] != "", writtenByArgo:
		return "Argo CD"
	case inventory != constants.KubernetesBootstrapManifestsInventoryName:
		return "another inventory"
	default:
		return ""
	}
}

func hasManager(object *unstructured.Unstructured, matches func(metav1.ManagedFieldsEntry) bool) bool {
	return slices.ContainsFunc(object.GetManagedFields(), matches)
}

// ObjectRefs identifies the objects of manifests.
func ObjectRefs(objects []map[string]any) []nodeops.ObjectRef {
	return xslices.Map(objects, func(fields map[string]any) nodeops.ObjectRef {
		return refOf(&unstructured.Unstructured{Object: fields})
	})
}

// SameObject reports whether two references from manifests name one object, by any version of its API.
func SameObject(a, b nodeops.ObjectRef) bool {
	sameKind := objectOf(a).GroupVersionKind().GroupKind() == objectOf(b).GroupVersionKind().GroupKind()

	return a.Name == b.Name && sameKind && cmp.Or(a.Namespace, metav1.NamespaceDefault) == cmp.Or(b.Namespace, metav1.NamespaceDefault)
}

// PruneManifests deletes the former objects of manifests that are not among the current ones, and names them. It
// deletes only what Talos' field manager has written, and no other tool has taken over.
func PruneManifests(ctx context.Context, c client.Client, former, current []nodeops.ObjectRef) (deleted []string, _ error) {
	for _, ref := range slices.Backward(former) {
		object, err := readUnlessListed(ctx, c, ref, current)
		if err != nil {
			return deleted, err
		}

		if object == nil || slices.Contains(keptKinds, ref.Kind) || !writtenByTalos(object) || takenOverBy(object, objectOf(ref)) != "" {
			continue
		}

		if err := deleteFormer(ctx, c, object); err != nil {
			return deleted, err
		}

		deleted = append(deleted, ref.Kind+" "+ref.Name)
	}

	return deleted, nil
}

// readUnlessListed reads an object from the cluster. It returns nil if the object is among others, or does not exist.
func readUnlessListed(ctx context.Context, c client.Client, ref nodeops.ObjectRef, others []nodeops.ObjectRef) (*unstructured.Unstructured, error) {
	object := objectOf(ref)
	err := normalizeNamespace(c, object)

	// A manifest may name the same object by another API version, or with a namespace that does not count.
	listed := slices.ContainsFunc(others, func(other nodeops.ObjectRef) bool {
		if object.GetNamespace() == "" {
			other.Namespace = ref.Namespace
		}

		return SameObject(ref, other)
	})
	if meta.IsNoMatchError(err) || (err == nil && listed) {
		return nil, nil
	}

	existing, readErr := readExisting(ctx, c, object)
	if err := cmp.Or(err, readErr); err != nil {
		return nil, fmt.Errorf("failed to read %s of a manifest: %w", ref, withoutContent(err))
	}

	if existing.GetResourceVersion() == "" {
		return nil, nil
	}

	return existing, nil
}

func writtenByTalos(object *unstructured.Unstructured) bool {
	return hasManager(object, func(entry metav1.ManagedFieldsEntry) bool { return entry.Manager == talosManager })
}

func deleteFormer(ctx context.Context, c client.Client, object *unstructured.Unstructured) error {
	unchanged := client.Preconditions{ResourceVersion: new(object.GetResourceVersion())}

	if err := c.Delete(ctx, object.DeepCopy(), unchanged, client.PropagationPolicy(metav1.DeletePropagationBackground)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("failed to delete %s, which has left its manifest: %w", refOf(object), withoutContent(err))
	}

	return nil
}

func refOf(object *unstructured.Unstructured) nodeops.ObjectRef {
	return nodeops.ObjectRef{APIVersion: object.GetAPIVersion(), Kind: object.GetKind(), Namespace: object.GetNamespace(), Name: object.GetName()}
}

func objectOf(ref nodeops.ObjectRef) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	object.SetAPIVersion(ref.APIVersion)
	object.SetKind(ref.Kind)
	object.SetNamespace(ref.Namespace)
	object.SetName(ref.Name)

	return object
}

// withoutContent replaces an API error with one that names only fields, because a manifest's values may be secret.
func withoutContent(err error) error {
	if meta.IsNoMatchError(err) {
		return errors.New("the cluster does not serve its kind and API version")
	}

	status, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok || !apierrors.IsInvalid(err) || status.ErrStatus.Details == nil {
		return secrets.RedactAPIError(err)
	}

	fields := xslices.Map(status.ErrStatus.Details.Causes, func(cause metav1.StatusCause) string { return cause.Field })

	return fmt.Errorf("the API server rejects %s; if that is immutable, delete the object", cmp.Or(prose.Names(fields), "a field"))
}
