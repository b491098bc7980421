// SPDX-License-Identifier: Apache-2.0

package up

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/adapter/workload"
)

const actionsPerSeed = 10

// Two computers edit one cluster and run up at random, during random API outages. The simulated site fails the test if
// both change nodes at once, or if an edit is reverted without a warning. Finally one computer must still converge, and
// seen verifies that the seeds reached every notable situation.
func TestRandomRunsOnTwoComputersNeverChangeNodesTogetherOrRevertSilently(t *testing.T) {
	seen := map[string]int{}

	for seed := range max(*editSeeds/2, *editSeed) {
		if seed++; *editSeed != 0 && seed != *editSeed {
			continue
		}

		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t, seed, seen)

				var users sync.WaitGroup

				for i, c := range s.computers {
					users.Go(func() { c.work(s.computers[1-i]) })
				}

				users.Go(func() { s.haveOutages(rand.New(rand.NewPCG(seed, 9))) })
				users.Wait()

				s.computers[seed%2].revert = true
				s.convergesFrom(s.computers[seed%2])
			})
		})
	}

	if t.Log(seen); *editSeed == 0 {
		NewWithT(t).Expect(slices.Collect(maps.Keys(seen))).To(ContainElements(
			"changed a node", "changed a node alone", "killed", "restored", "is in use by", "was killed or cut off", "Continuing from the state",
			"is older", "May revert an edit", "cannot confirm"))
	}
}

// pause has an odd length, so that no two goroutines wake together, and a seed fixes their order.
func pause(random *rand.Rand, longest time.Duration) {
	time.Sleep(time.Duration(random.Int64N(int64(longest)))) //nolint:forbidigo // The moment of the next event is part of the sequence.
}

// work is what one user does.
func (c *computer) work(other *computer) {
	c.lossy = true
	defer func() { c.lossy = false }()

	for range actionsPerSeed {
		pause(c.random, 20*time.Second)

		switch c.random.IntN(10) {
		case 0:
			c.restore(pick(c.random, c.backups...))
			c.site.count("restored")
		case 1, 2, 3, 4:
			c.pull(other)
		}

		if c.random.IntN(3) > 0 {
			c.edit()
		}

		lifetime := time.Duration(c.random.Int64N(int64(8 * time.Second)))
		_ = c.up(pick(c.random, lifetime, time.Minute), c.random.IntN(5) == 0) // The site counts the refusals.
		c.backups = append(c.backups, c.backUp())
	}
}

func (s *site) haveOutages(random *rand.Rand) {
	for range 3 {
		pause(random, 70*time.Second)
		s.down.Store(true)
		pause(random, 50*time.Second)
		s.down.Store(false)
	}
}

func (s *site) convergesFrom(c *computer) {
	c.Expect(c.up(time.Hour, false)).To(Succeed())

	for host, config := range s.configs {
		c.Expect(config).To(Equal(c.configOf(host)), host)
	}
}

// While the Kubernetes API is down, only the computer that ran up last (B) may change nodes, and A is rejected. Once
// the API is back, A is warned that it may overwrite B's repair. convergesFrom runs up on a computer and expects it to
// succeed.
func TestLastHolderRepairsWithoutTheKubernetesAPI(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1, map[string]int{})
		a, b := s.computers[0], s.computers[1]

		s.convergesFrom(b)
		b.edit()
		s.convergesFrom(b)
		s.down.Store(true)

		a.Expect(a.up(time.Hour, false)).To(MatchError(ContainSubstring("was changed from elsewhere: run the command on the computer that ran it last")))
		a.Expect(a.output.String()).NotTo(ContainSubstring("Only this computer"))

		a.pull(b)
		b.edit()
		s.convergesFrom(b)
		b.Expect(b.output.String()).To(And(ContainSubstring("cannot confirm"), ContainSubstring("Only this computer has the latest state")))

		// The copy of the state in the cluster lacks B's repair.
		s.down.Store(false)
		s.convergesFrom(a)
		a.Expect(a.output.String()).To(ContainSubstring("May overwrite a config that was changed from elsewhere"))
	})
}

// Computer B adds a host and runs up (convergesFrom). A's older checkout lacks that host, so running up there would
// delete it. That run must be rejected until the user adds --revert.
func TestOlderCheckoutDeletesAColleaguesHostOnlyWithRevert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1, map[string]int{})
		a, b := s.computers[0], s.computers[1]

		b.checkout.hosts = append(b.checkout.hosts, hostFile{"new", "worker", "192.0.2.99", "/dev/sda"})
		b.edit()
		s.convergesFrom(b)
		b.Expect(b.output.String()).NotTo(ContainSubstring("May revert"), "a current checkout gets no warning")

		a.Expect(a.up(time.Hour, false)).To(MatchError(MatchRegexp(`lab is older than .*TalosHost ns/new.*add --revert`)))
		a.Expect(a.snapshot().host("new").DeletionTimestamp).To(BeNil())

		// The site has no controller that would release the host.
		a.revert = true
		a.Expect(a.up(time.Hour, false)).To(MatchError(ContainSubstring("new: Removing")))
	})
}

// Computer B ran up last, and A then only opened the state, which fetches the latest copy from the cluster. A must
// therefore be able to apply an edit while the Kubernetes API is down. convergesFrom runs up and expects it to succeed.
func TestComputerThatOnlyReadTheLatestStateRepairsWithoutTheKubernetesAPI(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1, map[string]int{})
		a, b := s.computers[0], s.computers[1]

		s.convergesFrom(b)

		idle := a.options(false)
		a.must(idle.open(t.Context()))
		idle.State.Unlock()

		s.down.Store(true)
		a.edit()
		s.convergesFrom(a)
	})
}

// The test marks the holder record in the cluster as released by computer B, as deleting the cluster does. up on A must
// then report that deletion, even in a dry run, instead of suggesting a take-over.
func TestDeletionByAnotherComputerIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1, map[string]int{})
		a, b := s.computers[0], s.computers[1]

		s.convergesFrom(b)

		held, err := workload.ReadHolding(t.Context(), s.workload)
		a.must(err)

		held.Released = true
		held.State = nil
		a.must(held.Write(t.Context(), s.workload))

		for _, dryRun := range []bool{true, false} {
			o := a.options(false)
			o.DryRun = dryRun
			a.Expect(o.open(t.Context())).To(MatchError(And(ContainSubstring(`was deleted by "up on B"`), Not(ContainSubstring("--take-over")))))
		}
	})
}

// While computer A runs up with --watch, B is rejected. Once A is suspended, B may take over and apply an edit. When A
// wakes up, it must stop without changing another node.
func TestSuspendedRunStopsOnceAnotherComputerHasTakenOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1, map[string]int{})
		a, b := s.computers[0], s.computers[1]

		ended := make(chan error)
		go func() { ended <- a.up(time.Hour, true) }()

		synctest.Wait()
		b.Expect(b.up(time.Hour, false)).To(MatchError(ContainSubstring("is in use by up on A")))

		a.suspended.Store(true)
		b.edit()
		s.convergesFrom(b)
		a.suspended.Store(false)

		a.Expect(<-ended).To(MatchError(ContainSubstring("up on B has taken Cluster lab over")))
		a.Expect(s.lastChanger).To(Equal(b.current))
	})
}

// Computer B ran last, so the cluster holds a newer copy of the state than computer A, and A normally continues from
// that copy. But if A wrote a TalosHost record while the Kubernetes API was down, as a reinstall does, A must keep its
// own state, because the copy lacks that record. The call to announce simulates that write.
func TestStateThatHasReinstalledAHostAloneReplacesANewerCopy(t *testing.T) {
	for _, reinstalls := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t, 1, map[string]int{})
			a, b := s.computers[0], s.computers[1]

			s.convergesFrom(b)
			s.down.Store(true)

			ended := make(chan error)
			go func() { ended <- a.up(time.Minute, true) }()

			if synctest.Wait(); reinstalls {
				key := "/registry/infrastructure.ichor.maesh.dev/taloshosts/ns/host-0"
				a.must(a.current.announce(t.Context(), key, a.backUp().objects[key]))
			}

			a.must(<-ended)
			s.down.Store(false)
			s.convergesFrom(a)
			a.Expect(strings.Contains(a.output.String(), "Continuing from the state")).To(Equal(!reinstalls))
		})
	}
}

// If computer B has separately adopted the nodes that A manages, it needs --take-over, whether or not both use the same
// state key. After the take-over, A is rejected.
func TestSecondAdoptionNeedsATakeOver(t *testing.T) {
	for _, sameKey := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t, 1, map[string]int{})
			a, b := s.computers[0], s.computers[1]
			snapshot, err := workload.ReadHolding(t.Context(), s.workload)
			a.must(err)

			// B has objects of its own for the same nodes, and has run while the API was down.
			b.restore(a.backUp())
			b.becomeAnotherManager(t.Context(), sameKey)
			s.down.Store(true)
			s.convergesFrom(b)
			s.down.Store(false)

			b.Expect(b.up(time.Hour, false)).To(MatchError(And(ContainSubstring(`is managed by "up on A"`), ContainSubstring("--take-over"))))

			b.takeOver = true
			s.convergesFrom(b)
			a.Expect(a.up(time.Hour, false)).To(MatchError(ContainSubstring(`is managed by "up on B"`)))

			// The restore of an etcd snapshot does not undo that.
			restored, err := workload.ReadHolding(t.Context(), s.workload)
			a.must(err)

			restored.Record = snapshot.Record
			restored.State = snapshot.State
			b.takeOver = false
			a.must(restored.Write(t.Context(), s.workload))
			s.convergesFrom(b)
			b.Expect(b.snapshot().cluster.UID).To(BeEquivalentTo("another"))
		})
	}
}
