// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
)

// A setting that is valid for one Kubernetes version can break with the next. Each case gives both versions, the
// setting, a pattern for the finding, and the exit codes of diff and validate. If the cluster already runs the new
// version, diff must pass.
func TestDiffAndValidateNameWhatAKubernetesUpgradeBreaks(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct {
		from, to, settings, want string
		diffCode, validateCode   int
	}{
		"removed feature gate": {
			"v1.34.3", "v1.35.4", "apiServer: {extraArgs: {feature-gates: [UserNamespacesPodSecurityStandards=true]}}",
			`feature gate UserNamespacesPodSecurityStandards.*removed-setting`, 1, 1,
		},
		"Kubernetes discovery": {
			"v1.31.14", "v1.32.11", "discovery: {registries: {kubernetes: {disabled: false}, service: {disabled: true}}}",
			`warning.*enable the service registry.*kubernetes-discovery`, 0, 0,
		},
		"API server pinned by digest": {
			"v1.34.3", "v1.35.4", "apiServer: {image: 'registry.example.com/kube-apiserver:v1.34.3@sha256:" + strings.Repeat("0", 64) + "'}",
			`apiServer/image.*pinned-digest`, 1, 0, // Nodes may run it, and only diff sees the change of version.
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			g := NewWithT(t)
			patch := hostPatch(t, "", legacyDocument("cluster: {"+tc.settings+"}"))
			before := edited(t, hostCluster, "v1.35.2", tc.from)
			after := edited(t, hostCluster, "v1.35.2", tc.to)

			exits(g, ExitFine, "validate", "--strict", "-f", before, "-f", patch)

			out, _ := exits(g, tc.validateCode, "validate", "-f", after, "-f", patch)
			g.Expect(out).To(MatchRegexp(tc.want))

			_, errOut := exits(g, tc.diffCode, "diff", "--fail-on-impossible", "--from", before, "--from", patch, "-f", after, "-f", patch)
			g.Expect(errOut).To(MatchRegexp(tc.want))

			exits(g, ExitFine, "diff", "--fail-on-impossible", "--from", after, "--from", patch, "-f", after, "-f", patch)
		})
	}
}
