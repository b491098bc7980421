// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/remedy"
	"github.com/maesh-dev/ichor/internal/cli/console"
)

// writesAnnotation marks a command that changes objects which have webhooks.
const writesAnnotation = "writes"

// noManagersAnnotation marks such a command while it runs against an API server without the controllers.
const noManagersAnnotation = "no-managers"

// remedyCommand makes one request to the controllers of a Cluster.
type remedyCommand struct {
	use, short string
	args       cobra.PositionalArgs

	// warning states in the help what cannot be undone.
	warning string

	// asks is true if the request is confirmed first.
	asks bool

	// anyControlPlane is as in remedy.Options.
	anyControlPlane bool

	// cancel cancels the request. It is nil if that is impossible.
	run, cancel remedy.Request

	// bind adds the command's own flags, and returns run and cancel, which depend on them.
	bind func(*cobra.Command) (run, cancel remedy.Request)
}

var remedyCommands = []remedyCommand{
	{use: "retry [HOST]", short: "Retry the failed or postponed operation of a host, or of all hosts", args: cobra.MaximumNArgs(1), run: (*remedy.Cluster).Retry},
	{use: "abort HOST", short: "Abort the running operation of a host, and stop the rollout", args: cobra.ExactArgs(1), run: (*remedy.Cluster).Abort},
	{
		use: "accept ID", short: "Give the one-time consent that a message asks for, by its ID", args: cobra.ExactArgs(1), asks: true, anyControlPlane: true,
		warning: "It first shows what is at stake, which is usually a loss of data. The ID ends once it is used, or when the facts change.",
		run:     (*remedy.Cluster).Accept,
	},
	{use: "enable-operations", short: "Allow Ichor to upgrade, reconfigure and reboot the nodes", args: cobra.NoArgs, run: (*remedy.Cluster).Enable},
	{
		use: "reboot HOST", short: "Drain and reboot a host, once that is safe", args: cobra.ExactArgs(1),
		run: (*remedy.Cluster).Reboot, cancel: (*remedy.Cluster).CancelReboot,
	},
	{
		use: "replace HOST", short: "Delete the Machine of a host, so that its owner creates another", args: cobra.ExactArgs(1), asks: true,
		warning: "This erases the host: the reset wipes its config, /var and the disks in spec.release.wipeDisks of its TalosHost.\n" +
			"A host with spec.release.policy: Retain is not reset. Other infrastructure providers delete or deprovision the machine.",
		run: (*remedy.Cluster).Replace,
	},
	{
		use: "erase HOST", short: "Erase a former etcd member when it next responds, instead of shutting it down", args: cobra.ExactArgs(1), asks: true,
		warning: "The reset wipes its config, etcd's data, /var and the disks in spec.release.wipeDisks of its TalosHost.",
		run:     (*remedy.Cluster).Erase,
	},
	{
		use: "rotate SECRET", short: "Replace one secret of the cluster, or all", args: cobra.ExactArgs(1), asks: true,
		warning: "SECRET is one of:\n  " + strings.Join(remedy.SecretNames(), "\n  ") + "\n\nA rotation cannot be canceled once it has started.",
		run:     (*remedy.Cluster).Rotate, cancel: (*remedy.Cluster).CancelRotation,
	},
	{
		use: "rotate-ca", short: "Rotate the CA of the Talos API, or of Kubernetes", args: cobra.NoArgs, asks: true,
		warning: "A rotation cannot be canceled once it has started.",
		bind:    bindRotation,
	},
	{
		use: "shutdown", short: "Stop the workloads that use volumes, and switch all nodes off", args: cobra.NoArgs, asks: true,
		warning: "To start the cluster again, switch its machines on. Until the control plane goes down, --cancel undoes the shutdown.",
		bind:    bindShutdown,
	},
	{use: "delete-cluster", short: "Delete the Cluster and all its Machines", args: cobra.NoArgs, asks: true, run: (*remedy.Cluster).Delete},
}

func bindRotation(command *cobra.Command) (run, cancel remedy.Request) {
	o := &remedy.Rotation{}

	command.Flags().BoolVar(&o.Kubernetes, "kubernetes", false, "rotate the Kubernetes CA instead, which revokes all kubeconfigs and the secrets file of up, and interrupts pods")
	command.Flags().BoolVar(&o.ListPods, "list-pods", false, "only list the running pods that started with the old Kubernetes CA")

	return o.Requests()
}

func bindShutdown(command *cobra.Command) (run, cancel remedy.Request) {
	o := &remedy.Shutdown{}

	command.Flags().DurationVar(&o.Deadline, "deadline", 0, "skip waits so that the last node begins to shut down within this time, such as 5m")

	return o.Request, (*remedy.Cluster).CancelShutdown
}

func bindMaintenance(command *cobra.Command) (run, cancel remedy.Request) {
	o := &remedy.Maintenance{}

	command.Flags().BoolVar(&o.PowerOff, "power-off", false, "also shut the node down")
	command.Flags().DurationVar(&o.For, "for", 0, "how long the node will be out of service (default 2h); storage systems wait that long before they rebuild")
	command.Flags().StringVar(&o.Reason, "reason", "", "why, for the status and the history")

	return o.Start, nil
}

func newMaintenanceCommand(streams genericiooptions.IOStreams) *cobra.Command {
	command := &cobra.Command{Use: "maintenance", Short: "Take a host out of service for a repair, and return it", Args: cobra.NoArgs, RunE: printHelp}

	for _, r := range []remedyCommand{
		{use: "start HOST", short: "Drain a host once that is safe, and keep it out of service", args: cobra.ExactArgs(1), bind: bindMaintenance},
		{use: "end HOST", short: "Verify a host and its volumes, and return it to service", args: cobra.ExactArgs(1), run: (*remedy.Cluster).EndMaintenance},
	} {
		command.AddCommand(r.command(streams))
	}

	return command
}

func (r remedyCommand) long() string {
	text := r.short + ".\n\n"
	if r.warning != "" {
		text += r.warning + "\n\n"
	}

	text += "The command stores the request, and the controllers carry it out."
	if strings.Contains(r.use, "HOST") {
		text += " A Machine's name also works in place of its host's."
	}

	return text
}

func (r remedyCommand) command(streams genericiooptions.IOStreams) *cobra.Command {
	var cancel bool

	o := &remedy.Options{Prompt: console.Prompt{IOStreams: streams}, AnyControlPlane: r.anyControlPlane}
	command := &cobra.Command{
		Use: r.use, Short: r.short, Long: r.long(), Args: r.args, Annotations: map[string]string{writesAnnotation: "true"},
	}

	command.Flags().StringVar(&o.Cluster, "cluster", "", "name of the Cluster; optional if the namespace has only one")
	o.Connection = addConnectionFlags(command)

	if r.bind != nil {
		r.run, r.cancel = r.bind(command)
	}

	if r.asks {
		command.Flags().BoolVarP(&o.Yes, "yes", "y", false, "do not ask")
	}

	if r.cancel != nil {
		command.Flags().BoolVar(&cancel, "cancel", false, "cancel a request that has not started")
	}

	command.RunE = func(command *cobra.Command, args []string) error {
		if cancel {
			r.run = r.cancel
		}

		o.NoManagers = command.Annotations[noManagersAnnotation] != ""

		return o.Run(command.Context(), r.run, strings.Join(args, "")) // There is at most one argument.
	}

	return command
}
