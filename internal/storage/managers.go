// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"slices"
	"time"
)

// managerCatchUp is how long a longhorn-manager must have been ready before its status counts. Its readiness probe tests the webhook,
// which starts before the controllers do (longhorn-manager, app/daemon.go). Longhorn publishes no heartbeat.
const managerCatchUp = time.Minute

const noPodsWarning = "The dump has none of Longhorn's pods, so this assumes that longhorn-manager runs and that the status is current"

// managerState is what the pods show of a node's longhorn-manager.
type managerState int

const (
	managerDown managerState = iota
	managerCatchingUp
	managerCurrent
)

func (s *State) indexManagers(o *Objects) {
	s.lacksPods = o.Dump && len(o.ManagerPods)+len(o.InstanceManagerPods) == 0
	if s.lacksPods {
		for _, h := range s.hosts {
			h.manager = managerCurrent
		}
	}

	for i := range o.ManagerPods {
		// The pod of an unreachable node keeps its last status.
		if pod := &o.ManagerPods[i]; s.Reachable(pod.Spec.NodeName) {
			h := s.host(pod.Spec.NodeName)
			h.manager = max(h.manager, pod.managerState(o.ReadAt))
		}
	}
}

func (p *ManagerPod) managerState(readAt time.Time) managerState {
	i := slices.IndexFunc(p.Status.Conditions, func(c PodCondition) bool { return c.Type == "Ready" && c.Status == "True" })

	switch {
	case i < 0 || p.deleting():
		return managerDown
	case !readAt.IsZero() && readAt.Sub(p.Status.Conditions[i].LastTransitionTime.Time) < managerCatchUp:
		return managerCatchingUp
	}

	return managerCurrent
}

// Managed reports whether any longhorn-manager runs.
func (s *State) Managed() bool {
	for _, h := range s.hosts {
		if h.manager != managerDown {
			return true
		}
	}

	return false
}

// checkManager is unknown unless the node's longhorn-manager keeps its objects current. The Detail is the remedy.
func (h *host) checkManager() VolumeVerdict {
	result := VolumeVerdict{Result: ResultUnknown, Reason: ReasonManagerDown}

	switch h.manager {
	case managerDown:
		result.Detail = "check why longhorn-manager is not running on node " + h.name
	case managerCatchingUp:
		result.Detail = "wait until longhorn-manager has run for a minute on node " + h.name
	case managerCurrent:
		return pass()
	}

	return result
}

// checkStatus is unknown if the volume may be in use while no manager records which replicas receive its writes. A detached volume
// cannot change, because only its manager attaches it.
func (s *State) checkStatus(v *volumeState) VolumeVerdict {
	if v.detached() {
		return pass()
	}

	result := pass()
	if v.Status.OwnerID != "" {
		result = s.host(v.Status.OwnerID).checkManager()
	}

	// An engine outlives the manager of its node, even after another manager has taken the volume over.
	for _, e := range v.engines {
		if h := s.host(e.Spec.NodeID); result.Result == ResultOK && h.reachable() {
			result = h.checkManager()
		}
	}

	return result.because("has a status that may be outdated")
}

// ifCurrent applies check only to a volume whose status can be trusted.
func (s *State) ifCurrent(check func(*volumeState) VolumeVerdict) func(*volumeState) VolumeVerdict {
	return func(v *volumeState) VolumeVerdict {
		if result := s.checkStatus(v); result.Result != ResultOK {
			return result
		}

		return check(v)
	}
}
