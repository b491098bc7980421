// SPDX-License-Identifier: Apache-2.0

package longhornsim

import (
	"path"
	"time"

	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// Machines know of the machines behind the Nodes what no object says, or says late.
type Machines interface {
	// Running identifies the run of a node's machine in which its pods run. It is empty while they do not.
	Running(node string) string
	// Mounted says what is at a path of a node: an ID that it does not keep when it is wiped, and its size.
	Mounted(node, path string) (id string, size int64, there bool)
	// OnRunning has look called whenever the answers of Running have changed, before anything else happens to the machine, until stop.
	OnRunning(look func()) (stop func())
}

func (s *Sim) mounted(node, at string) (id string, size int64, there bool) {
	size, there = s.options.DiskSize, true
	if s.options.Machines != nil {
		id, size, there = s.options.Machines.Mounted(node, at)
	}

	if said, set := s.sizes.Load(node + ":" + path.Clean(at)); set {
		size, _ = said.(int64) // nothing else is stored
		there = size > 0
	}

	return id, size, there
}

// machinesChanged judges the moment at which a machine has stopped or started by what was so when the Sim looked last. It looks again soon, but
// the machine may be back by then.
func (s *Sim) machinesChanged() {
	s.noting.Lock()
	s.noteUnusable(s.options.Clock.Now())
	s.noting.Unlock()

	if s.loop != nil {
		s.loop.look()
	}
}

// watch notes what no test wants to see.
func (s *Sim) watch(state *model.State) {
	s.noting.Lock()
	defer s.noting.Unlock()

	s.settled = state

	for _, fault := range state.Inconsistent() {
		s.violations = append(s.violations, state.Now.UTC().Format(time.TimeOnly)+" inconsistent: "+fault)
	}

	s.noteUnusable(state.Now)
}

// noteUnusable notes the volumes that cannot be read. The caller holds the lock.
func (s *Sim) noteUnusable(now time.Time) {
	for _, volume := range s.settled.Unusable() {
		s.violations = append(s.violations, now.UTC().Format(time.TimeOnly)+" volume "+volume+" has no healthy copy that can be read")
	}
}

// Violations returns what was wrong whenever the Sim had looked: a volume without a healthy copy that could be read, or objects
// that contradict each other.
func (s *Sim) Violations() []string {
	s.noting.Lock()
	defer s.noting.Unlock()

	return append([]string(nil), s.violations...)
}
