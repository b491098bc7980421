// SPDX-License-Identifier: Apache-2.0

package oldproviders

import (
	"context"
	"errors"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/framework/talosctl"
)

// The kinds of Sidero Labs' Talos providers.
var (
	ControlPlane = schema.GroupVersionKind{Group: "controlplane.cluster.x-k8s.io", Version: "v1alpha3", Kind: "TalosControlPlane"}
	Config       = schema.GroupVersionKind{Group: "bootstrap.cluster.x-k8s.io", Version: "v1alpha3", Kind: "TalosConfig"}
	Template     = Config.GroupVersion().WithKind("TalosConfigTemplate")
)

// CRDs returns the providers' CRDs without a schema, for Cluster API's contract v1beta1.
func CRDs() []*apiextensionsv1.CustomResourceDefinition {
	var crds []*apiextensionsv1.CustomResourceDefinition

	for _, kind := range []schema.GroupVersionKind{ControlPlane, Config, Template} {
		plural := strings.ToLower(kind.Kind) + "s"

		crds = append(crds, &apiextensionsv1.CustomResourceDefinition{
			ObjectMeta: metav1.ObjectMeta{Name: plural + "." + kind.Group, Labels: map[string]string{"cluster.x-k8s.io/v1beta1": kind.Version}},
			Spec: apiextensionsv1.CustomResourceDefinitionSpec{
				Group: kind.Group, Scope: apiextensionsv1.NamespaceScoped, Names: apiextensionsv1.CustomResourceDefinitionNames{Kind: kind.Kind, Plural: plural},
				Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{
					Name: kind.Version, Served: true, Storage: true,
					Schema:       &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &apiextensionsv1.JSONSchemaProps{Type: "object", XPreserveUnknownFields: new(true)}},
					Subresources: &apiextensionsv1.CustomResourceSubresources{Status: &apiextensionsv1.CustomResourceSubresourceStatus{}},
				}},
			},
		})
	}

	return crds
}

// Object returns an empty object of one of the providers' kinds.
func Object(kind schema.GroupVersionKind, name string, spec map[string]any) *unstructured.Unstructured {
	object := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
	object.SetGroupVersionKind(kind)
	object.SetName(name)

	return object
}

// Providers simulates both of Sidero Labs' providers for one Cluster.
type Providers struct {
	Client  client.Client
	Cluster client.ObjectKey

	// Generator holds the cluster's secrets. Run sets its endpoint.
	Generator *talosctl.Cluster

	// Report receives the errors of each pass. Most are conflicts that the next pass resolves.
	Report func(error)
}

// Run reconciles until the context ends.
func (p *Providers) Run(ctx context.Context) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		cluster := &clusterv1.Cluster{}

		err := p.Client.Get(ctx, p.Cluster, cluster)
		if err == nil && cluster.Spec.ControlPlaneEndpoint.IsValid() {
			p.Generator.Endpoint = "https://" + cluster.Spec.ControlPlaneEndpoint.String()
			err = errors.Join(p.each(ctx, cluster, ControlPlane, p.reconcileControlPlane), p.each(ctx, cluster, Config, p.reconcileConfig))
		}

		if err != nil && ctx.Err() == nil {
			p.Report(err)
		}
	}, 200*time.Millisecond)
}

type reconciler func(context.Context, *clusterv1.Cluster, *unstructured.Unstructured) error

// each reconciles the objects of a kind that have an owner and are not paused.
func (p *Providers) each(ctx context.Context, cluster *clusterv1.Cluster, kind schema.GroupVersionKind, reconcile reconciler) error {
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))

	errs := []error{p.Client.List(ctx, list, client.InNamespace(cluster.Namespace))}

	for i := range list.Items {
		if object := &list.Items[i]; len(object.GetOwnerReferences()) > 0 && !annotations.IsPaused(cluster, object) {
			errs = append(errs, reconcile(ctx, cluster, object))
		}
	}

	return errors.Join(errs...)
}

func (p *Providers) createSecret(ctx context.Context, name string, owner *metav1.OwnerReference, data map[string][]byte) error {
	return client.IgnoreAlreadyExists(p.Client.Create(ctx, &corev1.Secret{Data: data, ObjectMeta: metav1.ObjectMeta{
		Namespace: p.Cluster.Namespace, Name: name, Labels: map[string]string{clusterv1.ClusterNameLabel: p.Cluster.Name},
		OwnerReferences: []metav1.OwnerReference{*owner},
	}}))
}

func (p *Providers) setStatus(ctx context.Context, object *unstructured.Unstructured, status map[string]any) error {
	before := object.DeepCopy()
	object.Object["status"] = status

	return p.Client.Status().Patch(ctx, object, client.MergeFrom(before))
}
