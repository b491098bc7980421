// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/uninstall"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
)

func newUninstallHooksCommand(streams genericiooptions.IOStreams) *cobra.Command {
	var connection input.Connection

	o := &uninstall.Options{}
	command := &cobra.Command{
		Use:   "uninstall-hooks",
		Short: "Remove Ichor's deletion hooks from Machines after uninstalling Ichor",
		Long: `Remove Ichor's storage, gate, after-reboot and etcd deletion hooks from the Machines of a management cluster,
and its finalizers from TalosControlPlanes, TalosHostMachines and TalosHosts.

Run it after removing the control-plane provider, which would add the hooks again. Afterwards, deleting a Machine
neither evacuates its volumes nor removes its etcd member.

With --all-namespaces and without --cluster, it also deletes the ExtensionConfig of Ichor's runtime extension.

Exit status: 0 done, 1 an object that is being deleted was skipped, 2 error.`,
		Example: "  clusterctl ichor uninstall-hooks --all-namespaces --dry-run",
		Args:    cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			c, namespace, err := connection.Connect()
			if err != nil {
				return err
			}

			return o.Run(command.Context(), c, namespace, streams.Out)
		},
	}

	flags := command.Flags()
	flags.StringVar(&o.Cluster, "cluster", "", "only change the objects of this Cluster")
	flags.BoolVarP(&o.AllNamespaces, "all-namespaces", "A", false, "change objects in all namespaces")
	flags.BoolVar(&o.DryRun, "dry-run", false, "list the hooks and finalizers without removing them")
	flags.BoolVar(&o.IncludeDeleting, "include-deleting", false, "also release objects that are being deleted, which can destroy data")
	connection = addConnectionFlags(command)

	return command
}
