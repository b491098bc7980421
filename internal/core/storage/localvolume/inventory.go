// SPDX-License-Identifier: Apache-2.0

package localvolume

import (
	"slices"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

// volume is a PersistentVolume whose data is wanted, and may be on a node.
type volume struct {
	name, driver string
	claim        types.NamespacedName

	// retained is true if only its reclaim policy keeps the data.
	retained bool

	// affinity is nil if the placement is hidden, and hosts are the nodes that it names.
	affinity *nodeaffinity.LazyErrorNodeSelector
	hosts    []string
}

type inventory struct {
	volumes []volume
	nodes   []corev1.Node
}

func readInventory(source storage.Source, disposable []string) (found inventory, err error) {
	local, err := source.Volumes(func(pv *corev1.PersistentVolume) bool {
		return placementOf(&pv.Spec) != elsewhere && !slices.Contains(disposable, pv.Spec.StorageClassName)
	})
	if err != nil || len(local) == 0 {
		return found, err
	}

	claims, err := lastingClaims(source)
	if err != nil {
		return found, err
	}

	for _, pv := range local {
		if v, wanted := volumeOf(&pv, claims); wanted {
			found.volumes = append(found.volumes, v)
		}
	}

	found.nodes, err = source.Nodes()

	return found, err
}

// volumeOf describes a PersistentVolume. Its data is wanted if it has one of the claims, or is retained without one.
func volumeOf(pv *corev1.PersistentVolume, claims map[string]types.NamespacedName) (_ volume, wanted bool) {
	claim, bound := claims[pv.Name]
	v := volume{name: pv.Name, driver: driverOf(&pv.Spec), claim: claim}

	outlivesClaim := pv.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain && pv.DeletionTimestamp == nil
	if former := pv.Spec.ClaimRef; !bound && outlivesClaim && former != nil {
		v.retained = true
		v.claim = types.NamespacedName{Namespace: former.Namespace, Name: former.Name}
	}

	if required := affinityOf(&pv.Spec); placementOf(&pv.Spec) == pinned {
		v.affinity = nodeaffinity.NewLazyErrorNodeSelector(required)
		v.hosts = hostsOf(required)
	}

	return v, bound || v.retained
}

// lastingClaims returns the claims by volume. A deleted claim and that of an ephemeral volume end with their pod, so
// waiting for them would block the drain that removes them.
func lastingClaims(source storage.Source) (map[string]types.NamespacedName, error) {
	list := &corev1.PersistentVolumeClaimList{}
	if err := source.List(list, ""); err != nil {
		return nil, err
	}

	claims := map[string]types.NamespacedName{}

	for _, claim := range list.Items {
		owner := metav1.GetControllerOf(&claim)
		ephemeral := owner != nil && owner.Kind == "Pod"

		if !ephemeral && claim.DeletionTimestamp == nil {
			claims[claim.Spec.VolumeName] = types.NamespacedName{Namespace: claim.Namespace, Name: claim.Name}
		}
	}

	return claims, nil
}

// mayBeOn reports whether the volume may be on a node. It also compares names, as the Node or its label may be missing.
func (v volume) mayBeOn(node *corev1.Node) bool {
	if v.affinity == nil {
		return true
	}

	matches, _ := v.affinity.Match(node) // an invalid term matches no Node

	return matches || slices.Contains(v.hosts, node.Name)
}

// on returns the volumes that may have data on a node.
func (i inventory) on(name string) []volume {
	node, _ := storage.NodeNamed(i.nodes, name)

	return xslices.Filter(i.volumes, func(v volume) bool { return v.mayBeOn(node) })
}
