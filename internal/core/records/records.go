// SPDX-License-Identifier: Apache-2.0

// Package records keeps what Ichor has recorded on an object when a user replaces that with its manifest. It is pure.
package records

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// requests are the keys that only users write, so a manifest without one withdraws it. Ichor's other keys are records.
var requests = []string{
	bootstrapv1.AcceptDataLossAnnotation, bootstrapv1.AcknowledgeStrictLocalAnnotation, bootstrapv1.AllowAnnotation,
	controlplanev1.AbortOperationAnnotation, controlplanev1.DropExtensionAnnotation, controlplanev1.InPlaceUpdatesLabel,
	controlplanev1.InsistAnnotation, controlplanev1.LockLabel, controlplanev1.OverwriteDisksAnnotation, controlplanev1.RebootAnnotation,
	controlplanev1.RotateKubernetesCAAnnotation, controlplanev1.RotateTalosCAAnnotation,
	controlplanev1.TakeOverAnnotation, controlplanev1.AcceptDisksAnnotation, controlplanev1.EraseVolumesAnnotation,
	controlplanev1.EraseFormerMembersAnnotation, bootstrapv1.AcceptAnnotation, controlplanev1.FollowersAnnotation,
}

// IsRecord reports whether an annotation, a label or a finalizer holds Ichor's state.
func IsRecord(key string) bool {
	domain, name, _ := strings.Cut(key, "/")
	isHook := strings.HasSuffix(domain, ".hook.machine.cluster.x-k8s.io") && strings.HasPrefix(name, "ichor-")
	isRequest := slices.Contains(requests, key) || strings.HasPrefix(key, bootstrapv1.ValueAnnotationPrefix)

	return isHook || (strings.HasSuffix(domain, "ichor.maesh.dev") && !isRequest)
}

// Keep copies Ichor's state from a stored object to its replacement, except where the replacement sets its own.
func Keep(stored, replacement *unstructured.Unstructured) {
	annotations := stored.GetAnnotations()
	_, operationRuns := annotations[controlplanev1.OperationAnnotation]

	replacement.SetAnnotations(merge(annotations, replacement.GetAnnotations(), func(key string) bool {
		return IsRecord(key) || (operationRuns && key == clusterv1.MachineSkipRemediationAnnotation)
	}))

	// The managers find a Cluster's objects by this label, and by their owners.
	replacement.SetLabels(merge(stored.GetLabels(), replacement.GetLabels(), func(key string) bool {
		return IsRecord(key) || key == clusterv1.ClusterNameLabel
	}))

	if len(replacement.GetOwnerReferences()) == 0 {
		replacement.SetOwnerReferences(stored.GetOwnerReferences())
	}

	keepFinalizers(stored, replacement)
	keepAssignedFields(stored, replacement)
}

// merge returns given, plus the entries of stored that keeps selects and that given does not set.
func merge(stored, given map[string]string, keeps func(key string) bool) map[string]string {
	merged := maps.Clone(stored)
	maps.DeleteFunc(merged, func(key, _ string) bool { return !keeps(key) })

	if len(merged) == 0 {
		return given
	}

	maps.Copy(merged, given)

	return merged
}

// keepFinalizers keeps Ichor's and Cluster API's finalizers. Without the latter, a Machine's hooks would be skipped.
func keepFinalizers(stored, replacement *unstructured.Unstructured) {
	for _, finalizer := range stored.GetFinalizers() {
		needed := IsRecord(finalizer) || finalizer == clusterv1.MachineFinalizer || finalizer == clusterv1.ClusterFinalizer

		if given := replacement.GetFinalizers(); needed && !slices.Contains(given, finalizer) {
			replacement.SetFinalizers(append(given, finalizer))
		}
	}
}

// assignedFields returns the fields of an object's spec that a controller has set, and that Ichor depends on.
func assignedFields(stored *unstructured.Unstructured) []string {
	switch stored.GetKind() {
	case "Machine":
		return []string{"spec.providerID", "spec.bootstrap.dataSecretName"}
	case "TalosHostMachine":
		return []string{"spec.providerID"}
	case clusterv1.ClusterKind:
		fields := []string{"spec.controlPlaneEndpoint", "spec.infrastructureRef", "spec.controlPlaneRef"}
		if _, heldElsewhere := stored.GetAnnotations()[controlplanev1.HeldElsewhereAnnotation]; heldElsewhere {
			fields = append(fields, "spec.paused")
		}

		return fields
	default:
		return nil
	}
}

func keepAssignedFields(stored, replacement *unstructured.Unstructured) {
	for _, field := range assignedFields(stored) {
		path := strings.Split(field, ".")
		value, assigned, _ := unstructured.NestedFieldNoCopy(stored.Object, path...)
		_, given, _ := unstructured.NestedFieldNoCopy(replacement.Object, path...)

		if assigned && !given {
			_ = unstructured.SetNestedField(replacement.Object, value, path...) // The schema rejects a parent that is no object.
		}
	}
}
