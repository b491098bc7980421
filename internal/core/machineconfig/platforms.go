// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
)

const (
	metalPlatform = "metal"

	// tinkerbellCluster is the kind of a provider that writes a disk image, so that Talos never installs itself.
	tinkerbellCluster = "TinkerbellCluster"
)

// bootsMetalImage reports whether the machine starts from a disk image of the platform metal, and reads its config as user data. Talos
// then validates the config as for an install. Source: Talos, internal/app/machined/pkg/controllers/config/acquire.go.
func (r *render) bootsMetalImage() bool {
	switch provider := r.in.Cluster.Spec.InfrastructureRef.Kind; {
	case r.in.Running != nil, r.onHost():
		return false // The config arrives through the Talos API.
	case provider == "":
		hasNodes := len(r.in.InUse) > 0

		return r.settings.Installer.Platform == metalPlatform && !hasNodes
	default:
		return provider == tinkerbellCluster
	}
}

func (r *render) onHost() bool {
	return r.in.Machine.AwaitsHost || r.in.Machine.Labels[infrastructurev1.HostLabel] != ""
}
