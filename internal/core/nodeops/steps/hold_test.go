// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/test/framework/check"
)

var (
	apiServerReady    = health.Check{Name: "kube-apiserver pod", Run: "new"}
	apiServerStarting = health.Check{Name: "kube-apiserver pod", Run: "new", Problem: "it is not ready", Starting: true}
	apiServerAgain    = health.Check{Name: "kube-apiserver pod", Run: "third"}
	apiServerExited   = health.Check{Name: "kube-apiserver pod", Run: "new", Problem: "it is not ready"}
)

// timeline holds what the API server's pod reports from each second on.
type timeline map[int]health.Check

// follow decides once a second, and returns the first second with an action, or -1.
func (reports timeline) follow(o *steps.Operation) (second int, action steps.Action) {
	for second := range 200 {
		if report, changes := reports[second]; changes {
			o.Health = health.Checks{report}
		}

		o.Now = now.Add(time.Duration(second) * time.Second)

		d := steps.Next(*o)
		if o.State = d.State; d.Action != nil {
			return second, d.Action
		}
	}

	return -1, nil
}

func secondPass(o *steps.Operation) {
	work := &o.State.Record.Work
	work.Component = "kube-controller-manager"
	work.OtherComponents = []string{"kubelet"}
	work.Images = map[string]string{"kube-controller-manager": "image", "kubelet": "image"}
}

func provenInPool(o *steps.Operation) { o.Proven, o.ProvenInPool = true, true }

// A control-plane node is held for 30 seconds from when its components run. It must pass all checks for the last third.
func TestHoldCountsFromTheStartOfTheComponents(t *testing.T) {
	for name, test := range map[string]struct {
		given     event
		reports   timeline
		confirmed int
	}{
		"ready at once":             {reports: timeline{0: apiServerReady}, confirmed: 30},
		"reported ready late":       {reports: timeline{0: apiServerStarting, 15: apiServerReady}, confirmed: 30},
		"reported ready very late":  {reports: timeline{0: apiServerStarting, 40: apiServerReady}, confirmed: 50},
		"never ready":               {reports: timeline{0: apiServerStarting}, confirmed: -1},
		"restarted while it starts": {reports: timeline{0: apiServerStarting, 20: apiServerAgain}, confirmed: 50},
		"not running":               {reports: timeline{0: apiServerExited, 15: apiServerReady}, confirmed: 45},
		"loses its readiness":       {reports: timeline{0: apiServerReady, 20: apiServerStarting, 22: apiServerReady}, confirmed: 50},
		"a later node":              {all(secondPass, provenInPool), timeline{0: apiServerReady}, 30},
	} {
		second, _ := test.reports.follow(changeAt(nodeops.StepTry, onControlPlane, changeInTryMode, test.given))
		check.EqualIn(t, name, test.confirmed, second)
	}
}

func TestComponentThatNeverBecomesReadyMissesTheDeadline(t *testing.T) {
	o := changeAt(nodeops.StepVerify, onControlPlane, changePersisted, reports(apiServerStarting))
	o.State = steps.Next(*o).State
	pastDeadline(o)

	NewWithT(t).Expect(steps.Next(*o).State.Failed()).To(BeTrue())
}

func wantsCanary(o *steps.Operation) {
	o.Settings.Canary = defaultCanary
	o.State.Record.Canary = nodeops.CanaryRecord{Started: now.Add(-time.Minute), Runs: 1}
	o.Canary.AwaitsPeerPod = true
}

func TestCanaryRunsDuringTheHoldAndCountsOnlyIfNothingRestarts(t *testing.T) {
	g := NewWithT(t)
	o := changeAt(nodeops.StepTry, onControlPlane, changeInTryMode, wantsCanary)

	second, action := timeline{0: apiServerReady}.follow(o)
	g.Expect(action).To(Equal(steps.StartCanary{}))
	g.Expect(second).To(Equal(21))

	started := o.State.Record.CanaryName("cp0")
	evaluated := func(report health.Check) string {
		confirmed := *o
		confirmed.Health = health.Checks{report}
		confirmed.State = steps.Next(confirmed).State
		changePersisted(&confirmed)

		record := steps.Next(confirmed).State.Record
		g.Expect(record.Step).To(Equal(nodeops.StepCanaryAfter))

		return record.CanaryName("cp0")
	}

	g.Expect(evaluated(apiServerReady)).To(Equal(started))
	g.Expect(evaluated(apiServerAgain)).NotTo(Equal(started))
}

func TestCanaryWaitsForTheManifestsOfItsChange(t *testing.T) {
	o := changeAt(nodeops.StepTry, onControlPlane, changeInTryMode, wantsCanary)
	o.State.Record.Work.Manifests = []string{"10-kube-proxy"}

	_, action := timeline{0: apiServerReady}.follow(o)
	NewWithT(t).Expect(action).To(Equal(steps.Confirm{}))
}

func TestVirtualIPIsMovedWithoutNeedlessWaits(t *testing.T) {
	holdsVIP := all(reports(health.Check{Name: health.CheckKubelet}), reports(health.Check{Name: health.CheckAPIServer}), func(o *steps.Operation) { o.HoldsVIP = true })
	peer := func(server health.APIServer) event {
		return func(o *steps.Operation) { o.Disruption.APIServers = append(o.Disruption.APIServers, server) }
	}
	ownStatusIsLate := all(peer(health.APIServer{Machine: "cp1", Responded: true}), func(o *steps.Operation) {
		o.Node.NotReady = "Talos reports unmet conditions: staticPods"
		o.Node.AwaitsComponents = true
		o.Disruption.APIServers[0].NodeProblem = o.Node.NotReady
	})
	peerFails := peer(health.APIServer{Machine: "cp2", Responded: true, NotReady: "refused"})

	transitions{
		"the holder moves it":         {from: nodeops.StepApply, given: all(onControlPlane, holdsVIP), to: nodeops.StepMoveVIP},
		"a new kubelet releases it":   {from: nodeops.StepApply, given: all(onControlPlane, holdsVIP, secondPass), to: nodeops.StepTry, calls: steps.Try{}},
		"moved, and a status is late": {from: nodeops.StepMoveVIP, given: all(onControlPlane, ownStatusIsLate), to: nodeops.StepTry, calls: steps.Try{}},
		"not moved yet":               {from: nodeops.StepMoveVIP, given: all(onControlPlane, ownStatusIsLate, holdsVIP), to: nodeops.StepMoveVIP, message: "staticPods"},
		"moved, but a peer fails":     {from: nodeops.StepMoveVIP, given: all(onControlPlane, ownStatusIsLate, peerFails), to: nodeops.StepMoveVIP, message: "staticPods"},
	}.check(t, changeAt)
}

func TestCanaryReusesAnEarlierRunAsItsBaseline(t *testing.T) {
	passed := []string{nodeops.CanaryPlacement, nodeops.CanaryDNS}
	earlierStage := func(age time.Duration) event {
		return func(o *steps.Operation) {
			o.State.History.Trial = nodeops.Trial{Rollout: "rollout", Goal: kubeletChange.Goal, Time: now.Add(-age), CanaryPassed: passed}
		}
	}

	for name, test := range map[string]struct {
		given    event
		baseline []string
	}{
		"no earlier run":   {},
		"the stage before": {earlierStage(time.Minute), passed},
		"a stage long ago": {earlierStage(30 * time.Minute), nil},
		"another change":   {all(earlierStage(time.Minute), func(o *steps.Operation) { o.State.History.Trial.Goal = "other" }), nil},
	} {
		o := changeAt(idle, test.given)
		o.Settings.Canary = defaultCanary

		record := steps.Next(*o).State.Record
		check.EqualIn(t, name, test.baseline, record.Canary.PassedBefore)
		check.EqualIn(t, name, test.baseline == nil, record.Step == nodeops.StepCanaryBefore)
	}
}

func TestBaselineBeginsAgainAfterAPullThatOutlastsItsJobs(t *testing.T) {
	for took, sameRun := range map[time.Duration]bool{time.Second: true, 10 * time.Minute: false} {
		o := changeAt(nodeops.StepPull, after(took))
		o.Settings.Canary = defaultCanary
		o.State.Record.Canary.Started = now

		record := steps.After(*o, steps.Decision{State: o.State, Action: steps.Pull{WithCanary: true}}, steps.Result{}).Record
		check.EqualIn(t, took.String(), sameRun, record.CanaryName("w1") == o.State.Record.CanaryName("w1"))
	}
}
