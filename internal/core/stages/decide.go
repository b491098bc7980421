// SPDX-License-Identifier: Apache-2.0

package stages

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Input is a cluster with nodeOperations.after. Decide modifies nothing in it.
type Input struct {
	Cluster      *clusterv1.Cluster
	ControlPlane *controlplanev1.TalosControlPlane

	// Promoted is nil if the cluster has no record yet, or no node that a change could harm.
	Promoted *Promoted
	Desired  State

	Stage Stage

	// Settings returns those of the cluster's namespace, or of one of the earlier stage.
	Settings func(namespace string) Settings

	// Window blocks while no node could start. A change is promoted no sooner, because the earlier stage may yet fail.
	Window admission.Blocker

	Now time.Time
}

// Decision is the cluster's new record, and what still waits.
type Decision struct {
	Promoted *Promoted

	// Hold is the zero value if nothing waits.
	Hold admission.Blocker

	// Waiting names the changes. Until is when the earlier stage will have run them all, or zero if that is unknown.
	Waiting string
	Until   time.Time
}

// Decide promotes the changes that need not wait, or no longer.
func Decide(in *Input) Decision {
	if in.Promoted == nil {
		return Decision{Promoted: &Promoted{State: in.Desired}}
	}

	var (
		d       = Decision{Promoted: in.Promoted.copy()}
		skip    = consents.Question{Kind: consents.SkipStage}
		held    []change
		names   []string
		longest wait
	)

	d.Promoted.Own = in.Desired.Own

	for _, c := range in.changes() {
		needs, w := in.waitFor(c)

		// A new patch may be the replacement of a deleted one, so the cluster must not be left with neither.
		awaitsReplacement := c.removes && slices.ContainsFunc(held, func(other change) bool { return other.adds })

		if !w.Blocks() && !awaitsReplacement {
			c.promote(d.Promoted)

			continue
		}

		held = append(held, c)
		longest = longer(longest, w)

		for _, n := range needs {
			names = append(names, n.String())
			skip.Facts = append(skip.Facts, n.Name, n.Value)
		}
	}

	if len(held) == 0 || consents.Read(in.ControlPlane.Annotations).Covers(skip) {
		for _, c := range held {
			c.promote(d.Promoted)
		}

		return Decision{Promoted: d.Promoted}
	}

	d.Waiting = prose.Names(names)
	d.Until = longest.until
	d.Hold = admission.Blocked(longest.Reason, "Waiting to roll out %s: %s", d.Waiting, longest.Message)

	if longest.rank != rankWindow {
		d.Hold.Message += ". To skip the earlier stage, run " + skip.Command()
	}

	return d
}

func (in *Input) own() Settings { return in.Settings(in.Cluster.Namespace) }

// waitFor returns the needs of a change that the earlier stage shares, and the longest wait for any of them.
func (in *Input) waitFor(c change) (shared []need, longest wait) {
	if len(c.needs) > 0 && in.Stage.Problem != "" {
		return c.needs, wait{Blocker: admission.Blocked(controlplanev1.StageInvalidReason, "%s", in.Stage.Problem), rank: rankTrouble}
	}

	for _, n := range c.needs {
		sharing := false

		// Clusters tend to finish in the order of their names. Naming the last spares a new message for each that does.
		for _, member := range slices.Backward(in.Stage.Earlier) {
			if isVersion(n.Name) || member.shares(n, in.Settings(member.Cluster.Namespace)) {
				sharing = true
				longest = longer(longest, in.waitAt(member, n))
			}
		}

		if sharing {
			shared = append(shared, n)
		}
	}

	if len(shared) > 0 && !longest.Blocks() && in.Window.Blocks() {
		return shared, wait{Blocker: in.Window, rank: rankWindow}
	}

	return shared, longest
}

// wait is why a change is not promoted yet. The zero value is no wait.
type wait struct {
	admission.Blocker

	// rank and until select the wait that the plan reports.
	rank  int
	until time.Time
}

const (
	rankWindow = iota + 1
	rankTimed
	rankOpenEnded
	rankTrouble
)

// longer returns the first of two waits, unless the second is likely to last longer.
func longer(a, b wait) wait {
	if cmp.Or(cmp.Compare(b.rank, a.rank), b.until.Compare(a.until)) > 0 {
		return b
	}

	return a
}

// waitAt returns why a Cluster of the earlier stage has not met a need. One of another namespace shows only that it has not.
func (in *Input) waitAt(member *Member, n need) wait {
	w := member.waitFor(n, time.Duration(in.ControlPlane.Spec.NodeOperations.After.HealthyMinutes)*time.Minute, in.Now)
	if !w.Blocks() {
		return w
	}

	if member.Cluster.Namespace != in.Cluster.Namespace {
		w = waiting(rankOpenEnded, "has not run %s for long enough", n)
	}

	w.Message = member.nameFor(in.Cluster.Namespace) + " " + w.Message

	return w
}

func waiting(rank int, format string, args ...any) wait {
	return wait{Blocker: admission.Blocker{Reason: controlplanev1.WaitingForStageReason, Message: fmt.Sprintf(format, args...)}, rank: rank}
}
