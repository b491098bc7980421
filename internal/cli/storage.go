// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/storagecheck"
)

func newStorageCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &storagecheck.Options{IOStreams: streams}
	check := &cobra.Command{
		Use:   "check --node NAME --for reboot|delete",
		Short: "Check whether the cluster's storage allows a node to be rebooted or deleted",
		Long: `Check whether Longhorn, Rook's Ceph clusters and local volumes allow a node to be rebooted or deleted.

The command reads the workload cluster or a dump of it. It changes nothing and needs no Ichor installation. A dump is checked
for Longhorn only.

-f accepts the YAML or JSON output of kubectl get, a Longhorn support bundle, or a folder or zip file of dumps. Folders are read
recursively. The size limit is 1 GiB, both for a zip file and for all input after decompression.

Exit status: 0 ok, 1 blocked, 2 wrong usage or unreadable input, 3 unknown.`,
		Example: `  clusterctl ichor storage check --node worker-1 --for reboot --kubeconfig workload.kubeconfig

  kubectl get -A -o yaml "nodes,$(kubectl api-resources --api-group longhorn.io -o name | paste -sd, -)" > dump.yaml
  kubectl get -n longhorn-system -o yaml pods >> dump.yaml
  clusterctl ichor storage check --node worker-1 --for delete -f dump.yaml

  clusterctl ichor storage check --node worker-1 --for reboot -f supportbundle.zip`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error { return o.Run(command.Context()) },
	}

	flags := check.Flags()
	flags.StringVar(&o.Request.Node, "node", "", "name of the Kubernetes Node")
	flags.StringVar(&o.Operation, "for", "", "operation to check: reboot or delete")
	flags.StringArrayVarP(&o.Files, "file", "f", nil, "dump or support bundle: a file, folder or zip file, or - for standard input (repeatable)")
	flags.StringVar(&o.Strategy, "strategy", "", "WaitHealthy or Evict (default WaitHealthy for reboot, Evict for delete)")
	flags.StringVar(&o.MinHealthy, "min-healthy-elsewhere", "Auto", "number of other nodes that must have a healthy replica, or Auto")
	flags.StringVar(&o.SingleReplica, "single-replica", "Block", "reboot policy for volumes with one replica: Block or AllowStopped")
	flags.StringSliceVar(&o.Request.Disrupted, "disrupted", nil, "other nodes that will be unavailable at the same time")
	flags.StringSliceVar(&o.Ignored, "ignore", nil, "checks to skip: localVolumes, ceph, pooledReboots")
	flags.StringSliceVar(&o.Disposable, "disposable-storage-classes", nil, "StorageClasses whose local volumes may be lost")
	addOutputFlag(check, &o.Output)
	o.Connection = addConnectionFlags(check)
	flags.Lookup("namespace").Usage = "namespace of Longhorn in a live cluster (default: detected)"

	command := &cobra.Command{Use: "storage", Short: "Inspect the storage of a workload cluster", Args: cobra.NoArgs, RunE: printHelp}
	command.AddCommand(check)

	return command
}
