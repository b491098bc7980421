// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"cmp"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

var (
	seeds   = flag.Uint64("seeds", tier.Pick[uint64](1000, 10_000), "number of random event sequences to run")
	oneSeed = flag.Uint64("seed", 0, "run only the sequence with this seed, and print its events")
)

// history records a model's events for the failure message. Repeats are recorded once. A nil history records nothing.
type history []historyEntry

type historyEntry struct {
	at       time.Time
	event    string
	decision controlplane.Decision
}

func (h *history) add(event string, args ...any) {
	if h != nil {
		*h = append(*h, historyEntry{event: fmt.Sprintf(event, args...)})
	}
}

func (h *history) decided(at time.Time, d controlplane.Decision) {
	if h == nil {
		return
	}

	if n := len(*h); n == 0 || (*h)[n-1].event != "" || controlplane.Name((*h)[n-1].decision.Action) != controlplane.Name(d.Action) || (*h)[n-1].decision.Message != d.Message {
		*h = append(*h, historyEntry{at: at, decision: d})
	}
}

func (h *history) String() string {
	var b strings.Builder

	for _, each := range *h {
		if each.event != "" {
			fmt.Fprintf(&b, "          %s\n", each.event)
		} else {
			fmt.Fprintf(&b, "%s  %s\n", each.at.Format(time.TimeOnly), describe(each.decision))
		}
	}

	return b.String()
}

// describe formats a decision for a transcript.
func describe(d controlplane.Decision) string {
	return fmt.Sprintf("%-18s %s: %s", controlplane.Name(d.Action), d.Reason, d.Message)
}

// Random event sequences include: users scaling, editing and deleting; dead and unreachable nodes; in-place operations;
// reused addresses; controllers killed between two writes; lost status; and nodes that outlive their Machine's hook.
// The model reports a violation if:
//   - an action breaks quorum, or etcd is bootstrapped twice;
//   - a Machine is deleted during another deletion or an in-place operation;
//   - a hook is removed from a voting member's Machine, or is restored right after its removal;
//   - after all faults end, the plan neither reaches spec.replicas healthy, up-to-date members nor waits for a
//     user's decision.
//
// contract: etcd is bootstrapped once and keeps its quorum, whatever is killed or lost.
func TestRandomInterleavingsKeepQuorumAndConverge(t *testing.T) {
	t.Parallel()

	if *oneSeed != 0 {
		var h history

		ending, violation := runRandomSequence(*oneSeed, &h)
		t.Logf("%s\n%s", &h, ending)

		if violation != "" {
			t.Errorf("%s", violation)
		}

		return
	}

	const maxWaitingForUserPer1000 = 2

	var (
		shards  = uint64(runtime.GOMAXPROCS(0))
		waiting atomic.Uint64
		group   sync.WaitGroup
	)

	for shard := range shards {
		group.Go(func() {
			for seed := shard + 1; seed <= *seeds && !t.Failed(); seed += shards {
				if ending, violation := runRandomSequence(seed, nil); violation != "" {
					var h history // replay with recording

					runRandomSequence(seed, &h)
					t.Errorf("-seed %d: %s\n%s", seed, violation, &h)
				} else if ending != upToDate {
					waiting.Add(1)
					t.Logf("-seed %d waits for the user: %s", seed, ending)
				}
			}
		})
	}

	group.Wait()

	if allowed := uint64(math.Ceil(float64(*seeds*maxWaitingForUserPer1000) / 1000)); waiting.Load() > allowed {
		t.Errorf("%d of %d sequences end waiting for the user, want at most %d", waiting.Load(), *seeds, allowed)
	}
}

// runRandomSequence runs one random event sequence. It returns the last decision's reason and any violation.
func runRandomSequence(seed uint64, h *history) (ending, violation string) {
	rng := rand.New(rand.NewPCG(seed, 7))
	w := newWorld([]int32{1, 3, 3, 3, 5, 5}[rng.IntN(6)], controlplanev1.RollingUpdateRollout)
	w.rng = rng
	w.strict = rng.IntN(2) == 0
	w.hostnames = seed%2 == 1

	if none := int32(0); *w.spec.Replicas >= 3 && rng.IntN(3) == 0 {
		w.spec.Rollout.Strategy.RollingUpdate.MaxSurge = &none
	}

	if rng.IntN(6) == 0 {
		w.foreignControlPlane()
		h.add("a control plane of this cluster runs elsewhere, with %d machines", len(w.nodes)-len(w.localNodes()))
	} else {
		w.separatePeerNetwork = seed%4 > 1
	}

	step := func(interrupted bool) controlplane.Decision {
		d := w.decide()

		h.decided(w.now, d)
		w.apply(d.Action, interrupted)

		return d
	}

	for range 40 {
		if rng.IntN(3) == 0 {
			w.event(h)
		}

		for range 1 + rng.IntN(2) {
			step(rng.IntN(10) == 0)
		}

		if w.tick(); len(w.violations) > 0 {
			return "", strings.Join(w.violations, "; ")
		}
	}

	w.heal(h)

	waits := 0

	for range 750 {
		d := step(false)

		switch {
		case d.Action == (controlplane.Rest{}):
			w.checkConverged()

			return d.Reason, strings.Join(w.violations, "; ")
		case d.Reason == controlplanev1.PlanBootstrapMachineGoneReason && w.noEtcdDataLeft():
			if seed%3 == 0 {
				h.add("a user follows the message's advice")
				w.declareEtcdLost(cmp.Or(w.controlPlaneRecord.Record.Machine, w.secretRecord.Record.Machine))

				break
			}

			h.add("a user removes a record, and then the other")

			if w.controlPlaneRecord.Set && (seed%2 == 0 || !w.secretRecord.Set) {
				w.controlPlaneRecord = controlplane.BootstrapMark{}
			} else {
				w.secretRecord = controlplane.BootstrapMark{}
			}

			if !w.controlPlaneRecord.Set && !w.secretRecord.Set { // deleting the only machine while its etcd starts begins a new bootstrap
				w.members = nil
				w.list = nil
				w.leader = 0
				w.bootstraps = 0
			}
		case !needsUser(d):
			waits = 0
		default:
			if waits++; waits == 30 { // after 30 minutes, nothing will change
				// Skip the final invariant checks if the bootstrap Machine is gone. A user deleted it before the controller saw
				// etcd start, so losing etcd was unavoidable.
				if d.Reason != controlplanev1.PlanBootstrapMachineGoneReason {
					w.checkInvariants()
				}

				return d.Reason, strings.Join(w.violations, "; ")
			}
		}

		w.tick()

		if w.tick(); len(w.violations) > 0 {
			return "", strings.Join(w.violations, "; ")
		}
	}

	return "", "the plan does not converge"
}

// noEtcdDataLeft is true if no machine has data of a bootstrapped etcd.
func (w *world) noEtcdDataLeft() bool {
	return !slices.ContainsFunc(w.nodes, func(n *node) bool { return n.data })
}

// needsUser reports whether the decision has a reason that only the user can resolve.
func needsUser(d controlplane.Decision) bool {
	return slices.Contains([]string{
		controlplanev1.PlanBootstrapMachineGoneReason, controlplanev1.PlanBootstrapRecordInvalidReason, controlplanev1.PlanOnDeleteReason,
		controlplanev1.PlanControlPlaneLostReason, controlplanev1.PlanInPlaceReason, controlplanev1.PlanInPlaceImpossibleReason, controlplanev1.MachineCannotBeRemediatedReason,
	}, d.Reason)
}

// event injects an external event. It never breaks quorum, so any loss of quorum is caused by a decision.
func (w *world) event(h *history) {
	rng := w.rng
	local := w.localNodes()

	if w.hasForeignNodes() && rng.IntN(4) == 0 {
		w.foreignEvent(h)

		return
	}

	if len(local) == 0 {
		return
	}

	n := local[rng.IntN(len(local))]

	switch rng.IntN(22) {
	case 0, 1:
		if n.up && w.canLose(n) {
			h.add("%s dies", n.Name)
			w.kill(n)
		}
	case 2, 3:
		n.reachable = !n.reachable
		n.staleView = nil
		h.add("%s reachable: %t", n.Name, n.reachable)
	case 4:
		h.add("a user deletes %s", n.Name)
		w.userDeletes(n)
	case 5:
		replicas := []int32{1, 3, 5}[rng.IntN(3)]
		if surge := w.spec.Rollout.Strategy.RollingUpdate.MaxSurge; surge == nil || *surge > 0 || replicas >= 3 {
			h.add("a user wants %d replicas", replicas)
			w.spec.Replicas = &replicas
		}
	case 6:
		w.spec.Version = fmt.Sprintf("v1.35.%d", rng.IntN(100))
		h.add("a user wants %s", w.spec.Version)
	case 7:
		w.template = fmt.Sprintf("t%d", rng.IntN(100))
		h.add("a user wants template %s", w.template)
	case 8:
		h.add("status is lost")
		w.loseStatusFor(func() int { return rng.IntN(5) })
	case 9:
		n.leaveFails = !n.leaveFails
		h.add("%s cannot leave etcd: %t", n.Name, n.leaveFails)
	case 10:
		n.forwardFails = !n.forwardFails
		h.add("%s cannot give up leadership: %t", n.Name, n.forwardFails)
	case 11:
		w.paused = !w.paused
		h.add("paused: %t", w.paused)
	case 12:
		w.cluster.FailureDomains = [][]string{nil, {"a"}, {"a", "b", "c"}, {"b", "d"}}[rng.IntN(4)]
		h.add("failure domains %v", w.cluster.FailureDomains)
	case 13:
		n.DeleteRequested = true
		h.add("a user marks %s for deletion", n.Name)
	case 14:
		if n.stage > 0 && w.canLose(n) && w.initialized {
			h.add("Machine %s is force-deleted", n.Name)
			w.deleteInfrastructureAndMachine(n)
		}
	case 15:
		if !n.up && !n.dead && n.bootTicks > 0 {
			h.add("%s never comes up", n.Name)
			w.kill(n)
		}
	case 16, 17:
		n.talosUnhealthy = !n.talosUnhealthy
		h.add("Talos is unhealthy on %s: %t", n.Name, n.talosUnhealthy)
	case 18:
		h.add("Talos is unhealthy on all machines")

		for _, n := range w.nodes {
			n.talosUnhealthy = true
		}
	case 19:
		n.healthChecked = !n.healthChecked
		h.add("a MachineHealthCheck covers Talos health on %s: %t", n.Name, n.healthChecked)
	default:
		if n.up && n.stage == 0 && n.joined && !w.busy(nil) && w.canLose(n) {
			n.Operation = "upgrade to Talos v1.14.1"
			h.add("an in-place operation begins on %s", n.Name)
		}
	}
}

// heal ends all faults that an operator or a recovering network could end. The user fixes the spec, so new machines are healthy.
func (w *world) heal(h *history) {
	h.add("all fixable faults are fixed")

	w.paused = false
	w.resolveForeignControlPlane(h)

	for _, n := range w.nodes {
		n.reachable = true
		n.staleView = nil

		if n.talosUnhealthy {
			w.template = "fixed"
		}
	}
}

// checkInvariants checks the invariants at the end of a run: etcd was bootstrapped at most once and has quorum, and
// every Machine that is not being deleted has its pre-terminate hook.
func (w *world) checkInvariants() {
	if w.bootstraps > 1 || (w.bootstraps == 1 && !w.quorum(0)) {
		w.violation("%d bootstraps, quorum: %t", w.bootstraps, w.quorum(0))
	}

	for _, n := range w.nodes {
		if n.stage == 0 && !n.Hook {
			w.violation("%s has no hook", n.Name)
		}
	}
}

// checkConverged checks the expected final state once nothing is left to do.
func (w *world) checkConverged() {
	w.checkInvariants()

	for _, n := range w.nodes {
		if n.stage > 0 || n.version != w.spec.Version || n.template != w.template || !n.up || w.memberBy(n.member) == nil {
			w.violation("%s is deleting, outdated, down or not an etcd member", n.Name)
		}
	}

	if len(w.nodes) != int(*w.spec.Replicas) || len(w.members) != len(w.nodes) {
		w.violation("%d machines and %d members, and replicas is %d", len(w.nodes), len(w.members), *w.spec.Replicas)
	}

	if w.remediation != nil || w.bootstraps != 1 {
		w.violation("remediation %v, %d bootstraps", w.remediation, w.bootstraps)
	}
}
