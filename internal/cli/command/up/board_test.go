// SPDX-License-Identifier: Apache-2.0

package up

import (
	"strings"
	"testing"
	"time"

	"github.com/creack/pty"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// clock follows snapshots in virtual time, and collects the log.
type clock struct {
	board

	now time.Time
	log strings.Builder
}

func newClock() *clock { return &clock{board: board{logged: map[string]line{}}, now: time.Unix(1, 0)} }

func (c *clock) pass(s snapshot, period time.Duration) {
	for end := c.now.Add(period); c.now.Before(end); c.now = c.now.Add(time.Second) {
		c.update(assessProgress(s), c.now)
		c.log.WriteString(c.unloggedLines(c.now).String())
	}
}

func withWorkerHost(reason, message string) snapshot {
	s := healthy()
	s.hosts[worker].Status.Conditions[0] = metav1.Condition{Type: infrastructurev1.ReadyCondition, Status: metav1.ConditionFalse, Reason: reason, Message: message}

	return s
}

// While a worker is adopted, claimed, joined and removed, the controllers briefly report messages that advise a reset
// or a repair. These states are normal, so the log must show only the progress, under the host's name instead of the
// Machine's, on-worker. c.pass shows a cluster state for the given time.
func TestTransientStatesShowNoAdvice(t *testing.T) {
	g := NewWithT(t)
	c := newClock()

	adopting := withWorkerHost(infrastructurev1.AlreadyConfiguredReason, "reset the machine")
	c.pass(adopting, 15*time.Second)

	claiming := healthy()
	delete(claiming.machines[worker].Labels, infrastructurev1.HostLabel)
	c.pass(claiming, 15*time.Second)

	joining := healthy()
	joining.machines[worker].Status.NodeRef.Name = ""
	joining.plan.Nodes[worker].Blocker = nodeops.Blocked(controlplanev1.NodesUnavailableReason, "repair or delete it")
	joining.controlPlane.Status.Plan.Reason = "Other"
	joining.controlPlane.Status.Plan.Message = "reference it in a Cluster"
	c.pass(joining, time.Minute)

	removing := healthy()
	removing.machines[worker].DeletionTimestamp = new(metav1.Now())
	removing.machines[worker].Status.Conditions = []metav1.Condition{{Type: clusterv1.MachineDeletingCondition, Message: "Drain not completed yet"}}
	c.pass(removing, time.Minute)

	removing.machines = removing.machines[:worker]
	removing.deployments = nil
	c.pass(removing, time.Second)

	g.Expect(c.log.String()).NotTo(MatchRegexp("reset|repair|reference|Drain|on-worker"))
	g.Expect(c.log.String()).To(And(ContainSubstring("worker: Joining the cluster"), HaveSuffix("worker: Removed")))
}

// A host without a claim record or a Node may briefly report that it is already configured or unreachable while it is
// adopted. After 30 seconds its row must read "Adopting", without the "!" that marks a blocked node.
func TestHostThatIsBeingAdoptedIsNotShownAsBlocked(t *testing.T) {
	for _, reason := range []string{infrastructurev1.AlreadyConfiguredReason, infrastructurev1.UnreachableReason} {
		t.Run(reason, func(t *testing.T) {
			c := newClock()
			s := withWorkerHost(reason, "advice")
			s.hosts[worker].Annotations = nil
			s.machines[worker].Status.NodeRef.Name = ""
			c.pass(s, 30*time.Second)

			NewWithT(t).Expect(newFrame(c.rows, c.now, c.now, c.now).rows[worker]).To(MatchRegexp(`^[^!] worker +30s +Adopting$`))
		})
	}
}

// An unreachable node may recover, so up gives up only once it has blocked the cluster for blockedPeriod: not after 45
// seconds, but after 90. The message uses the host's name instead of the Machine's. c.pass shows a cluster state for
// the given time.
func TestPoweredOffNodeEndsTheRunWithinTwoMinutes(t *testing.T) {
	g := NewWithT(t)
	c := newClock()
	s := withWorkerHost(infrastructurev1.UnreachableReason, "the node of Machine on-worker does not respond")

	c.pass(s, 45*time.Second)
	g.Expect(c.blockedFor(blockedPeriod, c.now)).To(BeFalse())

	c.pass(s, 45*time.Second)
	g.Expect(c.blockedFor(blockedPeriod, c.now)).To(BeTrue())
	g.Expect(assessProgress(s).blockers().String()).To(Equal("\n  worker: Unreachable: the node of worker does not respond"))
}

// The live display has one row per host, here a finished one and one that has been provisioning for 7 seconds. Its
// summary counts them, and shows how long the last change is still watched. newFrame takes the start, the end of the
// watch, and the current time.
func TestFrameHasARowForEachHostAndTheRemainingWatch(t *testing.T) {
	g := NewWithT(t)
	c := newClock()
	started := c.now
	c.pass(withWorkerHost(infrastructurev1.ProvisioningReason, "check the console"), 7*time.Second)

	f := newFrame(c.rows, started, c.now.Add(time.Minute), c.now)
	g.Expect(f.rows).To(HaveExactElements(HavePrefix("✓ cp"), "▸ worker      7s  Starting Talos"))
	g.Expect(f.summary).To(Equal("1 of 2 nodes done, 7s, watching the change for another 1m0s"))

	// Closing returns, also after rows have gone.
	s := newScreen(gbytes.NewBuffer())
	s.draw(f)
	s.draw(frame{})
	s.close()
}

// A disowned run gets no SIGHUP when its terminal window closes, and only its writes fail. Drawing and closing the
// screen must then neither panic nor block.
func TestAClosedTerminalDoesNotEndTheRun(t *testing.T) {
	g := NewWithT(t)
	window, terminal, err := pty.Open()
	g.Expect(err).NotTo(HaveOccurred())

	s := newScreen(terminal)
	s.draw(frame{rows: []string{"cp"}})
	g.Expect(window.Close()).To(Succeed())
	g.Eventually(func() error { _, err := s.Write(nil); return err }, time.Minute).Should(HaveOccurred())

	s.draw(frame{rows: []string{"cp", "worker"}})
	s.close()
	g.Expect(terminal.Close()).To(Succeed())
}

// When a failed operation blocks the cluster, the run ends with the cause and the commands that resolve it, using the
// host's name. The progress output shows the cause once, with or without the live display.
func TestLastLinesHaveTheCauseAndTheRemedies(t *testing.T) {
	g := NewWithT(t)
	s := healthy()

	state := nodeops.State{Failure: nodeops.Failure{Kind: nodeops.KindConfig, Goal: "goal", Message: "Machine on-worker has DiskPressure"}}
	s.machines[worker].Annotations = map[string]string{}
	g.Expect(state.Store(s.machines[worker].Annotations)).To(Succeed())

	s.plan.Nodes[worker].Blocker = nodeops.Blocked(controlplanev1.OperationFailedReason, "%s. Change the target", state.Failure.Message)
	s.plan.Nodes[worker].Failure = state.Failure.Message
	s.plan.Reason = controlplanev1.OperationFailedReason
	s.plan.Aftermath = "Ichor reverted the change"
	s.plan.InsistID = "1f"

	for _, live := range []bool{false, true} {
		out := gbytes.NewBuffer()
		now := time.Now()
		f := &follower{run: &run{latest: s, Options: Options{Folder: &Folder{Path: "lab", Cluster: s.cluster}, Out: out, Live: live}}, printed: map[string]string{}}
		f.last = assessProgress(s)
		f.board.logged = map[string]line{}

		for _, age := range []time.Duration{time.Hour, time.Minute} {
			f.board.update(f.last, now.Add(-age))
			f.show(now)
		}

		_, err := f.checkFinished(t.Context(), s)
		f.closeScreen()

		g.Expect(err).To(MatchError(`Cluster lab is blocked:
  worker: Failed: worker has DiskPressure
  Rollout: Stopped: Ichor reverted the change
Do one of the following, and then run 'clusterctl-ichor up lab' again:
  - Correct or revert the edit. If you delete an object, add --prune
  - If you have fixed the cause elsewhere, run 'clusterctl-ichor retry worker --dir lab'
  - As a last resort, to apply the change whatever it breaks, run 'clusterctl-ichor accept 1f --dir lab'`))
		g.Expect(strings.Count(string(out.Contents()), "DiskPressure")).To(Equal(1))
		g.Expect(string(out.Contents())).To(And(ContainSubstring("worker: Error: worker has DiskPressure\n"), Not(ContainSubstring("target"))))
		g.Expect(newFrame(f.board.rows, now, now, now)).To(And(
			WithTransform(func(f frame) string { return f.summary }, HavePrefix("1 of 2 nodes done")),
			WithTransform(func(f frame) []string { return f.rows }, ContainElement(MatchRegexp(`^! worker .* Failed$`)))))
	}
}

// A failure in the plan's summary alone does not end the run, because it may be from an earlier run. The run ends as
// blocked once the node's own row reports the failure and the node has released the lease.
func TestRunEndsRightAfterItsOwnTakeBack(t *testing.T) {
	g := NewWithT(t)
	s := healthy()
	s.plan.Reason = controlplanev1.OperationFailedReason

	f := &follower{run: &run{Options: Options{Folder: &Folder{Cluster: s.cluster}, Timeout: time.Hour}}, changed: time.Now(), last: assessProgress(s)}
	f.board.update(f.last, time.Now().Add(-stepDelay))
	g.Expect(f.checkFinished(t.Context(), s)).To(BeFalse(), "the failure may be from an earlier run")

	s.plan.Nodes[worker].Reason = s.plan.Reason
	s.plan.Nodes[worker].Current.Version = "v1.14.1"
	s.lease["on-worker"] = disruption.Entry{}
	g.Expect(f.checkFinished(t.Context(), s)).To(BeFalse())

	clear(s.lease)
	g.Expect(f.checkFinished(t.Context(), s)).Error().To(MatchError(ContainSubstring("is blocked")))
}

// While the control-plane node is being changed, the log counts the queued worker but does not report its wait, however
// long it lasts. Once no node is active, the reason for the wait is logged. c.pass shows a cluster state for the given
// time.
func TestLogShowsTheActiveNodeAndAWaitOnlyIfNoNodeMoves(t *testing.T) {
	g := NewWithT(t)
	c := newClock()
	s := healthy()
	active := &s.plan.Nodes[1-worker]
	active.Step = nodeops.StepTry
	active.Description = "upgrade kubelet"
	s.plan.Nodes[worker].Blocker = nodeops.Queued("another Machine goes first")

	c.pass(s, 10*time.Minute)
	g.Expect(c.log.String()).To(And(HaveSuffix("Upgrade kubelet (Try), 1 more node to go"), Not(ContainSubstring("Waiting"))))

	active.Step = ""

	c.pass(s, time.Minute)
	g.Expect(c.log.String()).To(HaveSuffix("another Machine goes first"))
}
