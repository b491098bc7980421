// SPDX-License-Identifier: Apache-2.0

package ui_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/test/framework/slips"
)

// printed returns all output of a command.
func printed(stdin string, args ...string) string {
	streams, in, out, errOut := genericiooptions.NewTestIOStreams()
	in.WriteString(stdin)
	cli.Main(append([]string{"clusterctl-ichor"}, args...), "test", streams)

	return out.String() + errOut.String()
}

func TestOneSlipInATalosPatchNeverPrintsItsPassword(t *testing.T) {
	s := start(t)

	for name, text := range slips.TalosPatches {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			folder := t.TempDir()

			for i, version := range slips.Versions(text) {
				convert := []string{"convert", "-f", "-", "--name", "db"}
				withFile := printed(version, append(convert, "--secrets-file", filepath.Join(folder, fmt.Sprint(i)))...)

				if i == 0 {
					g.Expect(withFile).To(ContainSubstring("kind: TalosConfigPatch"), "the text without a slip is valid")
				}

				g.Expect(withFile+printed(version, convert...)).NotTo(ContainSubstring(slips.Password), "seed %d:\n%s", *slips.Seed, version)
				g.Expect(string(s.try("patch", version))).NotTo(ContainSubstring(slips.Password), "seed %d:\n%s", *slips.Seed, version)
			}
		})
	}
}

func TestOneSlipInATalosConfigPatchNeverPrintsItsPassword(t *testing.T) {
	t.Parallel()

	for name, text := range slips.PatchDocuments {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			file := filepath.Join(t.TempDir(), "patch.yaml")

			for _, version := range slips.Versions(text) {
				g.Expect(os.WriteFile(file, []byte(slips.PatchHead+version), 0o600)).To(Succeed())

				output := printed("", "diff", "--from", demo, "-f", demo, "-f", file)
				g.Expect(output).To(Or(ContainSubstring("patch.yaml"), ContainSubstring("********")))
				g.Expect(output).NotTo(ContainSubstring(slips.Password), "seed %d:\n%s", *slips.Seed, version)
			}
		})
	}
}
