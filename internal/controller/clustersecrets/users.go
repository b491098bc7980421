// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// bundleUser returns the kind and name of an object that uses the cluster's secrets, always the same one, or "". That
// is a Machine or MachinePool with bootstrap data or a Node, or else a TalosConfig whose data Secret exists.
func (k *Keeper) bundleUser(ctx context.Context, cluster *clusterv1.Cluster) (string, error) {
	namespace := client.InNamespace(cluster.Namespace)
	machines := &clusterv1.MachineList{}
	pools := &clusterv1.MachinePoolList{}

	// The lists are read-only and may be large, so skip the deep copy.
	if err := k.client.List(ctx, machines, namespace, client.UnsafeDisableDeepCopy); err != nil {
		return "", fmt.Errorf("list Machines: %w", err)
	}

	if err := k.client.List(ctx, pools, namespace, client.UnsafeDisableDeepCopy); err != nil {
		return "", fmt.Errorf("list MachinePools: %w", err)
	}

	if bundleUser := firstUser(cluster.Name, machines.Items, pools.Items); bundleUser != "" {
		return bundleUser, nil
	}

	return k.dataSecretUser(ctx, cluster)
}

// dataSecretUser names a TalosConfig of the cluster whose data Secret exists. It ignores status, which can be lost.
func (k *Keeper) dataSecretUser(ctx context.Context, cluster *clusterv1.Cluster) (string, error) {
	list := &corev1.SecretList{}

	err := k.client.List(ctx, list, client.InNamespace(cluster.Namespace),
		client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}, client.UnsafeDisableDeepCopy)
	if err != nil {
		return "", fmt.Errorf("list Secrets: %w", err)
	}

	return firstExistingOwner(list, func(owner metav1.OwnerReference) (bool, error) {
		config, err := objects.Find[bootstrapv1.TalosConfig](ctx, k.client, cluster.Namespace, owner.Name)

		return config != nil && config.UID == owner.UID, err
	})
}

// liveDataSecretUser is dataSecretUser without the caches, which may lack a Secret just rendered from a since-deleted
// bundle. It reads only metadata.
func (k *Keeper) liveDataSecretUser(ctx context.Context, cluster *clusterv1.Cluster) (string, error) {
	list := metadataList(corev1.SchemeGroupVersion.WithKind(machineconfig.KindSecret))
	if err := k.live.List(ctx, list, client.InNamespace(cluster.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}); err != nil {
		return "", &secrets.ReadError{Object: "Secrets", Err: err}
	}

	// The manager has no RBAC permission to get a single TalosConfig.
	configs := sync.OnceValues(func() (sets.Set[types.UID], error) {
		list := metadataList(bootstrapv1.GroupVersion.WithKind(machineconfig.KindTalosConfig))
		if err := k.live.List(ctx, list, client.InNamespace(cluster.Namespace)); err != nil {
			return nil, &secrets.ReadError{Object: "TalosConfigs", Err: err}
		}

		return sets.New(xslices.Map(list.Items, func(config metav1.PartialObjectMetadata) types.UID { return config.UID })...), nil
	})

	return firstExistingOwner(list, func(owner metav1.OwnerReference) (bool, error) {
		found, err := configs()

		return found.Has(owner.UID), err
	})
}

func metadataList(kind schema.GroupVersionKind) *metav1.PartialObjectMetadataList {
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))

	return list
}

// firstExistingOwner names the alphabetically first existing TalosConfig that controls a Secret in list. Secrets of
// deleted TalosConfigs await garbage collection and belong to no machine.
func firstExistingOwner(list client.ObjectList, exists func(metav1.OwnerReference) (bool, error)) (string, error) {
	first := ""

	err := meta.EachListItem(list, func(item runtime.Object) error {
		secret, err := meta.Accessor(item)
		if err != nil {
			return fmt.Errorf("list Secrets: %w", err)
		}

		controller := metav1.GetControllerOf(secret)
		if controller == nil || !IsTalosConfig(*controller) || (first != "" && controller.Name >= first) {
			return nil
		}

		ok, err := exists(*controller)
		if err != nil {
			return fmt.Errorf("TalosConfig %s: %w", controller.Name, err)
		}

		if ok {
			first = controller.Name
		}

		return nil
	})
	if first == "" || err != nil {
		return "", err
	}

	return "TalosConfig " + first, nil
}

// IsTalosConfig reports whether ref is an Ichor TalosConfig. Other providers use the same kind name.
func IsTalosConfig(ref metav1.OwnerReference) bool {
	group, _, _ := strings.Cut(ref.APIVersion, "/")

	return group == bootstrapv1.GroupVersion.Group && ref.Kind == machineconfig.KindTalosConfig
}

func firstUser(cluster string, machines []clusterv1.Machine, pools []clusterv1.MachinePool) string {
	var users []string

	for i := range machines {
		if machine := &machines[i]; machine.Spec.ClusterName == cluster && usesSecrets(machine) {
			users = append(users, "Machine "+machine.Name)
		}
	}

	for i := range pools {
		if pool := &pools[i]; pool.Spec.ClusterName == cluster && usesSecrets(pool) {
			users = append(users, "MachinePool "+pool.Name)
		}
	}

	if len(users) == 0 {
		return ""
	}

	return slices.Min(users)
}

// ClusterOfBundleUser returns the cluster name of a Machine, MachinePool, TalosConfig or data Secret, or else "".
func ClusterOfBundleUser(object client.Object) string {
	switch object := object.(type) {
	case *clusterv1.Machine:
		return object.Spec.ClusterName
	case *clusterv1.MachinePool:
		return object.Spec.ClusterName
	case *bootstrapv1.TalosConfig:
		return object.Labels[clusterv1.ClusterNameLabel]
	case *corev1.Secret:
		if controller := metav1.GetControllerOf(object); controller != nil && IsTalosConfig(*controller) {
			return object.Labels[clusterv1.ClusterNameLabel]
		}
	}

	return ""
}

// BundleUserChanged accepts events in which an object starts or stops using its cluster's secrets. That decides whether
// a lost bundle may be regenerated and an earlier Cluster's Secrets adopted. For TalosConfigs and data Secrets, these
// are creation and deletion.
func BundleUserChanged() predicate.Predicate {
	return predicate.Funcs{
		CreateFunc: func(e event.CreateEvent) bool { return usesSecrets(e.Object) },
		UpdateFunc: func(e event.UpdateEvent) bool { return usesSecrets(e.ObjectOld) != usesSecrets(e.ObjectNew) },
		DeleteFunc: func(e event.DeleteEvent) bool { return usesSecrets(e.Object) },
	}
}

func usesSecrets(object client.Object) bool {
	switch object := object.(type) {
	case *clusterv1.Machine:
		return object.Spec.Bootstrap.DataSecretName != nil || object.Status.NodeRef.IsDefined()
	case *clusterv1.MachinePool:
		return object.Spec.Template.Spec.Bootstrap.DataSecretName != nil || len(object.Status.NodeRefs) > 0
	}

	return ClusterOfBundleUser(object) != ""
}
