// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/consent"
	"github.com/maesh-dev/ichor/internal/cli/remedy"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// writesAnnotation marks a command that changes objects which have webhooks.
const writesAnnotation = "writes"

// remedyCommand makes one request to the controllers of a Cluster.
type remedyCommand struct {
	use, short string
	args       cobra.PositionalArgs

	// asks is true if the request is confirmed first.
	asks bool

	run func(c *remedy.Cluster, ctx context.Context, argument string) (result string, err error)
}

var remedyCommands = []remedyCommand{
	{"retry [HOST]", "Retry the failed operation of a host, or of all hosts", cobra.MaximumNArgs(1), false, (*remedy.Cluster).Retry},
	{"abort HOST", "Abort the running operation of a host, and stop the rollout", cobra.ExactArgs(1), false, (*remedy.Cluster).Abort},
	{"insist ID", "Keep a config change that Ichor would take back; its failure names the ID", cobra.ExactArgs(1), false, (*remedy.Cluster).Insist},
	{"enable-operations", "Allow Ichor to upgrade, reconfigure and reboot the nodes", cobra.NoArgs, false, (*remedy.Cluster).Enable},
	{"reboot HOST", "Drain and reboot a host, once that is safe", cobra.ExactArgs(1), false, (*remedy.Cluster).Reboot},
	{"replace HOST", "Delete the Machine of a host, so that its pool creates another", cobra.ExactArgs(1), true, (*remedy.Cluster).Replace},
	{"rotate-ca", "Rotate the CA of the Talos API", cobra.NoArgs, true, (*remedy.Cluster).RotateCA},
	{"delete-cluster", "Delete the Cluster and all its Machines", cobra.NoArgs, true, (*remedy.Cluster).Delete},
}

func (r remedyCommand) command(streams genericiooptions.IOStreams) *cobra.Command {
	var name string

	ask := &prompt{IOStreams: streams}
	command := &cobra.Command{
		Use: r.use, Short: r.short, Args: r.args, Annotations: map[string]string{writesAnnotation: "true"},
		Long: r.short + ".\n\nThe command stores the request, and the controllers carry it out. A Machine's name also works in place of its host's.",
	}

	command.Flags().StringVar(&name, "cluster", "", "name of the Cluster; optional if the namespace has only one")
	flags := addConnectionFlags(command)

	if r.asks {
		command.Flags().BoolVarP(&ask.yes, "yes", "y", false, "do not ask")
	}

	command.RunE = func(command *cobra.Command, args []string) error {
		c, namespace, err := flags.connect()
		if err != nil {
			return err
		}

		target := &remedy.Cluster{Client: c, Confirm: func(ctx context.Context, disruptions consent.Set) error {
			command.Printf("This:\n%s\n", prose.Printable(disruptions.String()))

			return ask.confirm(ctx)
		}}

		if target.Cluster, target.ControlPlane, err = findControlPlane(command.Context(), c, namespace, name); err != nil {
			return err
		}

		result, err := r.run(target, command.Context(), append(args, "")[0])
		if _, rejected := errors.AsType[*remedy.RejectedError](err); rejected {
			return &findingError{err}
		} else if err != nil {
			return err
		}

		_, err = fmt.Fprintln(streams.Out, result)

		return err
	}

	return command
}
