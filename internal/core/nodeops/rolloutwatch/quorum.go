// SPDX-License-Identifier: Apache-2.0

package rolloutwatch

import (
	"slices"

	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// quorumLost returns Verdict.QuorumLost, given the symptoms of the previous call. With one or two members, a single
// node costs the quorum. If that node is being changed, the change can be what cut it off, so it is still blamed.
func (w *watcher) quorumLost(before Symptoms) bool {
	lost := w.membersThatCostQuorum()
	changeMayBeCause := len(lost) == 1 && w.runsOrIsWatched(lost[0])

	nodesLost := len(lost) > 0 && !w.Vitals.NoResponse && !changeMayBeCause
	notBackYet := w.EndpointFails && before[SymptomKey{Name: symptomEndpoint}].QuorumLost

	return w.Restoring || nodesLost || notBackYet
}

func (w *watcher) runsOrIsWatched(m *nodeops.Machine) bool {
	return m.State.Running() || w.watchedAndDesired[m.State.History.Trial.Rollout]
}

// membersThatCostQuorum returns the unreachable control-plane Machines if the others are too few for a quorum, or nil.
func (w *watcher) membersThatCostQuorum() (lost []*nodeops.Machine) {
	var members int

	for i := range w.Machines {
		m := &w.Machines[i]
		if !m.ControlPlane || m.Unjoined || m.Deleting {
			continue
		}

		members++

		if slices.Contains(w.Vitals.Unreachable, m.Name) {
			lost = append(lost, m)
		}
	}

	if !etcd.LosesQuorum(members, len(lost)) {
		return nil
	}

	return lost
}
