// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// KindTalos is the source kind of the defaults that Talos generates for a config contract.
const KindTalos = "Talos"

// origin maps a value in the base config to its source object.
type origin struct {
	kind, pointer string // the document kind, and the field or one of its ancestors
	source        func(*Input) Source
}

func fromCluster(path string) func(*Input) Source {
	return func(in *Input) Source {
		return Source{Layer: LayerBase, Kind: KindCluster, Name: in.Cluster.Name, Path: path}
	}
}

func fromMachine(path string) func(*Input) Source {
	return func(in *Input) Source {
		return Source{Layer: LayerBase, Kind: in.Machine.Kind, Name: in.Machine.Name, Path: path}
	}
}

// origins is searched in order, and the first match wins.
var origins = []origin{
	{merge.LegacyKind, "/machine/type", fromMachine("metadata.labels")},
	{merge.LegacyKind, "/machine/kubelet/image", fromMachine("spec.version")},
	{merge.LegacyKind, "/cluster/apiServer/image", fromMachine("spec.version")},
	{merge.LegacyKind, "/cluster/controllerManager/image", fromMachine("spec.version")},
	{merge.LegacyKind, "/cluster/scheduler/image", fromMachine("spec.version")},
	{merge.LegacyKind, "/cluster/proxy/image", fromMachine("spec.version")},
	{merge.LegacyKind, "/cluster/clusterName", fromCluster("metadata.name")},
	{merge.LegacyKind, "/cluster/controlPlane/endpoint", fromCluster("spec.controlPlaneEndpoint")},
	{merge.LegacyKind, "/cluster/apiServer/certSANs", fromCluster("spec.controlPlaneEndpoint")},
	{merge.LegacyKind, "/cluster/network", fromCluster("spec.clusterNetwork")},
	{k8s.KubeletConfig, "/image", fromMachine("spec.version")},
	{k8s.KubeAPIServerConfig, "/image", fromMachine("spec.version")},
	{k8s.KubeAPIServerConfig, "/certExtraSANs", fromCluster("spec.controlPlaneEndpoint")},
	{k8s.KubeControllerManagerConfig, "/image", fromMachine("spec.version")},
	{k8s.KubeSchedulerConfig, "/image", fromMachine("spec.version")},
	{k8s.KubeProxyConfig, "/image", fromMachine("spec.version")},
	{k8s.KubeNodeConfig, "/labels", fromMachine("metadata.labels")},
	{k8s.KubeNodeConfig, "/taints", fromMachine("metadata.labels")},
	{k8s.KubeClusterConfig, "/clusterName", fromCluster("metadata.name")},
	{k8s.KubeClusterConfig, "/endpoint", fromCluster("spec.controlPlaneEndpoint")},
	{k8s.KubeNetworkConfig, "", fromCluster("spec.clusterNetwork")},
	{k8s.KubeServiceAccountConfig, "/issuer/url", fromCluster("spec.controlPlaneEndpoint")},
}

// originOf returns the source of a base value: an object, the secrets bundle, or the Talos defaults for the contract.
func originOf(in *Input, id merge.ID, pointer string) Source {
	for _, each := range origins {
		if each.kind == id.Kind && merge.Within(pointer, each.pointer) && !isIdentityField(pointer) {
			return each.source(in)
		}
	}

	if !isIdentityField(pointer) && rules.FromBundle(id, pointer) {
		return Source{Layer: LayerBase, Kind: KindSecret, Name: secrets.BundleName(in.Cluster.Name)}
	}

	return Source{Layer: LayerBase, Kind: KindTalos, Name: in.Contract.String(), Path: "defaults"}
}

// isIdentityField reports whether a pointer refers to a field that only identifies its document.
func isIdentityField(pointer string) bool {
	return pointer == "/apiVersion" || pointer == "/kind" || pointer == "/name" || pointer == "/version"
}
