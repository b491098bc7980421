// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"fmt"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// Layer is a precedence level of a machine config.
type Layer string

// The layers, lowest first. A later layer wins.
const (
	LayerBase    Layer = "Base"
	LayerSystem  Layer = "System"
	LayerCluster       = Layer(bootstrapv1.PatchLayerCluster)
	LayerRole          = Layer(bootstrapv1.PatchLayerRole)
	LayerPool          = Layer(bootstrapv1.PatchLayerPool)
	LayerMachine       = Layer(bootstrapv1.PatchLayerMachine)
)

// patchLayers are the layers that TalosConfigPatches belong to, in order.
var patchLayers = []Layer{LayerCluster, LayerRole, LayerPool, LayerMachine}

// Kinds of objects that appear as sources of a config's values.
const (
	KindCluster            = "Cluster"
	KindMachine            = "Machine"
	KindMachinePool        = "MachinePool"
	KindSecret             = "Secret"
	KindConfigMap          = "ConfigMap"
	KindTalosConfig        = "TalosConfig"
	KindTalosClusterConfig = "TalosClusterConfig"
	KindTalosConfigPatch   = "TalosConfigPatch"
	KindTalosStorage       = "TalosStorage"
)

// Source identifies the object and layer that set a value.
type Source struct {
	// Layer that the object contributes to.
	Layer Layer `json:"layer"`

	// Kind of the object, for example TalosConfigPatch.
	Kind string `json:"kind"`

	// Name of the object, in the namespace of the machine.
	Name string `json:"name"`

	// Path locates a part of the object, such as "spec.documents[2]" or "spec.registries[docker.io]". "" is all of it.
	Path string `json:"path,omitempty"`
}

// String formats the source, for example "Pool layer: TalosConfigPatch gpu spec.documents[0]".
func (s Source) String() string {
	text := fmt.Sprintf("%s layer: %s %s", s.Layer, s.Kind, s.Name)
	if s.Path != "" {
		text += " " + s.Path
	}

	return text
}

// Object returns the source without its Path.
func (s Source) Object() Source {
	s.Path = ""

	return s
}

func talosConfigSource(layer Layer, config *bootstrapv1.TalosConfig, path string) Source {
	return Source{Layer: layer, Kind: KindTalosConfig, Name: config.Name, Path: path}
}

func clusterConfigSource(layer Layer, config *bootstrapv1.TalosClusterConfig, path string) Source {
	return Source{Layer: layer, Kind: KindTalosClusterConfig, Name: config.Name, Path: path}
}
