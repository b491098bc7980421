// SPDX-License-Identifier: Apache-2.0

package rules_test

import (
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// Credentials for a registry are not sent to its mirror. That needs no warning if pulls can fall back to the registry,
// which uses them. The last field marks the cases in which the settings were probably meant for the mirror, so that the
// check warns.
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
		"a fallback":               {mirror + auth, nil, false},
		"no fallback":              {mirror + "skipFallback: true\n" + auth, nil, true},
		"TLS settings":             {mirror + auth + tls, nil, true},
		"entry of spec.registries": {mirror + auth, []string{"r.example"}, true},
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
