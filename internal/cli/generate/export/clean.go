// SPDX-License-Identifier: Apache-2.0

package export

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// lastingChoices are Ichor's annotations that a user sets for good. All others are records or one-time requests.
var lastingChoices = []string{bootstrapv1.AllowAnnotation, bootstrapv1.AcceptAnnotation, controlplanev1.NodeOperationsAnnotation}

// bookkeeping are the annotations that kubectl and Cluster API write.
var bookkeeping = []string{
	corev1.LastAppliedConfigAnnotation, clusterv1.RevisionAnnotation, clusterv1.TemplateClonedFromNameAnnotation, clusterv1.TemplateClonedFromGroupKindAnnotation,
}

// clean returns a copy of an object with only what a user writes.
func clean(object *unstructured.Unstructured) *unstructured.Unstructured {
	out := object.DeepCopy()
	delete(out.Object, "status")
	delete(out.Object, "metadata")
	unstructured.RemoveNestedField(out.Object, "spec", "providerID")

	// A dataSecretName that equals the config's name is set again by the bootstrap provider. Adopted Machines keep theirs.
	config, _, _ := unstructured.NestedString(out.Object, "spec", "bootstrap", "configRef", "name")
	if data, _, _ := unstructured.NestedString(out.Object, "spec", "bootstrap", "dataSecretName"); data == config {
		unstructured.RemoveNestedField(out.Object, "spec", "bootstrap", "dataSecretName")
	}

	annotations := object.GetAnnotations()
	maps.DeleteFunc(annotations, func(key, _ string) bool {
		ofIchor := strings.Contains(key, ".ichor.maesh.dev/") || strings.Contains(key, ".hook.machine.cluster.x-k8s.io/ichor-")
		byUser := slices.Contains(lastingChoices, key) || strings.HasPrefix(key, bootstrapv1.ValueAnnotationPrefix)

		return slices.Contains(bookkeeping, key) || (ofIchor && !byUser)
	})

	out.SetName(object.GetName())
	out.SetNamespace(object.GetNamespace())
	out.SetLabels(object.GetLabels())

	if len(annotations) > 0 {
		out.SetAnnotations(annotations)
	}

	return out
}
