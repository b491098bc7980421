// SPDX-License-Identifier: Apache-2.0

package stage

import (
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/permissions"
)

// infrastructurePermissions lists the permissions that docs/kinds/taloscontrolplane.md requires infrastructure
// providers to grant.
var infrastructurePermissions = map[string][]string{
	"simmachines":         {"create", "delete", "list", "patch", "watch"},
	"simmachinetemplates": {"get", "list", "patch", "watch"},
}

// MissingAndUnusedPermissions returns the control-plane manager's missing and unused RBAC permissions. It requires
// Options.Audit. It ignores permissions for leader election and metrics authentication, which are not exercised here.
// It also ignores finalizer updates, which are never requested directly but are needed to set blockOwnerDeletion under
// OwnerReferencesPermissionEnforcement.
func (s *Stage) MissingAndUnusedPermissions() ([]string, error) {
	requests, err := s.Requests(installation.ControlPlane.User())
	if err != nil {
		return nil, err
	}

	granted, faults := permissions.Granted(s.components[installation.ControlPlane.Account].Others, installation.ControlPlane.Account)
	granted = slices.DeleteFunc(granted, func(r permissions.Permission) bool {
		return r.Namespace != "" || r.Group == "authentication.k8s.io" || r.Group == "authorization.k8s.io" || strings.HasSuffix(r.Resource, "/finalizers")
	})

	for resource, verbs := range infrastructurePermissions {
		for _, verb := range verbs {
			granted = append(granted, permissions.Permission{Group: "infrastructure.ichor.maesh.dev", Resource: resource, Verb: verb})
		}
	}

	return append(faults, permissions.Compare(granted, requests)...), nil
}
