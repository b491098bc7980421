// SPDX-License-Identifier: Apache-2.0

package safety

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/intstr"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Workers counts the workers of the cluster, and those of each pool.
type Workers struct {
	all   usage
	pools map[string]usage
}

type usage struct {
	// stuck counts the leased workers whose operation is stuck.
	workers, stuck int

	// leased are the workers with a lease entry for work that interrupts them. unavailable are the unavailable workers without one.
	leased, unavailable []string
}

// Add counts a worker in its pool and in the cluster. For a worker that AddLeased counts, pass false for unavailable,
// so that it does not count as disrupted twice.
func (w *Workers) Add(pool, machine string, unavailable bool) {
	w.update(pool, func(u *usage) {
		u.workers++

		if unavailable {
			u.unavailable = append(u.unavailable, machine)
		}
	})
}

// AddLeased counts the lease entry of a worker.
func (w *Workers) AddLeased(pool, machine string, stuck bool) {
	w.update(pool, func(u *usage) {
		u.leased = append(u.leased, machine)

		if stuck {
			u.stuck++
		}
	})
}

// HasLeasedIn reports whether a worker of a pool has a lease entry.
func (w *Workers) HasLeasedIn(pool string) bool { return len(w.pools[pool].leased) > 0 }

func (w *Workers) update(pool string, change func(*usage)) {
	if w.pools == nil {
		w.pools = map[string]usage{}
	}

	own := w.pools[pool]
	change(&own)
	change(&w.all)
	w.pools[pool] = own
}

// CountsAgainstBudget reports whether work on a worker counts against maxUnavailableWorkers. Light work does not. Nor
// does urgent work without a reboot, because it goes to workers that the config has already harmed.
func CountsAgainstBudget(work *nodeops.Work) bool {
	return work.Reboots() || (!work.Light() && !work.Urgent())
}

// Budget is what limits the disruption of one worker.
type Budget struct {
	// Limit is maxUnavailableWorkers of the cluster, and PoolLimit that of the worker's Pool, or nil.
	Limit, PoolLimit *intstr.IntOrString
	Pool             string

	// Unavailable is true if the worker is unavailable already, so that its work takes nothing away.
	Unavailable bool
}

func (d Disruption) checkBudget() nodeops.Blocker {
	return d.Workers.Admit(d.Machine, d.Work, d.Budget)
}

// Admit blocks a worker's work if too many other workers of the cluster or of its pool are disrupted or unavailable.
func (w *Workers) Admit(machine string, work *nodeops.Work, budget Budget) nodeops.Blocker {
	if blocker := w.all.admit(machine, work, budget.Unavailable, budget.Limit); blocker.Blocks() || budget.PoolLimit == nil {
		return blocker
	}

	return w.pools[budget.Pool].admit(machine, work, budget.Unavailable, budget.PoolLimit)
}

// admit checks one maxUnavailable limit, of the cluster or of a pool. Other workers count against it if they have a
// lease entry or are unavailable. unavailable is true if this worker is unavailable itself.
func (u usage) admit(machine string, work *nodeops.Work, unavailable bool, maxUnavailable *intstr.IntOrString) nodeops.Blocker {
	const maxNamed = 5

	limit, _ := intstr.GetScaledValueFromIntOrPercent(maxUnavailable, u.workers, false) // unset gives 0
	limit = max(limit, 1)

	others := len(u.leased)
	if slices.Contains(u.leased, machine) {
		others--
	}

	repairs := work.TakesBack() || work.Urgent() || (work.Reverts() && !work.Reboots())

	switch {
	case repairs && others-u.stuck < limit: // the config to remove may be why others are stuck or unavailable
		return nodeops.Blocker{}
	case others >= limit:
		return nodeops.Queued("other workers go first (maxUnavailableWorkers is %d)", limit)
	case !unavailable && others+len(u.unavailable) >= limit: // work on an unavailable worker takes nothing more away
		return nodeops.Blocked(controlplanev1.NodesUnavailableReason,
			"maxUnavailableWorkers is %d, with %d already unavailable (%s); repair those Machines, or raise the limit",
			limit, len(u.unavailable), prose.Names(u.unavailable[:min(len(u.unavailable), maxNamed)]))
	default:
		return nodeops.Blocker{}
	}
}
