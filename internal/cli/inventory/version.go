// SPDX-License-Identifier: Apache-2.0

package inventory

import (
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/manifest"
	"github.com/maesh-dev/ichor/internal/nodeops/upgradepath"
)

// versionOf returns the Kubernetes version that a Machine is to run. That is the version of its TalosControlPlane if it has none of its
// own, and for the control-plane Machines in the files of an adopted cluster, which are applied only once.
func versionOf(set *manifest.Set, machine *clusterv1.Machine) string {
	cluster := manifest.Find(set.Clusters, machine.Namespace, machine.Spec.ClusterName)
	if cluster == nil || !isTalosControlPlane(cluster.Spec.ControlPlaneRef) {
		return machine.Spec.Version
	}

	controlPlane := manifest.Find(set.TalosControlPlanes, machine.Namespace, cluster.Spec.ControlPlaneRef.Name)
	_, isControlPlane := machine.Labels[clusterv1.MachineControlPlaneLabel]
	adopted := controlPlane != nil && controlPlane.Spec.Origin == controlplanev1.OriginAdopted

	if isControlPlane && adopted && !set.Live {
		return controlPlane.Spec.Version
	}

	return upgradepath.KubernetesOf(controlPlane, machine)
}
