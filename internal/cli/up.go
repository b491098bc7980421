// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/up"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

func newUpCommand(version string, streams genericiooptions.IOStreams) *cobra.Command {
	o := &up.CommandOptions{Input: input.Options{IOStreams: streams, Namespace: metav1.NamespaceDefault, OnlyManifests: true}, Version: version}

	command := &cobra.Command{
		Use:   "up DIR",
		Short: "Create or update the cluster of a folder, without a management cluster of your own",
		Long: `Create or update the cluster of a folder from init or adopt. The command runs a management cluster as local processes, validates the
folder, shows what will change, and follows the nodes until they are up to date. Run it again after every edit, or after an interruption.

It names each disk that it erases, each Machine that it deletes, each reboot and a rotation, and asks first. The controllers can do
nothing else of that kind: if more becomes necessary, it asks again.

It keeps its state encrypted in the cluster, so any computer with the folder and the secrets file can run it, one at a time. The working
copy, with the cluster's secrets unencrypted, is in $XDG_STATE_HOME/ichor or ~/.local/state/ichor.

The exit status is 0 once nothing is left to do. It is 1 if the folder is invalid or outdated, or if the cluster is blocked or the run was interrupted.`,
		Example: `  clusterctl ichor up lab
  clusterctl ichor up lab --secrets-file lab-secrets.yaml
  clusterctl ichor up lab --watch`,
		RunE: func(command *cobra.Command, args []string) error {
			if len(args) != 1 {
				return fmt.Errorf("specify the folder of the cluster (see '%s --help')", command.CommandPath())
			}

			o.WatchAll = command.Flags().Changed("take-back-period")

			return o.Run(command.Context(), args[0])
		},
	}

	flags := command.Flags()
	flags.BoolVarP(&o.Yes, "yes", "y", false, "do not ask before erasing a disk, rebooting a node or deleting a Machine")
	flags.BoolVar(&o.RevokeSecretsFile, "revoke-secrets-file", false, "let --yes start a rotation of the Kubernetes CA, after which only this computer has the new secrets file")
	flags.BoolVar(&o.DryRun, "dry-run", false, "only show what would change")
	flags.BoolVar(&o.Prune, "prune", false, "delete the objects that have left the folder, and the Machines of such hosts")
	flags.BoolVar(&o.Revert, "revert", false, "apply the folder even if it is older than the one that was applied last")
	flags.BoolVarP(&o.Watch, "watch", "w", false, "keep running, for remediation, maintenance windows, scheduled snapshots and kubectl")
	flags.BoolVar(&o.TakeOver, "take-over", false, "manage the cluster from this state, although another manager holds it or may have a newer state")
	flags.BoolVarP(&o.Input.Recursive, "recursive", "R", false, "read subdirectories too")
	flags.StringVar(&o.SecretsFile, "secrets-file", "",
		`Secrets that are kept out of the folder, or "-" for standard input; needed only when they change (default on a new computer: DIR-secrets.yaml)`)
	flags.DurationVar(&o.Timeout, "timeout", 30*time.Minute, "give up after this long without progress")
	flags.DurationVar(&o.WatchPeriod, "take-back-period", nodeops.DefaultTiming().Watch,
		"how long to watch a config change after the last node; at least 30s. Without this flag, labels, annotations and logging are not watched")
	flags.IntVar(&o.Port, "port", 0, "loopback port of the management cluster's API server (default: a free one)")
	flags.StringArrayVar(&o.Flags.ControlPlane, "control-plane-flag", nil, "flag for the control-plane manager, such as --v=4; may be repeated")
	flags.StringArrayVar(&o.Flags.Infrastructure, "infrastructure-flag", nil, "flag for the infrastructure manager; may be repeated")

	return command
}
