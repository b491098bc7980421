// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/folder"
)

func newExportCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &folder.ExportOptions{IOStreams: streams}

	command := &cobra.Command{
		Use:   "export --cluster NAME --output-dir DIR",
		Short: "Write a live Cluster into a folder for Git, or for talosctl",
		Long: `Write the objects of a Cluster into a new folder, without status, generated objects and Secrets.

With --talos, write what talosctl needs instead: the config that each node runs, the secrets bundle and a talosconfig.
That folder holds the cluster's secrets.`,
		Example: "  clusterctl ichor export --cluster lab --output-dir lab\n  clusterctl ichor export --cluster lab --output-dir lab-talos --talos",
		Args:    cobra.NoArgs,
		RunE:    func(command *cobra.Command, _ []string) error { return o.Run(command.Context()) },
	}

	flags := command.Flags()
	flags.StringVar(&o.Cluster, "cluster", "", "name of the Cluster")
	flags.StringVar(&o.Directory, "output-dir", "", "folder to create (default NAME)")
	flags.BoolVar(&o.Talos, "talos", false, "write the nodes' configs, the secrets bundle and a talosconfig")
	o.Connection = addConnectionFlags(command)

	return command
}
