// SPDX-License-Identifier: Apache-2.0

package rolloutwatch

import (
	"cmp"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// reachable reports whether the node responded to its last poll, which is what provides its Talos version.
func reachable(m *nodeops.Machine) bool { return m.Assessment.Current.Version != "" }

// evaluateInvestigations pauses a rollout (by setting Suspect) while a node tests whether the change caused a failure.
// It fails the rollout if the same workload broke after the change on two nodes.
func (w *watcher) evaluateInvestigations() {
	type loss struct{ rollout, workload string }

	lostOn := map[loss]string{}

	for i := range w.Machines {
		m := &w.Machines[i]
		trial := &m.State.History.Trial

		if !trial.Investigation.Started() || !w.mayTakeBack(m) {
			continue
		}

		awaitsTakeBack := trial.Investigation.Phase == nodeops.InvestigationTakingBack && reachable(m)
		testing := stillChanging(m) && !m.State.Record.Stuck

		if testing || awaitsTakeBack {
			w.Suspect = cmp.Or(w.Suspect, "on Machine "+m.Name+", "+trial.Investigation.Problem)
		}

		// These workloads stayed down after the revert. That does not clear the change: a revert cannot repair all harm.
		for _, workload := range trial.Investigation.Unexplained {
			key := loss{trial.Rollout, workload}
			if other := lostOn[key]; other != "" && w.watchedAndDesired[trial.Rollout] {
				w.failRollout(m, workload+" failed after the change on Machine "+other+" and on Machine "+m.Name)
			}

			lostOn[key] = m.Name
		}
	}
}

// blame acts on a lasting symptom that the change on m may have caused, normally by failing its rollout. changed holds
// all Machines with a watched change.
func (w *watcher) blame(m *nodeops.Machine, key SymptomKey, changed []*nodeops.Machine) {
	problem := w.Symptoms[key].Problem
	// If m itself fails and is a spot instance, its provider may have reclaimed it.
	mayBeReclaimed := key.Machine == m.Name && m.State.History.Trial.MayBeReclaimed()

	// A change of manifests can harm another node. But that node's failure proves nothing if it is an unreachable spot
	// instance, or was created after the change and may only be slow to start.
	otherExcused := key.Machine != m.Name && slices.ContainsFunc(w.Machines, func(other nodeops.Machine) bool {
		reclaimed := other.Interruptible && !reachable(&other)
		added := other.Created.After(m.State.History.Trial.LastManifests().Since)

		return other.Name == key.Machine && (reclaimed || added)
	})

	switch {
	case otherExcused: // the change is not to blame
	case !mayBeReclaimed, w.mostWorkersFail(changed):
		w.failWithEarlier(m, problem)
	case reachable(m): // the spot instance reverts the change alone, as a test
		w.toInvestigate[m.Name] = problem
		w.Suspect = cmp.Or(w.Suspect, problem)
	}
}

// mostWorkersFail reports whether several of the changed workers have failed, and more than have not.
func (w *watcher) mostWorkersFail(changed []*nodeops.Machine) bool {
	workers := slices.DeleteFunc(slices.Clone(changed), func(m *nodeops.Machine) bool { return m.ControlPlane })
	failed := lists.Count(workers, func(m *nodeops.Machine) bool {
		symptom := w.Symptoms[SymptomKey{symptomNode, m.Name}]

		return symptom.SinceChange && symptom.Lasting
	})

	return failed > max(1, len(workers)/2)
}
