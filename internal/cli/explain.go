// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/report"
)

func newExplainCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &report.ExplainOptions{}
	o.IOStreams = streams

	command := &cobra.Command{
		Use:   "explain [-f FILE...] --machine NAME [PATH]",
		Short: "Show which layer and object set each value of a machine's config, and what it overrode",
		Long: `Show which layer and object set each value of a machine's config, and what it overrode.

` + filesHelp + `

PATH limits the output to one Talos document, or to a field and everything below it:
  UserVolumeConfig                                   every document of a kind
  UserVolumeConfig/longhorn                          one document
  UserVolumeConfig/longhorn:/provisioning/maxSize    a field in it, as a JSON Pointer
  Config:/machine/sysctls                            a field in the legacy document
  /machine/sysctls                                   that field in every document that has it

The text format omits apiVersion, kind and name; the other formats include them.`,
		Example: `  clusterctl ichor explain -f cluster/ --machine worker-1 UserVolumeConfig/longhorn`,
		Args: func(command *cobra.Command, args []string) error {
			if len(args) > 1 {
				return fmt.Errorf("%q is not expected: specify at most one PATH, and pass a directory with -f instead of many files (see '%s --help')",
					args[1], command.CommandPath())
			}

			return nil
		},
		RunE: func(command *cobra.Command, args []string) error {
			o.Path = strings.Join(args, "") // There is at most one argument.

			if err := checkInputFlags(command, &o.Options, nil); err != nil {
				return err
			}

			return o.Run(command.Context())
		},
	}

	addInputFlags(command, &o.Options)
	addOutputFlag(command, &o.Output)
	command.Flags().StringVar(&o.Machine, "machine", "", "the machine: NAME, KIND/NAME or NAMESPACE/NAME")
	command.Flags().BoolVar(&o.ShowSecrets, "show-secrets", false, "print secrets instead of masking them")

	return command
}
