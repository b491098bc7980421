// SPDX-License-Identifier: Apache-2.0

package longhornsim

import (
	"time"

	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// Machines reports the physical state of the machines behind the Nodes, which API objects show late or not at all.
type Machines interface {
	// Running returns the ID of the node's current boot if its pods are running, and otherwise an empty string.
	Running(node string) string
	// Mounted returns the size of the disk at a path on a node, and an ID that changes when it is wiped.
	Mounted(node, path string) (id string, size int64, there bool)
	// OnRunning calls observer whenever Running changes, before anything else happens to the machine, until stop is called.
	OnRunning(observer func()) (stop func())
}

func (s *Sim) mounted(node, at string) (id string, size int64, there bool) {
	if s.options.Machines == nil {
		return "", defaultDiskSize, true
	}

	return s.options.Machines.Mounted(node, at)
}

// machinesChanged records the volumes that are unreadable right after a machine stops or starts, using the objects of
// the last reconcile. The next reconcile could miss the outage, because the machine may be back by then.
func (s *Sim) machinesChanged() {
	s.noting.Lock()
	s.noteUnusable(s.options.Clock.Now())
	s.noting.Unlock()

	if s.loop != nil {
		s.loop.trigger()
	}
}

// watch records the violations of Longhorn's invariants in a state.
func (s *Sim) watch(state *model.State) {
	s.noting.Lock()
	defer s.noting.Unlock()

	s.settled = state

	for _, fault := range state.Inconsistent() {
		s.violations = append(s.violations, state.Now.UTC().Format(time.TimeOnly)+" inconsistent: "+fault)
	}

	s.noteUnusable(state.Now)
}

// noteUnusable records the volumes that cannot be read. The caller holds the lock.
func (s *Sim) noteUnusable(now time.Time) {
	for _, volume := range s.settled.Unusable() {
		s.violations = append(s.violations, now.UTC().Format(time.TimeOnly)+" volume "+volume+" has no healthy copy that can be read")
	}
}

// Violations returns every problem seen in any reconcile: a volume without a readable healthy copy, or objects that
// contradict each other.
func (s *Sim) Violations() []string {
	s.noting.Lock()
	defer s.noting.Unlock()

	return append([]string(nil), s.violations...)
}
