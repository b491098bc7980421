// SPDX-License-Identifier: Apache-2.0

package rules_test

import (
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// Credentials for a registry are not sent to its mirror. That needs no warning if pulls can fall back to the registry,
// which uses them. The check warns if the settings were probably meant for the mirror. listed has the hosts in
// spec.registries.
func TestAMirrorNeedsNoCredentialsOfTheRegistryThatPullsFallBackTo(t *testing.T) {
	t.Parallel()

	const (
		mirror = "apiVersion: v1alpha1\nkind: RegistryMirrorConfig\nname: r.example\nendpoints: [{url: 'https://m.example'}]\n"
		auth   = "---\napiVersion: v1alpha1\nkind: RegistryAuthConfig\nname: r.example\nusername: a\npassword: b\n"
		tls    = "---\napiVersion: v1alpha1\nkind: RegistryTLSConfig\nname: r.example\ninsecureSkipVerify: true\n"
	)

	for name, tc := range map[string]struct {
		config string
		listed []string
		warns  bool
	}{
		"a fallback":               {config: mirror + auth, listed: nil, warns: false},
		"no fallback":              {config: mirror + "skipFallback: true\n" + auth, listed: nil, warns: true},
		"TLS settings":             {config: mirror + auth + tls, listed: nil, warns: true},
		"entry of spec.registries": {config: mirror + auth, listed: []string{"r.example"}, warns: true},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			provider, err := configloader.NewFromBytes([]byte(tc.config))
			g.Expect(err).NotTo(HaveOccurred(), name)

			want := BeEmpty()
			if tc.warns {
				want = ContainElement(HaveField("Err", MatchError(ContainSubstring("is contacted without"))))
			}

			g.Expect(rules.CheckRegistries(provider.Documents(), tc.listed)).To(want, name)
		})
	}
}
