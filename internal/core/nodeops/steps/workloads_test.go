// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

var cni = nodeops.Workload{Kind: "DaemonSet", Namespace: "kube-system", Name: "cni", Available: 2}

const cniIsDown = "DaemonSet kube-system/cni is no longer available: it fails"

// losing returns a node whose workload has an outage for some time, from the first step that reads outages on.
func losing(work nodeops.Work, outage nodeops.Outage, lasts time.Duration) *canaryNode {
	var began time.Time

	outage.Workload, outage.Cause = cni, "it fails"

	n := newCanaryNode(work, passes)
	n.before = func(n *canaryNode) {
		n.Workloads, n.Outages = []nodeops.Workload{cni}, nil

		if !n.Reads().Has(steps.ReadsOutages) || len(n.State.Record.Workloads) == 0 {
			return
		}

		if began.IsZero() {
			began = n.Now
		}

		if n.Now.Sub(began) < lasts {
			n.Outages = nodeops.Outages{outage}
		}
	}

	return n
}

func TestOperationRequiresTheWorkloadsThatWereAvailable(t *testing.T) {
	const notBack = "DaemonSet kube-system/cni is not available: it fails"

	elsewhere, starting, stalled := nodeops.Outage{}, nodeops.Outage{Blamed: true}, nodeops.Outage{Blamed: true, Stalled: true}

	for name, test := range map[string]struct {
		work             nodeops.Work
		outage           nodeops.Outage
		lasts            time.Duration
		confirmed        bool
		failure, warning string
	}{
		"a pod is slow after the kubelet's restart": {work: kubeletChange, outage: starting, lasts: time.Minute, confirmed: true},
		"a pod never becomes ready":                 {work: kubeletChange, outage: starting, lasts: time.Hour, failure: "failed to change it: " + cniIsDown},
		"no pod can start":                          {work: kubeletChange, outage: stalled, lasts: 20 * time.Second, failure: "failed to change it: " + cniIsDown},
		"a change that restarts nothing":            {work: sysctlChange, outage: stalled, lasts: 20 * time.Second, failure: "failed to change it: " + cniIsDown},
		"a workload cannot be read":                 {work: upgrade, outage: nodeops.UnreadOutage(cni), lasts: time.Hour, warning: notBack},
		"a drained workload is slow":                {work: upgrade, outage: stalled, lasts: 4 * time.Minute},
		"a drained workload fails elsewhere":        {work: upgrade, outage: elsewhere, lasts: time.Hour, warning: notBack},
		"a workload does not return to the node": {
			work: upgrade, outage: starting, lasts: time.Hour,
			failure: "since the upgrade to Talos v1.14.1, " + cniIsDown + "; cordon the Node if its workloads are affected",
		},
	} {
		g, n := NewWithT(t), losing(test.work, test.outage, test.lasts)
		n.Settings.Canary = nodeops.CanarySettings{}
		n.run(g)

		g.Expect(n.State.Running()).To(BeFalse(), name)
		g.Expect(string(n.Node.Persistent) == "new").To(Equal(test.confirmed), name)
		g.Expect(n.State.Failure.Message).To(Equal(test.failure), name)
		g.Expect(n.State.History.Warnings()).To(Equal(test.warning), name)
		g.Expect(len(n.State.History.Verified) > 0).To(Equal(test.failure == "" && !test.outage.Unread), name)
		g.Expect(n.Now.Sub(now)).To(BeNumerically(">=", min(test.lasts, 5*time.Minute)), name)
	}
}

func TestChangeIsUndoneOnlyOnceItsFailedCheckPassesAgain(t *testing.T) {
	for name, test := range map[string]struct {
		lasts time.Duration
		want  nodeops.Retest
	}{
		"it passes later": {2 * time.Minute, nodeops.Retest{Passed: true}},
		"it never does":   {time.Hour, nodeops.Retest{Problem: cniIsDown}},
	} {
		g, n := NewWithT(t), losing(kubeletChange, nodeops.Outage{Blamed: true, Stalled: true}, test.lasts)
		n.run(g)

		g.Expect(n.State.Failure.Retest).To(Equal(test.want), name)
		g.Expect(n.Now.Sub(now)).To(BeNumerically(">=", min(test.lasts, 5*time.Minute)), name)
	}
}

func TestFailedProbeIsRepeatedWithThePreviousConfig(t *testing.T) {
	for want, result := range map[nodeops.Retest]health.Check{
		{Passed: true}:                      {},
		{Problem: "a pod does not respond"}: {Problem: "a pod does not respond"},
		{Problem: "the check could not be repeated: pod traffic: no baseline"}: {Skipped: "no baseline"},
	} {
		g, n := NewWithT(t), newCanaryNode(kubeletChange, passes)
		n.before = func(n *canaryNode) {
			n.Health = nil

			if record := &n.State.Record; record.Step == nodeops.StepTry {
				n.Health = health.Checks{{Name: health.ProbePodTraffic, Probe: true, Problem: "a pod does not respond"}}
			} else if record.Step == nodeops.StepRetest {
				g.Expect(record.Work.Probes).To(ConsistOf(health.ProbePodTraffic))
				n.Health = health.Checks{{Name: health.ProbePodTraffic, Probe: true, Problem: result.Problem, Skipped: result.Skipped}}
			}
		}
		n.run(g)

		g.Expect(n.State.Failure.Retest).To(Equal(want))
	}
}

func TestFailedCanaryIsRepeatedAfterTheTakeBack(t *testing.T) {
	for want, runs := range map[nodeops.Retest][]canaryRun{
		{Passed: true}:         {passes, fails("dns"), fails("dns"), fails("dns"), fails("dns"), fails("dns"), fails("log")},
		{Problem: "dns fails"}: {passes, fails("dns")},
	} {
		g, n := NewWithT(t), newCanaryNode(kubeletChange, runs...)
		n.run(g)
		g.Expect(n.State.Failure.Retest).To(BeZero(), "the node still has the change")

		work := &n.Assessment.Work
		work.Key, work.Purpose, work.ConfigHash = "back", nodeops.PurposeUrgentTakeBack, nodeops.Hash([]byte("old"))
		n.Granted = nodeops.OperationID(*work, n.State.History)
		work.SetUrgent(false) // only the grant tells

		n.before = func(n *canaryNode) {
			if string(n.Node.Active) == "old" {
				n.Assessment.Work = kubeletChange
			}
		}
		n.run(g)

		g.Expect(n.State.Failure.Retest).To(Equal(want))
		g.Expect(n.jobs).To(BeEmpty())
	}
}

func TestLostWorkloadStopsOnlyAChangeThatCanBeTakenBack(t *testing.T) {
	lost, takeBack := all(persisted, suffers(stalled(cni))), purpose(nodeops.PurposeTakeBack)
	unrelated := suffers(nodeops.Outage{Workload: web})

	transitions{
		"no workloads":                       {from: "Try", given: persisted, to: idle},
		"an unrelated outage in a take-back": {from: "Try", given: all(inTryMode, takeBack, unrelated, healthyAfter(0)), to: "Try", calls: steps.Confirm{}},
		"it may return":                      {from: "AwaitWorkloads", given: lost, to: "AwaitWorkloads", message: "kube-system/cni"},
		"a correction may repair it":         {from: "AwaitWorkloads", given: all(lost, corrected), to: idle},
		"it does not return":                 {from: "AwaitWorkloads", given: all(lost, anHourLater), to: idle, failed: true, message: "kube-system/cni"},
		"the user insists":                   {from: "AwaitWorkloads", given: all(lost, anHourLater, insisted), to: idle},
		"a take-back":                        {from: "AwaitWorkloads", given: all(lost, anHourLater, takeBack), to: idle},
	}.check(t, changeAt)
}
