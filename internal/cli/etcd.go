// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/cli-runtime/pkg/printers"

	"github.com/maesh-dev/ichor/internal/cli/command/etcdbackup"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
)

func newEtcdCommand(streams genericiooptions.IOStreams) *cobra.Command {
	const access = "\n\nThe command needs access to the management cluster, including the secrets bundle, and to the Talos API of the nodes."

	command := &cobra.Command{Use: "etcd", Short: "Back up and restore a Cluster's etcd", Args: cobra.NoArgs, RunE: printHelp}

	var options etcdbackup.RestoreOptions

	restore := etcdSubcommand(streams, func(e *etcdbackup.Etcd, ctx context.Context, file string) error { return e.Restore(ctx, file, options) }, &cobra.Command{
		Use: "restore FILE", Args: cobra.ExactArgs(1), Short: "Replace the control plane with one that is restored from an etcd snapshot",
		Long: `Create a new control plane from an etcd snapshot. Everything written after the snapshot is lost.
The file may also be a copy of a member's database, or a name that etcd list prints.

If control-plane Machines exist, the command checks the snapshot, changes nothing and prints a value for --confirm.
With that value, it saves their data beside the snapshot, and deletes them. If the command is interrupted, run it again.` + access,
	})
	restore.Flags().StringVar(&options.Confirm, "confirm", "", "delete all control-plane Machines; run the command without it to get the value")
	restore.Flags().BoolVar(&options.SkipSnapshot, "skip-snapshot", false, "do not save the members' current data before deleting them")
	restore.Flags().BoolVar(&options.SkipCACheck, "skip-ca-check", false, "accept a snapshot in which the Cluster's Kubernetes CA is not found")
	restore.Flags().BoolVar(&options.AcceptVolumeLoss, "accept-volume-loss", false, "proceed although volumes or Ceph data may be lost, or the snapshot's replicas are unknown")

	command.AddCommand(restore, etcdSubcommand(streams, (*etcdbackup.Etcd).Snapshot, &cobra.Command{
		Use: "snapshot [FILE]", Args: cobra.MaximumNArgs(1), Short: "Save a verified etcd snapshot to a new file",
		Long: `Save an etcd snapshot to a new file and verify its checksum. The file holds all data of the cluster.
By default, it is named after the Cluster and the time.

Without quorum, the command copies and checks the database of the most advanced member that it can reach.` + access,
	}))

	command.AddCommand(etcdSubcommand(streams, func(e *etcdbackup.Etcd, ctx context.Context, _ string) error { return e.List(ctx) }, &cobra.Command{
		Use: "list", Args: cobra.NoArgs, Short: "List the etcd snapshots in a Cluster's target",
		Long: `List the snapshots in the Cluster's bucket or directory, including those of earlier Clusters of that name.

The command needs access to the management cluster, including the secrets bundle and the bucket's credentials, and to the bucket.`,
	}))

	return command
}

func etcdSubcommand(streams genericiooptions.IOStreams, run func(*etcdbackup.Etcd, context.Context, string) error, command *cobra.Command) *cobra.Command {
	name := command.Flags().String("cluster", "", "name of the Cluster; optional if the namespace has only one")
	timeout := command.Flags().Duration("timeout", time.Hour, "how long to wait for the command to finish")
	flags := addConnectionFlags(command)

	command.RunE = func(command *cobra.Command, args []string) error {
		ctx, cancel := context.WithTimeout(command.Context(), *timeout)
		defer cancel()

		c, namespace, err := flags.Connect()
		if err != nil {
			return err
		}

		e := &etcdbackup.Etcd{Client: c, Out: streams.Out, Kubectl: givenFlags(command, "kubeconfig", "context")}
		e.Unattended = !printers.IsTerminal(streams.In)
		e.Folder = command.Flag("dir").Value.String()
		e.ForTarget = forTarget(command)

		// With --dir, --kubeconfig points into up's state directory, which also holds the snapshots.
		if e.Folder != "" {
			e.DefaultDirectory = filepath.Join(filepath.Dir(command.Flag("kubeconfig").Value.String()), local.SnapshotDirectory)
		}

		if e.Cluster, e.ControlPlane, err = input.FindControlPlane(ctx, c, namespace, *name); err != nil {
			return err
		}

		e.Flags = slices.Concat(e.Kubectl, []string{"--namespace", e.Cluster.Namespace, "--cluster", e.Cluster.Name})
		if e.Folder != "" {
			e.Flags = targetFlags(command)
		}

		return run(e, ctx, strings.Join(args, "")) // There is at most one argument.
	}

	return command
}
