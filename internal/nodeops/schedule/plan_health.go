// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"fmt"
	"slices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// WithHealth adds to the summary what the rows do not show: how far a failed change has been taken back, unhealthy nodes, and a dead
// endpoint.
func (p Plan) WithHealth(c *Input) Plan {
	if len(c.Verdict.FailedRollouts) > 0 {
		p.Message += takeBackProgress(c)
		p.TakingBack = slices.ContainsFunc(c.Machines, func(m nodeops.Machine) bool { return c.Verdict.Orders[m.Name].TakeBack })
	}

	if p.Reason == controlplanev1.PlanUpToDateReason {
		p.Message += unhealthyNodes(c)
	}

	p.EndpointDown = c.Verdict.EndpointDown
	if p.EndpointDown == "" {
		return p
	}

	p.Message += ". However, " + p.EndpointDown

	if urgency[p.Reason] > 0 {
		p.Reason = controlplanev1.EndpointDownReason
	}

	return p
}

func takeBackProgress(c *Input) string {
	var (
		pending []string
		stays   string
	)

	for i := range c.Machines {
		m := &c.Machines[i]

		if c.Verdict.Orders[m.Name].TakeBack {
			pending = append(pending, m.Name)
		}

		if trial := &m.State.History.Trial; stays == "" && trial.Stays != "" && c.Verdict.FailedRollouts[trial.Rollout] {
			stays = fmt.Sprintf(". Machine %s cannot take back %s", m.Name, trial.Stays)
		}
	}

	if len(pending) > 0 {
		stays += ". The change is still to be taken back on " + prose.Names(pending)
	}

	return fmt.Sprintf("%s. To insist on the change, run %s", stays, prose.Command("insist", c.Revision))
}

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
