// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"time"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/migrate"
)

func newMigrateCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &migrate.CommandOptions{IOStreams: streams}

	command := &cobra.Command{
		Use:   "migrate --cluster NAME [--apply | --rollback | --finish]",
		Short: "Hand a Cluster over from the Talos providers of Sidero Labs or their fork",
		Long: `Hand a Cluster over from the Talos bootstrap and control-plane providers of Sidero Labs, or their community fork.
No Machine is replaced, and no node is changed or rebooted. Suspend GitOps for the Cluster first.

Without a mode, it prints the new objects and the steps, and changes nothing. --apply takes the steps, and resumes after an interruption.
--rollback reverts them. --finish deletes the old objects permanently. Never delete the old control plane yourself:
its controller deletes every control-plane Machine.`,
		Example: "  clusterctl ichor migrate --cluster prod\n  clusterctl ichor migrate --cluster prod --apply",
		Args:    cobra.NoArgs,
		RunE:    func(command *cobra.Command, _ []string) error { return o.Run(command.Context()) },
	}

	flags := command.Flags()
	flags.StringVar(&o.Cluster, "cluster", "", "name of the Cluster")
	flags.BoolVar(&o.Apply, "apply", false, "take or resume the steps")
	flags.BoolVar(&o.Rollback, "rollback", false, "revert the steps")
	flags.BoolVar(&o.Finish, "finish", false, "delete the old objects")
	flags.DurationVar(&o.Timeout, "timeout", 15*time.Minute, "how long to wait for the command to finish")
	command.MarkFlagsMutuallyExclusive("apply", "rollback", "finish")
	addVerifyFlags(command, &o.Accepted, &o.Allowed)
	o.Connection = addConnectionFlags(command)

	return command
}
