// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
)

// liveKinds are the kinds that machine configs are rendered from.
var liveKinds = []struct {
	version schema.GroupVersion
	kinds   []string
}{
	{clusterv1.GroupVersion, []string{"Cluster", "Machine", "MachinePool", "MachineSet", "MachineDeployment"}},
	{bootstrapv1.GroupVersion, []string{"TalosConfig", "TalosConfigTemplate", "TalosClusterConfig", "TalosConfigPatch", "TalosStorage"}},
	{controlplanev1.GroupVersion, []string{"TalosControlPlane", "TalosControlPlaneTemplate"}},
	{infrastructurev1.GroupVersion, []string{"TalosHost", "TalosHostMachineTemplate"}},
	{corev1.SchemeGroupVersion, []string{"Secret", "ConfigMap"}},
}

// LoadLive reads a management cluster's namespace. If it may not list Secrets, it calls note and treats them as absent.
func LoadLive(ctx context.Context, c client.Reader, namespace string, note func(message string)) (*Set, error) {
	set := &Set{Live: true, generations: map[Ref]int64{}}

	for _, group := range liveKinds {
		for _, kind := range group.kinds {
			list := &unstructured.UnstructuredList{}
			list.SetGroupVersionKind(group.version.WithKind(kind + "List"))

			switch err := c.List(ctx, list, client.InNamespace(namespace)); {
			case meta.IsNoMatchError(err) && group.version == controlplanev1.GroupVersion:
				// The control-plane provider is optional.
			case (meta.IsNoMatchError(err) || apierrors.IsForbidden(err)) && group.version == infrastructurev1.GroupVersion:
				// So is the infrastructure provider. Existing Machines name their hosts in a label.
			case apierrors.IsForbidden(err) && kind == "Secret":
				note("no permission to list Secrets in namespace " + namespace + ": continuing without them")
			case err != nil:
				return nil, unreadable("list %ss in namespace %s: %w; check that the kubeconfig is for the management cluster, or use -f", kind, namespace, err)
			}

			for i := range list.Items {
				set.addLive(&list.Items[i])
			}
		}
	}

	return set, nil
}

// FromObjects returns a Set of objects that an API server has accepted. Unlike that of LoadLive, it is not Live.
func FromObjects(items []*unstructured.Unstructured) *Set {
	set := &Set{objects: map[Ref]*Object{}, generations: map[Ref]int64{}}

	for _, item := range items {
		object := objectOf(item)

		if _, relevant := kindOf(object.GVK); relevant {
			set.objects[object.Ref] = object
			set.generations[object.Ref] = item.GetGeneration()
			set.decode(object, false)
		}
	}

	return set
}

// addLive adds an object from the API server without admission checks, which a stored object has passed.
func (s *Set) addLive(item *unstructured.Unstructured) {
	// Skip an owned MachineSet, which its MachineDeployment represents, and a deleted Machine. Neither gets a new
	// config, and the objects that they refer to may be gone.
	if (item.GetKind() == "MachineSet" && metav1.GetControllerOf(item) != nil) || (item.GetKind() == "Machine" && item.GetDeletionTimestamp() != nil) {
		return
	}

	object := objectOf(item)
	s.generations[object.Ref] = item.GetGeneration()
	s.decode(object, false)
}

func objectOf(item *unstructured.Unstructured) *Object {
	return &Object{Ref: RefTo(item.GetKind(), item), GVK: item.GroupVersionKind(), content: item.Object}
}
