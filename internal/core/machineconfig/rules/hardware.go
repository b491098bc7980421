// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/nethelpers"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// hardwareAddressLength is the length of an Ethernet address. The links that Talos creates are Ethernet links.
const hardwareAddressLength = 6

// badHardwareAddresses finds virtual link addresses that the kernel rejects. Talos accepts any length.
func badHardwareAddresses(documents []config.Document) []Finding {
	var findings []Finding

	for _, document := range documents {
		var address nethelpers.HardwareAddr

		switch typed := document.(type) {
		case *network.BondConfigV1Alpha1:
			address = typed.HardwareAddressConfig
		case *network.BridgeConfigV1Alpha1:
			address = typed.HardwareAddressConfig
		case *network.DummyLinkConfigV1Alpha1:
			address = typed.HardwareAddressConfig
		case *network.VRFConfigV1Alpha1:
			address = typed.HardwareAddressConfig
		}

		if len(address) != 0 && len(address) != hardwareAddressLength {
			findings = append(findings, findingf(merge.IDOf(document), "/hardwareAddr",
				"has %d bytes, and the link needs %d, such as 02:00:5e:10:00:01", len(address), hardwareAddressLength))
		}
	}

	return findings
}
