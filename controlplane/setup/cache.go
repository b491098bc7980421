// SPDX-License-Identifier: Apache-2.0

package setup

import (
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	capisecret "sigs.k8s.io/cluster-api/util/secret"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/controller/launch"
)

// cached returns the per-kind cache options. Only cluster-level Secrets, such as the kubeconfig, keep their values.
func cached() map[client.Object]cache.ByObject {
	definition := &metav1.PartialObjectMetadata{}
	definition.SetGroupVersionKind(apiextensionsv1.SchemeGroupVersion.WithKind("CustomResourceDefinition"))

	return map[client.Object]cache.ByObject{
		&corev1.Secret{}:    launch.Secrets(isOfCluster),
		&corev1.ConfigMap{}: {Label: labels.SelectorFromSet(labels.Set{disruption.Label: ""})},
		// Machines are indexed before the cache starts, so their CRD must be served by then.
		&clusterv1.Machine{}: {},
		// CRDs are cluster-scoped, so the namespace selector must not apply.
		definition: {Field: fields.Everything()},
	}
}

// isOfCluster reports whether name is that of a cluster-level Secret, such as a bundle, CA or kubeconfig.
func isOfCluster(name string) bool {
	return launch.IsClusterSecret(name) || capisecret.HasPurposeSuffix(name)
}

// workloadCache returns the cache options for workload clusters, which trim Nodes and managed fields.
func workloadCache() clustercache.CacheOptions {
	return clustercache.CacheOptions{
		DefaultTransform: cache.TransformStripManagedFields(),
		ByObject:         map[client.Object]cache.ByObject{&corev1.Node{}: {Transform: stripNode}},
	}
}

// stripNode leaves out the images of a Node and its volumes, which make up most of it.
func stripNode(in any) (any, error) {
	node, ok := in.(*corev1.Node)
	if !ok {
		return in, nil
	}

	node.ManagedFields = nil
	node.Status.Images = nil
	node.Status.VolumesAttached = nil
	node.Status.VolumesInUse = nil

	return node, nil
}

// hasTalosControlPlane selects the Clusters that the ClusterCache connects to.
func hasTalosControlPlane(cluster *clusterv1.Cluster) bool {
	ref := cluster.Spec.ControlPlaneRef

	return ref.APIGroup == controlplanev1.GroupVersion.Group && ref.Kind == "TalosControlPlane"
}
