// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"testing"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/site"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// Two namespaces list one machine. The first to claim it installs it, and the other's host then cannot be claimed.
func TestUnclaimedHostOfAnotherNamespaceBlocksNothing(t *testing.T) {
	other := site.New(t, suite)
	t.Cleanup(func() { forgetHosts(other) })

	l := newLab(t, infrav1.FidelityLight)
	l.nodes["h"] = l.Boot(talossim.NodeOptions{Name: "h"})
	other.Create(builder.These{builder.Host("forgotten", l.nodes["h"].Address())})
	other.HostIs("forgotten", available, infrastructurev1.AvailableReason)

	l.Create(builder.These{builder.Host("h", l.nodes["h"].Address())}, bareCluster(), machineOn(builder.AnyHost(), "m"))
	l.HostIs("h", provisioned, infrastructurev1.ProvisionedReason)
	other.HostIs("forgotten", available, infrastructurev1.DuplicateAddressReason, "another namespace has in use; correct its address")
}
