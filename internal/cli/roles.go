// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// lesserRoles are the shipped roles of the commands that need less than the admin's.
var lesserRoles = map[string]string{
	"plan": "viewer", "history": "viewer", "ui": "viewer",
	"reboot": "operator", "abort": "operator", "retry": "operator",
}

// namingRole makes a command, or its subcommands, name the role that it needs if RBAC denies a request.
func namingRole(command *cobra.Command) *cobra.Command {
	for _, subcommand := range command.Commands() {
		namingRole(subcommand)
	}

	if command.HasSubCommands() {
		return command
	}

	run := command.RunE

	command.RunE = func(command *cobra.Command, args []string) error {
		err := run(command, args)
		if !deniedByRBAC(err) {
			return err
		}

		binding := "a RoleBinding in the namespace"
		if all, _ := command.Flags().GetBool("all-namespaces"); all { // Most commands lack the flag.
			binding = "a ClusterRoleBinding"
		}

		return fmt.Errorf("%w. This command needs the ClusterRole ichor-controlplane-%s, through %s", err, cmp.Or(lesserRoles[command.Name()], "admin"), binding)
	}

	return command
}

// deniedByRBAC tells a missing permission from the denial of a webhook, which has no details, or of a policy, which has a cause.
func deniedByRBAC(err error) bool {
	status, ok := errors.AsType[*apierrors.StatusError](err)

	return ok && apierrors.IsForbidden(status) && status.ErrStatus.Details != nil && len(status.ErrStatus.Details.Causes) == 0
}
