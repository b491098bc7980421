// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// changeAt returns kubeletChange at a step, after some events. The node is a healthy worker that still has its old config.
func changeAt(step nodeops.Step, events ...event) *steps.Operation {
	o := &newCanaryNode(kubeletChange).Operation
	o.Settings.Canary = nodeops.CanarySettings{}

	if step != "" {
		trial := nodeops.Trial{Rollout: "rollout", Goal: kubeletChange.Goal, Previous: nodeops.Hash(o.Node.Active)}
		o.State.History.Trial = trial
		o.State.Record = nodeops.Record{
			ID: o.Granted, Work: kubeletChange, Step: step, Since: now, Trial: &trial, Before: nodeops.Before{BootID: o.Node.BootID, ConfigHash: trial.Previous},
		}
	}

	all(events...)(o)

	return o
}

// Events on the node and in the cluster.

func inTryMode(o *steps.Operation)    { o.Node.Active = []byte(newConfig) }
func persisted(o *steps.Operation)    { inTryMode(o); o.Node.Persistent = o.Node.Active }
func insisted(o *steps.Operation)     { o.Verdict.Insisted = true }
func repairing(o *steps.Operation)    { o.Verdict.Repairing = true }
func urgently(o *steps.Operation)     { o.Orders.Urgent = true }
func withoutLease(o *steps.Operation) { o.Granted = "" }
func corrected(o *steps.Operation)    { o.Assessment.Goals[nodeops.KindConfig] = "other" }

func onControlPlane(o *steps.Operation) {
	members("+++")(o)
	o.Disruption.APIServers = health.APIServers{{Machine: "cp0", Responded: true}}
}

func reports(result health.Check) event {
	return func(o *steps.Operation) { o.Health = append(o.Health, result) }
}

var crashing = reports(health.Check{Name: health.CheckAPIServer, Problem: "it keeps exiting", Severity: health.Crashing})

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
	return func(o *steps.Operation) { o.Assessment.Work.Purpose, o.Assessment.Work.Key = p, "next" }
}

// grantedFor gives an idle Machine a lease entry. Only its ID tells whether the work is urgent.
func grantedFor(p nodeops.Purpose) event {
	return func(o *steps.Operation) {
		o.Assessment.Work.Purpose = p
		o.Granted = nodeops.OperationID(o.Assessment.Work, o.State.History)
		o.Assessment.Work.SetUrgent(false)
	}
}
