// SPDX-License-Identifier: Apache-2.0

package model_test

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/maesh-dev/ichor/internal/storage"
)

const (
	replicasPerVolume = 2

	// rebuildStep is the percentage that a rebuild copies in one tick.
	rebuildStep = 50
)

// volume is an attached Longhorn volume. Only workers have disks.
type volume struct {
	name     string
	replicas []*replica
}

type replica struct {
	node *node

	// copied is the rebuild's progress in percent.
	copied   int
	failedAt time.Time
}

func (r *replica) complete() bool { return r.copied == 100 }

func (r *replica) serves() bool { return r.complete() && r.node.instanceManager != "" }

func (v *volume) storedOn(n *node) bool {
	return slices.ContainsFunc(v.replicas, func(r *replica) bool { return r.node == n })
}

// copiesBeside counts the volume's serving replicas on nodes other than the given one.
func (v *volume) copiesBeside(n *node) int {
	return count(v.replicas, func(r *replica) bool { return r.node != n && r.serves() })
}

func (n *node) longhornReady() bool { return n.nodeReady() && !n.has(noISCSI) }

func (c *cluster) advanceLonghorn() {
	for _, n := range c.workers() {
		switch {
		case !n.reachable() || n.goingDown():
			n.instanceManager = ""
		case n.instanceManager == "" && n.longhornReady() && !n.cordoned:
			n.instanceManager = fmt.Sprint("pod-", c.now.Unix())
		}
	}

	for _, v := range c.volumes {
		c.rebuild(v)
		c.evictReplicas(v)
	}
}

// rebuild advances the volume's replicas. It never fails the last complete replica, which Longhorn would salvage.
func (c *cluster) rebuild(v *volume) {
	for _, r := range v.replicas {
		isLast := r.complete() && count(v.replicas, (*replica).complete) == 1

		switch {
		case isLast:
		case r.node.instanceManager == "" && r.failedAt.IsZero():
			r.copied, r.failedAt = 0, c.now
		case r.node.instanceManager == "" || r.complete() || v.copiesBeside(r.node) == 0:
		case r.node.has(rebuildsStall):
			r.failedAt = time.Time{}
		default:
			r.copied, r.failedAt = r.copied+rebuildStep, time.Time{}
		}
	}
}

func (c *cluster) evictReplicas(v *volume) {
	if len(v.replicas) > replicasPerVolume {
		evicted := slices.IndexFunc(v.replicas, func(r *replica) bool { return r.node.evicting })
		if evicted < 0 {
			evicted = len(v.replicas) - 1 // the eviction was canceled
		}

		if v.copiesBeside(v.replicas[evicted].node) >= replicasPerVolume {
			v.replicas = slices.Delete(v.replicas, evicted, evicted+1)
		}

		return
	}

	if !slices.ContainsFunc(v.replicas, func(r *replica) bool { return r.node.evicting }) {
		return
	}

	for _, n := range c.workers() {
		if !v.storedOn(n) && !n.evicting && !n.cordoned && n.instanceManager != "" {
			v.replicas = append(v.replicas, &replica{node: n})
		}
	}
}

func (c *cluster) storageReadable() bool { return c.connected() && !c.has(storageHidden) }

func (c *cluster) readLonghorn() *storage.State {
	if !c.storageReadable() {
		return storage.Unreadable(errors.New("the request failed"))
	}

	objects := &storage.Objects{Namespace: storage.LonghornDefaultNamespace}

	for _, n := range c.nodes {
		var kubernetes storage.KubernetesNode

		kubernetes.Name = n.name
		kubernetes.Spec.Unschedulable = n.cordoned
		kubernetes.Status.Conditions = readyIf(n.nodeReady())
		objects.KubernetesNodes = append(objects.KubernetesNodes, kubernetes)
	}

	for _, n := range c.workers() {
		n.addLonghornObjects(objects)
	}

	for _, v := range c.volumes {
		v.addLonghornObjects(objects)
	}

	return storage.NewState(objects)
}

func readyIf(ready bool) storage.Conditions {
	if !ready {
		return storage.Conditions{{Type: "Ready", Status: "False"}}
	}

	return storage.Conditions{{Type: "Ready", Status: "True"}, {Type: "Schedulable", Status: "True"}}
}

func (n *node) addLonghornObjects(objects *storage.Objects) {
	const diskSize = 1 << 40

	longhorn := storage.Node{Metadata: storage.Metadata{Name: n.name}}
	longhorn.Spec.AllowScheduling = !n.evicting
	longhorn.Spec.EvictionRequested = n.evicting
	longhorn.Spec.Disks = map[string]storage.DiskSpec{"disk": {AllowScheduling: true}}
	longhorn.Status.Conditions = readyIf(n.longhornReady())
	longhorn.Status.DiskStatus = map[string]storage.DiskStatus{
		"disk": {UUID: n.name, Conditions: longhorn.Status.Conditions, StorageMaximum: diskSize, StorageAvailable: diskSize},
	}
	objects.Nodes = append(objects.Nodes, longhorn)

	if n.longhornReady() {
		var pod storage.ManagerPod

		pod.Spec.NodeName, pod.Status.Conditions = n.name, []storage.PodCondition{{Type: "Ready", Status: "True"}}
		objects.ManagerPods = append(objects.ManagerPods, pod)
	}

	if n.instanceManager == "" {
		return
	}

	manager := storage.InstanceManager{Metadata: storage.Metadata{Name: n.name}}
	manager.Spec.NodeID = n.name
	manager.Status.CurrentState = "running"

	for _, v := range n.cluster.volumes {
		process := entry(&manager.Status.InstanceReplicas)
		process.Status.State = "running"
		manager.Status.InstanceReplicas[v.name+n.name] = process
	}

	pod := storage.Pod{Metadata: storage.Metadata{Name: n.name, UID: n.instanceManager}}
	pod.Spec.NodeName = n.name
	pod.Status.Conditions = readyIf(true)

	objects.InstanceManagers = append(objects.InstanceManagers, manager)
	objects.InstanceManagerPods = append(objects.InstanceManagerPods, pod)
}

func (v *volume) addLonghornObjects(objects *storage.Objects) {
	longhorn := storage.Volume{Metadata: storage.Metadata{Name: v.name}}
	longhorn.Spec.NumberOfReplicas = replicasPerVolume
	longhorn.Spec.Size = *resource.NewQuantity(1<<30, resource.BinarySI)
	longhorn.Status.State = "attached"

	var engine storage.Engine

	engine.Spec.VolumeName, engine.Spec.Active = v.name, true
	engine.Status.CurrentState = "running"
	engine.Status.ReplicaModeMap = map[string]string{}

	for _, r := range v.replicas {
		object := storage.Replica{Metadata: storage.Metadata{Name: v.name + r.node.name}}
		object.Spec.VolumeName, object.Spec.Active = v.name, true
		object.Spec.NodeID, object.Spec.DiskID = r.node.name, r.node.name
		object.Spec.EvictionRequested = r.node.evicting

		switch {
		case r.complete():
			object.Spec.HealthyAt = "earlier"
			engine.Status.ReplicaModeMap[object.Name] = "RW"
		case r.failedAt.IsZero():
			rebuild := entry(&engine.Status.RebuildStatus)
			rebuild.IsRebuilding, rebuild.Progress = true, r.copied
			engine.Status.RebuildStatus[object.Name] = rebuild
		default:
			object.Spec.FailedAt = r.failedAt.Format(time.RFC3339)
		}

		objects.Replicas = append(objects.Replicas, object)
	}

	objects.Volumes = append(objects.Volumes, longhorn)
	objects.Engines = append(objects.Engines, engine)
}

// entry allocates *m if it is nil, and returns the zero value of its element type. This lets callers fill a map whose element type is an
// unnamed struct.
func entry[V any](m *map[string]V) (zero V) {
	if *m == nil {
		*m = map[string]V{}
	}

	return zero
}

func count[T any](items []T, matches func(T) bool) int {
	n := 0

	for _, item := range items {
		if matches(item) {
			n++
		}
	}

	return n
}
