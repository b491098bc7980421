// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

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
}

func newLiveChange() *liveChange {
	work := nodeops.Work{Kind: nodeops.KindConfig, Goal: "goal", Key: "key", Signature: "change", Summary: "change", ConfigHash: nodeops.Hash([]byte(newConfig))}
	l := &liveChange{Operation: *upgradeAt("")}

	l.Granted = nodeops.OperationID(work, nodeops.History{})
	l.Node.Active, l.Node.Persistent = []byte(oldConfig), []byte(oldConfig)
	l.Assessment = nodeops.Assessment{Work: work, Goals: map[nodeops.Kind]string{nodeops.KindConfig: work.Goal}}
	l.Disruption.Work = &work
	members("+++")(&l.Operation)

	return l
}

// trying returns how long the node has been running the new config, or a negative duration if it runs another config.
func (l *liveChange) trying() time.Duration {
	if string(l.Node.Active) != newConfig {
		return -1
	}

	return l.Now.Sub(l.triedAt)
}

func (l *liveChange) fails(name, problem string, severity health.Severity) {
	l.Health = append(l.Health, health.Check{Name: name, Problem: problem, Severity: severity})
}

// run steps the node operation once per simulated second until it ends. Before each step, world sets the health that the manager observes,
// or returns false to simulate that no manager is running.
func (l *liveChange) run(t *testing.T, world func(*liveChange) bool) string {
	t.Helper()

	for range 3600 {
		if l.Now = l.Now.Add(time.Second); !l.undoAt.IsZero() && l.Now.After(l.undoAt) {
			l.Node.Active, l.undoAt = l.Node.Persistent, time.Time{}
			l.log("Talos undoes")
		}

		l.Unreachable, l.Health = "", health.Checks{{Name: health.CheckKubelet}, {Name: health.CheckAPIServer}}
		l.Disruption.APIServers = nil

		for i := range 3 {
			l.Disruption.APIServers = append(l.Disruption.APIServers, health.APIServer{Machine: fmt.Sprint("cp", i), Responded: true, PodReady: true})
		}

		if world(l) {
			l.decide(t)
		}

		if l.State.History.Last != "" {
			return strings.Join(append(l.transcript, l.State.Outcome(l.Assessment.Work)), ", ")
		}
	}

	t.Fatalf("the operation never ends: %v, %+v", l.transcript, l.State.Record)

	return ""
}

func (l *liveChange) log(what string) {
	l.transcript = append(l.transcript, fmt.Sprintf("%s at %.0fs", what, l.Now.Sub(now).Seconds()))
}

func (l *liveChange) decide(t *testing.T) {
	t.Helper()

	from, d := l.State.Record.Step, steps.Next(l.Operation)

	switch action := d.Action.(type) {
	case steps.Try:
		l.State, l.Node.Active = d.State, []byte(newConfig)
		l.triedAt, l.undoAt = l.Now, l.Now.Add(action.Timeout)
	case steps.Confirm:
		l.Node.Persistent, l.undoAt = l.Node.Active, time.Time{}
	case steps.Undo:
		l.Node.Active, l.undoAt = l.Node.Persistent, time.Time{}
	case steps.MoveVIP:
		l.HoldsVIP = false
	case steps.Pull, steps.EvictReplicas, steps.Drain, steps.Install, steps.Reboot, steps.RebootAgain, steps.Rollback, steps.Revert,
		steps.SyncManifests, steps.Restore, steps.StartHook, steps.StopHook, steps.StartCanary, steps.StopCanary, steps.RestartKubelet:
		t.Errorf("a live change leads to %T", action)
	}

	if d.Action == nil {
		l.State = d.State
	} else {
		l.log(strings.TrimPrefix(fmt.Sprintf("%T", d.Action), "steps."))
		l.State = steps.After(l.Operation, d, steps.Result{})
	}

	if to := l.State.Record.Step; from != "" && to != from && to != nodeops.StepEnd && !slices.Contains(steps.RulesOf(from).Next, to) {
		t.Errorf("the table of steps has no transition from %s to %s", from, to)
	}
}

// restartsThen returns a world function for run. For 20 seconds after the new config is applied, the API server keeps its old config, and
// for 10 more it restarts. From then on, effect sets what the manager observes.
func restartsThen(effect func(*liveChange)) func(*liveChange) bool {
	return func(l *liveChange) bool {
		switch age := l.trying(); {
		case age < 0:
		case age < 20*time.Second:
			l.fails("kube-apiserver pod", "kube-apiserver still runs its previous config", health.Outdated)
		case age < 30*time.Second:
			l.Disruption.APIServers[0] = health.APIServer{Machine: "cp0", NotReady: "it refuses connections", PodReady: true}
		default:
			effect(l)
		}

		return true
	}
}

func serves(*liveChange) {}

func crashes(l *liveChange) {
	l.fails(health.CheckAPIServer, "it keeps exiting: no such file", health.Crashing)
}

var liveChanges = map[string]struct {
	holdsVIP      bool
	world         func(*liveChange) bool
	want, message string
}{
	"a valid change is confirmed after the stability period": {
		world: restartsThen(serves), want: "Try at 2s, Confirm at 62s, Succeeded",
	},
	"the virtual IP moves first": {
		holdsVIP: true, world: restartsThen(serves), want: "MoveVIP at 3s, Try at 4s, Confirm at 64s, Succeeded",
	},
	"a crashing API server is undone at once": {
		world: restartsThen(crashes), want: "Try at 2s, Undo at 33s, Failed", message: "no such file",
	},
	"an API server may crash for a while after new Kubernetes CAs": {
		world: restartsThen(func(l *liveChange) {
			l.State.Record.Work.Purpose = nodeops.PurposeRotateCA
			if l.trying() < 90*time.Second {
				crashes(l)
			}
		}),
		want: "Try at 2s, Confirm at 122s, Succeeded",
	},
	"a ready pod that never answers is undone": {
		world: restartsThen(func(l *liveChange) { l.Disruption.APIServers[0].NotReady = "/readyz returned 500" }),
		want:  "Try at 2s, Undo at 284s, Failed", message: "/readyz returned 500",
	},
	"restarts between probes are noticed": {
		world: restartsThen(func(l *liveChange) { l.Health[0].Run = fmt.Sprint(int(l.trying().Seconds()) / 20) }),
		want:  "Try at 2s, Undo at 284s, Failed",
	},
	"a firewall that cuts off all API servers is undone": {
		world: restartsThen(func(l *liveChange) {
			for i := range l.Disruption.APIServers {
				l.Disruption.APIServers[i].Responded, l.Disruption.APIServers[i].NotReady = false, "no response"
			}
		}),
		want: "Try at 2s, Undo at 284s, Failed", message: "no response",
	},
	"an unreachable node is left to Talos": {
		world: restartsThen(func(l *liveChange) { l.Unreachable = "the node is unreachable" }),
		want:  "Try at 2s, Talos undoes at 303s, Failed", message: "unreachable",
	},
	"a change that takes the manager down is not repeated": {
		world: func(l *liveChange) bool { return l.trying() < 0 },
		want:  "Try at 2s, Talos undoes at 303s, Failed", message: "did not confirm",
	},
	"a missing network plugin does not hide a crash": {
		world: func(l *liveChange) bool {
			l.fails("Node", "its Node is not ready", health.Failing)

			return restartsThen(crashes)(l)
		},
		want: "Try at 2s, Undo at 33s, Failed", message: "no such file",
	},
	"an earlier problem is not blamed on the change": {
		world: func(l *liveChange) bool {
			l.fails("Node", "its Node is not ready", health.Failing)

			return restartsThen(serves)(l)
		},
		want: "Try at 2s, Confirm at 62s, Abandoned",
	},
	"a kubelet that no longer reaches the API is undone": {
		world: func(l *liveChange) bool {
			l.Disruption.ControlPlane = false
			l.Health = append(l.Health, health.Check{Name: "Node", Heartbeat: l.Now.Add(-max(l.trying(), 0)).String()})

			return true
		},
		want: "Try at 2s, Undo at 284s, Failed", message: "has not reached the Kubernetes API",
	},
	"a component that was down must still get the change": {
		world: func(l *liveChange) bool {
			if l.trying() < 0 {
				l.fails("kube-apiserver pod", "kube-apiserver is not ready", health.Failing)
			}

			return restartsThen(serves)(l)
		},
		want: "Try at 2s, Confirm at 62s, Succeeded",
	},
	"a change does not wait for a kubelet that was down": {
		world: func(l *liveChange) bool {
			l.Health[0].Problem = "service kubelet is not running"
			l.fails("kube-apiserver pod", "kube-apiserver still runs its previous config", health.Outdated)

			return true
		},
		holdsVIP: true, want: "Try at 2s, Confirm at 33s, Abandoned",
	},
	"the virtual IP stays on a node that does not serve": {
		world: func(l *liveChange) bool {
			if l.trying() < 0 {
				l.Disruption.APIServers[0].NotReady = "it refuses connections"
			}

			return restartsThen(serves)(l)
		},
		holdsVIP: true, want: "Try at 2s, Confirm at 52s, Succeeded",
	},
	"the worst problem is reported, not the last": {
		world: restartsThen(func(l *liveChange) {
			if l.trying() < time.Minute {
				l.fails("kube-scheduler", "it keeps exiting: unknown flag", health.Restarting)
			} else {
				l.fails("kube-scheduler", "kube-scheduler is not running", health.Failing)
			}
		}),
		want: "Try at 2s, Undo at 284s, Failed", message: "unknown flag",
	},
	"a ready API server that fails each write is undone": {
		world: restartsThen(func(l *liveChange) {
			l.fails("kube-apiserver pod", "its pod is not reported", health.Outdated)
			l.Health = append(l.Health, health.Check{Name: health.ProbeWrites, Problem: "status 500", Probe: true})
		}),
		want: "Try at 2s, Undo at 43s, Failed", message: "status 500",
	},
	"a change whose workloads are unknown proves nothing": {
		world: func(l *liveChange) bool { l.WorkloadsUnknown = true; return restartsThen(serves)(l) },
		want:  "Try at 2s, Confirm at 62s, Abandoned",
	},
	"a start-up sample is not the cause": {
		world: restartsThen(func(l *liveChange) { l.fails("kube-apiserver pod", "its pod is not reported", health.Outdated) }),
		want:  "Try at 2s, Undo at 284s, Failed", message: "its pod is not reported",
	},
	"a node that hides its persistent config is still confirmed": {
		world: func(l *liveChange) bool {
			if l.State.Record.Step == nodeops.StepTry && !l.undoAt.IsZero() {
				l.Node.Persistent = nil
			}

			return restartsThen(serves)(l)
		},
		want: "Try at 2s, Confirm at 62s, Succeeded",
	},
	"nothing starts while another API server is down": {
		world: func(l *liveChange) bool { l.Disruption.APIServers[2].NotReady = "it refuses connections"; return true },
		want:  "Postponed",
	},
	"an abort undoes the change": {
		world: func(l *liveChange) bool { l.State.Abort = l.trying() == 5*time.Second; return restartsThen(serves)(l) },
		want:  "Try at 2s, Undo at 8s, Failed", message: "aborted at step Try",
	},
}

func TestChangeWithoutRebootIsConfirmedOrUndone(t *testing.T) {
	for name, test := range liveChanges {
		l := newLiveChange()
		l.HoldsVIP = test.holdsVIP

		if got := l.run(t, test.world); got != test.want || !strings.Contains(l.State.Failure.Message, test.message) {
			t.Errorf("%s: got %q with failure %q, want %q and %q", name, got, l.State.Failure.Message, test.want, test.message)
		}

		if l.State.Failed() && string(l.Node.Active) != oldConfig {
			t.Errorf("%s: the node still runs the failed config", name)
		}
	}
}

func TestFailedActionIsRetriedPostponedOrStopsTheRollout(t *testing.T) {
	legacy := func(o *steps.Operation) { o.State.Record.Work.Impact = nodeops.ImpactLegacyUpgrade }
	timedOut, rejected := steps.Result{Error: "timed out"}, steps.Result{Error: "no", Rejected: true}

	tests := map[string]struct {
		step   nodeops.Step
		action steps.Action
		result steps.Result
		events []event
		want   string
	}{
		"a failed pull is postponed":               {"Pull", steps.Pull{}, timedOut, nil, "postponed"},
		"a lost install is not repeated":           {"Install", steps.Install{}, timedOut, nil, "Install"},
		"a failed install stops the rollout":       {"Install", steps.Install{}, rejected, nil, "Restore failed"},
		"a rejected reboot does not drain again":   {"Reboot", steps.Reboot{}, rejected, nil, "Restore failed"},
		"a rejected legacy upgrade is retried":     {"Reboot", steps.Reboot{}, rejected, []event{legacy}, "Restore postponed"},
		"an impossible legacy upgrade is not":      {"Reboot", steps.Reboot{}, steps.Result{Error: "no", Rejected: true, Permanent: true}, []event{legacy}, "Restore failed"},
		"a rejected config stops the rollout":      {"Try", steps.Try{}, rejected, []event{impact(nodeops.ImpactRestart)}, "failed"},
		"a canary that cannot start is skipped":    {"CanaryBefore", steps.StartCanary{}, timedOut, nil, "Prepare"},
		"after the change, it is retried":          {"CanaryAfter", steps.StartCanary{}, timedOut, nil, "CanaryAfter"},
		"a failed uncordon is retried":             {"Restore", steps.Restore{}, timedOut, nil, "Restore"},
		"an uncordon that keeps failing is stuck":  {"Restore", steps.Restore{}, timedOut, []event{late}, "Restore stuck"},
		"a manifest sync that keeps failing, too":  {"SyncManifests", steps.SyncManifests{}, timedOut, []event{late}, "SyncManifests stuck"},
		"the uncordon comes before storage heals":  {"Restore", steps.Restore{}, steps.Result{}, []event{hasStorage}, "Heal"},
		"a finished install is followed by checks": {"Install", steps.Install{}, steps.Result{}, nil, "Recheck"},
	}

	for name, test := range tests {
		o := upgradeAt(test.step, test.events...)
		after := steps.After(*o, steps.Decision{State: o.State, Action: test.action}, test.result)
		got, _ := describe(steps.Decision{State: after})
		check.EqualIn(t, name, test.want, got)
	}
}

// If the call that confirms a config in try mode fails, the change is recorded as harmful: a new firewall rule can block that call while
// the health probes still pass.
func TestFailureToConfirmATryModeConfigMarksItAsHarmful(t *testing.T) {
	o := upgradeAt(nodeops.StepTry)
	confirm := steps.Decision{State: o.State, Action: steps.Confirm{}}

	o.State = steps.After(*o, confirm, steps.Result{Error: "first"})
	if harm := steps.After(*o, confirm, steps.Result{Error: "second"}).Record.Harm; !strings.HasSuffix(harm.Problem, "confirmation: first") {
		t.Errorf("got %q", harm.Problem)
	}
}

func hasStorage(o *steps.Operation) { o.State.Record.Storage = &longhorn.Baseline{Ready: true} }
