// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/maesh-dev/ichor/internal/cli/command/up"
)

// withDirFlag adds --dir to a command with connection flags, or to its subcommands.
func withDirFlag(version string, command *cobra.Command) *cobra.Command {
	for _, subcommand := range command.Commands() {
		withDirFlag(version, subcommand)
	}

	if command.HasSubCommands() {
		return command
	}

	c := &up.Connection{Version: version, Command: command.Name(), NeedsManagers: command.Name() == "restore"}
	flags := command.Flags()
	run := command.RunE

	flags.StringVar(&c.Directory, "dir", "", "use the management cluster that up keeps for this folder")

	command.RunE = func(command *cobra.Command, args []string) error {
		if c.Directory == "" {
			return run(command, args)
		}

		for _, flag := range []string{"kubeconfig", "context", "server", "file", "kustomize"} {
			if flags.Changed(flag) {
				return fmt.Errorf("--dir cannot be used with --%s", flag)
			}
		}

		c.Out = command.OutOrStdout()
		c.ErrOut = command.ErrOrStderr()
		c.Cancels = flags.Changed("cancel")
		c.Writes = storesRequest(command)

		return c.Run(command.Context(), func(kubeconfig string) error {
			if err := flags.Set("kubeconfig", kubeconfig); err != nil {
				return err
			}

			if c.Writes && c.StartedServer() {
				command.Annotations[noManagersAnnotation] = "true"
			}

			return run(command, args)
		})
	}

	return command
}

// storesRequest reports whether a command, with its parsed flags, changes an object.
func storesRequest(command *cobra.Command) bool {
	onlyLists, _ := command.Flags().GetBool("list-pods") // Most commands lack the flag.

	return command.Annotations[writesAnnotation] != "" && !onlyLists
}
