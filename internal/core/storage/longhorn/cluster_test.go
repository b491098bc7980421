// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp/cmpopts"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/intstr"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

const (
	gib     = 1 << 30
	earlier = "2026-01-01T00:00:00Z"
	later   = "2026-01-02T00:00:00Z"
)

// cluster builds the objects of a test case, and a request for node a.
type cluster struct {
	longhorn.Objects

	request storage.Request
}

// change is one modification of a test cluster. Those that concern a volume apply to the one that was added last.
type change func(*cluster)

// given lists the modifications of a test case, in order. They start from the healthy nodes a, b and c, each with an
// empty disk of 100 GiB.
type given []change

func (g given) build() *cluster {
	c := &cluster{request: storage.Request{Node: "a", Policy: storage.PolicyOf(nil)}}
	c.Namespace = storage.LonghornDefaultNamespace

	addNodes("a b c")(c)
	all(g...)(c)

	return c
}

func (c *cluster) state() *longhorn.State { return longhorn.NewState(&c.Objects) }

func all(changes ...change) change {
	return func(c *cluster) {
		for _, apply := range changes {
			apply(c)
		}
	}
}

// outcome is the expected verdict of a storage check.
type outcome struct {
	result   storage.Result
	reasons  []storage.Reason
	eviction storage.Eviction
	text     string

	// user is whether the verdict needs the user, if the case checks that.
	user *bool
}

func outcomeWith(result storage.Result) func(...storage.Reason) outcome {
	return func(reasons ...storage.Reason) outcome {
		return outcome{result: result, reasons: reasons, eviction: storage.EvictionNotNeeded}
	}
}

var allowed, blocked, unknown = outcomeWith(storage.ResultOK), outcomeWith(storage.ResultBlocked), outcomeWith(storage.ResultUnknown)

func (o outcome) evictable() outcome {
	return outcome{o.result, o.reasons, storage.EvictionFeasible, o.text, o.user}
}

func (o outcome) notEvictable() outcome {
	return outcome{o.result, o.reasons, storage.EvictionInfeasible, o.text, o.user}
}

// reporting expects a text in the message or in a warning. Without it, no warning is expected.
func (o outcome) reporting(text string) outcome {
	return outcome{o.result, o.reasons, o.eviction, text, o.user}
}

type verdictCase struct {
	given given
	want  outcome
}

func checkNodeAOfThree(t *testing.T, decide func(*longhorn.State, storage.Request) storage.Verdict, cases map[string]verdictCase) {
	t.Helper()

	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			c := test.given.build()
			checkVerdict(t, test.want, decide(c.state(), c.request))
		})
	}
}

func checkVerdict(t *testing.T, want outcome, verdict storage.Verdict) {
	t.Helper()

	check.Equal(t, want.result, verdict.Result)
	check.Equal(t, want.reasons, verdict.Reasons, cmpopts.EquateEmpty())
	check.Equal(t, want.eviction, verdict.Eviction)
	check.Contains(t, strings.Join(append([]string{verdict.Message()}, verdict.Warnings...), "\n")+"\n", want.text)

	if want.user != nil {
		check.Equal(t, *want.user, verdict.NeedsUser())
	}

	if want.text == "" && len(verdict.Warnings) > 0 {
		t.Errorf("unexpected warnings: %q", verdict.Warnings)
	}
}

// merge formats a JSON string and decodes it into a struct. Tests use it to set fields whose types are anonymous.
func merge(into any, format string, arguments ...any) {
	if err := json.Unmarshal(fmt.Appendf(nil, format, arguments...), into); err != nil {
		panic(err)
	}
}

func find[T any](list []T, match func(T) bool) *T { return &list[slices.IndexFunc(list, match)] }

// The following helpers modify nodes.

func ready() longhorn.Conditions {
	return longhorn.Conditions{{Type: "Ready", Status: "True"}, {Type: "Schedulable", Status: "True"}}
}

func notReady(reason string) longhorn.Conditions {
	return longhorn.Conditions{{Type: "Ready", Status: "False", Reason: reason}, {Type: "Schedulable", Status: "True"}}
}

func unschedulable() longhorn.Conditions { return ready()[:1] }

func addNodes(names string) change {
	return func(c *cluster) {
		for name := range strings.FieldsSeq(names) {
			unregisteredWithDiskLabel(name, "")(c)

			node := longhorn.Node{Metadata: longhorn.Metadata{Name: name}}
			node.Spec.AllowScheduling = true
			node.Status.Conditions = ready()
			node.Spec.Disks = map[string]longhorn.DiskSpec{}
			node.Status.DiskStatus = map[string]longhorn.DiskStatus{}

			manager := longhorn.InstanceManager{Metadata: longhorn.Metadata{Name: "manager-" + name}}
			manager.Spec.NodeID = name
			manager.Status.CurrentState = "running"

			pod := longhorn.Pod{Metadata: longhorn.Metadata{Name: manager.Name, UID: "pod-" + name}}
			pod.Spec.NodeName = name
			pod.Status.Conditions = longhorn.PodConditions{{Type: "Ready", Status: "True"}}

			c.Nodes = append(c.Nodes, node)
			c.InstanceManagers = append(c.InstanceManagers, manager)
			c.InstanceManagerPods = append(c.InstanceManagerPods, pod)
			addDisk(name, "disk")(c)

			running := longhorn.ManagerPod{}
			running.Spec.NodeName = name
			running.Status.Conditions = []longhorn.PodCondition{{Type: "Ready", Status: "True"}}
			c.ManagerPods = append(c.ManagerPods, running)
		}
	}
}

// onlyNodes replaces the default nodes.
func onlyNodes(names string) change {
	return all(func(c *cluster) { c.Objects = longhorn.Objects{Namespace: c.Namespace} }, addNodes(names))
}

// unregisteredWithDiskLabel adds a Kubernetes Node that Longhorn does not know, with a value for the create-default-disk label.
func unregisteredWithDiskLabel(name, label string) change {
	return func(c *cluster) {
		var node longhorn.KubernetesNode

		node.Name = name
		node.Labels.CreateDisk = label
		node.Status.Conditions = ready()
		c.KubernetesNodes = append(c.KubernetesNodes, node)
	}
}

func kubeNode(name string, edit func(*longhorn.KubernetesNode)) change {
	return func(c *cluster) {
		edit(find(c.KubernetesNodes, func(n longhorn.KubernetesNode) bool { return n.Name == name }))
	}
}

func node(name string, edit func(*longhorn.Node)) change {
	return func(c *cluster) { edit(find(c.Nodes, func(n longhorn.Node) bool { return n.Name == name })) }
}

func manager(name string, edit func(*longhorn.InstanceManager)) change {
	return func(c *cluster) {
		edit(find(c.InstanceManagers, func(m longhorn.InstanceManager) bool { return m.Spec.NodeID == name }))
	}
}

func nodeDown(name string) change {
	return kubeNode(name, func(n *longhorn.KubernetesNode) { n.Status.Conditions = notReady("") })
}

func cordoned(name string) change {
	return kubeNode(name, func(n *longhorn.KubernetesNode) { n.Spec.Unschedulable = true })
}

func labeledForStorage(name string) change {
	return kubeNode(name, func(n *longhorn.KubernetesNode) { n.Labels.CreateDisk = "config" })
}

// nodeDeleted removes the Kubernetes Node. Longhorn keeps its own node.
func nodeDeleted(name string) change {
	return all(longhornNotReady(name, "KubernetesNodeGone"), withoutKubeNode(name))
}

func withoutKubeNode(name string) change {
	return func(c *cluster) {
		c.KubernetesNodes = slices.DeleteFunc(c.KubernetesNodes, func(n longhorn.KubernetesNode) bool { return n.Name == name })
	}
}

func withoutLonghornNode(name string) change {
	return func(c *cluster) {
		c.Nodes = slices.DeleteFunc(c.Nodes, func(n longhorn.Node) bool { return n.Name == name })
	}
}

func longhornNotReady(name, reason string) change {
	return node(name, func(n *longhorn.Node) { n.Status.Conditions = notReady(reason) })
}

func schedulingDisabled(name string) change {
	return node(name, func(n *longhorn.Node) { n.Spec.AllowScheduling = false })
}

func evicting(name string) change {
	return node(name, func(n *longhorn.Node) { n.Spec.EvictionRequested = true })
}

func diskless(name string) change { return node(name, func(n *longhorn.Node) { n.Spec.Disks = nil }) }

func inZone(name, region, zone string) change {
	return node(name, func(n *longhorn.Node) {
		n.Status.Region = region
		n.Status.Zone = zone
	})
}

// managerDown removes longhorn-manager pods. The Longhorn nodes stay ready, as they do when no other manager runs.
func managerDown(names string) change {
	return func(c *cluster) {
		c.ManagerPods = slices.DeleteFunc(c.ManagerPods, func(p longhorn.ManagerPod) bool { return slices.Contains(strings.Fields(names), p.Spec.NodeName) })
	}
}

func noInstanceManager(name string) change {
	return manager(name, func(m *longhorn.InstanceManager) { m.Status.CurrentState = "error" })
}

// The following helpers modify disks. A disk's UUID is NODE/NAME.

func addDisk(on, name string) change {
	return node(on, func(n *longhorn.Node) {
		n.Spec.Disks[name] = longhorn.DiskSpec{Path: "/var/mnt/longhorn", AllowScheduling: true}
		n.Status.DiskStatus[name] = longhorn.DiskStatus{UUID: on + "/" + name, Conditions: ready(), StorageMaximum: 100 * gib, StorageAvailable: 100 * gib}
	})
}

func diskSpec(on string, edit func(*longhorn.DiskSpec)) change {
	return node(on, func(n *longhorn.Node) {
		spec := n.Spec.Disks["disk"]
		edit(&spec)
		n.Spec.Disks["disk"] = spec
	})
}

func diskStatus(on string, edit func(*longhorn.DiskStatus)) change {
	return node(on, func(n *longhorn.Node) {
		status := n.Status.DiskStatus["disk"]
		edit(&status)
		n.Status.DiskStatus["disk"] = status
	})
}

func diskConditions(on string, conditions longhorn.Conditions) change {
	return diskStatus(on, func(d *longhorn.DiskStatus) { d.Conditions = conditions })
}

func diskDisabled(on string) change {
	return diskSpec(on, func(d *longhorn.DiskSpec) { d.AllowScheduling = false })
}

// The following helpers modify volumes.

// volumeOn adds a detached volume named "data", with a healthy replica on each of the given nodes.
func volumeOn(on string) change { return volume("data", on) }

// volume adds a detached volume of 10 GiB, of which 1 GiB is used.
func volume(name, on string) change {
	return func(c *cluster) {
		v := longhorn.Volume{Metadata: longhorn.Metadata{Name: name}}
		v.Spec.Size = resource.MustParse("10Gi")
		v.Spec.NumberOfReplicas = len(strings.Fields(on))
		v.Status.State = "detached"
		v.Status.ActualSize = gib
		c.Volumes = append(c.Volumes, v)

		for node := range strings.FieldsSeq(on) {
			addReplica(node)(c)
		}
	}
}

func (c *cluster) volume() *longhorn.Volume { return &c.Volumes[len(c.Volumes)-1] }
func (c *cluster) engine() *longhorn.Engine { return &c.Engines[len(c.Engines)-1] }

func (c *cluster) replica(on string) *longhorn.Replica {
	return find(c.Replicas, func(r longhorn.Replica) bool { return r.Spec.VolumeName == c.volume().Name && r.Spec.NodeID == on })
}

func addReplica(on string) change {
	return func(c *cluster) {
		r := longhorn.Replica{Metadata: longhorn.Metadata{Name: fmt.Sprint("replica-", len(c.Replicas))}}
		r.Spec.VolumeName = c.volume().Name
		r.Spec.NodeID = on
		r.Spec.DiskID = on + "/disk"
		r.Spec.Active = true
		r.Spec.HealthyAt = earlier
		c.Replicas = append(c.Replicas, r)
	}
}

func editVolume(edit func(*longhorn.Volume)) change { return func(c *cluster) { edit(c.volume()) } }

func engine(edit func(*longhorn.Engine)) change { return func(c *cluster) { edit(c.engine()) } }

func replica(on string, edit func(*longhorn.Replica)) change {
	return func(c *cluster) { edit(c.replica(on)) }
}

// attachedTo attaches the volume, with an engine that reads from all replicas.
func attachedTo(to string) change {
	return func(c *cluster) {
		v := c.volume()
		e := longhorn.Engine{}
		v.Status.State = "attached"
		v.Status.CurrentNodeID = to
		e.Spec.VolumeName = v.Name
		e.Spec.NodeID = to
		e.Spec.Active = true
		e.Status.CurrentState = "running"
		e.Status.ReplicaModeMap = map[string]string{}

		for _, r := range c.Replicas {
			e.Status.ReplicaModeMap[r.Name] = "RW"
		}

		c.Engines = append(c.Engines, e)
	}
}

func wantsReplicas(replicas int) change {
	return editVolume(func(v *longhorn.Volume) { v.Spec.NumberOfReplicas = replicas })
}

func robustness(value string) change {
	return editVolume(func(v *longhorn.Volume) { v.Status.Robustness = value })
}

func replicaFailedOn(on string) change {
	return replica(on, func(r *longhorn.Replica) { r.Spec.FailedAt = later })
}

func replicaEmptyOn(on string) change {
	return replica(on, func(r *longhorn.Replica) { r.Spec.HealthyAt = "" })
}

func engineModeOf(on, value string) change {
	return func(c *cluster) { c.engine().Status.ReplicaModeMap[c.replica(on).Name] = value }
}

// rebuiltToPercent makes a replica of an attached volume partly rebuilt. Messages round the percentage down to a multiple of ten.
func rebuiltToPercent(on string, percent int) change {
	return all(replicaEmptyOn(on), engineModeOf(on, "WO"), engine(func(e *longhorn.Engine) {
		merge(&e.Status.RebuildStatus, `{"new": {"isRebuilding": true, "progress": %d}, "old": {"progress": 100}}`, percent)
	}))
}

func rebuildingOn(on string) change { return rebuiltToPercent(on, 1) }

// unscheduledReplicaPinnedTo adds an empty replica that Longhorn has not placed on any disk. Data locality requires it
// to be on a node.
func unscheduledReplicaPinnedTo(node string) change {
	return all(addReplica(""), replicaEmptyOn(""), replica("", func(r *longhorn.Replica) { r.Spec.HardNodeAffinity = node }))
}

var (
	strictLocal        = editVolume(func(v *longhorn.Volume) { v.Spec.DataLocality = "strict-local" })
	expanding          = editVolume(func(v *longhorn.Volume) { v.Status.ExpansionRequired = true })
	faulted            = robustness("faulted")
	unscheduledReplica = unscheduledReplicaPinnedTo("")
)

// parity is how many shards a volume can lose.
type parity int

// sharded adds the erasure-coded volume "data", with one shard on each node.
func sharded(on string, spare parity) change {
	return all(volumeOn(""), func(c *cluster) {
		c.volume().Spec.DataLayout.Type = "sharded"

		group := longhorn.ShardGroup{Metadata: longhorn.Metadata{Name: "group"}}
		group.Spec.VolumeName = "data"
		group.Status.State = "healthy"
		group.Spec.DataChunks = len(strings.Fields(on)) - int(spare)
		group.Spec.ParityChunks = int(spare)
		c.ShardGroups = append(c.ShardGroups, group)

		for node := range strings.FieldsSeq(on) {
			shard := longhorn.Shard{Metadata: longhorn.Metadata{Name: "shard-" + node}}
			shard.Spec.ShardGroupName = group.Name
			shard.Spec.NodeID = node
			shard.Status.State = "normal"
			c.Shards = append(c.Shards, shard)
		}
	})
}

func groupDegraded(c *cluster) { c.ShardGroups[0].Status.State = "degraded" }

func shardFailed(on string) change {
	return all(groupDegraded, func(c *cluster) {
		find(c.Shards, func(s longhorn.Shard) bool { return s.Spec.NodeID == on }).Status.State = "failed"
	})
}

// backingImageOn adds a file in the given state to the backing image "base".
func backingImageOn(on, state string) change {
	return func(c *cluster) {
		if len(c.BackingImages) == 0 {
			c.BackingImages = []longhorn.BackingImage{{Metadata: longhorn.Metadata{Name: "base"}}}
		}

		merge(&c.BackingImages[0].Status.Files, `{"%s/disk": {"state": %q}}`, on, state)
	}
}

func setting(name, value string) change {
	return func(c *cluster) {
		c.Settings = append(c.Settings, longhorn.Setting{Metadata: longhorn.Metadata{Name: name}, Value: value})
	}
}

var rebuildsDisabled = setting("concurrent-replica-rebuild-per-node-limit", "0")

// The following helpers modify the request for the storage check.

func afterTheDrain(c *cluster) { c.request.Drained = true }
func allowDowntime(c *cluster) { c.request.AllowDowntime = true }

func disrupted(names string) change {
	return func(c *cluster) { c.request.Disrupted = strings.Fields(names) }
}

func annotated(key, value string) change {
	return func(c *cluster) { c.request = c.request.WithAnnotations(map[string]string{key: value}) }
}

func acceptLoss(names string) change { return annotated(bootstrapv1.AcceptDataLossAnnotation, names) }

// strategy sets both the reboot and the delete strategy.
func strategy(value bootstrapv1.StorageStrategy) change {
	return func(c *cluster) {
		c.request.Policy.Reboot.Strategy = value
		c.request.Policy.Delete.Strategy = value
	}
}

var waitHealthy = strategy(bootstrapv1.StorageStrategyWaitHealthy)

func minHealthy(count int32) change {
	return func(c *cluster) { c.request.Policy.Reboot.MinHealthyElsewhere = new(intstr.FromInt32(count)) }
}
