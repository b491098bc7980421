// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"cmp"
	"errors"
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

var (
	now            = nodeopstest.Now
	before, target = nodeopstest.Before, nodeopstest.Target
	upgrade        = nodeopstest.Upgrade
)

const (
	// idle is the step of a Machine without an operation.
	idle = nodeops.StepEnd

	up, down = nodeopstest.Up, nodeopstest.Down
)

func must[T any](value T, err error) T { return nodeopstest.Must(value, err) }

type event func(*steps.Operation)

func all(events ...event) event {
	return func(o *steps.Operation) {
		for _, happen := range events {
			if happen != nil {
				happen(o)
			}
		}
	}
}

// after advances the clock. The step of each fixture begins at now, so the delay is also the time spent in that step.
func after(delay time.Duration) event { return func(o *steps.Operation) { o.Now = o.Now.Add(delay) } }

func pastDeadline(o *steps.Operation)    { o.Now = o.Now.Add(time.Hour) }
func twoMinutesLater(o *steps.Operation) { o.Now = o.Now.Add(2 * time.Minute) }
func nodeNotReady(o *steps.Operation) {
	o.Health = health.Checks{{Name: "Node", Problem: "its Node is not ready"}}
}
func podXRemains(o *steps.Operation) { o.DrainWaitsFor = "waiting for pod x" }
func longhornUnreadable(o *steps.Operation) {
	nodeopstest.SetLonghorn(&o.Disruption.Facts, longhorn.Unreadable(errors.New("forbidden")))
}
func rebooted(o *steps.Operation)           { o.Node.BootID = "second" }
func installUnconfirmed(o *steps.Operation) { o.State.Record.InstallUnconfirmed = true }
func installed(o *steps.Operation) {
	o.State.History.InstalledUpgrade = &nodeops.InstalledUpgrade{BootID: "first", Work: upgrade}
}

func upgraded(o *steps.Operation) {
	rebooted(o)
	o.Node.System = target
	o.Assessment.Work = nodeops.Work{}
}

var newImageNeverReady = all(upgraded, nodeNotReady, pastDeadline) // on the new image

func targetChanged(o *steps.Operation) {
	o.Assessment.Goals[nodeops.KindUpgrade] = "other"
	o.Assessment.Work = nodeops.Work{Kind: nodeops.KindUpgrade, Key: "other"}
}

func unreachable(o *steps.Operation) {
	o.Unreachable = "unreachable"
	o.Node = nodeops.Node{}
	o.Assessment = nodeops.Assessment{}
}

// ownAndPeerEtcd makes the node the first member of an etcd cluster.
func ownAndPeerEtcd(states ...nodeopstest.Health) event {
	return func(o *steps.Operation) {
		o.Disruption.Machine = "cp0"
		o.Disruption.ControlPlane = true
		o.Disruption.Etcd = nodeopstest.Etcd(states...)
	}
}

// healthyAfter starts the period for which the node must stay healthy, and advances the clock by ten seconds, which a
// worker needs.
func healthyAfter(delay time.Duration) event {
	return func(o *steps.Operation) {
		o.Disruption.APIServers = health.APIServers{{Machine: "cp0", Responded: true}}
		o.Now = o.Now.Add(delay)
		o.State = steps.Next(*o).State
		o.Now = o.Now.Add(10 * time.Second)
	}
}

var stayedHealthy = healthyAfter(0)

func installing(o *steps.Operation)      { o.Installing = true }
func aborted(o *steps.Operation)         { o.State.Abort = true }
func deletionWaits(o *steps.Operation)   { o.DeletionWaits = true }
func downtimeAllowed(o *steps.Operation) { o.Disruption.Request.AllowDowntime = true }

// upgradeAt returns the granted upgrade of a healthy worker from Talos v1.13.9 to v1.14.1 at a step, after some events.
func upgradeAt(step nodeops.Step, events ...event) *steps.Operation {
	o := &steps.Operation{
		Now: now, Timing: nodeops.DefaultTiming(), Settings: nodeops.Settings{DrainTimeout: 30 * time.Minute, ReadyTimeout: 20 * time.Minute},
		GrantedID: nodeops.OperationID(upgrade, nodeops.History{}),
		Poll: steps.Poll{
			Node:       nodeops.Node{System: before, BootID: "first", Address: "192.0.2.1"},
			Assessment: nodeops.Assessment{Current: before, Target: target, Work: upgrade, Goals: map[nodeops.Kind]nodeops.Goal{nodeops.KindUpgrade: upgrade.Goal}},
		},
		Disruption: safety.Disruption{Facts: nodeopstest.Facts(), Work: &upgrade, Request: storage.Request{Policy: storage.PolicyOf(nil)}},
	}

	if step != idle {
		o.State.Record = nodeops.Record{
			ID: o.GrantedID, Work: upgrade, Step: step, Since: now, Before: nodeops.Before{System: before, BootID: "first", Ready: true},
		}
	}

	all(events...)(o)

	return o
}

// transitions are named cases of one decision.
type transitions map[string]struct {
	from  nodeops.Step
	given event

	// If called is set, the decision is about the result of that action.
	called steps.Action
	result steps.Result

	// The other fields are the expected decision. Only the type of its action and a part of its message are compared.
	to                       nodeops.Step
	calls                    steps.Action
	postponed, stuck, failed bool
	message                  string
}

func (tests transitions) check(t *testing.T, operationAt func(nodeops.Step, ...event) *steps.Operation) {
	t.Helper()

	for name, test := range tests {
		o := operationAt(test.from, test.given)

		var d steps.Decision
		if test.called == nil {
			d = steps.Next(*o)
		} else {
			d.State = steps.After(*o, steps.Decision{State: o.State, Action: test.called}, test.result)
		}

		s := d.State
		check.EqualIn(t, name, test.to, s.Record.Step)
		check.EqualIn(t, name, fmt.Sprintf("%T", test.calls), fmt.Sprintf("%T", d.Action))
		check.EqualIn(t, name+": postponed", test.postponed, s.History.Postponed != nil)
		check.EqualIn(t, name+": stuck", test.stuck, s.Record.Stuck)
		check.EqualIn(t, name+": failed", test.failed, s.Failed())

		messages := s.Record.Message + s.Failure.Message + cmp.Or(s.History.Postponed, &nodeops.Postponed{}).Message
		NewWithT(t).Expect(messages).To(ContainSubstring(test.message), name)
	}
}

// changeAt returns kubeletChange at a step, after some events. The node is a healthy worker that still has its old config.
func changeAt(step nodeops.Step, events ...event) *steps.Operation {
	o := &newCanaryNode(kubeletChange).Operation
	o.Settings.Canary = nodeops.CanarySettings{}

	if step != idle {
		trial := nodeops.Trial{Rollout: "rollout", Goal: kubeletChange.Goal, LastGoodConfig: nodeops.Hash(o.Node.Active)}
		o.State.History.Trial = trial
		o.State.Record = nodeops.Record{
			ID: o.GrantedID, Work: kubeletChange, Step: step, Since: now, Trial: &trial, Before: nodeops.Before{BootID: o.Node.BootID, ConfigHash: trial.LastGoodConfig},
		}
	}

	all(events...)(o)

	return o
}

// Events on the node and in the cluster.

func changeInTryMode(o *steps.Operation) { o.Node.Active = []byte(newConfig) }
func changePersisted(o *steps.Operation) { changeInTryMode(o); o.Node.Persistent = o.Node.Active }
func takeBackOrdered(o *steps.Operation) { o.Orders.TakeBack = true }
func rolloutFailed(o *steps.Operation)   { o.Verdict.FailedRollouts = map[string]bool{"rollout": true} }
func insisted(o *steps.Operation)        { o.Verdict.Insisted = true }
func repairing(o *steps.Operation)       { o.Verdict.RevertHasRepaired = true }
func urgently(o *steps.Operation)        { o.Orders.Urgent = true }
func withoutLease(o *steps.Operation)    { o.GrantedID = "" }
func configCorrected(o *steps.Operation) { o.Assessment.Goals[nodeops.KindConfig] = "other" }

func onControlPlane(o *steps.Operation) {
	ownAndPeerEtcd(up, up, up)(o)
	o.Disruption.APIServers = health.APIServers{{Machine: "cp0", Responded: true}}
}

func reports(result health.Check) event {
	return func(o *steps.Operation) { o.Health = append(o.Health, result) }
}

var apiServerCrashes = reports(health.Check{Name: health.CheckAPIServer, Problem: "it keeps exiting", Severity: health.Crashing})

func suffers(outage nodeops.Outage) event {
	return func(o *steps.Operation) { o.Outages = append(o.Outages, outage) }
}

func failedCheck(name string) event {
	return func(o *steps.Operation) {
		o.State.Failure = nodeops.Failure{Kind: nodeops.KindConfig, Goal: kubeletChange.Goal, Rollout: "rollout", Check: name}
	}
}

// Events that alter the running work.

func purpose(p nodeops.Purpose) event {
	return func(o *steps.Operation) { o.State.Record.Work.Purpose = p }
}

func impact(i nodeops.Impact) event {
	return func(o *steps.Operation) { o.State.Record.Work.Impact = i }
}

// needsNext gives the node other work than the running one.
func needsNext(p nodeops.Purpose) event {
	return func(o *steps.Operation) {
		o.Assessment.Work.Purpose = p
		o.Assessment.Work.Key = "next"
	}
}

// grantedFor gives an idle Machine a lease entry. Only its ID tells whether the work is urgent.
func grantedFor(p nodeops.Purpose) event {
	return func(o *steps.Operation) {
		o.Assessment.Work.Purpose = p
		o.GrantedID = nodeops.OperationID(o.Assessment.Work, o.State.History)
		o.Assessment.Work.SetUrgent(false)
	}
}
