// SPDX-License-Identifier: Apache-2.0

package model

import (
	"fmt"
	"slices"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// RefusalError is a rejection by Longhorn's webhook.
type RefusalError struct {
	// Later is true if the rejected request may succeed when retried. The webhook responds with Forbidden if it is true,
	// and with Invalid if it is false.
	Later   bool
	Message string
}

func (r *RefusalError) Error() string { return r.Message }

func refuse(format string, args ...any) error {
	return &RefusalError{Message: fmt.Sprintf(format, args...)}
}

// CheckNodeUpdate validates a change to a Longhorn node's scheduling. Source: webhook/resources/node/validator.go, Update.
func (s *State) CheckNodeUpdate(old, n *lh.Node) error {
	if n.Spec.EvictionRequested && n.Spec.AllowScheduling {
		return refuse("need to disable scheduling on node %s for node eviction, or cancel eviction to enable scheduling on this node", n.Name)
	}

	if !disksSynced(old) {
		return &RefusalError{Later: true, Message: fmt.Sprintf("spec and status of disks on node %s are being syncing and please retry later", n.Name)}
	}

	return nil
}

func disksSynced(n *lh.Node) bool {
	return slices.Equal(sortedKeys(n.Spec.Disks), sortedKeys(n.Status.DiskStatus))
}

// CheckNodeDeletion validates the deletion of a Longhorn node. Source: webhook/resources/node/validator.go, Delete (1.12.1).
func (s *State) CheckNodeDeletion(n *lh.Node) error {
	ready := lh.FindCondition(n.Status.Conditions, lh.ConditionReady)
	gone := ready.Status != lh.ConditionTrue &&
		(ready.Reason == lh.ReasonKubernetesNodeGone || ready.Reason == lh.ReasonManagerPodMissing)

	replicas, engines := 0, 0

	for _, r := range s.Replicas {
		if r.Spec.NodeID == n.Name {
			replicas++
		}
	}

	for _, e := range s.Engines {
		if e.Spec.NodeID == n.Name {
			engines++
		}
	}

	if !gone || n.Spec.AllowScheduling || replicas > 0 || engines > 0 {
		return refuse("could not delete node %s with node ready condition is %s, reason is %s, node schedulable %t, and %d replica, %d engine running on it",
			n.Name, ready.Status, ready.Reason, n.Spec.AllowScheduling, replicas, engines)
	}

	return nil
}

// CheckReplicaDeletion protects the last healthy replica that is not being evicted. Source: validateReplicaDeletion.
func (s *State) CheckReplicaDeletion(r *lh.Replica) error {
	v := s.Volumes[r.Spec.VolumeName]
	if v == nil || !v.DeletionTimestamp.IsZero() {
		return nil
	}

	available := map[string]bool{}

	for _, other := range s.replicasOf(v.Name) {
		if availableHealthy(other) && !other.Spec.EvictionRequested {
			available[other.Name] = true
		}
	}

	if len(available) == 1 && available[r.Name] {
		return refuse("no other healthy replica available for volume %s, cannot delete replica %s since it may still contain data for recovery", v.Name, r.Name)
	}

	return nil
}
