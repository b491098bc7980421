// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

var (
	stringLiteral = regexp.MustCompile(`"[^"]*"|'[^']*'`)

	// anyMAC matches a MAC address in any common notation, and a glob for one.
	anyMAC = regexp.MustCompile(`(?i)^([0-9a-f*]{1,3}([:-][0-9a-f*]{0,3}){2,}|[0-9a-f]{4}(\.?[0-9a-f]{4}){2})$`)
)

// misspelledMACs finds selectors with a MAC address that no link has, because Talos compares it as a string.
func misspelledMACs(documents []config.Document) []Finding {
	var findings []Finding

	for _, alias := range merge.FindAll[*network.LinkAliasConfigV1Alpha1](documents) {
		if match := alias.Selector.Match; !match.IsZero() && strings.Contains(match.String(), "mac(") {
			for _, literal := range stringLiteral.FindAllString(match.String(), -1) {
				findings = append(findings, misspelledMAC(merge.IDOf(alias), "/selector/match", strings.Trim(literal, `"'`))...)
			}
		}
	}

	check := func(pointer string, selector config.NetworkDeviceSelector) {
		findings = append(findings, misspelledMAC(legacyID, pointer+"/hardwareAddr", selector.HardwareAddress())...)
		findings = append(findings, misspelledMAC(legacyID, pointer+"/permanentAddr", selector.PermanentAddress())...)
	}

	for i, device := range legacyDevices(documents) {
		pointer := fmt.Sprintf("/machine/network/interfaces/%d", i)
		check(pointer+"/deviceSelector", orEmpty(orEmpty(device).DeviceSelector))

		for j, selector := range orEmpty(orEmpty(device).DeviceBond).BondDeviceSelectors {
			check(fmt.Sprintf("%s/bond/deviceSelectors/%d", pointer, j), &selector)
		}
	}

	return findings
}

func misspelledMAC(id merge.ID, pointer, text string) []Finding {
	asTalosWritesIt := strings.Contains(text, ":") && !strings.ContainsAny(text, "ABCDEF-")
	if asTalosWritesIt || !anyMAC.MatchString(text) {
		return nil
	}

	return []Finding{findingf(id, pointer, "the MAC address %s matches no link, because Talos compares it as a string: write it in lowercase with colons", text)}
}
