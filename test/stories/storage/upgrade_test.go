// SPDX-License-Identifier: Apache-2.0

package storage_test

import (
	"testing"

	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
)

// All three control-plane nodes hold replicas and are upgraded. The simulated Longhorn's invariants fail the test if a
// volume becomes unreadable at any time.
func TestTalosUpgradeKeepsVolumesReadable(t *testing.T) {
	bubble.Shape{ControlPlanes: 3, Workers: 1}.Run(t, func(c *bubble.Cluster) {
		sim := c.InstallLonghorn("w1", []string{"cp1", "cp2", "cp3"})
		bubble.Must(sim.Create(c.Ctx, longhornsim.NewVolume("detached").Size(256<<20, 64<<20).On("cp3", "w1")))

		c.SetTalos("cp", bubble.TalosNext)
		c.Upgraded("cp")
	})
}
