// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// The user scales, rolls out and deletes, while the manager restarts and nodes are unreachable for a while. At most one
// Machine is deleted by hand, because a second one would be a second disruption.
func TestRandomSequencesKeepQuorumAndSettle(t *testing.T) {
	bubble.EachSeed(t, func(t *testing.T, random *rand.Rand) {
		bubble.RunControlPlane(t, 3, func(p *bubble.ControlPlane) {
			wait := func() { p.RunFor(time.Duration(1+random.IntN(10)) * bubble.Tick) }

			if random.IntN(2) == 0 {
				p.DeleteMachine(bubble.Pick(random, p.Names()...))
			}

			for i := range 6 {
				wait()
				bubble.Pick(random,
					func() { p.Scale(bubble.Pick[int32](random, 1, 3, 5)) },
					func() { p.UseTemplate(fmt.Sprint("template-", i), bubble.Template{}) },
					func() { p.RestartManagerAfter(bubble.Pick(random, bubble.Tick, 20*time.Second)) },
					func() {
						node := bubble.Pick(random, p.Nodes("")...)
						node.SetFaults(talossim.Faults{Unreachable: true})
						wait()
						node.SetFaults(talossim.Faults{})
					},
				)()
			}

			p.Settled(int(*p.Object().Spec.Replicas))
		})
	})
}
