// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"fmt"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// RunningVersions are the Kubernetes versions that the machines of a control plane run or are upgrading to.
type RunningVersions struct {
	Oldest, Newest version.Kubernetes

	// Served is true once an API server has responded.
	Served bool

	// Stepwise is true if the control plane follows an upgrade path, and so skips no minor version whatever the target.
	Stepwise bool
}

// CheckChange returns an error for a version change that Kubernetes does not support, and a warning for any other downgrade.
//
// A rollback is allowed while a machine still runs the old minor: both versions must then understand each other's stored
// data, and an upgrade whose first machine fails must be reversible. It is also allowed before any API server has responded.
func (r RunningVersions) CheckChange(wanted version.Kubernetes) (warning string, err error) {
	switch {
	case wanted.Minor() < r.Oldest.Minor() && r.Served:
		return "", fmt.Errorf("all machines run Kubernetes %s or newer, and minor downgrades are not supported "+
			"because the older version may not read the stored data; set %[1]s or newer", r.Oldest)
	case wanted.Minor() > r.Oldest.Minor()+1 && !r.Stepwise:
		return "", fmt.Errorf("machines run Kubernetes %s, and upgrades cannot skip a minor version: set a "+
			"v1.%d version first, and wait until all machines run it, or set spec.nodeOperations.upgradePath", r.Oldest, r.Oldest.Minor()+1)
	case wanted.Compare(r.Newest) < 0:
		return fmt.Sprintf("machines already run or are upgrading to Kubernetes %s: this is a downgrade to %s", r.Newest, wanted), nil
	default:
		return "", nil
	}
}
