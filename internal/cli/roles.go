// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// lesserRoles are the shipped roles of the commands that need less than the admin's.
var lesserRoles = map[string]string{
	"plan": "viewer", "history": "viewer", "ui": "viewer", "support": "viewer",
	"reboot": "operator", "abort": "operator", "retry": "operator", "start": "operator", "end": "operator",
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

		switch denied := deniedByRBAC(err); {
		case denied == nil:
			return err
		case denied.Kind == "customresourcedefinitions": // No RoleBinding grants these.
			return fmt.Errorf("%w. This command also needs the ClusterRole ichor-controlplane-installation-reader, through a ClusterRoleBinding", err)
		}

		binding := "a RoleBinding in the namespace"
		if all, _ := command.Flags().GetBool("all-namespaces"); all { // Most commands lack the flag.
			binding = "a ClusterRoleBinding"
		}

		return fmt.Errorf("%w. This command needs the ClusterRole ichor-controlplane-%s, through %s", err, cmp.Or(lesserRoles[command.Name()], "admin"), binding)
	}

	return command
}

// deniedByRBAC returns the resource for which a permission is missing, or nil. The denial of a webhook has no details,
// and that of a policy has a cause.
func deniedByRBAC(err error) *metav1.StatusDetails {
	status, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok || !apierrors.IsForbidden(status) || status.ErrStatus.Details == nil || len(status.ErrStatus.Details.Causes) > 0 {
		return nil
	}

	return status.ErrStatus.Details
}
