// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func TestMachineDeletedMidwayDoesNotBlockTheUpgrade(t *testing.T) {
	tier.OnlyLong(t) // CI has the story of the same name. This form serves make test-race-operations.

	c := parallel(t, shape{workers: 2})
	c.first("w1")

	c.Node("w1").SetFaults(talossim.Faults{InstallHeld: true})
	c.upgradeWorkers()
	c.atStep("w1", nodeops.StepInstall)
	c.Delete(&clusterv1.Machine{}, "w1")
	c.workers = []string{"w2"}
	c.upgraded(talos114, "w2")
	c.Expect(c.changes()).To(Equal([]string{"w2 Reboot"}))
}
