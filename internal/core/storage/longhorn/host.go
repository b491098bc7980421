// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

type hostIndex map[string]*host

// get returns the host with a name, or an empty one if it is unknown.
func (hosts hostIndex) get(name string) *host {
	if h := hosts[name]; h != nil {
		return h
	}

	return &host{name: name}
}

func (hosts hostIndex) add(name string) *host {
	if hosts[name] == nil {
		hosts[name] = &host{name: name}
	}

	return hosts[name]
}

// host combines the objects of one node. Either node object may be nil.
type host struct {
	name       string
	kubernetes *KubernetesNode
	longhorn   *Node
	disks      []*disk
	lostDisks  []*lostDisk
	manager    managerState
	managers   []*InstanceManager
	pods       []*Pod

	// sampledDisks is true once longhorn-manager must have looked at the disks since the node started.
	sampledDisks bool

	// hasManagerPod is true even if that pod is not ready.
	hasManagerPod bool

	// volumes have a replica, shard or engine on the node. They are sorted by name.
	volumes []*volumeState

	// missing names an object that verdicts for the node need and that was not found.
	missing string

	holdsData bool
}

func (h *host) reachable() bool { return h.kubernetes != nil && h.kubernetes.Status.Conditions.ready() }

func (h *host) ready() bool { return h.reportedReady() && h.manager != managerDown }

// reportedReady reports whether the Node and the Longhorn node are Ready. That stays true if all managers are down.
func (h *host) reportedReady() bool {
	if !h.reachable() || h.longhorn == nil {
		return false
	}

	deleting := h.kubernetes.deleting() || h.longhorn.deleting()

	return h.longhorn.Status.Conditions.ready() && !deleting
}

// available reports whether the node is ready, is not cordoned, and does not hold the disruption lease.
func (h *host) available(request *storage.Request) bool {
	return h.ready() && !h.cordoned() && !slices.Contains(request.Disrupted, h.name)
}

func (h *host) cordoned() bool { return h.kubernetes != nil && h.kubernetes.Spec.Unschedulable }

func (h *host) runs(dataEngine string) bool { return h.runningManager(dataEngine) != nil }

// runningManager returns a running instance manager of the data engine, or nil. A Longhorn upgrade leaves several.
func (h *host) runningManager(dataEngine string) *InstanceManager {
	return lists.First(h.managers, func(m *InstanceManager) bool {
		return m.Status.CurrentState == stateRunning && (m.Spec.DataEngine == dataEngineV2) == (dataEngine == dataEngineV2)
	})
}

// isStorageNode reports whether the node accepts replicas, healthy or not, so that an outage lowers no requirement.
func (h *host) isStorageNode() bool {
	if h.joining() {
		return true
	}

	registered := h.kubernetes != nil && h.longhorn != nil

	return registered && h.longhorn.Spec.AllowScheduling && slices.ContainsFunc(h.disks, func(d *disk) bool { return d.AllowScheduling })
}

// mayHoldReplicas reports whether the Node has a Longhorn disk, or is new and may still get one.
func (h *host) mayHoldReplicas() bool {
	registering := h.longhorn == nil && (h.hasManagerPod || !h.reachable())

	return h.kubernetes != nil && (len(h.disks) > 0 || h.joining() || registering)
}

// joining reports whether the Node is labeled for a disk that Longhorn has yet to add. Longhorn registers a node only
// after its manager has started there, which can be minutes after Cluster API considers the Machine available.
func (h *host) joining() bool {
	if h.kubernetes == nil {
		return false
	}

	label := strings.ToLower(h.kubernetes.Labels.CreateDisk)
	labeled := label == storage.LonghornCreateFromConfig || label == "true"
	awaitsDisk := h.longhorn == nil || (h.longhorn.Spec.AllowScheduling && len(h.disks) == 0)

	return labeled && awaitsDisk
}
