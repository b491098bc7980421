// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"os"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// Each folder has a cluster with two machine configs, before and after the change that its name describes. diff must
// show in parentheses how the change takes effect, and count the configs that change and reboot.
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
			g := NewWithT(t)
			dir := diffCases + name
			out, errOut := exits(g, ExitFine, "diff", "--from", dir+"/before.yaml", "-f", dir+"/after.yaml")
			g.Expect(errOut + out).To(MatchRegexp(want))
		})
	}
}

const demo = "../../examples/demo"

// editedDemo returns a copy of the demo's folder with a string replaced in its TalosClusterConfig.
func editedDemo(t *testing.T, from, to string) string {
	t.Helper()

	const file = "/talosclusterconfig.yaml"

	head := t.TempDir()
	check.NoError(t, os.CopyFS(head, os.DirFS(demo)))
	check.NoError(t, os.Rename(edited(t, demo+file, from, to), head+file))

	return head
}

// diff compares the demo cluster with a copy in which from is replaced by to, or to which the files in extra are added.
// It must describe each change, but never show the old or new registry password, which ends in "-horse".
func TestDiffComparesTwoSetsOfManifestFiles(t *testing.T) {
	tests := map[string]struct{ from, to, extra, want string }{
		"nothing":   {want: `0 of \d change, 0 with a reboot`},
		"password":  {from: "correct-horse", to: "wrong-horse", want: `Modified RegistryAuthConfig/\S+:/password \(Restart\)`},
		"Talos":     {from: "v1.14.7", to: "v1.14.8", want: `(?s)Talos v1.14.7.* -> v1.14.8.*[1-9] with a reboot`},
		"downgrade": {from: "v1.14.7", to: "v1.14.6", want: `(?s): Impossible\s+Talos v1.14.7.* -> v1.14.6.*Note: cannot upgrade Talos: .* is a downgrade.* 0 with a reboot`},
		"patch":     {extra: "../../examples/first-patch", want: `(?s): Unchanged.*Added SysctlConfig\S* \(Immediate\)\s+\+ [^\n]*"10".* 0 with a reboot`},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			head := editedDemo(t, test.from, test.to)

			if test.extra != "" {
				g.Expect(os.CopyFS(head, os.DirFS(test.extra))).To(Succeed())
			}

			out, errOut := exits(g, ExitFine, "diff", "--from", demo, "-f", head)
			g.Expect(errOut + out).To(And(MatchRegexp(test.want), Not(ContainSubstring("-horse"))))
		})
	}
}
