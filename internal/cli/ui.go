// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/ui"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
)

func newUICommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &ui.CommandOptions{Options: input.Options{IOStreams: streams}}

	command := &cobra.Command{
		Use:   "ui [-f FILE...]",
		Short: "Show clusters, plans, machine configs and storage in a browser",
		Long: `Serve a read-only web view of clusters, plans, machine configs and storage, and print its URL. It runs until you interrupt it.

It listens only on a loopback address. The URL contains a random token: anyone who has it can see what you can, except secrets,
which are always masked.

` + filesHelp,
		Example: `  clusterctl ichor ui -n fleet
  clusterctl ichor ui -A --listen 127.0.0.1:8080
  clusterctl ichor ui -f cluster/ --storage-dump supportbundle.zip`,
		RunE: func(command *cobra.Command, args []string) error {
			addFileArguments(&o.Options, args)

			if err := cmp.Or(o.Validate(), checkInputFlags(command, &o.Options, args)); err != nil {
				return err
			}

			return o.Run(command.Context())
		},
	}

	addInputFlags(command, &o.Options)
	command.Flags().StringVar(&o.Listen, "listen", "127.0.0.1:0", "loopback address and port; port 0 selects a free one")
	command.Flags().BoolVarP(&o.AllNamespaces, "all-namespaces", "A", false, "show all namespaces of the management cluster")
	command.Flags().StringArrayVar(&o.StorageDumps, "storage-dump", nil, "with -f: Longhorn dump or support bundle, as for storage check; may be repeated")

	return command
}
