// SPDX-License-Identifier: Apache-2.0

package localvolume

import (
	"regexp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

// nodeKey matches the topology keys that identify a node and not a zone, such as kubernetes.io/hostname, topology.topolvm.io/node and
// openebs.io/nodeid.
var nodeKey = regexp.MustCompile(`(?i)(hostname|node|node-?name|node-?id)$`)

// volume is a local PersistentVolume with a claim.
type volume struct {
	name     string
	claim    types.NamespacedName
	affinity *nodeaffinity.LazyErrorNodeSelector

	// hosts are the nodes that the affinity names.
	hosts []string
}

type inventory struct {
	volumes []volume
	nodes   []corev1.Node
}

func read(source storage.Source, disposable []string) (found inventory, err error) {
	volumes := &corev1.PersistentVolumeList{}
	if err := source.List(volumes, ""); err != nil {
		return found, err
	}

	local := slices.DeleteFunc(volumes.Items, func(pv corev1.PersistentVolume) bool {
		return !isLocal(&pv.Spec) || slices.Contains(disposable, pv.Spec.StorageClassName)
	})
	if len(local) == 0 {
		return found, nil
	}

	claims, err := lastingClaims(source)
	if err != nil {
		return found, err
	}

	for _, pv := range local {
		if claim, bound := claims[pv.Name]; bound {
			required := pv.Spec.NodeAffinity.Required
			found.volumes = append(found.volumes, volume{pv.Name, claim, nodeaffinity.NewLazyErrorNodeSelector(required), hostsOf(required)})
		}
	}

	found.nodes, err = source.Nodes()

	return found, err
}

// isLocal is false for a zonal disk, even if its zone has one node, and for a volume that Longhorn's own check covers.
func isLocal(spec *corev1.PersistentVolumeSpec) bool {
	switch {
	case spec.NodeAffinity == nil || spec.NodeAffinity.Required == nil:
		return false
	case spec.CSI != nil && spec.CSI.Driver == storage.LonghornCSIDriver:
		return false
	}

	return spec.Local != nil || spec.HostPath != nil || len(hostsOf(spec.NodeAffinity.Required)) > 0
}

func hostsOf(selector *corev1.NodeSelector) []string {
	var hosts []string

	for _, term := range selector.NodeSelectorTerms {
		for _, requirement := range slices.Concat(term.MatchExpressions, term.MatchFields) {
			namesNode := requirement.Key == metav1.ObjectNameField || nodeKey.MatchString(requirement.Key)
			if namesNode && requirement.Operator == corev1.NodeSelectorOpIn {
				hosts = append(hosts, requirement.Values...)
			}
		}
	}

	return hosts
}

// lastingClaims returns the claims by volume. A deleted claim and that of an ephemeral volume end with their pod, so waiting for them
// would block the drain that removes them.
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

func (v volume) usableOn(node *corev1.Node) bool {
	matches, _ := v.affinity.Match(node) // an invalid term matches no Node

	return matches
}

// on returns the volumes of a node. Its name counts too, because the Node or its driver's label may be missing.
func (i inventory) on(name string) []volume {
	node, _ := storage.NodeNamed(i.nodes, name)

	return slices.DeleteFunc(slices.Clone(i.volumes), func(v volume) bool { return !v.usableOn(node) && !slices.Contains(v.hosts, name) })
}

// survives reports whether a ready node that stays has the volume too.
func (i inventory) survives(v volume, request *storage.Request) bool {
	for j := range i.nodes {
		node := &i.nodes[j]
		stays := node.Name != request.Node && !slices.Contains(request.Disrupted, node.Name)

		if stays && storage.NodeReady(node) && v.usableOn(node) {
			return true
		}
	}

	return false
}
