// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

// managerCatchUp is how long a longhorn-manager must be ready before its status counts. Its readiness probe tests the
// webhook, which starts before the controllers (longhorn-manager, app/daemon.go). Longhorn publishes no heartbeat.
const managerCatchUp = time.Minute

const noPodsWarning = "The dump has none of Longhorn's pods, so this assumes that longhorn-manager runs and that the status is current"

// managerState is what the pods show of a node's longhorn-manager.
type managerState int

const (
	managerDown managerState = iota
	managerUpgrading
	managerCatchingUp
	managerCurrent
)

// indexManagers derives from Longhorn's pods whether each node's manager is current, and has sampled its disks.
func indexManagers(s *State, o *Objects) {
	s.lacksPods = o.Dump && len(o.ManagerPods)+len(o.InstanceManagerPods) == 0
	if s.lacksPods {
		for _, h := range s.hosts {
			h.manager = managerCurrent
			h.sampledDisks = true
		}
	}

	best := managerCurrent
	if hasSeveralImages(o.ManagerPods) {
		best = managerUpgrading
	}

	for i := range o.ManagerPods {
		// The pod of an unreachable node keeps its last status.
		if pod := &o.ManagerPods[i]; s.Reachable(pod.Spec.NodeName) {
			h := s.hosts.get(pod.Spec.NodeName)
			h.hasManagerPod = true
			h.manager = max(h.manager, min(best, pod.managerState(o.ReadAt)))
		}
	}

	// Before Longhorn 1.11, a disk stays ready while its node is down or reinstalled, until the first sample. That is
	// taken 30 seconds after the manager's controllers start, however long after its pod is ready
	// (controller/monitor/disk_monitor.go). Only those controllers create the node's instance manager pod, which survives
	// no reboot.
	for i := range o.InstanceManagerPods {
		if pod := &o.InstanceManagerPods[i]; pod.Status.Conditions.caughtUp(o.ReadAt) {
			s.hosts.get(pod.Spec.NodeName).sampledDisks = true
		}
	}
}

// hasSeveralImages reports whether Longhorn is being upgraded. A new manager is ready, but starts no controller while a
// pod has another image, even on a down node (upgrade/upgrade.go, waitForOldLonghornManagersToBeFullyRemoved).
func hasSeveralImages(pods []ManagerPod) bool {
	images := map[string]bool{}

	for i := range pods {
		for _, container := range pods[i].Spec.Containers {
			if container.Name == "longhorn-manager" {
				images[container.Image] = true
			}
		}
	}

	return len(images) > 1
}

func (p *ManagerPod) managerState(readAt time.Time) managerState {
	switch {
	case !p.Status.Conditions.ready() || p.deleting():
		return managerDown
	case !p.Status.Conditions.caughtUp(readAt):
		return managerCatchingUp
	}

	return managerCurrent
}

func (c PodConditions) ready() bool { return c.readyFor(0, time.Time{}) }

func (c PodConditions) caughtUp(readAt time.Time) bool { return c.readyFor(managerCatchUp, readAt) }

// readyFor reports whether a pod has been ready for a duration. Without a time, being ready suffices.
func (c PodConditions) readyFor(duration time.Duration, now time.Time) bool {
	return slices.ContainsFunc(c, func(condition PodCondition) bool {
		longEnough := now.IsZero() || now.Sub(condition.LastTransitionTime.Time) >= duration

		return condition.Type == "Ready" && condition.Status == "True" && longEnough
	})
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

// checkManager passes if the node's longhorn-manager keeps its objects current. Otherwise it is unknown, with a remedy.
func (h *host) checkManager() storage.VolumeVerdict {
	result := storage.VolumeVerdict{Result: storage.ResultUnknown, Reason: storage.ReasonManagerDown}

	switch h.manager {
	case managerDown:
		result.Detail = "check why longhorn-manager is not running on node " + h.name
	case managerUpgrading:
		result.Detail = "wait for Longhorn's upgrade; if an old longhorn-manager pod stays Terminating on a node that is down, delete it with --force"
	case managerCatchingUp:
		result.Detail = "wait until longhorn-manager has run for a minute on node " + h.name
	case managerCurrent:
		return pass()
	}

	return result
}

// checkDisks passes if the status of the node's disks is current. Otherwise it is unknown, with a remedy.
func (h *host) checkDisks() storage.VolumeVerdict {
	if result := h.checkManager(); result.Result != storage.ResultOK || h.sampledDisks {
		return result
	}

	return storage.VolumeVerdict{Result: storage.ResultUnknown, Reason: storage.ReasonManagerDown, Detail: "wait until an instance manager has run for a minute on node " + h.name}
}

// checkStatus passes if a volume's status is current. It is unknown if the volume may be in use while its managers are
// not running. A detached volume always passes, because it cannot change until a manager attaches it.
func (hosts hostIndex) checkStatus(v *volumeState) storage.VolumeVerdict {
	if v.detached() {
		return pass()
	}

	result := pass()
	if v.Status.OwnerID != "" {
		result = hosts.get(v.Status.OwnerID).checkManager()
	}

	// An engine outlives the manager of its node, even after another manager has taken the volume over.
	for _, e := range v.engines {
		if h := hosts.get(e.Spec.NodeID); result.Result == storage.ResultOK && h.reachable() {
			result = h.checkManager()
		}
	}

	return result.Because("has a status that may be outdated")
}

// ifCurrent applies check only to a volume whose status can be trusted.
func (hosts hostIndex) ifCurrent(check func(*volumeState) storage.VolumeVerdict) func(*volumeState) storage.VolumeVerdict {
	return func(v *volumeState) storage.VolumeVerdict {
		if result := hosts.checkStatus(v); result.Result != storage.ResultOK {
			return result
		}

		return check(v)
	}
}
