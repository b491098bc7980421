// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"errors"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/report"
	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
)

func newDiffCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &report.DiffOptions{Options: input.Options{IOStreams: streams}}

	command := &cobra.Command{
		Use:   "diff [--from FILE -f FILE]",
		Short: "Show which nodes a config change affects and which would reboot",
		Long: `Show which machine configs change, which nodes would reboot, and which Machines a rollout would replace. Secrets are masked.

With --from and -f, compare two sets of files, for example the base and the head of a pull request. Without them, compare the desired
config in the management cluster with what each node runs. That needs access to the Talos API, and prints only the desired values.
With -k, a kustomization in --from is built too.

A change that Ichor would reject, such as a downgrade, a skipped minor version or an edit of a template, is Impossible.
-o markdown prints a pull request comment.

The exit status is 0 whether or not anything changes. It is 1 if a manifest is invalid or a node is unreachable and, with
--fail-on-impossible, if a change is Impossible.`,
		Example: `  clusterctl ichor diff --from base/cluster/ -f cluster/
  clusterctl ichor diff --from base/cluster/ -f cluster/ -R -o markdown --fail-on-impossible > comment.md
  clusterctl ichor diff -n fleet --machine worker-1`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, args []string) error {
			if (len(o.From) > 0) != o.HasFiles() {
				return errors.New("--from and -f must be used together, or --from and -k")
			}

			if err := checkInputFlags(command, &o.Options, args); err != nil {
				return err
			}

			return o.Run(command.Context())
		},
	}

	addInputFlags(command, &o.Options)
	addOutputFlag(command, &o.Output, string(console.Markdown))
	command.Flags().StringArrayVar(&o.From, "from", nil, "manifest or directory before the change; may be repeated")
	command.Flags().StringVar(&o.Machine, "machine", "", "only this machine: NAME, KIND/NAME or NAMESPACE/NAME")
	command.Flags().BoolVar(&o.FailOnImpossible, "fail-on-impossible", false, "exit with 1 if Ichor would reject a change or cannot apply it")

	return command
}
