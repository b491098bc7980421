// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// unpinnedProxy finds a kube-proxy with Talos' default image. Ichor pins none, since that would change running nodes.
func (m *Machine) unpinnedProxy(documents []config.Document) []Finding {
	if !m.ControlPlane || hasKind(documents, k8s.KubeProxyConfig) {
		return nil
	}

	_, cluster := merge.Legacy(documents)
	if proxy := cluster.ProxyConfig; proxy != nil && (proxy.ContainerImage != "" || !proxy.Enabled()) {
		return nil
	}

	return []Finding{findingf(legacyID, "/cluster/proxy", "without KubeProxyConfig, Talos runs its own default version of kube-proxy: set image or disabled")}
}
