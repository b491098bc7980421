// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

var (
	defaultCanary = nodeops.CanarySettingsOf(controlplanev1.CanaryPodSpec{})
	kubeletChange = nodeops.Work{Kind: nodeops.KindConfig, Goal: "goal", Key: "key", Signature: "kubelet", Summary: "apply the change", ConfigHash: nodeops.Hash([]byte(newConfig))}
)

// canaryRun names the checks that fail in one run of the canary. A run whose "start" fails never ends.
type canaryRun []string

var passes canaryRun

func fails(checks ...string) canaryRun { return checks }

// canaryNode is a worker that passes all its own checks, with the Jobs of its canary.
type canaryNode struct {
	steps.Operation

	// runs begins with the run before the change. The last entry repeats.
	runs []canaryRun

	// eachDecision runs ahead of each decision, and overrides what the manager observes.
	eachDecision func(*canaryNode)

	// killedAt is the number of the decision after whose action the manager is killed for an hour.
	killedAt int

	jobs       map[string]canaryRun
	canaryRuns int
	steps      []nodeops.Step
}

func newCanaryNode(work nodeops.Work, runs ...canaryRun) *canaryNode {
	n := &canaryNode{Operation: *upgradeAt(idle), runs: runs, jobs: map[string]canaryRun{}, eachDecision: func(*canaryNode) {}}
	n.Settings.Canary = defaultCanary
	n.Settings.WorkloadsTimeout = workloadsTimeout
	n.Assessment.Work = work
	n.Assessment.Goals = map[nodeops.Kind]nodeops.Goal{work.Kind: work.Goal}
	n.Disruption.Facts = nodeopstest.Facts()
	n.GrantedID = nodeops.OperationID(work, nodeops.History{})
	n.Disruption.Work = &work
	n.Node.Active, n.Node.Persistent = []byte(oldConfig), []byte(oldConfig)

	return n
}

func (n *canaryNode) observe() {
	failing, exists := n.jobs[n.State.Record.CanaryName("w1")]
	fails := func(name string) bool { return slices.Contains(failing, name) }
	n.Canary = nodeops.Canary{Exists: exists, Done: !fails(nodeops.CanaryStart), StorageClass: "longhorn"}

	for _, name := range []string{nodeops.CanaryPlacement, nodeops.CanaryStart, nodeops.CanaryDNS, nodeops.CanaryLog, nodeops.CanaryVolume} {
		n.Canary.Checks = append(n.Canary.Checks, nodeops.CanaryCheck{Name: name, Problem: map[bool]string{true: name + " fails"}[fails(name)]})
	}

	if n.canaryRuns > 0 && slices.Contains(n.runs[min(n.canaryRuns, len(n.runs))-1], nodeops.CanaryRelease) {
		n.Canary.VolumeProblem = "release fails"
	}

	n.eachDecision(n)
}

func (n *canaryNode) perform(action steps.Action) {
	switch name := n.State.Record.CanaryName("w1"); nameOf(action) {
	case "StartCanary":
		n.jobs[name] = n.runs[min(n.canaryRuns, len(n.runs)-1)]
		n.canaryRuns++
	case "StopCanary":
		delete(n.jobs, name)
	case "Try":
		n.Node.Active = []byte(newConfig)
	case "Confirm":
		n.Node.Persistent = n.Node.Active
	case "Undo":
		n.Node.Active = n.Node.Persistent
	case "Revert":
		n.Node.Active, n.Node.Persistent = []byte(oldConfig), []byte(oldConfig)
	case "Reboot":
		n.Node.System = target
		n.Node.BootID = "second"
	}
}

// run drives the operation to its end, through the Machine's annotations, and returns the number of decisions.
func (n *canaryNode) run(g Gomega) int {
	for i := 1; i < 2000; i++ {
		n.observe()

		d := steps.Next(n.Operation)
		if d.Action != nil {
			if recordedFirst(d.Action) {
				n.State = d.State
			}

			n.perform(d.Action)
			d.State = steps.After(n.Operation, d, steps.Result{})
		}

		inCanary := n.State.Record.Step == nodeops.StepCanaryBefore || n.State.Record.Step == nodeops.StepCanaryAfter
		if i == n.killedAt && inCanary {
			n.Now = n.Now.Add(time.Hour)

			continue
		}

		machine := &clusterv1.Machine{}
		machine.Annotations = map[string]string{}
		g.Expect(d.State.Store(machine.Annotations)).To(Succeed())

		if from, to := n.State.Record.Step, d.State.Record.Step; from != to && from != "" && !n.State.Abort {
			g.Expect(steps.RulesOf(from).Next).To(ContainElement(to), string(from))
		}

		n.State = must(nodeops.StateOf(machine))
		n.Now = n.Now.Add(tick)
		n.steps = slices.Compact(append(n.steps, n.State.Record.Step))

		if !n.State.Running() || n.State.Record.Stuck {
			return i
		}
	}

	g.Expect(n.State.Running()).To(BeFalse())

	return 0
}

// A canary pod runs once before the change, and after it until it passes or has failed three times. Only a check that
// passed before can fail the change, and one that already failed causes a warning. Each case is repeated with the
// manager killed at each decision in turn, which must not affect the result.
func TestCanaryCountsOnlyWhatWorkedBeforeTheChange(t *testing.T) {
	for name, test := range map[string]struct {
		work             nodeops.Work
		before           canaryRun
		after            []canaryRun // the last one repeats
		runs             int         // in total
		failure, warning string      // parts of the messages, or empty for none
	}{
		"harmless":               {work: kubeletChange, before: passes, after: []canaryRun{passes}, runs: 2},
		"DNS breaks":             {work: kubeletChange, before: passes, after: []canaryRun{fails("dns"), fails("log")}, runs: 4, failure: "failed to apply the change: dns fails"},
		"no pod starts":          {work: kubeletChange, before: passes, after: []canaryRun{fails("start")}, runs: 4, failure: "apply the change: start fails"},
		"a transient failure":    {work: kubeletChange, before: passes, after: []canaryRun{fails("dns"), fails("start"), passes}, runs: 4},
		"DNS never worked":       {work: kubeletChange, before: fails("dns"), after: []canaryRun{fails("dns")}, runs: 2, warning: "already failed before the change: dns fails"},
		"more breaks":            {work: kubeletChange, before: fails("dns"), after: []canaryRun{fails("dns", "log")}, runs: 4, failure: "apply the change: log fails"},
		"the change repairs DNS": {work: kubeletChange, before: fails("dns"), after: []canaryRun{passes}, runs: 2},
		"no pod ever started":    {work: kubeletChange, before: fails("start"), after: []canaryRun{fails("start")}, runs: 1, warning: "the canary pod could not run: start fails"},
		"a good upgrade":         {work: upgrade, before: passes, after: []canaryRun{passes}, runs: 2},
		"no volume attaches":     {work: upgrade, before: passes, after: []canaryRun{fails("volume")}, runs: 4, failure: "since the upgrade to Talos v1.14.1, volume fails"},
		"no volume detaches":     {work: upgrade, before: passes, after: []canaryRun{fails("release")}, runs: 4, failure: "release fails"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			for killedAt, decisions := 0, 1; killedAt < decisions; killedAt++ {
				n := newCanaryNode(test.work, append([]canaryRun{test.before}, test.after...)...)
				n.killedAt = killedAt

				if count := n.run(g); killedAt == 0 {
					decisions = count
				}

				failed := test.failure != ""

				g.Expect(n.State.Running()).To(BeFalse(), "killed at %d", killedAt)
				g.Expect(n.jobs).To(BeEmpty(), "killed at %d", killedAt)
				g.Expect(n.canaryRuns).To(Equal(test.runs), "killed at %d", killedAt)
				g.Expect(n.State.Failed()).To(Equal(failed))
				g.Expect(n.State.Failure.Message).To(ContainSubstring(test.failure))
				g.Expect(n.State.Failure.Rollout != "").To(Equal(failed && test.work.Kind == nodeops.KindConfig), "only a config change is taken back")
				g.Expect(n.State.History.Verified).To(HaveLen(map[bool]int{false: 1}[failed]), "only work that has not failed is verified")
				g.Expect(n.State.History.Warning).To(ContainSubstring(test.warning))
				g.Expect(n.State.History.Warning == "").To(Equal(test.warning == ""))
			}
		})
	}
}

// Longhorn attaches no volume on a Node that the user has cordoned, so the canary's volume check would fail the upgrade
// wrongly. The canary after the upgrade is then skipped with a warning. On an uncordoned Node, it runs three times and
// fails the upgrade.
func TestCanaryAfterAnUpgradeIsSkippedWithAWarningOnACordonedLonghornNode(t *testing.T) {
	beforeUpgrade := passes
	afterUpgrade := fails("volume")

	for cordoned, wantRunsAfterUpgrade := range map[bool]int{true: 0, false: 3} { // by the user, since before the upgrade
		t.Run(fmt.Sprint(cordoned), func(t *testing.T) {
			g := NewWithT(t)
			n := newCanaryNode(upgrade, beforeUpgrade, afterUpgrade)
			n.eachDecision = func(n *canaryNode) {
				if n.State.Record.Step == nodeops.StepDrain {
					n.State.Record.StorageBaseline = &longhorn.Baseline{Ready: true, Cordoned: cordoned}
				}
			}
			n.run(g)

			g.Expect(n.State.Running()).To(BeFalse())
			g.Expect(n.canaryRuns).To(Equal(1 + wantRunsAfterUpgrade))
			g.Expect(n.State.Failed()).To(Equal(!cordoned), n.State.Failure.Message)
			g.Expect(n.State.History.Verified).To(BeEmpty(), "a verified upgrade would spare the pool's next node its canary")
			g.Expect(strings.Contains(n.State.History.Warning, "cordoned Node")).To(Equal(cordoned))
		})
	}
}

// The canary pod is skipped, without a warning, if it is disabled, if the pool has already passed it, or if its result
// could not stop the change. It is also skipped in an operation that an earlier release started.
func TestCanaryDoesNotRunWhereItCouldDecideNothing(t *testing.T) {
	for name, change := range map[string]func(*canaryNode){
		"disabled": func(n *canaryNode) {
			n.Settings.Canary = nodeops.CanarySettingsOf(controlplanev1.CanaryPodSpec{Mode: "Disabled"})
		},
		"its pool has passed": func(n *canaryNode) { n.ProvenInPool = true },
		"insisted":            func(n *canaryNode) { n.Verdict.Insisted = true },
		"a take-back":         func(n *canaryNode) { n.Assessment.Work.Purpose = nodeops.PurposeTakeBack },
		"a CA rotation":       func(n *canaryNode) { n.Assessment.Work.Purpose = nodeops.PurposeRotateCA },
		"started by an earlier release": func(n *canaryNode) {
			n.State.Record = nodeops.Record{ID: n.GrantedID, Work: kubeletChange, Step: nodeops.StepPull, Since: now}
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			n := newCanaryNode(kubeletChange, passes)
			change(n)
			n.run(g)

			g.Expect(n.canaryRuns).To(BeZero())
			g.Expect(n.Node.Persistent).To(BeEquivalentTo(newConfig), "the change is still applied")
			g.Expect(n.State.History.Warning).To(BeEmpty())
		})
	}
}

// If the canary pod cannot be read before a change, the change proceeds with a warning. If that happens only after it,
// the operation is stuck. The table maps each outcome to the user action that causes it.
func TestUnreadableCanaryIsSkippedBeforeAChangeAndStuckAfterItUntilTheUserActs(t *testing.T) {
	g := NewWithT(t)
	unreadableAt := func(step nodeops.Step) *canaryNode {
		n := newCanaryNode(kubeletChange, passes)
		n.eachDecision = func(n *canaryNode) {
			if n.State.Record.Step == step {
				n.Canary = nodeops.Canary{Obstacle: "forbidden"}
			}
		}
		n.run(g)

		return n
	}

	n := unreadableAt(nodeops.StepCanaryBefore)
	g.Expect(n.State.Outcome(kubeletChange)).To(Equal("Succeeded"))
	g.Expect(schedule.NewPlan([]schedule.Admission{{Machine: &nodeops.Machine{Name: "w1", State: n.State}}}).Warnings).
		To(ConsistOf("Machine w1: the canary pod could not run: forbidden"))

	for outcome, userAction := range map[string]func(*canaryNode){
		"Succeeded": func(n *canaryNode) { n.Settings.Canary = nodeops.CanarySettings{} }, // the user disables the canary
		"Failed":    func(n *canaryNode) { n.State.Abort = true },
		"Abandoned": func(n *canaryNode) { configCorrected(&n.Operation) },
	} {
		t.Run(outcome, func(t *testing.T) {
			g := NewWithT(t)
			n := unreadableAt(nodeops.StepCanaryAfter)
			g.Expect(n.State.Record).To(And(HaveField("Stuck", true), HaveField("Message", ContainSubstring("canaryPod.mode"))))

			userAction(n)
			n.run(g)
			g.Expect(n.State.Running()).To(BeFalse())
			g.Expect(n.State.Outcome(kubeletChange)).To(Equal(outcome))
		})
	}
}

// A changed kube-scheduler has no effect until its node is the leader, so a canary that passed on another node does not
// prove the change. Each changed node runs the canary, and the change fails if the pod is not scheduled. Ichor only
// warns if the canary failed before any node had the change, or if no changed node leads.
func TestChangeToALeaderElectedComponentRunsTheCanaryEvenIfItsPoolHasPassed(t *testing.T) {
	unscheduled := fails(nodeops.CanaryPlacement, nodeops.CanaryStart)

	for name, test := range map[string]struct {
		runs             []canaryRun // the first is before the change, and the last repeats
		passedElsewhere  bool        // on another control-plane node with the change
		untested         []string    // components whose leaders lack the change
		failure, warning string
	}{
		"the changed leader fails":         {runs: []canaryRun{passes, unscheduled}, passedElsewhere: true, failure: "failed to apply the change: placement fails"},
		"a changed node already leads":     {runs: []canaryRun{unscheduled}, passedElsewhere: true, failure: "failed to apply the change: placement fails"},
		"it failed before any node had it": {runs: []canaryRun{unscheduled}, warning: "the canary pod could not run: start fails"},
		"no changed node ever leads": {
			runs: []canaryRun{passes}, untested: []string{"kube-scheduler"}, warning: "the canary pod could not test these components, whose leader is on an unchanged node: kube-scheduler",
		},
	} {
		t.Run(name, func(t *testing.T) {
			work := kubeletChange
			work.LeaderElected = []string{"kube-scheduler"}

			g := NewWithT(t)
			n := newCanaryNode(work, test.runs...)
			n.ProvenInPool = true
			n.eachDecision = func(n *canaryNode) {
				n.Canary.PassedElsewhere = test.passedElsewhere
				n.Canary.Untested = test.untested
			}
			n.run(g)

			g.Expect(n.State.Failure.Message).To(Equal(test.failure), name)
			g.Expect(n.State.History.Warning).To(Equal(test.warning), name)
		})
	}
}

// The manager returns after an hour's outage during the canary, and its first requests fail. The outage must not count
// toward the time limit: 2 failed requests are tolerated, while 100 fail the change.
func TestFailingCanaryRequestsAfterAManagerOutageFailASchedulerChangeOnlyIfTheyPersist(t *testing.T) {
	work := kubeletChange
	work.LeaderElected = []string{"kube-scheduler"} // any other change would get stuck instead

	for failingRequests, changeFails := range map[int]bool{2: false, 100: true} { // one request every 5 s, and failures count after a minute
		t.Run(fmt.Sprint(failingRequests), func(t *testing.T) {
			n := newCanaryNode(work, passes)
			resumed := false
			n.eachDecision = func(n *canaryNode) {
				if n.State.Record.Step != nodeops.StepCanaryAfter || failingRequests == 0 {
					return
				}

				if !resumed {
					n.Now = n.Now.Add(time.Hour)
					resumed = true // the outage
				}

				n.Canary = nodeops.Canary{Obstacle: "not connected"}
				failingRequests--
			}

			g := NewWithT(t)
			n.run(g)
			g.Expect(n.State.Failed()).To(Equal(changeFails))
		})
	}
}

// In try mode, the virtual IP probe fails first, and a different probe fails from then on. The failure must name the
// first one, which is the likely cause, and the canary must not run afterward.
func TestFirstFailingProbeIsTheStoredCause(t *testing.T) {
	g := NewWithT(t)
	n := newCanaryNode(kubeletChange, passes)
	n.eachDecision = func(n *canaryNode) {
		switch record := &n.State.Record; {
		case record.Step != nodeops.StepTry: // the node is healthy without the change
			n.Health = nil

			if record.Step == nodeops.StepUndo {
				n.Node.Active = n.Node.Persistent
			}
		case record.ProbeFailingSince.IsZero(): // the first failure
			n.Health = health.Checks{{Name: health.ProbeVIP, Probe: true, Problem: "the virtual IP is gone"}}
		default:
			n.Health = health.Checks{{Name: health.ProbePodTraffic, Probe: true, Problem: "a pod does not respond"}}
		}
	}
	n.run(g)

	g.Expect(n.State.Failure.Message).To(HaveSuffix("the virtual IP is gone"))
	g.Expect(n.steps).NotTo(ContainElement(nodeops.StepCanaryAfter))
}

const (
	tick             = 5 * time.Second // between two decisions
	workloadsTimeout = 5 * time.Minute
)

func nameOf(action steps.Action) string { return reflect.TypeOf(action).Name() }

func recordedFirst(action steps.Action) bool {
	return slices.Contains([]string{"Install", "Reboot", "Try", "Rollback"}, nameOf(action))
}

func TestCanaryGetsThreeTimesAsLongForAnUpgrade(t *testing.T) {
	oneMinute := func(o *steps.Operation) { o.Settings.Canary.Timeout = time.Minute }

	NewWithT(t).Expect(changeAt(nodeops.StepCanaryAfter, oneMinute).CanaryTimeout()).To(Equal(time.Minute))
	NewWithT(t).Expect(upgradeAt(nodeops.StepCanaryAfter, oneMinute).CanaryTimeout()).To(Equal(3 * time.Minute))
}

func TestCanaryWaitsAThirdOfItsTimeoutForItsPeer(t *testing.T) {
	for elapsed, want := range map[time.Duration]steps.StartCanary{20 * time.Second: {WithoutPeer: false}, 21 * time.Second: {WithoutPeer: true}} {
		t.Run(fmt.Sprint(elapsed), func(t *testing.T) {
			o := changeAt(nodeops.StepCanaryBefore, after(elapsed))
			o.Settings.Canary = nodeops.CanarySettings{Image: "image", Timeout: 60 * time.Second}
			o.Canary = nodeops.Canary{Exists: true, AwaitsPeerPod: true} // its peer, a pod on another node, has no address yet

			NewWithT(t).Expect(steps.Next(*o).Action).To(Equal(want), "after %s", elapsed)
		})
	}
}
