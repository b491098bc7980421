// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"testing"

	. "github.com/onsi/gomega"
)

// The cluster's patch uses placeholders for a host's MAC and IP addresses. validate must report a MAC address in a form
// that Talos never matches, a misspelled placeholder, and a placeholder that cannot fit its field. Each case gives an
// old and a new string, the exit code and a pattern for the output.
func TestValidateReportsValuesThatCannotWork(t *testing.T) {
	t.Parallel()

	const (
		file   = caseFiles + "values/cluster.yaml"
		mac    = "02:00:5e:aa:bb:0c"
		legacy = "documents:\n  - {kind: Config, config: {machine: {network: {interfaces: [{dhcp: true, deviceSelector: {hardwareAddr: '02:00:5E:*'}}]}}}}"
	)

	g := NewWithT(t)
	exits(g, 0, "validate", "--strict", "-f", file)

	// What a node may already run is only a warning.
	for _, tc := range []struct {
		from, to string
		code     int
		want     string
	}{
		{mac, "02:00:5E:AA:BB:0C", 0, `warning.*02:00:5E:AA:BB:0C matches no link`},
		{mac, "02-00-5e-aa-bb-0c", 0, `warning.*matches no link`},
		{mac, "0200.5eaa.bb0c", 0, `warning.*matches no link`},
		{"documents:", legacy, 0, `warning.*hardwareAddr.*matches no link`},
		{"$(host.values.mac)", "${host.values.mac}", 0, `warning.*\$\{host.values.mac\} is not a placeholder`},
		{"$(host.values.mac)", "$(hosts.mac)", 0, `warning.*\$\(hosts.mac\) is not a placeholder`},
		{"$(host.values.mac)", "$( Host.Name )", 0, `warning.*is not a placeholder`},
		{"$(host.address)/24", "$(ipam.lan.address)", 1, `error.*must be an address with a prefix length`},
		{"gateway: 192.0.2.1", "gateway: $(host.address)/24", 1, `error.*must be an address without a prefix length`},
		{"routes:", "mtu: $(host.values.mtu), routes:", 1, `error.*mtu.*a placeholder works only in a string`},
	} {
		t.Run(tc.from, func(t *testing.T) {
			g := NewWithT(t)

			out, messages := exits(g, tc.code, "validate", "-f", edited(t, file, tc.from, tc.to))
			g.Expect(messages + out).To(MatchRegexp(tc.want))
		})
	}
}

// Ichor adds the installer image only if the TalosConfig has spec.install. If just a patch sets the install disk,
// render must warn that the image is missing, but not add it, because that would change existing configs.
func TestAnInstallDiskWithoutAnInstallerIsReportedAndRendersAsBefore(t *testing.T) {
	t.Parallel()

	const file = caseFiles + "disk-in-patch/cluster.yaml"

	g := NewWithT(t)

	config, messages := exits(g, 0, "render", "--machine", "workers", "-f", file)
	g.Expect(messages).To(MatchRegexp(`TalosConfigPatch.*no installer image.*spec.install`))
	g.Expect(config).NotTo(ContainSubstring("nocloud-installer"))

	config, messages = exits(g, 0, "render", "--machine", "workers", "-f", edited(t, file, "spec: {}", "spec: {install: {disk: /dev/sda}}"))
	g.Expect(messages).NotTo(ContainSubstring("no installer image"))
	g.Expect(config).To(ContainSubstring("nocloud-installer"))
}
