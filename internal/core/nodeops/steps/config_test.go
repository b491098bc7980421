// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

const oldConfig, newConfig = "old", "new"

// liveChange is a config change on the first of three control-plane nodes, with a model of Talos' try mode.
type liveChange struct {
	steps.Operation

	triedAt, undoAt time.Time
	transcript      []string
	managerDown     bool
}

func (l *liveChange) hasChange() bool { return string(l.Node.Active) == newConfig }

func (l *liveChange) sinceTry() time.Duration { return l.Now.Sub(l.triedAt) }

func (l *liveChange) fails(name, problem string, severity health.Severity) {
	l.Health = append(l.Health, health.Check{Name: name, Problem: problem, Severity: severity})
}

// runControlPlaneChange makes one decision per simulated second until the operation ends. Before each, eachSecond sets
// what the manager observes.
func runControlPlaneChange(t *testing.T, given event, eachSecond func(*liveChange)) *liveChange {
	t.Helper()

	l := &liveChange{Operation: *changeAt(idle, onControlPlane, given)}

	for range 3600 {
		if l.Now = l.Now.Add(time.Second); !l.undoAt.IsZero() && l.Now.After(l.undoAt) {
			l.Node.Active = l.Node.Persistent
			l.undoAt = time.Time{}
			l.log("Talos undoes")
		}

		l.Unreachable = ""
		l.Health = health.Checks{{Name: health.CheckKubelet}, {Name: health.CheckAPIServer}}
		l.Disruption.APIServers = nil

		for i := range 3 {
			l.Disruption.APIServers = append(l.Disruption.APIServers, health.APIServer{Machine: fmt.Sprint("cp", i), Responded: true, PodReady: true})
		}

		if eachSecond(l); !l.managerDown {
			l.decide(t)
		}

		if l.State.History.LastOperation != "" {
			return l
		}
	}

	t.Fatalf("the operation never ends: %v, %+v", l.transcript, l.State.Record)

	return nil
}

func (l *liveChange) log(what string) {
	l.transcript = append(l.transcript, fmt.Sprintf("%s at %.0fs", what, l.Now.Sub(now).Seconds()))
}

func (l *liveChange) decide(t *testing.T) {
	t.Helper()

	from := l.State.Record.Step
	d := steps.Next(l.Operation)

	switch action := d.Action.(type) {
	case steps.Try:
		l.State = d.State
		l.Node.Active = []byte(newConfig)
		l.triedAt = l.Now
		l.undoAt = l.Now.Add(action.Timeout)
	case steps.Confirm:
		l.Node.Persistent = l.Node.Active
		l.undoAt = time.Time{}
	case steps.Undo:
		l.Node.Active = l.Node.Persistent
		l.undoAt = time.Time{}
	case steps.MoveVIP:
		l.HoldsVIP = false
	case steps.Pull, steps.EvictReplicas, steps.Drain, steps.Install, steps.Reboot, steps.RebootAgain, steps.Rollback, steps.Revert,
		steps.SyncManifests, steps.Restore, steps.StartHook, steps.StopHook, steps.StartCanary, steps.StopCanary, steps.RestartKubelet,
		steps.DropFallback, steps.HandOver, steps.PauseRebuilds, steps.PowerOff:
		t.Errorf("a live change leads to %T", action)
	}

	if d.Action == nil {
		l.State = d.State
	} else {
		l.log(nameOf(d.Action))
		l.State = steps.After(l.Operation, d, steps.Result{})
	}

	if to := l.State.Record.Step; from != "" && to != from && to != nodeops.StepEnd && !slices.Contains(steps.RulesOf(from).Next, to) {
		t.Errorf("the table of steps has no transition from %s to %s", from, to)
	}
}

// afterAPIServerRestart returns a function for runControlPlaneChange. For 20 seconds after the Try, the API server
// keeps its old config, and for 10 more it restarts. From then on, effect sets what the manager observes.
func afterAPIServerRestart(effect func(*liveChange)) func(*liveChange) {
	return func(l *liveChange) {
		switch age := l.sinceTry(); {
		case !l.hasChange():
		case age < 20*time.Second:
			l.fails("kube-apiserver pod", "kube-apiserver still runs its previous config", health.Outdated)
		case age < 30*time.Second:
			l.Disruption.APIServers[0] = health.APIServer{Machine: "cp0", NotReady: "it refuses connections", PodReady: true}
		default:
			effect(l)
		}
	}
}

func allIsHealthy(*liveChange) {}

func apiServerKeepsExiting(l *liveChange) {
	l.fails(health.CheckAPIServer, "it keeps exiting: no such file", health.Crashing)
}

func holdsVIP(o *steps.Operation) { o.HoldsVIP = true }

// liveChanges are named cases of runControlPlaneChange. timeline has the calls and the outcome, and cause a part of the failure.
type liveChanges map[string]struct {
	given           event
	eachSecond      func(*liveChange)
	timeline, cause string
}

func (tests liveChanges) check(t *testing.T) {
	t.Helper()

	for name, test := range tests {
		l := runControlPlaneChange(t, test.given, test.eachSecond)
		check.EqualIn(t, name, test.timeline, strings.Join(append(l.transcript, l.State.Outcome(l.Assessment.Work)), ", "))
		NewWithT(t).Expect(l.State.Failure.Message).To(ContainSubstring(test.cause), name)

		if l.State.Failed() {
			check.EqualIn(t, name, oldConfig, string(l.Node.Active))
		}
	}
}

// Ichor applies a change in Talos' try mode (Try), and makes it permanent (Confirm) once the API server has restarted,
// which takes 30 s, and has stayed healthy for 30 s. Each case simulates the control-plane node cp0: eachSecond sets
// its health, and timeline lists the expected calls and the outcome.
func TestLiveChangeIsConfirmedOnceItsComponentsHaveRestartedAndStayHealthy(t *testing.T) {
	liveChanges{
		"a valid change is confirmed after the stability period": {
			eachSecond: afterAPIServerRestart(allIsHealthy), timeline: "Try at 2s, Confirm at 62s, Succeeded",
		},
		"an API server may crash for a while after new Kubernetes CAs": {
			eachSecond: afterAPIServerRestart(func(l *liveChange) {
				l.State.Record.Work.Purpose = nodeops.PurposeRotateCA
				if l.sinceTry() < 90*time.Second {
					apiServerKeepsExiting(l)
				}
			}),
			timeline: "Try at 2s, Confirm at 122s, Succeeded",
		},
		"a component that was down must still get the change": {
			eachSecond: func(l *liveChange) {
				if !l.hasChange() {
					l.fails("kube-apiserver pod", "kube-apiserver is not ready", health.Failing)
				}
				afterAPIServerRestart(allIsHealthy)(l)
			},
			timeline: "Try at 2s, Confirm at 62s, Succeeded",
		},
		"a node that hides its persistent config is still confirmed": {
			eachSecond: func(l *liveChange) {
				if l.State.Record.Step == nodeops.StepTry && !l.undoAt.IsZero() {
					l.Node.Persistent = nil
				}
				afterAPIServerRestart(allIsHealthy)(l)
			},
			timeline: "Try at 2s, Confirm at 62s, Succeeded",
		},
	}.check(t)
}

// A change restarts the API server of cp0, the first of three. It must not start while another is down, and a serving
// node first hands over the virtual IP. eachSecond sets the simulated health, and timeline lists the expected calls and
// the outcome. The restart takes 30 s from the Try, and a stability period follows.
func TestAPIServerRestartsOnlyOnceOthersCanTakeItsTraffic(t *testing.T) {
	liveChanges{
		"the virtual IP moves first": {
			given: holdsVIP, eachSecond: afterAPIServerRestart(allIsHealthy), timeline: "MoveVIP at 3s, Try at 4s, Confirm at 64s, Succeeded",
		},
		"the virtual IP stays on a node that does not serve": {
			eachSecond: func(l *liveChange) {
				if !l.hasChange() {
					l.Disruption.APIServers[0].NotReady = "it refuses connections"
				}
				afterAPIServerRestart(allIsHealthy)(l)
			},
			given: holdsVIP, timeline: "Try at 2s, Confirm at 52s, Succeeded",
		},
		"nothing starts while another API server is down": {
			eachSecond: func(l *liveChange) { l.Disruption.APIServers[2].NotReady = "it refuses connections" },
			timeline:   "Postponed",
		},
	}.check(t)
}

// If a check already failed before a change, or cannot be read, it is no evidence for or against the change. The change
// is made permanent (Confirm) with the outcome "Abandoned", which is neither a success nor a failure. eachSecond sets
// the simulated health. A restart takes 30 s from the Try, and the node must then stay healthy for 30 s.
func TestLiveChangeThatCannotBeVerifiedIsConfirmedButDoesNotCountAsASuccess(t *testing.T) {
	liveChanges{
		"an earlier problem is not blamed on the change": {
			eachSecond: func(l *liveChange) {
				l.fails("Node", "its Node is not ready", health.Failing)
				afterAPIServerRestart(allIsHealthy)(l)
			},
			timeline: "Try at 2s, Confirm at 62s, Abandoned",
		},
		"a change does not wait for a kubelet that was down": {
			eachSecond: func(l *liveChange) {
				l.Health[0] = health.Check{Name: health.CheckKubelet, Problem: "service kubelet is not running"}
				l.fails("kube-apiserver pod", "kube-apiserver still runs its previous config", health.Outdated)
			},
			given: holdsVIP, timeline: "Try at 2s, Confirm at 33s, Abandoned",
		},
		"a change whose workloads are unknown proves nothing": {
			eachSecond: func(l *liveChange) { l.WorkloadsUnknown = true; afterAPIServerRestart(allIsHealthy)(l) },
			timeline:   "Try at 2s, Confirm at 62s, Abandoned",
		},
	}.check(t)
}

// A change in try mode restarts the API server of cp0, which takes 30 s from the Try. Ichor undoes it at once for a
// crash, after 10 s for a failing probe, and after 280 s for other problems, which is 20 s before Talos would.
// eachSecond sets the simulated health, timeline lists the expected calls and the outcome, and cause is a part of the
// failure's message.
func TestFailedLiveChangeIsUndoneAndItsCauseIsReported(t *testing.T) {
	liveChanges{
		"a crashing API server is undone at once": {
			eachSecond: afterAPIServerRestart(apiServerKeepsExiting), timeline: "Try at 2s, Undo at 33s, Failed", cause: "no such file",
		},
		"a ready pod that never answers is undone": {
			eachSecond: afterAPIServerRestart(func(l *liveChange) { l.Disruption.APIServers[0].NotReady = "/readyz returned 500" }),
			timeline:   "Try at 2s, Undo at 284s, Failed", cause: "/readyz returned 500",
		},
		"restarts between probes are noticed": {
			eachSecond: afterAPIServerRestart(func(l *liveChange) { l.Health[0].Run = fmt.Sprint(int(l.sinceTry().Seconds()) / 20) }), // the kubelet restarts every 20 s
			timeline:   "Try at 2s, Undo at 284s, Failed",
		},
		"a firewall that cuts off all API servers is undone": {
			eachSecond: afterAPIServerRestart(func(l *liveChange) {
				for i := range l.Disruption.APIServers {
					l.Disruption.APIServers[i].Responded = false
					l.Disruption.APIServers[i].NotReady = "no response"
				}
			}),
			timeline: "Try at 2s, Undo at 284s, Failed", cause: "no response",
		},
		"an unreachable node is left to Talos": {
			eachSecond: afterAPIServerRestart(func(l *liveChange) { l.Unreachable = "the node is unreachable" }),
			timeline:   "Try at 2s, Talos undoes at 303s, Failed", cause: "unreachable",
		},
		"a change that takes the manager down is not repeated": {
			eachSecond: func(l *liveChange) { l.managerDown = l.hasChange() },
			timeline:   "Try at 2s, Talos undoes at 303s, Failed", cause: "did not confirm",
		},
		"a missing network plugin does not hide a crash": {
			eachSecond: func(l *liveChange) {
				l.fails("Node", "its Node is not ready", health.Failing)
				afterAPIServerRestart(apiServerKeepsExiting)(l)
			},
			timeline: "Try at 2s, Undo at 33s, Failed", cause: "no such file",
		},
		"a kubelet that no longer reaches the API is undone": {
			eachSecond: func(l *liveChange) {
				l.Disruption.ControlPlane = false
				heartbeat := map[bool]time.Time{false: l.Now, true: l.triedAt}[l.hasChange()] // it stops with the change
				l.Health = append(l.Health, health.Check{Name: "Node", Heartbeat: heartbeat.String()})
			},
			timeline: "Try at 2s, Undo at 284s, Failed", cause: "has not reached the Kubernetes API",
		},
		"the worst problem is reported, not the last": {
			eachSecond: afterAPIServerRestart(func(l *liveChange) {
				if l.sinceTry() < time.Minute {
					l.fails("kube-scheduler", "it keeps exiting: unknown flag", health.Restarting)
				} else {
					l.fails("kube-scheduler", "kube-scheduler is not running", health.Failing)
				}
			}),
			timeline: "Try at 2s, Undo at 284s, Failed", cause: "unknown flag",
		},
		"a ready API server that fails each write is undone": {
			eachSecond: afterAPIServerRestart(func(l *liveChange) {
				l.fails("kube-apiserver pod", "its pod is not reported", health.Outdated)
				l.Health = append(l.Health, health.Check{Name: health.ProbeWrites, Problem: "status 500", Probe: true})
			}),
			timeline: "Try at 2s, Undo at 43s, Failed", cause: "status 500",
		},
		"a start-up sample is not the cause": {
			eachSecond: afterAPIServerRestart(func(l *liveChange) { l.fails("kube-apiserver pod", "its pod is not reported", health.Outdated) }),
			timeline:   "Try at 2s, Undo at 284s, Failed", cause: "its pod is not reported",
		},
		"an abort undoes the change": {
			eachSecond: func(l *liveChange) {
				l.State.Abort = l.sinceTry() == 5*time.Second
				afterAPIServerRestart(allIsHealthy)(l)
			},
			timeline: "Try at 2s, Undo at 8s, Failed", cause: "aborted at step Try",
		},
	}.check(t)
}

// Each case is a call made at step from, with its result, and the step that must follow. A call that timed out is
// retried or postponed, while one that Talos rejected usually fails the operation. An empty result is a success.
func TestFailedActionIsRetriedPostponedOrStopsTheRollout(t *testing.T) {
	legacy := impact(nodeops.ImpactLegacyUpgrade)
	impossible := steps.Result{Error: "no", Rejected: true, Permanent: true}
	timedOut := steps.Result{Error: "timed out"}
	rejected := steps.Result{Error: "no", Rejected: true}

	transitions{
		"a failed pull is postponed":               {from: "Pull", called: steps.Pull{}, result: timedOut, to: idle, postponed: true},
		"a lost install is not repeated":           {from: "Install", called: steps.Install{}, result: timedOut, to: "Install"},
		"a failed install stops the rollout":       {from: "Install", called: steps.Install{}, result: rejected, to: "Restore", failed: true},
		"a rejected reboot does not drain again":   {from: "Reboot", called: steps.Reboot{}, result: rejected, to: "Restore", failed: true},
		"a rejected legacy upgrade is retried":     {from: "Reboot", called: steps.Reboot{}, result: rejected, given: legacy, to: "Restore", postponed: true},
		"an impossible legacy upgrade fails":       {from: "Reboot", called: steps.Reboot{}, result: impossible, given: legacy, to: "Restore", failed: true},
		"a rejected config stops the rollout":      {from: "Try", called: steps.Try{}, result: rejected, given: impact(nodeops.ImpactRestart), to: idle, failed: true},
		"a canary that cannot start is skipped":    {from: "CanaryBefore", called: steps.StartCanary{}, result: timedOut, to: "Prepare"},
		"a canary after the change is retried":     {from: "CanaryAfter", called: steps.StartCanary{}, result: timedOut, to: "CanaryAfter"},
		"a failed uncordon is retried":             {from: "Restore", called: steps.Restore{}, result: timedOut, to: "Restore"},
		"an uncordon that keeps failing is stuck":  {from: "Restore", called: steps.Restore{}, result: timedOut, given: pastDeadline, to: "Restore", stuck: true},
		"a sync that keeps failing is stuck":       {from: "SyncManifests", called: steps.SyncManifests{}, result: timedOut, given: pastDeadline, to: "SyncManifests", stuck: true},
		"the uncordon comes before storage heals":  {from: "Restore", called: steps.Restore{}, given: hadLonghorn, to: "Heal"},
		"a finished install is followed by checks": {from: "Install", called: steps.Install{}, to: "Recheck"},
	}.check(t, upgradeAt)
}

// If the call that confirms a config in try mode fails, the change is recorded as harmful: a new firewall rule can
// block that call while the health probes still pass.
func TestFailureToConfirmATryModeConfigMarksItAsHarmful(t *testing.T) {
	o := changeAt(nodeops.StepTry)
	confirm := steps.Decision{State: o.State, Action: steps.Confirm{}}

	o.State = steps.After(*o, confirm, steps.Result{Error: "first"})
	o.State = steps.After(*o, confirm, steps.Result{Error: "second"})
	NewWithT(t).Expect(o.State.Record.Harm.Problem).To(HaveSuffix("confirmation of the new config: first"), "the first error is kept")
}

func hadLonghorn(o *steps.Operation) {
	o.State.Record.StorageBaseline = &longhorn.Baseline{Ready: true}
}
