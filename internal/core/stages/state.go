// SPDX-License-Identifier: Apache-2.0

package stages

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/targeting"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// The names of a Run. That of an object begins with its kind.
const (
	talosName      = "Talos"
	kubernetesName = "Kubernetes"
	patchPrefix    = machineconfig.KindTalosConfigPatch + " "
	configPrefix   = machineconfig.KindTalosClusterConfig + " "
)

// State is the part of a cluster's settings that passes through the stages.
type State struct {
	Kubernetes string `json:"kubernetes,omitempty"`
	Talos      Images `json:"talos,omitzero"`

	// Patches holds the digest of each patch that applies to the cluster and may be shared, by name.
	Patches map[string]string `json:"patches,omitempty"`

	// Own holds the same for the patches that name the cluster. They never wait, and stay when they become shared.
	Own map[string]string `json:"own,omitempty"`
}

// Images are the fields of a TalosClusterConfig that select what the nodes install. They are promoted together, so that
// a node reboots once for them.
type Images struct {
	Version     string                  `json:"version,omitempty"`
	SchematicID string                  `json:"schematicID,omitempty"`
	Schematic   bootstrapv1.Schematic   `json:"schematic,omitzero"`
	Pools       []bootstrapv1.TalosPool `json:"pools,omitempty"`
}

// Settings are the objects of one namespace, as their users have specified them.
type Settings struct {
	ClusterConfigs []bootstrapv1.TalosClusterConfig
	Patches        []*machineconfig.Patch
}

// Desired returns what the user has specified for a cluster. referenced reports whether one of its machines references a patch.
func Desired(cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane, settings Settings, referenced func(patch string) bool) State {
	// Cluster API passes a topology's version on one minor version at a time, and no stage rests at those in between.
	state := State{Kubernetes: cmp.Or(cluster.Spec.Topology.Version, tcp.Spec.Version), Patches: map[string]string{}, Own: map[string]string{}}

	if config := settings.configOf(cluster); config != nil {
		state.Talos = *imagesOf(config)
	}

	for _, patch := range settings.Patches {
		if sharesPatch(cluster, patch, referenced) {
			state.Patches[patch.Object().Name] = patch.Digest()
		} else if patch.Object().Spec.ClusterName == cluster.Name {
			state.Own[patch.Object().Name] = patch.Digest()
		}
	}

	return state
}

// has reports whether a patch brings nothing new: it was the cluster's own, or has the content of one that applies.
func (s *State) has(patch *machineconfig.Patch) bool {
	_, wasOwn := s.Own[patch.Object().Name]

	return wasOwn || s.hasContent(patch.Digest())
}

func (s *State) hasContent(digest string) bool {
	return slices.Contains(slices.Concat(slices.Collect(maps.Values(s.Own)), slices.Collect(maps.Values(s.Patches))), digest)
}

// configOf returns the TalosClusterConfig of a cluster, or nil. The plan reports why there is none.
func (s Settings) configOf(cluster *clusterv1.Cluster) *bootstrapv1.TalosClusterConfig {
	config, _ := machineconfig.SelectClusterConfig(cluster, s.ClusterConfigs)

	return config
}

func (s Settings) patch(name string) *machineconfig.Patch {
	if i := slices.IndexFunc(s.Patches, func(patch *machineconfig.Patch) bool { return patch.Object().Name == name }); i >= 0 {
		return s.Patches[i]
	}

	return nil
}

// mayBeShared is false for a patch that names its cluster. Such a patch never waits.
func mayBeShared(patch *machineconfig.Patch) bool { return patch.Object().Spec.ClusterName == "" }

// sharesPatch reports whether a patch that may be shared applies to a cluster.
func sharesPatch(cluster *clusterv1.Cluster, patch *machineconfig.Patch, referenced func(string) bool) bool {
	object := patch.Object()

	switch {
	case !mayBeShared(patch):
		return false
	case object.Spec.ClusterSelector == nil:
		return referenced(object.Name)
	default:
		return targeting.Matches(object.Spec.ClusterTargeting, object.Namespace, cluster)
	}
}

func imagesOf(config *bootstrapv1.TalosClusterConfig) *Images {
	talos := &config.Spec.Talos

	return &Images{Version: talos.Version, SchematicID: talos.SchematicID, Schematic: talos.Schematic, Pools: talos.Pools}
}

func (i *Images) digest() string {
	encoded, _ := json.Marshal(i) // It has only plain values.

	return nodeops.Digest(string(encoded))
}

// versionOf returns the Talos version of a pool. The name "" stands for the machines outside any.
func (i *Images) versionOf(pool string) version.Talos {
	specified := i.Version

	for n := range i.Pools {
		if i.Pools[n].Name == pool {
			specified = cmp.Or(i.Pools[n].Version, specified)
		}
	}

	parsed, _ := version.ParseTalos(specified) // The assessment of the nodes reports an invalid one.

	return parsed
}

func (i *Images) pools() []string {
	names := []string{""}
	for n := range i.Pools {
		names = append(names, i.Pools[n].Name)
	}

	return names
}

// raisedFrom returns the Talos versions that are an upgrade for some pool, and that no pool had before.
func (i *Images) raisedFrom(before *Images) (raised []string) {
	for _, pool := range i.pools() {
		wanted := i.versionOf(pool)
		known := slices.ContainsFunc(before.pools(), func(other string) bool { return before.versionOf(other).Equal(wanted) })

		if wanted.Compare(before.versionOf(pool)) > 0 && !known && !slices.Contains(raised, wanted.String()) {
			raised = append(raised, wanted.String())
		}
	}

	return raised
}

// loweredFrom reports whether some pool is to have an older Talos version than before.
func (i *Images) loweredFrom(before *Images) bool {
	return slices.ContainsFunc(i.pools(), func(pool string) bool { return i.versionOf(pool).Compare(before.versionOf(pool)) < 0 })
}
