// SPDX-License-Identifier: Apache-2.0

package availability_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
)

// A volume has its only replica on w1, so each reboot of w1 evicts it first. The bubble requires that it stays
// readable, and that a locked node is never rebooted. In the end, both workers must be up to date and accept replicas.
func TestRandomSequencesOfAbortsLocksAndEvictionsConverge(t *testing.T) {
	shape := bubble.EvictsReplicas
	shape.Workers = 2

	shape.RunSeeds(t, func(c *bubble.Cluster, random *rand.Rand) {
		sim := c.InstallLonghorn("cp1", []string{"w1"}, []string{"cp1", "w2"})

		bubble.Pick(random, func() { c.RequestReboot("w") }, func() { c.SetTalos("w", bubble.TalosNext) }, func() { c.Patch("environment", "w", bubble.Environment) })()
		c.RunTo("w1", nodeops.StepEvict)

		for range 8 {
			c.RunFor(time.Duration(1+random.IntN(5)) * bubble.Tick)

			worker := bubble.Pick(random, "w1", "w1", "w2")
			bubble.Pick(random,
				func() { c.Abort(worker) }, c.Retry,
				func() { c.Lock(worker) }, func() { c.Unlock("w") },
				func() { sim.StallRebuilds(true) }, func() { sim.StallRebuilds(false) },
				func() { c.RequestReboot(worker) }, func() { c.RestartManagerAfter(bubble.Tick) },
			)()
		}

		c.Unlock("w")
		sim.StallRebuilds(false)
		c.EachTick(c.Retry)
		sim.EvictionHasEnded("w1")
		sim.EvictionHasEnded("w2")
	})
}
