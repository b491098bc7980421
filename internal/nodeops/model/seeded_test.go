// SPDX-License-Identifier: Apache-2.0

package model_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

var (
	seeds   = flag.Uint64("seeds", tier.Pick[uint64](300, 10_000), "the number of random sequences")
	oneSeed = flag.Uint64("seed", 0, "run only this sequence, and print its transcript")
)

// Each sequence mixes edits, faults, failed calls and manager restarts. It must keep the invariants and come to rest, and then converge
// once the user has done what the messages advise.
func TestRandomSequencesOfEditsAndFaultsKeepInvariantsAndConverge(t *testing.T) {
	runSeeds(t, runSequence)
}

func runSeeds(t *testing.T, run func(seed uint64) *cluster) {
	t.Helper()

	if *oneSeed != 0 {
		t.Log("\n" + strings.Join(run(*oneSeed).transcript, "\n"))

		return
	}

	shards := uint64(runtime.GOMAXPROCS(0)) //nolint:gosec // It is positive.

	for shard := range shards {
		t.Run(fmt.Sprint(shard), func(t *testing.T) {
			t.Parallel()

			for seed := shard + 1; seed <= *seeds; seed += shards {
				if c := run(seed); len(c.violations) > 0 {
					t.Errorf("%s; rerun with -v -seed %d", c.violations[0], seed)
				}
			}
		})
	}
}

// sequence generates the random events of one run.
type sequence struct {
	*cluster
	*rand.Rand
}

func pick[T any](s sequence, choices ...T) T { return choices[s.IntN(len(choices))] }

func newSequence(seed uint64) sequence {
	s := sequence{newCluster(), rand.New(rand.NewPCG(seed, 0))} //nolint:gosec // The runs must be reproducible.
	s.maxUnavailable = pick(s, 1, 1, 2)
	s.maxStorageDisruptions = pick(s, 1, 2)
	s.rebootStrategy = pick(s, bootstrapv1.StorageStrategyWaitHealthy, bootstrapv1.StorageStrategyEvict)
	s.legacyUpgrades = s.IntN(4) == 0
	s.probesSkipped = s.IntN(2) == 0
	s.mishap = func(string) mishap {
		if s.IntN(12) > 0 {
			return noMishap
		}

		return pick(s, requestLost, responseLost, killedBeforeCall, killedAfterCall)
	}

	return s
}

func runSequence(seed uint64) *cluster {
	s := newSequence(seed)

	for count(s.nodes, (*node).hasWork) == 0 {
		s.changeTarget()
	}

	for range 1 + s.IntN(8) {
		s.runFor(time.Duration(1+s.IntN(40)) * tick)
		pick(s, s.changeTarget, s.intervene, s.injectFault, s.injectFault)()
	}

	s.mishap = func(string) mishap { return noMishap }
	s.settle()
	s.followAdvice()

	return s.cluster
}

func (s sequence) changeTarget() {
	nodes := pick(s, "", "cp", "w", "w")
	value := pick(s, "a", "b", "", harmful)

	pick(s,
		func() { s.setImage(nodes, pick(s, goodImage, laterImage)) },
		func() { s.setImage(nodes, pick(s, firstImage, unbootable, neverReady)) },
		func() { s.setSysctl(nodes, value) },
		func() { s.setAPIServer(pick(s, value, value, unstable)) },
		func() { s.setFirewall(nodes, value) },
		func() { s.setFiles(nodes, value) },
		func() { s.requestReboot(nodes) },
		s.applyHarmfulPatch,
	)()
}

// victim picks a node for a fault, preferring one with a running operation.
func (s sequence) victim() string {
	if i := slices.IndexFunc(s.nodes, (*node).leased); i >= 0 && s.IntN(2) == 0 {
		return s.nodes[i].name
	}

	return pick(s, s.nodes...).name
}

func (s sequence) intervene() {
	pick(s, s.lock, s.unlock, s.uncordon, s.abort, s.retry, s.deleteMachine)(s.victim())
}

func (s sequence) injectFault() {
	duration := pick(s, 20*time.Second, 2*time.Minute, 12*time.Minute, forever)

	if s.IntN(4) == 0 {
		s.breakCluster(pick(s, managerDown, endpointDown, storageHidden, manifestsDenied), min(duration, 20*time.Minute))

		return
	}

	s.breakNode(s.victim(), pick(s, poweredOff, kubeletDown, etcdDown, budgetBlocks, registryDown, installFails, rebootRejected, rebootIgnored,
		shutdownHangs, keepsVIP, noISCSI, rebuildsStall), duration)
}

// followAdvice repairs the faults and withdraws harmful changes. It then retries, or replaces the Machines that remain broken.
func (s sequence) followAdvice() {
	s.repairFaults()
	s.edit("", "corrects the target and removes the lock label", func(n *node) {
		n.locked = false

		if n.wantImage == unbootable || n.wantImage == neverReady {
			n.wantImage = goodImage
		}

		for _, value := range []*string{&n.wantConfig.apiServer, &n.wantConfig.firewall, &n.wantConfig.files, &n.wantConfig.sysctl} {
			if slices.Contains(harmfulValues, *value) {
				*value = ""
			}
		}
	})

	for round := 0; !s.converged() && len(s.violations) == 0; round++ {
		s.never(round == 10, "the run does not converge")
		s.runFor(bootTime + kubeletTime + podStartTime + 2*tick)
		s.settle()

		if s.converged() {
			return
		}

		s.retry("")

		// If a firewall patch blocks etcd peer connections, no replacement Machine can join. Simulate the user deleting that patch, which
		// is the only way forward.
		if round == 3 && slices.ContainsFunc(s.controlPlanes(), (*node).peersBlocked) {
			s.edit("", "deletes the firewall patch", func(n *node) { n.wantConfig.firewall = "" })
		}

		for _, n := range s.nodes {
			if n.audit.cordonAbandoned {
				s.uncordon(n.name)
				n.evicting = false
			}
		}

		s.runFor(6 * time.Minute) // longer than the retry delay
		s.settle()

		for _, n := range s.nodes {
			if n.state.Record.Stuck || !n.healthy() && round > 0 {
				s.deleteMachine(n.name)
			}
		}
	}
}
