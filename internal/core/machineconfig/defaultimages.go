// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"errors"

	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// ImagesLeftToTalos returns the images that a machine needs and its config does not set. Its Talos release picks them.
func ImagesLeftToTalos(machineConfig []byte) ([]version.Image, error) {
	c, loadErr := configloader.NewFromBytes(machineConfig)

	needs, err := BootNeedsOf(machineConfig, nil)
	if err != nil || loadErr != nil {
		return nil, errUnloadable
	}

	left := needs.Unknown
	if !c.Machine().Type().IsControlPlane() {
		return left, nil
	}

	if dns := c.K8sCoreDNSConfig(); dns != nil && dns.Enabled() && CoreDNSImage(c) == "" {
		left = append(left, version.CoreDNSImage)
	}

	if flannel := c.K8sFlannelCNIConfig(); flannel != nil {
		left = append(left, version.FlannelImage)

		if flannel.KubeNetworkPoliciesEnabled() {
			left = append(left, version.NetworkPoliciesImage)
		}
	}

	return left, nil
}

// errUnloadable replaces the loader's error, which may quote secrets.
var errUnloadable = errors.New("the machine config cannot be loaded")

// CoreDNSImage returns the CoreDNS image that a config sets, or "". Machinery's accessor would fill in its own default.
func CoreDNSImage(c config.Provider) string {
	if document, ok := c.K8sCoreDNSConfig().(*k8s.KubeCoreDNSConfigV1Alpha1); ok {
		return document.PodImage
	}

	if legacy := c.RawV1Alpha1().ClusterConfig.CoreDNSConfig; legacy != nil {
		return legacy.CoreDNSImage
	}

	return ""
}
