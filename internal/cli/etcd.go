// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/analysis"
	"github.com/maesh-dev/ichor/internal/snapshot"
	"github.com/maesh-dev/ichor/internal/talos"
)

// etcdCommand is one run of an etcd subcommand.
type etcdCommand struct {
	client  client.Client
	pool    *talos.Pool
	cluster *clusterv1.Cluster
	tcp     *controlplanev1.TalosControlPlane

	out         io.Writer
	lastMessage string
}

func newEtcdCommand(streams genericiooptions.IOStreams) *cobra.Command {
	const access = "\n\nThe command needs access to the management cluster, including the secrets bundle, and to the Talos API of the nodes."

	command := &cobra.Command{Use: "etcd", Short: "Back up and restore a Cluster's etcd", Args: cobra.NoArgs, RunE: printHelp}

	var options restoreOptions

	restore := etcdSubcommand(streams, func(e *etcdCommand, ctx context.Context, file string) error { return e.restore(ctx, file, options) }, &cobra.Command{
		Use: "restore FILE", Short: "Replace the control plane with one that is restored from an etcd snapshot",
		Long: `Create a new control plane from an etcd snapshot. Everything written after the snapshot is lost.

If control-plane Machines exist, the command checks the snapshot, changes nothing and prints a value for --confirm.
With that value, it deletes the Machines first. If the command is interrupted, run it again.` + access,
	})
	restore.Flags().StringVar(&options.confirm, "confirm", "", "delete all control-plane Machines; run the command without it to get the value")
	restore.Flags().BoolVar(&options.skipCACheck, "skip-ca-check", false, "accept a snapshot in which the Cluster's Kubernetes CA is not found")
	restore.Flags().BoolVar(&options.acceptVolumeLoss, "accept-volume-loss", false, "proceed although Longhorn volumes would be lost, or the snapshot's replicas are unknown")

	command.AddCommand(restore, etcdSubcommand(streams, (*etcdCommand).snapshot, &cobra.Command{
		Use: "snapshot FILE", Short: "Save a verified etcd snapshot to a new file",
		Long: "Save an etcd snapshot to a new file and verify its checksum. The file holds all data of the cluster." + access,
	}))

	return command
}

func etcdSubcommand(streams genericiooptions.IOStreams, run func(*etcdCommand, context.Context, string) error, command *cobra.Command) *cobra.Command {
	name := command.Flags().String("cluster", "", "name of the Cluster; optional if the namespace has only one")
	timeout := command.Flags().Duration("timeout", time.Hour, "how long to wait for the command to finish")
	flags := addConnectionFlags(command)

	command.Args = cobra.ExactArgs(1)
	command.RunE = func(command *cobra.Command, args []string) error {
		ctx, cancel := context.WithTimeout(command.Context(), *timeout)
		defer cancel()

		c, namespace, err := flags.connect()
		if err != nil {
			return err
		}

		e := &etcdCommand{client: c, pool: talos.NewPool(talos.Options{}), out: streams.Out}
		defer e.pool.Close()

		if e.cluster, e.tcp, err = findControlPlane(ctx, c, namespace, *name); err != nil {
			return err
		}

		return run(e, ctx, args[0])
	}

	return command
}

// report prints a progress message unless it repeats the last one.
func (e *etcdCommand) report(format string, args ...any) {
	if message := fmt.Sprintf(format, args...); message != e.lastMessage {
		e.lastMessage = message
		_, _ = fmt.Fprintln(e.out, message) // a closed terminal must not abort a restore
	}
}

func (e *etcdCommand) snapshot(ctx context.Context, file string) error {
	if _, err := os.Lstat(file); err == nil {
		return usagef("%s already exists; choose another file", file)
	}

	nodes, err := analysis.ConnectNodes(ctx, e.client, e.pool, e.cluster)
	if err != nil {
		return err
	}

	content, err := nodes.Snapshot(ctx)
	if err != nil {
		return err
	}
	defer content.Close() //nolint:errcheck // Closing a pipe cannot fail.

	if err := (snapshot.Directory{Root: filepath.Dir(file), Path: "."}).Put(ctx, filepath.Base(file), snapshot.Verified(content)); err != nil {
		return err
	}

	e.report("Saved the etcd snapshot of Cluster %s to %s", e.cluster.Name, file)

	return nil
}
