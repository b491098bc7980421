// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"slices"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
)

// Every command with -f accepts both --file and kubectl's --filename, and most also have -k. The final list verifies
// that the walk reached those commands.
func TestFileFlagHasTheSameLongNamesInEveryCommand(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	commands := []*cobra.Command{NewCommand("clusterctl-ichor", "v0.0.0-test", genericiooptions.NewTestIOStreamsDiscard())}

	var checked []string

	for i := 0; i < len(commands); i++ {
		command := commands[i]
		commands = append(commands, command.Commands()...)

		flag := command.Flags().ShorthandLookup("f")
		if flag == nil {
			continue
		}

		for _, name := range []string{"file", "filename"} {
			g.Expect(command.ParseFlags([]string{"--" + name, name + ".yaml"})).To(Succeed(), command.CommandPath())
			g.Expect(flag.Value.String()).To(ContainSubstring(name+".yaml"), command.CommandPath())
		}

		// No kustomization builds machine configs or a dump, and modernize edits its files.
		if !slices.Contains([]string{"adopt", "patch", "check", "modernize"}, command.Name()) {
			g.Expect(command.Flags().ShorthandLookup("k")).NotTo(BeNil(), command.CommandPath())
		}

		checked = append(checked, command.Name())
	}

	g.Expect(checked).To(ContainElements("adopt", "check", "convert", "modernize", "patch", "validate"))
}

func TestHelpStatesWhatCannotBeUndone(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	g.Expect(outputOf("replace", "--help")).To(ContainSubstring("erases the host"))
	g.Expect(outputOf("rotate-ca", "--help")).To(ContainSubstring("cannot be canceled once it has started"))
}

// Cobra lists commands without a group under "Available Commands" or "Additional Commands", so neither heading may
// appear.
func TestHelpListsEveryCommandInAGroup(t *testing.T) {
	NewWithT(t).Expect(outputOf("--help")).NotTo(MatchRegexp("(Available|Additional) Commands:"))
}
