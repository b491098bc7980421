// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// The user is warned if a later patch deletes what an earlier patch sets, because the setting then has no effect. Patch
// first is applied before patch second. field is the setting that the warning names, or empty if there must be no
// warning.
func TestSettingThatAnotherPatchDeletesIsReported(t *testing.T) {
	t.Parallel()

	const resolver = "documents: [{kind: ResolverConfig, resolverConfig: {nameservers: [{address: 192.0.2.1}]}}]"

	deleting := func(path string) string { return "deletions: [{kind: Config, path: " + path + "}]" }
	names := legacySpec("machine: {certSANs: [a.example.com, b.example.com]}")

	for name, tc := range map[string]struct{ first, second, field string }{
		"a field":          {first: legacySpec("machine: {sysctls: {vm.swappiness: '1'}}"), second: deleting("/machine/sysctls"), field: "Config: /machine/sysctls/vm.swappiness"},
		"a list item":      {first: names, second: deleting("/machine/certSANs/b.example.com"), field: "Config: /machine/certSANs/1"},
		"a document":       {first: resolver, second: "deletions: [{kind: ResolverConfig}]", field: "ResolverConfig: /nameservers/0/address"},
		"a repeated value": {first: legacySpec("machine: {features: {hostDNS: {enabled: true}}}"), second: deleting("/machine/features/hostDNS"), field: "Config: /machine/features/hostDNS/enabled"},
		"a generated one":  {first: names, second: deleting("/machine/features/hostDNS"), field: ""},
		"a later setting":  {first: deleting("/machine/certSANs"), second: names, field: ""},
		"its own setting":  {first: resolver, second: names + ", " + deleting("/machine/certSANs"), field: ""},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			in := input(t, "v1.13", asControlPlane)
			in.Patches = []*machineconfig.Patch{allowing(t, "a", allowNoRule, tc.first), controlPlanePatch(t, "b", tc.second)}

			if warnings := mustRender(t, in).Warnings; tc.field == "" {
				g.Expect(warnings).To(BeEmpty(), name)
			} else {
				g.Expect(warnings).To(ConsistOf(And(ofRule("cleared-value"), HavePrefix("Cluster layer: TalosConfigPatch a spec.documents[0]: "+tc.field+
					": has no effect, because TalosConfigPatch b spec.deletions[0] deletes it"))), name)
			}
		})
	}
}
