// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

var cniDaemonSet = nodeops.Workload{Kind: "DaemonSet", Namespace: "kube-system", Name: "cni", Available: 2}

const cniIsDown = "DaemonSet kube-system/cni is no longer available: it fails"

// losingNodeAgent returns a node whose DaemonSet cni has an outage for some time, from the first step that reads outages on.
func losingNodeAgent(work nodeops.Work, outage nodeops.Outage, lasts time.Duration) *canaryNode {
	var began time.Time

	outage.Cause = "it fails"

	n := newCanaryNode(work, passes)
	n.eachDecision = func(n *canaryNode) {
		n.Workloads = []nodeops.Workload{cniDaemonSet}
		n.Outages = nil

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

// The CNI's DaemonSet has an outage that begins during the work and lasts for the given time, and the operation waits
// for it. An outage on this node fails the work if it outlasts the wait, and undoes a config change at once if no pod
// can start. An outage elsewhere, or a workload that cannot be read, only causes a warning.
func TestOperationAwaitsAWorkloadThatWasAvailableAndFailsOnlyIfItIsDownOnTheNode(t *testing.T) {
	const notBack, undone = "DaemonSet kube-system/cni is not available: it fails", "failed to apply the change: " + cniIsDown

	for name, test := range map[string]struct {
		work                     nodeops.Work
		outage                   nodeops.Outage
		lasts, waitsAtLeast      time.Duration
		persistsChange, verified bool // a verified operation lets the rollout widen
		failure, warning         string
	}{
		"a pod is slow after the kubelet's restart": {
			work: kubeletChange, outage: startingOnNode(cniDaemonSet), lasts: time.Minute, waitsAtLeast: time.Minute, persistsChange: true, verified: true,
		},
		"a pod never becomes ready":          {work: kubeletChange, outage: startingOnNode(cniDaemonSet), lasts: time.Hour, waitsAtLeast: nodeops.DefaultTiming().RestartTimeout, failure: undone},
		"no pod can start":                   {work: kubeletChange, outage: cannotStartOnNode(cniDaemonSet), lasts: 20 * time.Second, waitsAtLeast: 20 * time.Second, failure: undone},
		"a change that restarts nothing":     {work: sysctlChange, outage: cannotStartOnNode(cniDaemonSet), lasts: 20 * time.Second, waitsAtLeast: 20 * time.Second, failure: undone},
		"a workload cannot be read":          {work: upgrade, outage: nodeops.UnreadOutage(cniDaemonSet), lasts: time.Hour, waitsAtLeast: workloadsTimeout, warning: notBack},
		"a drained workload is slow":         {work: upgrade, outage: cannotStartOnNode(cniDaemonSet), lasts: 4 * time.Minute, waitsAtLeast: 4 * time.Minute, verified: true},
		"a drained workload fails elsewhere": {work: upgrade, outage: downElsewhere(cniDaemonSet), lasts: time.Hour, waitsAtLeast: workloadsTimeout, verified: true, warning: notBack},
		"a workload does not return to the node": {
			work: upgrade, outage: startingOnNode(cniDaemonSet), lasts: time.Hour, waitsAtLeast: workloadsTimeout,
			failure: "since the upgrade to Talos v1.14.1, " + cniIsDown + "; cordon the Node if its workloads are affected",
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			n := losingNodeAgent(test.work, test.outage, test.lasts)
			n.Settings.Canary = nodeops.CanarySettings{}
			n.run(g)

			g.Expect(n.State.Running()).To(BeFalse(), name)
			g.Expect(string(n.Node.Persistent) == newConfig).To(Equal(test.persistsChange), name)
			g.Expect(n.State.Failure.Message).To(Equal(test.failure), name)
			g.Expect(n.State.History.Warnings()).To(Equal(test.warning), name)
			g.Expect(len(n.State.History.Verified) > 0).To(Equal(test.verified), name)
			g.Expect(n.Now.Sub(now)).To(BeNumerically(">=", test.waitsAtLeast), name)
		})
	}
}

// A change is undone because the CNI's pod cannot start on the node. Ichor then waits for that pod and records the
// result (Retest), which tells the user whether the undo helped. lasts is the length of the outage.
func TestFailedWorkloadCheckIsRepeatedAfterTheUndoUntilItPassesOrTimesOut(t *testing.T) {
	for name, test := range map[string]struct {
		lasts, waitsAtLeast time.Duration
		want                nodeops.Retest
	}{
		"it passes later": {lasts: 2 * time.Minute, waitsAtLeast: 2 * time.Minute, want: nodeops.Retest{Passed: true}},
		"it never does":   {lasts: time.Hour, waitsAtLeast: nodeops.DefaultTiming().RestartTimeout, want: nodeops.Retest{Problem: cniIsDown}},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			n := losingNodeAgent(kubeletChange, cannotStartOnNode(cniDaemonSet), test.lasts)
			n.run(g)

			g.Expect(n.State.Failure.Retest).To(Equal(test.want), name)
			g.Expect(n.Now.Sub(now)).To(BeNumerically(">=", test.waitsAtLeast), name)
		})
	}
}

// The pod traffic probe fails in try mode. After the undo, only that probe is repeated, to show whether the change was
// the cause. Each case maps the expected retest record to the result of the repeated probe.
func TestFailedProbeIsRepeatedWithThePreviousConfig(t *testing.T) {
	for want, repeatedProbe := range map[nodeops.Retest]health.Check{
		{Passed: true}:                      {}, // the probe passes
		{Problem: "a pod does not respond"}: {Problem: "a pod does not respond"},
		{Problem: "the check could not be repeated: pod traffic: no baseline"}: {Skipped: "no baseline"},
	} {
		t.Run(fmt.Sprint(want), func(t *testing.T) {
			g := NewWithT(t)
			n := newCanaryNode(kubeletChange, passes)
			n.eachDecision = func(n *canaryNode) {
				n.Health = nil

				if record := &n.State.Record; record.Step == nodeops.StepTry {
					n.Health = health.Checks{{Name: health.ProbePodTraffic, Probe: true, Problem: "a pod does not respond"}}
				} else if record.Step == nodeops.StepRetest {
					g.Expect(record.Work.Probes).To(ConsistOf(health.ProbePodTraffic))
					n.Health = health.Checks{{Name: health.ProbePodTraffic, Probe: true, Problem: repeatedProbe.Problem, Skipped: repeatedProbe.Skipped}}
				}
			}
			n.run(g)

			g.Expect(n.State.Failure.Retest).To(Equal(want))
		})
	}
}

// A change fails the canary pod's DNS check and is taken back. The canary then runs again, and Retest records whether
// that check, and no other, passes now. In each list of runs, the first precedes the change, the next three fail it,
// and the others follow the take-back. The last run repeats.
func TestFailedCanaryIsRepeatedAfterTheTakeBack(t *testing.T) {
	for want, runs := range map[nodeops.Retest][]canaryRun{
		{Passed: true}:         {passes, fails("dns"), fails("dns"), fails("dns"), fails("dns"), fails("dns"), fails("log")},
		{Problem: "dns fails"}: {passes, fails("dns")},
	} {
		t.Run(fmt.Sprint(want), func(t *testing.T) {
			g := NewWithT(t)
			n := newCanaryNode(kubeletChange, runs...)
			n.run(g)
			g.Expect(n.State.Failure.Retest).To(BeZero(), "the node still has the change")

			work := &n.Assessment.Work // becomes the take-back
			work.Key = "back"
			work.Purpose = nodeops.PurposeUrgentTakeBack
			work.ConfigHash = nodeops.Hash([]byte(oldConfig))
			n.GrantedID = nodeops.OperationID(*work, n.State.History)
			work.SetUrgent(false) // only the ID of the grant marks it as urgent

			n.eachDecision = func(n *canaryNode) {
				if string(n.Node.Active) == oldConfig {
					n.Assessment.Work = kubeletChange
				}
			}
			n.run(g)

			g.Expect(n.State.Failure.Retest).To(Equal(want))
			g.Expect(n.jobs).To(BeEmpty())
		})
	}
}

// After a change, the CNI's pod cannot start on the node (lost). The operation waits for it, and fails at the deadline.
// It ends without a failure if the user corrects or insists on the change, or if the work is itself a take-back.
func TestLostWorkloadFailsAChangeAtTheDeadlineUnlessItIsCorrectedInsistedOnOrATakeBack(t *testing.T) {
	lost := all(changePersisted, suffers(cannotStartOnNode(cniDaemonSet)))
	takeBack := purpose(nodeops.PurposeTakeBack) // Ichor reverses a failed change

	transitions{
		"no workloads":                       {from: "Try", given: changePersisted, to: idle},
		"an unrelated outage in a take-back": {from: "Try", given: all(changeInTryMode, takeBack, suffers(downElsewhere(webApp)), stayedHealthy), to: "Try", calls: steps.Confirm{}},
		"it may return":                      {from: "AwaitWorkloads", given: lost, to: "AwaitWorkloads", message: "kube-system/cni"},
		"a correction may repair it":         {from: "AwaitWorkloads", given: all(lost, configCorrected), to: idle},
		"it does not return":                 {from: "AwaitWorkloads", given: all(lost, pastDeadline), to: idle, failed: true, message: "kube-system/cni"},
		"the user insists":                   {from: "AwaitWorkloads", given: all(lost, pastDeadline, insisted), to: idle},
		"a take-back":                        {from: "AwaitWorkloads", given: all(lost, pastDeadline, takeBack), to: idle},
	}.check(t, changeAt)
}
