// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/report"
)

func newHistoryCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &report.HistoryOptions{IOStreams: streams}

	command := &cobra.Command{
		Use:   "history [NODE]",
		Short: "Show the past operations of a node or a Cluster, and their causes",
		Long: `Show the operations, deletions, retries and consents of a Cluster, oldest first. Each has its cause or the user who asked
for it, its duration, how long the node was down, what blocked it, and its result.

NODE is the name of a Machine, a Node or a host. The Machine may have been deleted.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(command *cobra.Command, args []string) error {
			if len(args) > 0 {
				o.Node = args[0]
			}

			return o.Run(command.Context())
		},
	}

	command.Flags().StringVar(&o.Cluster, "cluster", "", "name of the Cluster, if the namespace has several")
	command.Flags().StringVar(&o.Since, "since", "", "show only what has ended since then: a duration such as 24h, a date in UTC, or an RFC 3339 time")
	addOutputFlag(command, &o.Output)
	o.Connection = addConnectionFlags(command)

	return command
}
