// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/report"
)

func newPlanCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &report.PlanOptions{IOStreams: streams}

	command := &cobra.Command{
		Use:   "plan",
		Short: "Show pending node operations and what blocks them",
		Long: `Show each node of a Cluster with its current and target Talos version, its running step and its blocker, in the order in
which the nodes will go. The plan is read from the management cluster.

With --all-namespaces, or in a namespace with several Clusters, show a row for each Cluster. Those that need you come first.`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			o.ForTarget = forTarget(command)

			return o.Run(command.Context())
		},
	}

	command.Flags().StringVar(&o.Cluster, "cluster", "", "name of the Cluster whose nodes to show")
	command.Flags().BoolVarP(&o.AllNamespaces, "all-namespaces", "A", false, "show a row for each Cluster of all namespaces")
	command.MarkFlagsMutuallyExclusive("all-namespaces", "cluster")
	command.Flags().BoolVarP(&o.Watch, "watch", "w", false, "print the plan again whenever it changes")
	addOutputFlag(command, &o.Output)
	o.Connection = addConnectionFlags(command)
	command.MarkFlagsMutuallyExclusive("all-namespaces", "namespace")

	return command
}
