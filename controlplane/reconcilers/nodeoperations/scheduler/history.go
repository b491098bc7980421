// SPDX-License-Identifier: Apache-2.0

package scheduler

import (
	"context"
	"maps"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// One write of the history serves all operations that end within collectInterval. Each write has a whole page, which is
// costly for the API server, so a large cluster gets collectPerMachine for each Machine that has an entry.
const (
	collectInterval   = time.Second
	collectPerMachine = 10 * time.Millisecond
)

// collector copies the entries of ended operations from the Machines to the Cluster's history. A new manager starts with
// all that the Machines hold, so a crash loses none.
type collector struct {
	// newest holds the ID of each Machine's last entry that is stored or pending.
	newest  map[string]string
	pending []controlplanev1.HistoryEntry

	nextWrite time.Time
}

// note takes a Machine's entries if it has a new one.
func (c *collector) note(machine *clusterv1.Machine, state *nodeops.State) {
	entries := state.History.Entries
	if len(entries) == 0 || entries[len(entries)-1].ID == c.newest[machine.Name] {
		return
	}

	if c.newest == nil {
		c.newest = map[string]string{}
	}

	c.newest[machine.Name] = entries[len(entries)-1].ID
	c.pending = append(c.pending, history.HeldBy(machine, state)...)
}

// keepOnly forgets the Machines that no longer exist. Their pending entries stay.
func (c *collector) keepOnly(machines map[string]*clusterv1.Machine) {
	maps.DeleteFunc(c.newest, func(name, _ string) bool { return machines[name] == nil })
}

// store writes the pending entries, or has the scheduler run again when it may. A failure holds up no operation.
func (c *collector) store(ctx context.Context, s *scope.Scope) {
	if len(c.pending) == 0 || s.Deleting() {
		return
	}

	if wait := c.nextWrite.Sub(s.Clock.Now()); wait > 0 {
		s.WakeScheduler(wait)

		return
	}

	ctx, cancel := context.WithTimeout(ctx, scope.KubernetesTimeout)
	defer cancel()

	slices.SortStableFunc(c.pending, func(a, b controlplanev1.HistoryEntry) int { return a.EndTime.Compare(b.EndTime.Time) })

	delay := max(collectInterval, time.Duration(len(c.newest))*collectPerMachine)

	switch err := history.Append(ctx, s.Client, s.Cluster, c.pending...); {
	case err == nil:
		c.pending = nil
	case apierrors.IsConflict(err), apierrors.IsAlreadyExists(err): // the cache is stale
		s.WakeScheduler(delay)
	default:
		delay = s.PollInterval
		s.WakeScheduler(delay)
		ctrl.LoggerFrom(ctx).Error(err, "Failed to write the history; retrying")
	}

	c.nextWrite = s.Clock.Now().Add(delay)
}

// noteDelays tells the executors what has last blocked each Machine's work, for the entry of its operation.
func noteDelays(memory *scope.Memory, admissions []schedule.Admission) {
	for _, admission := range admissions {
		name := admission.Machine.Name
		before := memory.Delay(name)

		if now := before.After(admission.Machine, admission.Blocker); now != before { // the executor may clear it meanwhile
			memory.SetDelay(name, now)
		}
	}
}
