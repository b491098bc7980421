// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"fmt"
	"slices"
	"strings"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// WithHealth adds to the summary what the rows do not show: how far a failed change has been taken back, unhealthy
// nodes, and a dead endpoint.
func (p Plan) WithHealth(c *Input) Plan {
	p.TakingBack = len(c.Verdict.FailedRollouts) > 0 &&
		slices.ContainsFunc(c.Machines, func(m nodeops.Machine) bool { return c.Verdict.Orders[m.Name].TakeBack })

	p.WatchedUntil = c.Verdict.WatchEnds
	p.Warnings = slices.Concat(newMachineWarnings(c), p.Warnings, revertedObjects(c).Sentences())

	if unknown := c.Checks.UnknownFailures; unknown.Blocks() && p.Reason != unknown.Reason {
		p.Warnings = append(p.Warnings, "Planned work waits, because "+unknown.Message)
	}

	var aftermath []string

	if result := undoResult(c); result != "" && !p.TakingBack {
		aftermath = append(aftermath, result)
	}

	aftermath = append(aftermath, takeBackProgress(c)...)
	if len(aftermath) > 0 {
		p.Aftermath = strings.Join(aftermath, ". ")
		p.Message += ". " + p.Aftermath
	}

	if len(c.Verdict.FailedRollouts) > 0 {
		// Suggest a retry unless the message already does. The closing quote is ignored, since a Machine's name may follow.
		if retry := prose.Command("retry"); !p.TakingBack && !strings.Contains(p.Message, strings.TrimSuffix(retry, "'")) {
			p.Message += ". If you have fixed the cause elsewhere, run " + retry
		}

		p.InsistID = c.Revision.Insistence().ID()
		p.Message += ". To insist on the change, run " + c.Revision.Insistence().Command()
	}

	if p.Reason == controlplanev1.PlanUpToDateReason {
		p.Message += unhealthyNodes(c)
	}

	p.EndpointDown = c.Verdict.EndpointDown
	if p.EndpointDown == "" {
		return p
	}

	p.Message += ". However, " + p.EndpointDown

	if nothingElseIsWrong := reasons.Of(p.Reason).Urgency < 0; nothingElseIsWrong {
		p.Reason = controlplanev1.EndpointDownReason
	}

	return p
}

// revertedObjects returns which manifest objects were restored, deleted or left when a change was taken back, until the
// user edits or retries that change.
func revertedObjects(c *Input) (all nodeops.RevertedObjects) {
	for i := range c.Machines {
		m := &c.Machines[i]
		if trial := &m.State.History.Trial; m.ControlPlane && !m.Assessment.Supersedes(nodeops.KindConfig, trial.Goal) {
			all = all.Including(trial.Manifests.RevertedObjects)
		}
	}

	return all
}

// undoResult reports whether a failed change's node has recovered since the revert. It returns "" if the failed check
// has not been repeated yet.
func undoResult(c *Input) string {
	i := slices.IndexFunc(c.Machines, func(m nodeops.Machine) bool { return !m.Deleting && m.State.Failure.Retest != nodeops.Retest{} })
	if i < 0 {
		return ""
	}

	m := &c.Machines[i]

	switch retest, symptom := m.State.Failure.Retest, c.Verdict.SymptomAfterChange(m); {
	case m.State.History.Sync.Pending():
		return prose.WithCause("The previous config is back, but its manifests are still to be applied", m.State.History.Sync.Problem)
	case symptom != "":
		return "The previous config is back, but " + symptom
	case !retest.Passed:
		return "The previous config is back, but at the last check " + retest.Problem
	case m.State.History.Trial.Irreversible != "":
		return "Ichor reverted the part of the change that failed, and the node passes its checks again"
	default:
		return "Ichor reverted the change, and the node passes its checks again"
	}
}

// takeBackProgress describes the parts of a failed change that cannot be reverted, and the nodes that still have it.
func takeBackProgress(c *Input) []string {
	var pending, sentences []string

	for i := range c.Machines {
		m := &c.Machines[i]

		if c.Verdict.Orders[m.Name].TakeBack && m.State.Record.Step != nodeops.StepRetest {
			pending = append(pending, m.Name)
		}

		if trial := &m.State.History.Trial; len(sentences) == 0 && trial.Irreversible != "" && c.Verdict.FailedRollouts[trial.Rollout] {
			sentences = append(sentences, fmt.Sprintf("Machine %s keeps these parts of the change, which cannot be reverted: %s", m.Name, trial.Irreversible))
		}
	}

	if len(pending) > 0 {
		sentences = append(sentences, "The change is still to be taken back on "+prose.Names(pending))
	}

	return sentences
}

// unhealthyNodes returns the end of the sentence "All nodes are up to date" that names the unhealthy nodes, or "".
func unhealthyNodes(c *Input) string {
	var problems []string

	for i := range c.Machines {
		if m := &c.Machines[i]; !m.Deleting && m.Unhealthy != "" {
			problems = append(problems, "Machine "+m.Name+": "+m.Unhealthy)
		}
	}

	if len(problems) == 0 {
		return ""
	}

	return ", but not all are healthy: " + prose.Named(problems)
}

// WithRollouts returns a plan in which no node counts as up to date while a rollout has yet to replace or update its Machine.
func (p Plan) WithRollouts(c *Input) Plan {
	awaiting := map[string]bool{}
	for i := range c.Machines {
		awaiting[c.Machines[i].Name] = c.Machines[i].AwaitsRollout
	}

	var names []string

	p.Nodes = slices.Clone(p.Nodes)

	for i := range p.Nodes {
		if row := &p.Nodes[i]; row.Reason == controlplanev1.PlanUpToDateReason && awaiting[row.Machine] {
			row.Reason = controlplanev1.AwaitingRolloutReason
			row.Message = prose.JoinNonEmpty("; ", "a rollout has yet to replace or update the Machine", row.Message)
			names = append(names, row.Machine)
		}
	}

	p.UpToDate -= len(names)

	if len(names) > 0 && p.Reason == controlplanev1.PlanUpToDateReason {
		p.Reason = controlplanev1.AwaitingRolloutReason
		p.Message = "No node needs an operation until a rollout has replaced or updated Machine " + prose.Names(names) + unhealthyNodes(c)
	}

	return p
}
