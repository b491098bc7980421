// SPDX-License-Identifier: Apache-2.0

package model

import (
	"slices"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// bringHome creates a replica on the engine's node, for a volume with best-effort data locality.
func (s *State) bringHome(v *lh.Volume, e *lh.Engine) {
	if v.Status.State != lh.VolumeAttached || !bestEffortLocal(v) || e.Spec.NodeID == "" {
		return
	}

	for _, r := range s.replicasOf(v.Name) {
		if r.Spec.NodeID == e.Spec.NodeID || r.Spec.HardNodeAffinity == e.Spec.NodeID {
			return
		}
	}

	s.replenish(v, e, e.Spec.NodeID)
}

// removeRemote deletes the surplus replica once a volume has one on its engine's node. Source: cleanupDataLocalityReplicas.
func (s *State) removeRemote(v *lh.Volume, e *lh.Engine) {
	healthy := slices.DeleteFunc(s.replicasOf(v.Name), func(r *lh.Replica) bool { return !availableHealthy(r) })
	local := func(r *lh.Replica) bool { return r.Spec.NodeID == e.Spec.NodeID }

	if !bestEffortLocal(v) || !slices.ContainsFunc(healthy, local) {
		return
	}

	if remote := slices.DeleteFunc(healthy, local); len(remote) > 0 {
		s.deleteReplica(remote[0])
	}
}
