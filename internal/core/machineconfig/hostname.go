// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"fmt"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

var hostnameConfig = merge.ID{Kind: network.HostnameKind}

// settleHostname resolves conflicts between the ways to set a hostname, which Talos rejects in combination. A legacy
// hostname from a patch removes the generated HostnameConfig, but not one that the user wrote. A remaining
// HostnameConfig removes the stableHostname feature of contracts 1.2 to 1.11.
func (r *render) settleHostname(merged *merge.Config) error {
	machine, _ := merge.Legacy(merged.Documents())

	if !r.userHostname && machine.MachineNetwork != nil && machine.MachineNetwork.NetworkHostname != "" {
		if source := r.in.TalosConfig.Spec.Hostname.Source; source != "" && source != bootstrapv1.HostnameSourceAutomatic {
			r.warnings = append(r.warnings, fmt.Sprintf("%s layer: TalosConfig %s spec.hostname has no effect: a patch sets machine.network.hostname",
				LayerSystem, r.in.TalosConfig.Name))
		}

		_, err := merged.Delete(hostnameConfig, "", nil)

		return err
	}

	if err := r.checkHostname(merged.Documents()); err != nil {
		return err
	}

	_, modern := merge.Find[*network.HostnameConfigV1Alpha1](merged.Documents())
	if !modern || machine.MachineFeatures == nil || machine.MachineFeatures.StableHostname == nil {
		return nil
	}

	_, err := merged.Delete(merge.ID{Kind: merge.LegacyKind}, "/machine/features/stableHostname", nil)

	return err
}

// maxHostLabel is the maximum length of a hostname's first label.
const maxHostLabel = 63

// checkHostname rejects a generated hostname that would give the Node a different name than the machine. Talos treats
// everything after the first dot as the domain, so all machines of a pool "a.b" would register as Node "a".
func (r *render) checkHostname(documents []config.Document) error {
	hostname, ok := merge.Find[*network.HostnameConfigV1Alpha1](documents)
	if !ok || r.userHostname {
		return nil
	}

	host, _, dotted := strings.Cut(hostname.ConfigHostname, ".")

	var fault string

	switch {
	case len(host) > maxHostLabel:
		fault = fmt.Sprintf("has %d characters before the first dot, but the limit is %d: use %s, or give the machine a shorter name",
			len(host), maxHostLabel, bootstrapv1.HostnameSourceAutomatic)
	case dotted && !rules.RegistersWithFQDN(documents):
		fault = fmt.Sprintf("contains a dot, and Talos names the Node after the part before it, so several machines could share one Node: use %s, "+
			"give the machine a name without a dot, or set registerWithFQDN with a patch", bootstrapv1.HostnameSourceAutomatic)
	default:
		return nil
	}

	return renderError(talosConfigSource(LayerSystem, r.in.TalosConfig, "spec.hostname"), "source",
		fmt.Errorf("the name %q %s", hostname.ConfigHostname, fault))
}
