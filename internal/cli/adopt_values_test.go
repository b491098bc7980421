// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
)

// addHosts adds a control-plane node and two workers, each with the patch filled in with its number.
func (a *adoption) addHosts(patch string) {
	for i, name := range []string{"cp1", "worker1", "worker2"} {
		a.add(name, strings.NewReplacer("NAME", name, "#", fmt.Sprint(i+1)).Replace(patch))
	}
}

// If the nodes' configs differ only in values, adopt writes one shared patch with placeholders (shared) and stores the
// values on each TalosHost. In patch, NAME and # stand for each host's name and number; values is what worker2 must
// get.
func TestAdoptMovesWhatDiffersByHostToValues(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct {
		minor         int
		patch, values string
		shared        []string
	}{
		"documents": {
			minor: 12,
			patch: `{apiVersion: v1alpha1, kind: HostnameConfig, auto: "off", hostname: NAME}
---
{apiVersion: v1alpha1, kind: LinkAliasConfig, name: net0, selector: {match: 'mac(link.permanent_addr) == "02:00:00:00:00:0#"'}}
---
{apiVersion: v1alpha1, kind: LinkConfig, name: net0, addresses: [{address: 198.18.0.#/24}, {address: 10.7.0.#/16}]}`,
			values: `{address: 10.7.0.3/16, hostname: worker2, mac: "02:00:00:00:00:03"}`,
			shared: []string{"hostname: $(host.values.hostname)", `== "$(host.values.mac)"`, "address: $(host.address)/24", "address: $(host.values.address)"},
		},
		"legacy fields": {
			minor: 11,
			patch: `machine: {install: {disk: /dev/nvme#n1}, nodeLabels: {topology.kubernetes.io/zone: z#}, network: {hostname: lab-NAME, interfaces: [` +
				`{interface: eth#, addresses: [198.18.0.#/24]}, {interface: ib#, dhcp: true}]}}`,
			values: `{disk: /dev/nvme3n1, link: eth3, link2: ib3, zone: z3}`,
			shared: []string{"hostname: $(host.name)", "addresses: [$(host.address)/24]", "interface: $(host.values.link2)", "zone: $(host.values.zone)"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			a := newAdoption(t, tc.minor)
			a.addHosts(tc.patch)
			a.succeeds()
			a.rendersItsConfigs()
			a.hasOnlyRecordedFindings()

			a.Expect(a.file("host-lab-worker2.yaml")).To(And(ContainSubstring("values: "+tc.values), Not(ContainSubstring("TalosConfigPatch"))))

			for _, shared := range tc.shared {
				a.Expect(a.file("cluster.yaml")).To(ContainSubstring(shared))
			}
		})
	}
}

// adopt normally replaces what differs by host, here the hostname, with placeholders such as $(host.name). These
// configs contain that very text as a literal, so substitution must stay off and the text must be rendered unchanged.
func TestAdoptUsesNoValuesIfAConfigHasTextThatLooksLikeOne(t *testing.T) {
	t.Parallel()

	a := newAdoption(t, 11)
	a.addHosts(`machine: {env: {GREETING: $(host.name)}, network: {hostname: NAME}}`)
	a.succeeds()

	a.Expect(a.rendersItsConfigs()["worker1"]).To(ContainSubstring("GREETING: $(host.name)"))
	a.Expect(a.allFiles()).NotTo(ContainSubstring("values: Enabled"))
}
