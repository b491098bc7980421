// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/stages"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Stage is the place of a cluster among the stages, and what waits there.
type Stage struct {
	Number int32 `json:"number,omitempty"`

	// Waiting names the changes. Until is when the earlier stage will have run them all, or zero if that is unknown.
	Waiting string    `json:"waiting,omitempty"`
	Until   time.Time `json:"until,omitzero"`

	// Idle is true if the nodes lack only those changes. It is not stored.
	Idle bool `json:"-"`
}

// Describe returns a sentence with the time that is left, or "" for a cluster without an earlier stage.
func (s Stage) Describe(now time.Time) string {
	switch {
	case s.Number == 0:
		return ""
	case s.Waiting == "":
		return fmt.Sprintf("Stage %d: no change waits for the earlier stage", s.Number)
	case s.Left(now) == "":
		return fmt.Sprintf("Stage %d: holding %s", s.Number, s.Waiting)
	default:
		return fmt.Sprintf("Stage %d: holding %s for another %s", s.Number, s.Waiting, s.Left(now))
	}
}

// Left returns the time until the earlier stage will have run the changes, or "" if that is unknown.
func (s Stage) Left(now time.Time) string {
	if !now.Before(s.Until) {
		return ""
	}

	return duration.HumanDuration(s.Until.Sub(now))
}

// Health returns how the cluster fares with what has been promoted. Call it before WithStage.
func (p Plan) Health(c *Input) stages.Health {
	troubled := func(m nodeops.Machine) bool {
		unexplained := m.Unhealthy != "" && !m.Leased && !m.Joining

		return !m.Deleting && (m.State.Failed() || m.State.Record.Stuck || unexplained)
	}

	switch {
	case p.TakingBack, p.EndpointDown != "", slices.ContainsFunc(c.Machines, troubled):
		return stages.Troubled
	case p.Reason != controlplanev1.PlanUpToDateReason, len(p.Path.Hops) > 0, c.Disconnected:
		return stages.Changing
	default:
		return stages.Settled
	}
}

// WithStage adds what waits for an earlier stage. That becomes the plan's reason only if the nodes have no other work.
func (p Plan) WithStage(stage stages.Stage, decision stages.Decision) Plan {
	p.Stage = Stage{Number: stage.Number, Waiting: decision.Waiting, Until: decision.Until}

	switch {
	case !decision.Hold.Blocks() && stage.Problem != "":
		p.Warnings = append(p.Warnings, "The next upgrade will wait, because "+stage.Problem)
	case !decision.Hold.Blocks():
	case p.Reason != controlplanev1.PlanUpToDateReason:
		p.Message += ". " + decision.Hold.Message
	default:
		p.Stage.Idle = true
		p.Reason = decision.Hold.Reason
		p.Message = decision.Hold.Message
		p.UpToDate = 0
		p.Nodes = slices.Clone(p.Nodes)

		// The rows omit the cause, which changes with each Cluster of the earlier stage that finishes.
		for i := range p.Nodes {
			row := &p.Nodes[i]
			row.Reason = decision.Hold.Reason
			row.Message = prose.JoinNonEmpty("; ", "the cluster has yet to start "+decision.Waiting+"; see "+prose.Command("plan"), row.Message)
		}
	}

	return p
}
