// SPDX-License-Identifier: Apache-2.0

package model

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// State is everything that Longhorn reads and writes, by name.
type State struct {
	// Now is the simulated time of the current step.
	Now time.Time
	// Namespace that Longhorn is installed in.
	Namespace string

	// Settings that were changed from their defaults.
	Settings map[string]string

	BackingImages     map[string]*lh.BackingImage
	Engines           map[string]*lh.Engine
	InstanceManagers  map[string]*lh.InstanceManager
	Nodes             map[string]*lh.Node
	Replicas          map[string]*lh.Replica
	ShareManagers     map[string]*lh.ShareManager
	Volumes           map[string]*lh.Volume
	VolumeAttachments map[string]*lh.VolumeAttachment

	// Shards and ShardGroups are not simulated. Tests add them for a dump.
	Shards      map[string]*lh.Shard
	ShardGroups map[string]*lh.ShardGroup

	// Pods and Budgets are Longhorn's own pods and PodDisruptionBudgets.
	Pods    map[string]*corev1.Pod
	Budgets map[string]*policyv1.PodDisruptionBudget

	// KubeNodes are the Kubernetes Nodes, which the model only reads.
	KubeNodes map[string]*corev1.Node
	// Claims holds the PersistentVolumeClaim of each volume. The model only reads it.
	Claims map[string]lh.KubernetesStatus

	// Reality is the state that no object records. It persists between steps.
	Reality *Reality

	// Wake is the time of the next timed event, or zero if there is none.
	Wake time.Time
}

// NewState returns an empty state.
func NewState(namespace string, reality *Reality, now time.Time) *State {
	return &State{
		Now: now, Namespace: namespace, Reality: reality,
		Settings:      map[string]string{},
		BackingImages: map[string]*lh.BackingImage{}, Engines: map[string]*lh.Engine{},
		InstanceManagers: map[string]*lh.InstanceManager{},
		Nodes:            map[string]*lh.Node{}, Replicas: map[string]*lh.Replica{},
		Shards: map[string]*lh.Shard{}, ShardGroups: map[string]*lh.ShardGroup{},
		ShareManagers: map[string]*lh.ShareManager{}, Volumes: map[string]*lh.Volume{},
		VolumeAttachments: map[string]*lh.VolumeAttachment{},
		Pods:              map[string]*corev1.Pod{}, Budgets: map[string]*policyv1.PodDisruptionBudget{},
		KubeNodes: map[string]*corev1.Node{}, Claims: map[string]lh.KubernetesStatus{},
	}
}

// maxSteps bounds Settle. Each step advances every object, so real chains of consequences are far shorter. Reaching the
// limit means that two rules undo each other.
const maxSteps = 200

// Settle runs the simulated controllers repeatedly until nothing changes, and reports whether that happened within
// maxSteps. Afterwards, s.Wake is the time of the next timed event.
func (s *State) Settle() bool {
	for range maxSteps {
		before := s.Clone()

		s.Wake = time.Time{}
		s.step()

		if s.same(before) {
			return true
		}
	}

	return false
}

// step runs each of Longhorn's controllers once.
func (s *State) step() {
	if s.Reality.Faults.StatusLags {
		return
	}

	s.syncReality()
	s.syncManagerPods()

	if !s.anyManagerUp() {
		return
	}

	s.syncNodes()
	s.syncInstanceManagers()
	s.syncEvictionRequests()
	s.syncShareManagers()
	s.syncTickets()
	s.syncAttachments()

	for _, v := range sorted(s.Volumes) {
		s.syncVolume(v)
	}

	s.syncInstances()
	s.syncBackingImages()
	s.syncBudgets()
}

// due reports whether a time has come, and otherwise schedules an event for it.
func (s *State) due(t time.Time) bool {
	s.wakeAt(t)

	return !s.Now.Before(t)
}

// wakeAt schedules a future event.
func (s *State) wakeAt(t time.Time) {
	if t.After(s.Now) && (s.Wake.IsZero() || t.Before(s.Wake)) {
		s.Wake = t
	}
}

// stamp returns the current simulated time in Longhorn's format.
func (s *State) stamp() string { return s.Now.UTC().Format(time.RFC3339) }

// since returns the time elapsed since a timestamp in Longhorn's format.
func (s *State) since(stamp string) time.Duration {
	t, err := time.Parse(time.RFC3339, stamp)
	if err != nil {
		return 0
	}

	return s.Now.Sub(t)
}

// replicasOf returns a volume's replicas in the order of their names.
func (s *State) replicasOf(volume string) []*lh.Replica {
	var replicas []*lh.Replica

	for _, r := range s.Replicas {
		if r.Spec.VolumeName == volume {
			replicas = append(replicas, r)
		}
	}

	slices.SortFunc(replicas, func(a, b *lh.Replica) int { return cmp.Compare(a.Name, b.Name) })

	return replicas
}

// engineOf returns a volume's active engine, or nil.
func (s *State) engineOf(volume string) *lh.Engine {
	for _, e := range s.Engines {
		if e.Spec.VolumeName == volume && e.Spec.Active {
			return e
		}
	}

	return nil
}

// instanceManager returns the instance manager of a node for a data engine, or nil.
func (s *State) instanceManager(node string, engine lh.DataEngine) *lh.InstanceManager {
	return s.InstanceManagers[InstanceManagerName(node, engine)]
}

// disk returns the node and the name of the disk that has a UUID, or nil.
func (s *State) disk(uuid string) (node *lh.Node, name string) {
	if uuid == "" {
		return nil, ""
	}

	for _, n := range sorted(s.Nodes) {
		for _, name := range slices.Sorted(maps.Keys(n.Status.DiskStatus)) {
			if n.Status.DiskStatus[name].DiskUUID == uuid {
				return n, name
			}
		}
	}

	return nil, ""
}

// diskReady reports whether the disk with the UUID is ready.
func (s *State) diskReady(uuid string) bool {
	node, name := s.disk(uuid)

	return node != nil && isTrue(node.Status.DiskStatus[name].Conditions, lh.ConditionReady)
}

func isTrue(conditions []lh.Condition, conditionType string) bool {
	return lh.FindCondition(conditions, conditionType).Status == lh.ConditionTrue
}

func sorted[T any](all map[string]T) []T {
	values := make([]T, 0, len(all))
	for _, key := range slices.Sorted(maps.Keys(all)) {
		values = append(values, all[key])
	}

	return values
}

// same reports whether two states are equal in the fields that Settle may change.
func (s *State) same(o *State) bool {
	return reflect.DeepEqual(s.BackingImages, o.BackingImages) &&
		reflect.DeepEqual(s.Engines, o.Engines) &&
		reflect.DeepEqual(s.InstanceManagers, o.InstanceManagers) &&
		reflect.DeepEqual(s.Nodes, o.Nodes) &&
		reflect.DeepEqual(s.Replicas, o.Replicas) &&
		reflect.DeepEqual(s.ShareManagers, o.ShareManagers) &&
		reflect.DeepEqual(s.Volumes, o.Volumes) &&
		reflect.DeepEqual(s.VolumeAttachments, o.VolumeAttachments) &&
		reflect.DeepEqual(s.Pods, o.Pods) &&
		reflect.DeepEqual(s.Budgets, o.Budgets) &&
		reflect.DeepEqual(s.Reality.changing(), o.Reality.changing())
}

// Clone returns a deep copy of the objects.
func (s *State) Clone() *State {
	c := *s
	c.BackingImages, c.Engines = copied(s.BackingImages), copied(s.Engines)
	c.InstanceManagers = copied(s.InstanceManagers)
	c.Nodes = copied(s.Nodes)
	c.Replicas = copied(s.Replicas)
	c.Shards = copied(s.Shards)
	c.ShardGroups = copied(s.ShardGroups)
	c.ShareManagers = copied(s.ShareManagers)
	c.Volumes, c.VolumeAttachments = copied(s.Volumes), copied(s.VolumeAttachments)
	c.Pods, c.Budgets = copied(s.Pods), copied(s.Budgets)
	c.Reality = s.Reality.clone()

	return &c
}

func copied[T interface{ DeepCopy() T }](all map[string]T) map[string]T {
	copies := make(map[string]T, len(all))
	for key, value := range all {
		copies[key] = value.DeepCopy()
	}

	return copies
}

func sortedKeys[T any](all map[string]T) []string { return slices.Sorted(maps.Keys(all)) }
