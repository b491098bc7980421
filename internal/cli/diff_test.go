// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"bytes"
	"os"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli"
)

func TestDiffPredictsTheEffectOfEachConfigChange(t *testing.T) {
	for name, want := range map[string]string{
		"only-key-replaced": `(?s)keys \(Impossible\).*add the new key in another slot, wait for the reboot, then remove the old key.* 0 with a reboot`,
		"trusted-root":      `(?s)TrustedRootsConfig/registry-ca \(Reboot\).*2 of 2 change, 2 with a reboot`,
		"same-encryption":   `(?s)VolumeConfig/EPHEMERAL \(None\).*0 of 2 change, 0 with a reboot`,
		"grow-volume":       `(?s)maxSize \(Reboot\).*2 of 2 change, 2 with a reboot`,
		"add-module":        `(?s)modules \(Immediate\).*2 of 2 change, 0 with a reboot`,
		"flannel-off":       `(?s)(Note: the existing (Flannel|kube-proxy) DaemonSet stays.*){2}`,
	} {
		t.Run(name, func(t *testing.T) {
			var out bytes.Buffer

			g, dir := NewWithT(t), "testdata/diff/"+name
			code := cli.Main([]string{"clusterctl-ichor", "diff", "--from", dir + "/before.yaml", "-f", dir + "/after.yaml"}, "test",
				genericiooptions.IOStreams{Out: &out, ErrOut: &out})
			g.Expect(out.String()).To(MatchRegexp(want))
			g.Expect(code).To(BeZero())
		})
	}
}

func TestDiffComparesTwoSetsOfManifestFiles(t *testing.T) {
	const base = "../../examples/demo"

	tests := map[string]struct{ from, to, extra, want string }{
		"nothing":   {want: `0 of \d change, 0 with a reboot`},
		"password":  {from: "correct-horse", to: "wrong-horse", want: `Modified RegistryAuthConfig/\S+:/password \(Restart\)`},
		"Talos":     {from: "v1.14.1", to: "v1.14.2", want: `(?s)Talos v1.14.1.* -> v1.14.2.*[1-9] with a reboot`},
		"downgrade": {from: "v1.14.1", to: "v1.14.0", want: `(?s): Impossible\s+Talos v1.14.1.* -> v1.14.0.*Note: cannot upgrade Talos: .* is a downgrade.* 0 with a reboot`},
		"patch":     {extra: "../../examples/first-patch", want: `(?s): Unchanged.*Added SysctlConfig\S* \(Immediate\)\s+\+ [^\n]*"10".* 0 with a reboot`},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			g, head := NewWithT(t), t.TempDir()
			g.Expect(os.CopyFS(head, os.DirFS(base))).To(Succeed())

			config, err := os.ReadFile(head + "/talosclusterconfig.yaml")
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(os.WriteFile(head+"/talosclusterconfig.yaml", bytes.ReplaceAll(config, []byte(test.from), []byte(test.to)), 0o600)).To(Succeed())

			if test.extra != "" {
				g.Expect(os.CopyFS(head, os.DirFS(test.extra))).To(Succeed())
			}

			var out bytes.Buffer

			code := cli.Main([]string{"clusterctl-ichor", "diff", "--from", base, "-f", head}, "test", genericiooptions.IOStreams{Out: &out, ErrOut: &out})
			g.Expect(out.String()).To(And(MatchRegexp(test.want), Not(ContainSubstring("-horse"))))
			g.Expect(code).To(BeZero())
		})
	}
}
