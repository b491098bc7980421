// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/golden"
)

// transcript records the decisions in a model while a test injects events, until nothing is left to do.
type transcript struct {
	*world

	t    *testing.T
	text strings.Builder
	last string
}

func (s *transcript) note(format string, args ...any) {
	fmt.Fprintf(&s.text, "%s  ## %s\n", s.now.Format(time.TimeOnly), fmt.Sprintf(format, args...))
	s.last = ""
}

// deletes notes and performs a user's deletion of a Machine.
func (s *transcript) deletes(machine, remark string) {
	s.note("a user deletes Machine %s%s", machine, remark)
	s.userDeletes(s.node(machine))
}

func (s *transcript) wantsVersion(version string) {
	s.note("a user wants %s", version)
	s.spec.Version = version
}

// step makes one decision, applies it, and advances the clock by 30 seconds.
func (s *transcript) step() controlplane.Decision {
	d := s.decide()

	if text := describe(d); text != s.last {
		fmt.Fprintf(&s.text, "%s  %s\n", s.now.Format(time.TimeOnly), text)
		s.last = text
	}

	s.apply(d.Action, false)

	if len(s.violations) > 0 {
		s.t.Fatalf("%s\n%s", strings.Join(s.violations, "; "), &s.text)
	}

	s.tick()

	return d
}

// until steps until the decision has the given reason.
func (s *transcript) until(reason string) {
	for range 400 {
		if d := s.step(); d.Reason == reason {
			return
		}
	}

	s.t.Fatalf("the plan never reports %s\n%s", reason, &s.text)
}

// untilAction steps until a decision has an action.
func (s *transcript) untilAction(name string) {
	for range 400 {
		if d := s.step(); controlplane.Name(d.Action) == name {
			return
		}
	}

	s.t.Fatalf("the plan never has the action %s\n%s", name, &s.text)
}

func (s *transcript) steps(n int) {
	for range n {
		s.step()
	}
}

const (
	rolling  = controlplanev1.RollingUpdateRollout
	inPlace  = controlplanev1.InPlaceRollout
	onDelete = controlplanev1.OnDeleteRollout
	upToDate = controlplanev1.PlanUpToDateReason
)

// Each scenario runs the planner against a model that starts without Machines, at Kubernetes v1.35.4 and template t1. A
// step is one decision and 30 seconds. It fails if the action breaks quorum or bootstraps etcd twice. The decisions
// must match testdata/<scenario>.golden.
//
// contract: a member leaves at the hook, and machines are deleted one at a time; a deleted control plane waits for its
// workers, then deletes all machines at once; nothing is done while paused.
func TestLifecycleScenariosKeepQuorumAndFollowTheirGoldenTranscripts(t *testing.T) {
	t.Parallel()

	cases := map[string]struct {
		replicas int32
		strategy controlplanev1.RolloutStrategyType
		play     func(*transcript)
	}{
		"three machines from nothing": {replicas: 3, strategy: rolling, play: func(s *transcript) { s.until(upToDate) }},
		"scale from three to one and back": {replicas: 3, strategy: rolling, play: func(s *transcript) {
			s.until(upToDate)
			s.note("a user wants 1 replica")
			*s.spec.Replicas = 1
			s.until(upToDate)
			s.note("a user wants 3 replicas")
			*s.spec.Replicas = 3
			s.until(upToDate)
		}},
		"a new version, one more machine at a time": {replicas: 3, strategy: rolling, play: func(s *transcript) {
			s.until(upToDate)
			s.wantsVersion("v1.36.1")
			s.until(upToDate)
		}},
		"a new template, one machine fewer at a time": {replicas: 3, strategy: rolling, play: func(s *transcript) {
			s.spec.Rollout.Strategy.RollingUpdate.MaxSurge = new(int32(0))
			s.until(upToDate)
			s.note("a user wants template t2")
			s.template = "t2"
			s.until(upToDate)
		}},
		"changes in place are left alone": {replicas: 3, strategy: inPlace, play: func(s *transcript) {
			s.until(upToDate)
			s.wantsVersion("v1.36.1")
			s.steps(2)
			s.note("a user wants template t2")
			s.template = "t2"
			s.steps(2)
			s.note("a user allows the fallback")
			s.spec.Rollout.Strategy.InPlace.Fallback = controlplanev1.ReplaceFallback
			s.steps(3)
		}},
		"machines are replaced when they are deleted": {replicas: 3, strategy: onDelete, play: func(s *transcript) {
			s.until(upToDate)
			s.wantsVersion("v1.36.1")
			s.steps(2)

			for range 3 {
				s.deletes(s.oldestOutdated(), "")
				s.until(controlplanev1.PlanScalingUpReason)
				s.steps(8)
			}
		}},
		"a user deletes a machine": {replicas: 3, strategy: rolling, play: func(s *transcript) {
			s.until(upToDate)
			s.deletes("cp01", ", the leader")
			s.until(upToDate)
		}},
		"a user deletes two machines": {replicas: 3, strategy: rolling, play: func(s *transcript) {
			s.until(upToDate)
			s.deletes("cp01", ", the leader")
			s.deletes("cp02", "")
			s.until(upToDate)
		}},
		"a user deletes the only machine": {replicas: 1, strategy: rolling, play: func(s *transcript) {
			s.until(upToDate)
			s.deletes("cp01", "")
			s.until(upToDate)
		}},
		"a machine that comes up is deleted": {replicas: 3, strategy: rolling, play: func(s *transcript) {
			s.untilAction("RecordAddress")
			s.until(controlplanev1.PlanScalingUpReason)
			s.node("cp02").pullTicks = 20 // steps until it has the etcd image and can join
			s.untilAction("RecordAddress")
			s.deletes("cp02", ", whose node has not joined etcd yet")
			s.until(upToDate)
		}},
		"a member that does not leave": {replicas: 3, strategy: rolling, play: func(s *transcript) {
			s.until(upToDate)
			s.node("cp02").leaveFails = true
			s.deletes("cp02", ", whose member cannot leave")
			s.until(upToDate)
		}},
		"a machine dies": {replicas: 3, strategy: rolling, play: func(s *transcript) {
			s.until(upToDate)
			s.note("Machine cp03 dies")
			s.kill(s.node("cp03"))
			s.until(upToDate)
		}},
		"a machine dies and another is to go": {replicas: 3, strategy: rolling, play: func(s *transcript) {
			s.until(upToDate)
			s.note("Machine cp03 dies, and a user deletes Machine cp02")
			s.kill(s.node("cp03"))
			s.userDeletes(s.node("cp02"))
			s.until(upToDate)
		}},
		"a Machine is torn out and its member stays": {replicas: 3, strategy: rolling, play: func(s *transcript) {
			s.until(upToDate)
			s.note("Machine cp03 is torn out with its infrastructure")
			s.deleteInfrastructureAndMachine(s.node("cp03"))
			s.until(upToDate)
		}},
		"status is lost and no node responds": {replicas: 3, strategy: rolling, play: func(s *transcript) {
			s.until(upToDate)
			s.note("a move loses status, and all nodes become unreachable")
			s.loseStatusFor(func() int { return 3 }) // for three steps

			for _, n := range s.nodes {
				n.reachable = false
			}

			s.steps(2)
			s.note("the records are lost too")
			s.controlPlaneRecord = noRecord
			s.secretRecord = noRecord
			s.steps(3)
			s.note("one node responds: it has data")
			s.node("cp02").reachable = true
			s.steps(4)
		}},
		"killed between the record and the call": {replicas: 1, strategy: rolling, play: func(s *transcript) {
			s.untilAction("RecordBootstrap")
			s.note("the controller is killed before the call, and the record on the control plane is lost")
			s.controlPlaneRecord = noRecord
			s.until(upToDate)
		}},
		"the machine of the record is gone": {replicas: 1, strategy: rolling, play: func(s *transcript) {
			s.untilAction("RecordBootstrap")
			s.deletes("cp01", " before etcd is bootstrapped on it")
			s.until(controlplanev1.PlanBootstrapMachineGoneReason)
			s.note("the user removes the record from the control plane")
			s.controlPlaneRecord = noRecord
			s.steps(3)
			s.note("and then the one from the Secret")
			s.secretRecord = noRecord
			s.until(upToDate)
		}},
		"everything is lost": {replicas: 3, strategy: rolling, play: func(s *transcript) {
			s.until(upToDate)
			s.note("all machines die, and their Machines are torn out")

			for _, n := range slices.Clone(s.nodes) {
				s.kill(n)
			}

			for _, n := range slices.Clone(s.nodes) {
				s.deleteInfrastructureAndMachine(n)
			}

			s.until(controlplanev1.PlanControlPlaneLostReason)
			s.note("a user names another machine")
			s.etcdLostOn = "cp02"
			s.steps(2)
			s.note("a user follows the message's advice")
			s.declareEtcdLost("cp01")
			s.until(upToDate)
			s.note("status is lost")
			s.loseStatusFor(func() int { return 0 }) // restored at once
			s.until(upToDate)
		}},
		"etcd does not start after it was bootstrapped": {replicas: 1, strategy: rolling, play: func(s *transcript) {
			s.step()
			s.node("cp01").startFails = true
			s.note("what Machine cp01 does after Bootstrap will be lost")
			s.untilAction("Bootstrap")
			s.steps(4)
			s.note("the next time it will not")
			s.node("cp01").startFails = false
			s.until(upToDate)
		}},
		"the whole control plane is deleted": {replicas: 3, strategy: rolling, play: func(s *transcript) {
			s.until(upToDate)
			s.workers = []string{"w-2", "w-1"}
			s.deleting = true
			s.note("the control plane is deleted; no node responds")

			for _, n := range s.nodes {
				n.reachable = false
			}

			s.steps(2)
			s.note("the workers are gone")
			s.workers = nil

			for !s.gone {
				s.step()
			}
		}},
		"deleted before anything came up": {replicas: 1, strategy: rolling, play: func(s *transcript) {
			s.steps(2)
			s.note("the control plane is deleted, and its Cluster does not exist any more")
			s.deleting = true
			s.clusterGone = true

			for !s.gone {
				s.step()
			}
		}},
		"paused in the middle": {replicas: 3, strategy: rolling, play: func(s *transcript) {
			s.until(upToDate)
			s.spec.Version = "v1.36.1"
			s.step()
			s.note("paused")
			s.paused = true
			s.steps(3)
			s.note("resumed")
			s.paused = false
			s.until(upToDate)
		}},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := &transcript{world: newWorld(tc.replicas, tc.strategy), t: t}
			tc.play(s)
			golden.Compare(t, filepath.Join("testdata", strings.ReplaceAll(strings.ReplaceAll(name, " ", "-"), ",", "")+".golden"), s.text.String())
		})
	}
}

func (s *transcript) oldestOutdated() string {
	return s.nodes[slices.IndexFunc(s.nodes, func(n *node) bool { return n.version != s.spec.Version })].Name
}

// The golden file lists every precondition in readable form.
func TestPublishedListOfPreconditionsIsCurrent(t *testing.T) {
	t.Parallel()

	var b strings.Builder

	preconditions := controlplane.Preconditions()
	for _, name := range slices.Sorted(maps.Keys(preconditions)) {
		fmt.Fprintf(&b, "%s\n", name)

		for i, why := range preconditions[name] {
			fmt.Fprintf(&b, "%4d. %s\n", i+1, why)
		}
	}

	golden.Compare(t, filepath.Join("testdata", "gates.golden"), b.String())
}
