// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"github.com/maesh-dev/ichor/test/framework/golden"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

// Story is a test whose steps, calls and events must match the transcript in testdata.
type Story struct {
	shape Shape
	run   func(*Cluster)
}

// Story returns a story that starts with a cluster of this shape.
func (s Shape) Story(run func(*Cluster)) Story { return Story{s, run} }

// Tell runs the stories in parallel.
func Tell(t *testing.T, stories map[string]Story) {
	t.Helper()
	t.Parallel()

	for name, s := range stories {
		t.Run(name, func(t *testing.T) {
			s.shape.Run(t, func(c *Cluster) {
				s.run(c)
				c.Converge()
				golden.Compare(c.T, filepath.Join("testdata", name+".golden"), c.Audit.Transcript())
			})
		})
	}
}

var (
	seeds   = flag.Uint64("seeds", tier.Pick[uint64](10, 300), "the number of random sequences")
	oneSeed = flag.Uint64("seed", 0, "run only this sequence")
)

// RunSeeds runs a sequence for each seed. A seed fixes the events, but not how goroutines interleave.
func (s Shape) RunSeeds(t *testing.T, run func(*Cluster, *rand.Rand)) {
	t.Helper()
	EachSeed(t, func(t *testing.T, random *rand.Rand) { s.Run(t, func(c *Cluster) { run(c, random) }) })
}

// EachSeed runs a subtest for each seed.
func EachSeed(t *testing.T, run func(*testing.T, *rand.Rand)) {
	t.Helper()
	EachSeedInTurn(t, run)
}

// EachSeedInTurn is EachSeed for several sequences, which the seeds take in turn. Each gets at least one.
func EachSeedInTurn(t *testing.T, runs ...func(*testing.T, *rand.Rand)) {
	t.Helper()
	t.Parallel()

	count := uint64(len(runs))

	for seed := max(*oneSeed, 1); seed <= cmp.Or(*oneSeed, max(*seeds, count)); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { runs[(seed-1)%count](t, rand.New(rand.NewPCG(seed, 0))) }) //nolint:gosec // The runs must be reproducible.
	}
}

// Pick returns one of the choices.
func Pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }
