// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/slips"
)

// A node's config has a patch with one slip. If talosctl would reject the patch, it is appended to the file instead.
// So is one that talosctl turns into a variable named like the password: no sign of the slip is left in that output.
func TestOneSlipInAnAdoptedConfigNeverPrintsItsPassword(t *testing.T) {
	t.Parallel()

	for name, text := range slips.TalosPatches {
		t.Run(name, func(t *testing.T) {
			a := newAdoption(t, 14)

			unpatched, err := a.Config(true)
			a.Expect(err).NotTo(HaveOccurred())

			for i, version := range slips.Versions(text) {
				config, err := a.Config(true, version)
				if err != nil || bytes.Contains(config, []byte(" "+slips.Password+": ")) {
					a.Expect(i).NotTo(BeZero(), "the text without a slip is valid: %v", err)

					config = []byte(string(unpatched) + "\n---\n" + version)
				}

				a.Expect(os.WriteFile(filepath.Join(a.configs, "cp.yaml"), config, 0o600)).To(Succeed())

				root := t.TempDir()
				a.folder = filepath.Join(root, "lab")
				a.secrets = filepath.Join(root, "secrets.yaml")

				code, output := a.adopt()
				if i == 0 {
					a.Expect(code).To(BeZero(), output)
				}

				if _, err := os.Stat(a.folder); err == nil {
					output += a.allFiles()
				}

				a.Expect(output).NotTo(ContainSubstring(slips.Password), "seed %d:\n%s", *slips.Seed, version)
			}
		})
	}
}
