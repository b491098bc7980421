// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"fmt"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// APIRemoval is a change of the control plane's Kubernetes version, which may remove APIs.
type APIRemoval struct {
	from, to, accepted version.Kubernetes
}

// APIRemovalOf describes the change between two versions. An invalid one, which is reported elsewhere, removes nothing.
func APIRemovalOf(spec *controlplanev1.TalosControlPlaneSpec, from, to string) APIRemoval {
	var removal APIRemoval

	removal.accepted, _ = version.ParseKubernetes(spec.NodeOperations.AcceptRemovedAPIsOf + ".0")
	removal.from, _ = version.ParseKubernetes(from)
	removal.to, _ = version.ParseKubernetes(to)

	return removal
}

// NeedsCheck reports whether the minor version rises, and the user has not accepted what it removes.
func (r APIRemoval) NeedsCheck() bool { return r.Removes(r.to.Minor()) }

// Removes reports whether the upgrade reaches a minor version whose API removals the user has not accepted.
func (r APIRemoval) Removes(minor uint64) bool {
	return !r.from.IsZero() && max(r.from.Minor(), r.accepted.Minor()) < minor && minor <= r.to.Minor()
}

// Requested returns why the upgrade must wait, given the removed APIs in use or the failure to read them, or "".
func (r APIRemoval) Requested(apis []string, err error) string {
	switch {
	case err != nil:
		return fmt.Sprintf("cannot check whether clients use APIs that Kubernetes %s removes: %v. To upgrade without the check, %s", r.to, err, r.override())
	case len(apis) > 0:
		return fmt.Sprintf("Kubernetes %s removes %s, which clients have requested since the API server started: update those clients, and then %s",
			r.to, prose.Names(apis), r.override())
	default:
		return ""
	}
}

// InManifests returns why the upgrade must wait, given the removed APIs in the inline manifests, or "".
func (r APIRemoval) InManifests(apis []string) string {
	if len(apis) == 0 {
		return ""
	}

	return fmt.Sprintf("Kubernetes %s no longer serves %s, which inline manifests use: update them, or %s", r.to, prose.Names(apis), r.override())
}

func (r APIRemoval) override() string {
	return fmt.Sprintf("set spec.nodeOperations.acceptRemovedAPIsOf of the TalosControlPlane to v1.%d", r.to.Minor())
}
