// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/support"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
)

func newSupportCommand(version string, streams genericiooptions.IOStreams) *cobra.Command {
	o := &support.Options{IOStreams: streams, Version: version}

	command := &cobra.Command{
		Use:   "support [FILE]",
		Short: "Write an archive for a bug report, without secrets",
		Long: `Write an archive for a bug report: the versions, a Cluster's objects, plan, history and events, the managers' logs, and the
services, logs and machine config of each node. What cannot be read is listed in missing.txt, and is no error.

Secrets, the contents of files and manifests, and environment variables are masked. Names and addresses are not.

FILE must not exist. The default is ichor-support-CLUSTER-TIME.tar.gz.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(command *cobra.Command, args []string) error {
			if len(args) > 0 {
				o.File = args[0]
			}

			// With --dir, --kubeconfig points into up's state directory.
			if command.Flags().Changed("dir") {
				o.ManagerLogs = local.ManagerLogs(filepath.Dir(*o.Connection.KubeConfig))
			}

			return o.Run(command.Context())
		},
	}

	command.Flags().StringVar(&o.Cluster, "cluster", "", "name of the Cluster, if the namespace has several")
	command.Flags().DurationVar(&o.Timeout, "timeout", 2*time.Minute, "stop reading after this time, and write what has been read")
	o.Connection = addConnectionFlags(command)

	return command
}
