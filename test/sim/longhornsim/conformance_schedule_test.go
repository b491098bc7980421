// SPDX-License-Identifier: Apache-2.0

package longhornsim_test

import (
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

func labelsOf(pod *corev1.Pod) labels.Set { return pod.Labels }

// scheduled creates a volume and returns the nodes of its replicas, with "" for an unscheduled one.
func scheduled(s *subject, b *longhornsim.VolumeBuilder) []string {
	s.create(b)

	return s.on("data")
}

func zones(s *subject, of ...string) []*longhornsim.NodeBuilder {
	nodes := []*longhornsim.NodeBuilder{}
	for i, name := range []string{s.a, s.b, s.c, s.d}[:len(of)] {
		nodes = append(nodes, longhornsim.NewNode(name).Zone(of[i]))
	}

	return nodes
}

func twoNodes(s *subject) []*longhornsim.NodeBuilder {
	return []*longhornsim.NodeBuilder{longhornsim.NewNode(s.a), longhornsim.NewNode(s.b)}
}

var scheduleClaims = []claim{
	{
		behavior: "replicas are on different nodes, and a surplus one is reported as unscheduled", source: sourceScheduler,
		nodes: twoNodes,
		check: func(s *subject) {
			s.Expect(scheduled(s, longhornsim.NewVolume("data"))).To(ConsistOf(s.a, s.b, ""))
			s.Expect(lh.FindCondition(s.volume("data").Status.Conditions, lh.VolumeConditionScheduled)).
				To(And(HaveField("Status", lh.ConditionFalse), HaveField("Reason", lh.ReasonReplicaSchedulingFailure)))
		},
	},
	{
		behavior: "a replica without a disk gets one as soon as there is one", source: sourceVolume + ", reconcileVolumeCondition",
		nodes: twoNodes,
		check: func(s *subject) {
			scheduled(s, longhornsim.NewVolume("data"))
			s.Expect(s.AddNodes(s.ctx, longhornsim.NewNode(s.c))).To(Succeed())
			s.Expect(s.on("data")).To(Equal([]string{s.a, s.b, s.c}))
		},
	},
	{
		behavior: "with soft anti-affinity replicas may share a node", source: sourceScheduler + "; blackjid#6382",
		nodes: twoNodes, settings: map[string]string{model.SettingReplicaSoftAffinity: "true"},
		check: func(s *subject) {
			s.Expect(scheduled(s, longhornsim.NewVolume("data"))).To(ConsistOf(s.a, s.b, Or(Equal(s.a), Equal(s.b))))
		},
	},
	{
		behavior: "a volume overrides the setting for anti-affinity", source: sourceScheduler + ", getDiskCandidates",
		nodes: twoNodes, settings: map[string]string{model.SettingReplicaSoftAffinity: "true"},
		check: func(s *subject) {
			b := longhornsim.NewVolume("data").Spec(func(spec *lh.VolumeSpec) { spec.ReplicaSoftAntiAffinity = lh.Disabled })
			s.Expect(scheduled(s, b)).To(ConsistOf(s.a, s.b, ""))
		},
	},
	{
		behavior: "a zone without a replica comes first, and others are used when none is left", source: sourceScheduler + ", getDiskCandidates",
		nodes: func(s *subject) []*longhornsim.NodeBuilder { return zones(s, "z1", "z1", "z2") },
		check: func(s *subject) {
			s.Expect(scheduled(s, longhornsim.NewVolume("data").Wants(2))).To(ContainElement(s.c))
			s.create(longhornsim.NewVolume("more"))
			s.Expect(s.on("more")).To(Equal([]string{s.a, s.b, s.c}))
		},
	},
	{
		behavior: "hard zone anti-affinity leaves a replica unscheduled", source: sourceScheduler + ", getDiskCandidates",
		settings: map[string]string{model.SettingReplicaZoneSoftAffinity: "false"},
		nodes:    func(s *subject) []*longhornsim.NodeBuilder { return zones(s, "z1", "z1", "z2") },
		check: func(s *subject) {
			s.Expect(scheduled(s, longhornsim.NewVolume("data"))).To(ContainElements("", s.c))
		},
	},
	{
		behavior: "nodes without a zone are one zone", source: sourceScheduler + ", getCurrentNodesAndZones",
		settings: map[string]string{model.SettingReplicaZoneSoftAffinity: "false"},
		check: func(s *subject) {
			s.Expect(scheduled(s, longhornsim.NewVolume("data").Wants(2))).To(ContainElement(""))
		},
	},
	{
		behavior: "hard anti-affinity of disks keeps two replicas off one disk", source: sourceScheduler + ", filterDisksWithMatchingReplicas",
		settings: map[string]string{model.SettingReplicaSoftAffinity: "true", model.SettingReplicaDiskSoftAffinity: "false"},
		nodes: func(s *subject) []*longhornsim.NodeBuilder {
			return []*longhornsim.NodeBuilder{longhornsim.NewNode(s.a).Disk("one", 100<<30).Disk("two", 100<<30)}
		},
		check: func(s *subject) {
			s.Expect(scheduled(s, longhornsim.NewVolume("data"))).To(ConsistOf(s.a, s.a, ""))
			s.Expect(s.node(s.a).Status.DiskStatus["one"].ScheduledReplica).To(HaveLen(1))
			s.Expect(s.node(s.a).Status.DiskStatus["two"].ScheduledReplica).To(HaveLen(1))
		},
	},
	{
		behavior: "nodes and disks have the tags that a volume selects", source: sourceScheduler + "; types/types.go, IsSelectorsInTags",
		nodes: func(s *subject) []*longhornsim.NodeBuilder {
			return []*longhornsim.NodeBuilder{
				longhornsim.NewNode(s.a).Tags("storage").Disk("one", 100<<30, "ssd"),
				longhornsim.NewNode(s.b).Tags("storage").Disk("one", 100<<30),
				longhornsim.NewNode(s.c).Disk("one", 100<<30, "ssd"),
			}
		},
		check: func(s *subject) {
			s.Expect(scheduled(s, longhornsim.NewVolume("data").Selects([]string{"storage"}, []string{"ssd"}))).To(ConsistOf(s.a, "", ""))
		},
	},
	{
		behavior: "what is scheduled stays within the over-provisioning, less what is reserved", source: sourceScheduler + ", IsSchedulableToDisk",
		nodes: func(s *subject) []*longhornsim.NodeBuilder {
			return []*longhornsim.NodeBuilder{longhornsim.NewNode(s.a).Disk("one", 100<<30)}
		},
		check: func(s *subject) {
			s.Expect(s.PatchNode(s.ctx, s.a, func(spec *lh.NodeSpec) {
				eachDisk(spec, func(d *lh.DiskSpec) { d.StorageReserved = 30 << 30 })
			})).To(Succeed())
			s.Expect(scheduled(s, longhornsim.NewVolume("data").Wants(1).Size(71<<30, 0))).To(Equal([]string{""}))
			s.Expect(s.SetSetting(s.ctx, model.SettingOverProvisioning, "200")).To(Succeed())
			s.Expect(s.on("data")).To(Equal([]string{s.a}))
		},
	},
	{
		behavior: "a quarter of a disk stays free", source: sourceScheduler + ", IsSchedulableToDisk",
		nodes: func(s *subject) []*longhornsim.NodeBuilder { return twoNodes(s)[:1] },
		check: func(s *subject) {
			s.Expect(s.FillDisk(s.ctx, s.a, s.path(s.a), 76<<30)).To(Succeed())
			s.Expect(scheduled(s, longhornsim.NewVolume("data").Wants(1))).To(Equal([]string{""}))
			s.Expect(s.SetSetting(s.ctx, model.SettingMinimalAvailable, "10")).To(Succeed())
			s.Expect(s.on("data")).To(Equal([]string{s.a}))
		},
	},
	{
		behavior: "a node that is cordoned, not ready, disabled, evicted or without engine accepts no replicas", source: sourceScheduler + ", ListSchedulableNodes and getNodeCandidates",
		check: func(s *subject) {
			s.Expect(s.Cordon(s.ctx, s.a, true)).To(Succeed())
			s.Expect(s.SetReady(s.ctx, s.b, corev1.ConditionUnknown)).To(Succeed())
			s.Expect(s.PatchNode(s.ctx, s.c, func(spec *lh.NodeSpec) { spec.AllowScheduling = false })).To(Succeed())
			s.faults(func(f *model.Faults) { f.NoEngineImage[s.d] = true })
			s.Expect(scheduled(s, longhornsim.NewVolume("data"))).To(ConsistOf("", "", ""))
		},
	},
	{
		behavior: "a v1 volume goes to file systems and a v2 volume to block disks", source: sourceScheduler + ", IsDiskEligibleForVolume",
		settings: map[string]string{model.SettingV2DataEngine: "true"},
		nodes: func(s *subject) []*longhornsim.NodeBuilder {
			return []*longhornsim.NodeBuilder{
				longhornsim.NewNode(s.a).Disk("files", 100<<30), longhornsim.NewNode(s.b).BlockDisk("vdb", 100<<30),
				longhornsim.NewNode(s.c).BlockDisk("vdb", 100<<30).Label(model.LabelDisableV2, "true"),
			}
		},
		check: func(s *subject) {
			s.Expect(scheduled(s, longhornsim.NewVolume("data").Engine(lh.DataEngineV2).Wants(2))).To(ConsistOf(s.b, ""))
			s.create(longhornsim.NewVolume("files").Wants(2))
			s.Expect(s.on("files")).To(ConsistOf(s.a, ""))
		},
	},
	{
		behavior: "new replicas go to the disk with the most free space", unsourced: "Longhorn minimizes the imbalance of what is usable (scheduler/replica_scheduler.go, getDiskWithMostBalanceScore); the disk with most room does so in all but odd cases",
		nodes: func(s *subject) []*longhornsim.NodeBuilder {
			return []*longhornsim.NodeBuilder{longhornsim.NewNode(s.a).Disk("one", 50<<30), longhornsim.NewNode(s.b).Disk("one", 200<<30)}
		},
		check: func(s *subject) {
			s.Expect(scheduled(s, longhornsim.NewVolume("data").Wants(1))).To(Equal([]string{s.b}))
		},
	},
}

var rebuildClaims = []claim{
	{
		behavior: "a degraded volume waits for its failed replica before it creates a new one", source: sourceReplenish,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On(s.a, s.b).AttachedTo(s.a))
			s.Expect(s.PowerOff(s.ctx, s.b)).To(Succeed())
			s.Expect(s.SetReady(s.ctx, s.b, corev1.ConditionUnknown)).To(Succeed())
			s.advance(9 * time.Minute)
			s.Expect(s.on("data")).To(Equal([]string{s.a, s.b}))
			s.advance(2 * time.Minute)
			s.Expect(s.on("data")).To(HaveLen(3))
			s.Expect(s.volume("data").Status.Robustness).To(Equal(lh.RobustnessHealthy))
		},
	},
	{
		behavior: "a failed replica that returns is reused, and copies only the difference", source: sourceReplenish + ", CheckAndReuseFailedReplica",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On(s.a, s.b).AttachedTo(s.a))
			name := s.replica("data", s.b).Name
			s.Expect(s.PowerOff(s.ctx, s.b)).To(Succeed())
			s.advance(5 * time.Minute)
			s.Expect(s.PowerOn(s.ctx, s.b)).To(Succeed())
			s.advance(2 * time.Second)
			s.Expect(s.volume("data").Status.Robustness).To(Equal(lh.RobustnessHealthy))
			s.Expect(s.replica("data", s.b).Name).To(Equal(name))
		},
	},
	{
		behavior: "a rebuild takes time proportional to its size, and reports progress", source: "Longhorn controller/engine_controller.go, refresh, for the progress; the constant rate is assumed",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On(s.a).Wants(2).AttachedTo(s.a).Size(50<<30, 10<<30))
			s.advance(51 * time.Second)
			s.Expect(s.progress("data")).To(BeNumerically("~", 50, 1))
			s.advance(50 * time.Second)
			s.Expect(s.progress("data")).To(BeNumerically("<=", 99))
			s.advance(3 * time.Second)
			s.Expect(s.volume("data").Status.Robustness).To(Equal(lh.RobustnessHealthy))
		},
	},
	{
		behavior: "healthyAt is empty during a rebuild", source: sourceVolume + ", replenishReplicas and ReconcileEngineReplicaState",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On(s.a, s.b).AttachedTo(s.a))
			s.faults(func(f *model.Faults) { f.RebuildStalls["data"] = true })
			s.Expect(s.FailReplica(s.ctx, "data", s.b)).To(Succeed())
			s.Expect(s.mode("data", s.b)).To(Equal(lh.ModeWO))
			s.Expect(s.replica("data", s.b).Spec).To(And(HaveField("HealthyAt", ""), HaveField("FailedAt", ""), HaveField("LastHealthyAt", Not(BeEmpty()))))
		},
	},
	{
		behavior: "a volume rebuilds one replica at a time", source: sourceReplenish,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On(s.a).Wants(3).AttachedTo(s.a))
			s.Expect(s.on("data")).To(HaveLen(2))
			s.advance(time.Minute)
			s.Expect(s.on("data")).To(HaveLen(3))
		},
	},
	{
		behavior: "the setting limits a node's concurrent rebuilds", source: "Longhorn controller/replica_controller.go, CanStartRebuildingReplica; mitchross#2268",
		settings: map[string]string{model.SettingConcurrentRebuildPerNode: "1"},
		nodes:    twoNodes,
		check: func(s *subject) {
			s.faults(func(f *model.Faults) { f.RebuildStalls["first"] = true })
			s.create(longhornsim.NewVolume("first").On(s.a).Wants(2).AttachedTo(s.a))
			s.create(longhornsim.NewVolume("second").On(s.a).Wants(2).AttachedTo(s.a))
			s.advance(time.Hour)
			s.Expect(s.progress("second")).To(Equal(-1))
			s.faults(func(f *model.Faults) { delete(f.RebuildStalls, "first") })
			s.advance(time.Minute)
			s.Expect(s.volume("second").Status.Robustness).To(Equal(lh.RobustnessHealthy))
		},
	},
	{
		behavior: "leaked rebuild slots stop rebuilding", source: "longhorn#8535, #13629",
		nodes: twoNodes,
		check: func(s *subject) {
			s.faults(func(f *model.Faults) { f.RebuildSlotsTaken[s.b] = 5 })
			s.create(longhornsim.NewVolume("data").On(s.a).Wants(2).AttachedTo(s.a))
			s.advance(24 * time.Hour)
			s.Expect(s.volume("data").Status.Robustness).To(Equal(lh.RobustnessDegraded))
		},
	},
	{
		behavior: "a slow rebuild takes longer", unsourced: "the fault is ours",
		nodes: twoNodes,
		check: func(s *subject) {
			s.faults(func(f *model.Faults) { f.RebuildSlow["slow"] = 10 })
			s.create(longhornsim.NewVolume("slow").On(s.a).Wants(2).AttachedTo(s.a))
			s.advance(20 * time.Second)
			s.Expect(s.progress("slow")).To(BeNumerically("~", 19, 2))
			s.advance(2 * time.Minute)
			s.Expect(s.volume("slow").Status.Robustness).To(Equal(lh.RobustnessHealthy))
		},
	},
	{
		behavior: "a replica that fails during a rebuild is retried after a minute, and abandoned after five attempts", source: sourceReplenish + ", FailedReplicaMaxRetryCount; Longhorn controller/volume_controller.go, backoff",
		nodes: twoNodes,
		check: func(s *subject) {
			s.faults(func(f *model.Faults) { f.RebuildFails["data"] = true })
			s.create(longhornsim.NewVolume("data").On(s.a, s.b).AttachedTo(s.a))
			name := s.replica("data", s.b).Name
			s.Expect(s.FailReplica(s.ctx, "data", s.b)).To(Succeed())
			s.advance(5 * time.Second)
			s.Expect(s.replica("data", s.b).Spec).To(And(HaveField("RebuildRetryCount", 1), HaveField("FailedAt", Not(BeEmpty()))))
			s.advance(time.Minute)
			s.Expect(s.replica("data", s.b).Spec.RebuildRetryCount).To(Equal(2))
			s.advance(8*time.Minute + time.Second)
			s.Expect(s.replicas("data")).NotTo(ContainElement(HaveField("Name", name)))
		},
	},
	{
		behavior: "detached volumes are not rebuilt, unless offline rebuilding is on", source: "Longhorn controller/volume_rebuilding_controller.go, isVolumeOfflineRebuildEnabled; longhorn#3619",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On(s.a, s.b).FailedOn(s.b))
			s.advance(24 * time.Hour)
			s.Expect(s.replica("data", s.b).Spec.FailedAt).NotTo(BeEmpty())
			s.Expect(s.SetSetting(s.ctx, model.SettingOfflineRebuilding, "true")).To(Succeed())
			s.Expect(s.volume("data").Status.State).To(Equal(lh.VolumeAttached))
			s.advance(time.Hour)
			s.Expect(s.volume("data").Status.State).To(Equal(lh.VolumeDetached))
			s.Expect(s.replica("data", s.b).Spec).To(And(HaveField("FailedAt", ""), HaveField("HealthyAt", Not(BeEmpty()))))
		},
	},
	{
		behavior: "a failed replica is discarded after the volume's timeout, if others are healthy", source: sourceVolume + ", cleanupCorruptedOrStaleReplicas",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On(s.a, s.b, s.c).StaleAfter(30 * time.Minute).AttachedTo(s.a))
			s.Expect(s.SetReady(s.ctx, s.b, corev1.ConditionUnknown)).To(Succeed())
			s.advance(29 * time.Minute)
			s.Expect(s.on("data")).To(ContainElement(s.b))
			s.advance(2 * time.Minute)
			s.Expect(s.on("data")).To(Equal([]string{s.a, s.c, s.d}))
		},
	},
	{
		behavior: "a v2 volume rebuilds immediately, and never reuses a failed replica", source: sourceReplenish + ": fast-replica-rebuild-enabled",
		settings: map[string]string{model.SettingV2DataEngine: "true"},
		nodes: func(s *subject) []*longhornsim.NodeBuilder {
			return []*longhornsim.NodeBuilder{
				longhornsim.NewNode(s.a).BlockDisk("vdb", 100<<30), longhornsim.NewNode(s.b).BlockDisk("vdb", 100<<30),
				longhornsim.NewNode(s.c).BlockDisk("vdb", 100<<30),
			}
		},
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").Engine(lh.DataEngineV2).On(s.a, s.b).AttachedTo(s.a))
			s.Expect(s.PowerOff(s.ctx, s.b)).To(Succeed())
			s.Expect(s.SetReady(s.ctx, s.b, corev1.ConditionUnknown)).To(Succeed())
			s.advance(time.Minute)
			s.Expect(s.on("data")).To(Equal([]string{s.a, s.c}))
			s.Expect(s.volume("data").Status.Robustness).To(Equal(lh.RobustnessHealthy))
		},
	},
}

var otherClaims = []claim{
	{
		behavior: "a sharded volume has shards instead of replicas, and tolerates as many losses as it has parity shards", source: "Longhorn controller/shard_group_controller.go, syncStatus and deriveState",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").Sharded(1, s.a, s.b, s.c).AttachedTo(s.d))
			group := &lh.ShardGroup{}
			s.get("data", group)
			s.Expect(group.Status).To(And(HaveField("State", lh.ShardGroupHealthy), HaveField("FailedCount", 0)))
			s.Expect(s.replicas("data")).To(BeEmpty())
			s.Expect(s.PowerOff(s.ctx, s.a)).To(Succeed())
			s.get("data", group)
			s.Expect(group.Status).To(And(HaveField("State", lh.ShardGroupDegraded), HaveField("FailedCount", 1)))
		},
	},
	{
		behavior: "a shard leaves a node that is evicted", source: sourceNode + ", syncShardEvictionRequested; controller/shard_group_controller.go, reconcileEvictedShards",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").Sharded(1, s.a, s.b, s.c))
			s.Expect(s.EvictNode(s.ctx, s.a)).To(Succeed())
			group := &lh.ShardGroup{}
			s.get("data", group)
			s.Expect(group.Status).To(And(HaveField("RebuildInProgress", true), HaveField("EvictingSlots", []int{0})))
			s.advance(time.Minute)
			shard := &lh.Shard{}
			s.get("data-shard-0", shard)
			s.Expect(shard.Spec.NodeID).To(Equal(s.d))
		},
	},
	{
		behavior: "the v2 engine cannot be switched off on a node that uses it", source: "Longhorn webhook/resources/kubernetesnode/validator.go",
		settings: map[string]string{model.SettingV2DataEngine: "true"},
		nodes: func(s *subject) []*longhornsim.NodeBuilder {
			return []*longhornsim.NodeBuilder{longhornsim.NewNode(s.a).BlockDisk("vdb", 100<<30)}
		},
		validatesNodes: true,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").Engine(lh.DataEngineV2).On(s.a))
			kube := &corev1.Node{}
			s.Expect(s.Client().Get(s.ctx, clusterKey(s.a), kube)).To(Succeed())
			kube.Labels[model.LabelDisableV2] = "true"
			s.invalid(s.Client().Update(s.ctx, kube), "cannot disable v2 data engine")
		},
	},
	{
		behavior: "a removed disk fails its replicas, which recover when it returns", source: sourceNode + ", NoDiskInfo; " + sourceReplenish,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On(s.a, s.b).AttachedTo(s.a))
			s.Expect(s.PullDisk(s.ctx, s.b, s.path(s.b))).To(Succeed())
			s.advance(time.Second)
			s.Expect(s.volume("data").Status.Robustness).To(Equal(lh.RobustnessDegraded))
			s.Expect(s.PutDisk(s.ctx, s.b, s.path(s.b))).To(Succeed())
			s.advance(time.Minute)
			s.Expect(s.volume("data").Status.Robustness).To(Equal(lh.RobustnessHealthy))
		},
	},
}
