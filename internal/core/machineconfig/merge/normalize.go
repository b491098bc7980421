// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/nethelpers"
)

// isNormalized reports whether normalize may change the document.
func isNormalized(doc config.Document) bool {
	_, isHostname := doc.(*network.HostnameConfigV1Alpha1)

	return isHostname
}

// normalize resolves mutually exclusive fields after a merge. The generated config has `auto: stable`, so a patch that
// sets only `hostname: w1` would otherwise produce a config that Talos rejects.
func normalize(doc config.Document, pd *patchDocument) {
	merged, isHostname := doc.(*network.HostnameConfigV1Alpha1)
	patch, patchesHostname := pd.doc.(*network.HostnameConfigV1Alpha1)

	if !isHostname || !patchesHostname {
		return
	}

	setsHostname := pd.presence.hasField(pd.plan, "hostname") && patch.ConfigHostname != ""
	setsAuto := pd.presence.hasField(pd.plan, "auto") && patch.ConfigAuto != nil && *patch.ConfigAuto != nethelpers.AutoHostnameKindOff

	switch {
	case setsHostname && !pd.presence.hasField(pd.plan, "auto"):
		merged.ConfigAuto = nil
	case setsAuto && !pd.presence.hasField(pd.plan, "hostname"):
		merged.ConfigHostname = ""
	}
}
