// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// One field manager owns the fields set at creation. The other owns the labels and annotations that follow the template.
const (
	fieldManager         = "ichor-controlplane"
	metadataFieldManager = "ichor-controlplane-metadata"
)

// propagate updates labels, annotations, timeouts, taints and readiness gates without a rollout.
func (r maintainer) propagate(ctx context.Context, seen *observation) error {
	var errs []error

	for i, m := range seen.machines {
		switch out := &seen.snapshot.Machines[i]; {
		case !out.Ours:
		case out.Deletion != nil:
			errs = append(errs, r.propagateToDeleted(ctx, seen, m))
		default:
			errs = append(errs, r.propagateTo(ctx, seen, m))
		}
	}

	return errors.Join(errs...)
}

// propagateTo applies the template's in-place fields to a Machine, its TalosConfig and its infrastructure machine.
func (r maintainer) propagateTo(ctx context.Context, seen *observation, m *machine) error {
	desired := machineFor(seen.controlPlane, seen.clusterName, m.stored)
	if record, ok := controlplane.MatchedTemplate(seen.controlPlane.Spec.MachineTemplate.Spec.InfrastructureRef, seen.storedOf(m)); ok {
		desired.Annotations[controlplanev1.InfrastructureTemplateAnnotation] = record.String()
	}

	wanted, err := toUnstructured(r.client.Scheme(), desired)
	if err != nil {
		return err
	}

	// The apply includes the owner reference, which must not be restored after --cascade=orphan.
	after, err := r.applyOnce(ctx, seen, m, fieldManager, wanted, m.stored.ResourceVersion, stateOf(m.stored, wanted, m.stored.Spec))
	if err != nil {
		return fmt.Errorf("machine %s: %w", m.stored.Name, err)
	}

	if after != nil {
		machine := &clusterv1.Machine{}
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(after.Object, machine); err != nil {
			return err
		}

		seen.plane.remember(m, wanted, stateOf(machine, wanted, machine.Spec))
		r.deferrer.DeferNextReconcileUntilCacheUpToDate(seen.controlPlane, machineGVK, after.GetResourceVersion())
		m.object.ObjectMeta = *machine.ObjectMeta.DeepCopy()
		m.stored.ObjectMeta = *machine.ObjectMeta.DeepCopy()
		m.object.Spec = *machine.Spec.DeepCopy()
		m.stored.Spec = *machine.Spec.DeepCopy()
	}

	if m.config != nil {
		if err := r.propagateMetadata(ctx, seen, m, m.config, bootstrapv1.GroupVersion.String(), talosConfigKind); err != nil {
			return err
		}
	}

	if m.infrastructure != nil {
		kind := m.infrastructure.GroupVersionKind()

		return r.propagateMetadata(ctx, seen, m, m.infrastructure, kind.GroupVersion().String(), kind.Kind)
	}

	return nil
}

// propagateToDeleted updates the fields that affect a Machine's ongoing deletion.
func (r maintainer) propagateToDeleted(ctx context.Context, seen *observation, m *machine) error {
	template := &seen.controlPlane.Spec.MachineTemplate.Spec

	wanted := m.stored.DeepCopy()
	wanted.Spec.Deletion = deletionFor(template.Deletion)
	wanted.Spec.Taints = template.Taints

	// Cluster API defaults this field, so clearing it would loop.
	if wanted.Spec.Deletion.NodeDeletionTimeoutSeconds == nil {
		wanted.Spec.Deletion.NodeDeletionTimeoutSeconds = m.stored.Spec.Deletion.NodeDeletionTimeoutSeconds
	}

	if equality.Semantic.DeepEqual(wanted.Spec, m.stored.Spec) {
		return nil
	}

	if err := r.client.Patch(ctx, wanted, client.MergeFrom(m.stored)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("machine %s: %w", wanted.Name, err)
	}

	return nil
}

// propagateMetadata applies the template's labels and annotations to an object.
func (r maintainer) propagateMetadata(ctx context.Context, seen *observation, m *machine, object metav1.Object, apiVersion, kind string) error {
	wanted := seen.templateMetadata(object, apiVersion, kind)

	after, err := r.applyOnce(ctx, seen, m, metadataFieldManager, wanted, "", stateOf(object, wanted, nil))
	if err != nil {
		return fmt.Errorf("%s %s: %w", kind, object.GetName(), err)
	}

	if after != nil {
		seen.plane.remember(m, wanted, stateOf(after, wanted, nil))
	}

	return nil
}

// templateMetadata returns the apply configuration that gives an object the template's labels and annotations.
func (o *observation) templateMetadata(object metav1.Object, apiVersion, kind string) *unstructured.Unstructured {
	metadata := &unstructured.Unstructured{}
	metadata.SetAPIVersion(apiVersion)
	metadata.SetKind(kind)
	metadata.SetNamespace(object.GetNamespace())
	metadata.SetName(object.GetName())
	// Do not recreate an object that was just deleted.
	metadata.SetUID(object.GetUID())
	metadata.SetLabels(labelsFor(o.controlPlane, o.clusterName))
	metadata.SetAnnotations(annotationsFor(o.controlPlane))

	return metadata
}

// applyOnce applies wanted and returns the result. It returns nil if the object is gone, or if wanted was already
// applied and state (see stateOf) is unchanged. A non-empty version acts as an optimistic lock.
func (r maintainer) applyOnce(
	ctx context.Context, seen *observation, m *machine, manager string, wanted *unstructured.Unstructured, version, state string,
) (*unstructured.Unstructured, error) {
	if seen.plane.historyOf(m).applied[wanted.GroupVersionKind().GroupKind()] == digest(wanted.Object)+state {
		return nil, nil
	}

	after := wanted.DeepCopy()
	after.SetResourceVersion(version)

	if err := apply(ctx, r.client, manager, after); err != nil {
		return nil, client.IgnoreNotFound(err)
	}

	return after, nil
}

func apply(ctx context.Context, c client.Writer, manager string, object *unstructured.Unstructured) error {
	return c.Apply(ctx, client.ApplyConfigurationFromUnstructured(object), client.ForceOwnership, client.FieldOwner(manager))
}

// applyNew creates an object and transfers the control plane's labels and annotations to the metadata field manager.
// Those from the infrastructure template are not transferred.
func (r creator) applyNew(ctx context.Context, seen *observation, object *unstructured.Unstructured) error {
	rest := object.DeepCopy()

	if err := apply(ctx, r.client, fieldManager, object); err != nil {
		return fmt.Errorf("%s: %w", object.GetKind(), err)
	}

	rest.SetUID(object.GetUID())
	rest.SetLabels(without(rest.GetLabels(), labelsFor(seen.controlPlane, seen.clusterName)))
	rest.SetAnnotations(without(rest.GetAnnotations(), annotationsFor(seen.controlPlane)))

	// Infrastructure providers also write to new objects.
	if err := retry.RetryOnConflict(takeoverBackoff, func() error { return r.takeOver(ctx, seen, object, rest) }); err != nil {
		return fmt.Errorf("%s: %w", object.GetKind(), err)
	}

	return nil
}

var takeoverBackoff = wait.Backoff{Steps: 10, Duration: 10 * time.Millisecond, Factor: 1.5, Jitter: 0.1}

// takeOver applies the template's metadata as metadataFieldManager, and then the rest as fieldManager, which so gives
// up that metadata. It fails rather than restore an owner reference that was removed meanwhile.
func (r creator) takeOver(ctx context.Context, seen *observation, object, rest *unstructured.Unstructured) error {
	metadata := seen.templateMetadata(object, object.GetAPIVersion(), object.GetKind())

	if err := apply(ctx, r.client, metadataFieldManager, metadata); err != nil {
		return err
	}

	if !ownedBy(metadata, seen.controlPlane) {
		return errors.New("the control plane no longer owns it")
	}

	applied := rest.DeepCopy()
	applied.SetResourceVersion(metadata.GetResourceVersion())

	return apply(ctx, r.client, fieldManager, applied)
}

// ownedBy reports whether the control plane is among the owners of an object, whether or not it controls it.
func ownedBy(object metav1.Object, tcp *controlplanev1.TalosControlPlane) bool {
	return slices.ContainsFunc(object.GetOwnerReferences(), func(ref metav1.OwnerReference) bool { return ref.UID == tcp.UID })
}

func without(all, some map[string]string) map[string]string {
	out := labels.Merge(all, nil)
	for key := range some {
		delete(out, key)
	}

	return out
}

// toUnstructured converts an object for apply, omitting unset fields.
func toUnstructured(scheme *runtime.Scheme, object client.Object) (*unstructured.Unstructured, error) {
	out := &unstructured.Unstructured{}
	if err := scheme.Convert(object, out, nil); err != nil {
		return nil, fmt.Errorf("%T: %w", object, err)
	}

	unstructured.RemoveNestedField(out.Object, "status")
	unstructured.RemoveNestedField(out.Object, "metadata", "creationTimestamp")

	return out, nil
}

// stateOf digests the fields that others may change and an apply of wanted would restore. It ignores other labels and
// annotations, such as the record of a node operation, which changes with every step.
func stateOf(object, wanted metav1.Object, spec any) string {
	return digest(map[string]any{
		"labels":      only(object.GetLabels(), wanted.GetLabels()),
		"annotations": only(object.GetAnnotations(), wanted.GetAnnotations()),
		"owners":      object.GetOwnerReferences(),
		"spec":        spec,
	})
}

// only returns the entries of all whose keys are in some.
func only(all, some map[string]string) map[string]string { return without(all, without(all, some)) }

func digest(v any) string {
	content, err := json.Marshal(v)
	if err != nil {
		return "" // API objects always encode as JSON
	}

	return string(nodeops.Hash(content))
}
