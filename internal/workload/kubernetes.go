// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes"
	"k8s.io/kubectl/pkg/util/podutils"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// StaticPodProblem reports how a component's mirror pod on a node differs from a ready one with the config version and image.
func StaticPodProblem(ctx context.Context, reader client.Reader, node, component, configVersion, image string) (string, error) {
	pod := &corev1.Pod{}

	switch err := reader.Get(ctx, client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: component + "-" + node}, pod); {
	case apierrors.IsNotFound(err):
		return component + " has no pod", nil
	case err != nil:
		return "", err
	case pod.Annotations[constants.AnnotationStaticPodConfigVersion] != configVersion:
		return fmt.Sprintf("%s runs config version %q instead of %q", component, pod.Annotations[constants.AnnotationStaticPodConfigVersion], configVersion), nil
	case !slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Image == image }):
		return component + " does not run " + image, nil
	case !podutils.IsPodReady(pod):
		return component + " is not ready", nil
	default:
		return "", nil
	}
}

// ApplyManifests applies objects of Talos' manifests as Talos' own field manager. It deletes nothing, and skips objects that Helm has
// adopted.
func ApplyManifests(ctx context.Context, c client.Client, objects []map[string]any) error {
	for _, fields := range objects {
		object, existing := &unstructured.Unstructured{Object: fields}, &unstructured.Unstructured{}
		existing.SetGroupVersionKind(object.GroupVersionKind())

		err := client.IgnoreNotFound(c.Get(ctx, client.ObjectKeyFromObject(object), existing))
		if err == nil && existing.GetLabels()["app.kubernetes.io/managed-by"] != "Helm" {
			keepInventory(object, existing)
			err = c.Apply(ctx, client.ApplyConfigurationFromUnstructured(object), client.FieldOwner(constants.KubernetesFieldManagerName), client.ForceOwnership)
		}

		if err != nil {
			return fmt.Errorf("failed to apply %s %s from Talos' manifests: %w", object.GetKind(), object.GetName(), err)
		}
	}

	return nil
}

// keepInventory keeps the annotation by which talosctl recognizes its objects.
func keepInventory(object, existing *unstructured.Unstructured) {
	const inventory = "config.k8s.io/owning-inventory"

	if value, ok := existing.GetAnnotations()[inventory]; ok {
		meta := metav1.ObjectMeta{Annotations: object.GetAnnotations()}
		metav1.SetMetaDataAnnotation(&meta, inventory, value)
		object.SetAnnotations(meta.Annotations)
	}
}

// RemovedAPIs returns the APIs that a release such as "1.36" removes and that clients have requested since the API server started.
func RemovedAPIs(ctx context.Context, c kubernetes.Interface, release string) ([]string, error) {
	text, err := c.Discovery().RESTClient().Get().AbsPath("/metrics").DoRaw(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the API server's metrics: %w", err)
	}

	parser := expfmt.NewTextParser(model.UTF8Validation)

	families, err := parser.TextToMetricFamilies(bytes.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("parse the API server's metrics: %w", err)
	}

	var apis []string

	for _, metric := range families["apiserver_requested_deprecated_apis"].GetMetric() {
		labels := map[string]string{}
		for _, label := range metric.GetLabel() {
			labels[label.GetName()] = label.GetValue()
		}

		if labels["removed_release"] == release {
			apis = append(apis, path.Join(labels["group"], labels["version"], labels["resource"]))
		}
	}

	slices.Sort(apis)

	return slices.Compact(apis), nil
}
