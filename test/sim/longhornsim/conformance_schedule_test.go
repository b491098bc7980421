// SPDX-License-Identifier: Apache-2.0

package longhornsim_test

import (
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// scheduled creates a volume and returns the nodes of its replicas, with "" for an unscheduled one.
func scheduled(s *subject, b *longhornsim.VolumeBuilder) []string {
	s.create(b)

	return s.on("data")
}

var scheduleClaims = []claim{
	{
		behavior: "replicas are on different nodes, and a surplus one is reported as unscheduled", source: sourceScheduler,
		nodes: "a b",
		check: func(s *subject) {
			s.Expect(scheduled(s, longhornsim.NewVolume("data"))).To(ConsistOf("a", "b", ""))
			s.Expect(lh.FindCondition(s.volume("data").Status.Conditions, lh.VolumeConditionScheduled)).
				To(And(HaveField("Status", lh.ConditionFalse), HaveField("Reason", lh.ReasonReplicaSchedulingFailure)))
		},
	},
	{
		behavior: "a replica without a disk gets one as soon as there is one", source: sourceVolume + ", reconcileVolumeCondition",
		nodes: "a b",
		check: func(s *subject) {
			scheduled(s, longhornsim.NewVolume("data"))
			s.Expect(s.AddNodes(s.ctx, longhornsim.NewNode("c"))).To(Succeed())
			s.Expect(s.on("data")).To(Equal([]string{"a", "b", "c"}))
		},
	},
	{
		behavior: "what is scheduled stays within the over-provisioning, less what is reserved", source: sourceScheduler + ", IsSchedulableToDisk",
		nodes: "a",
		check: func(s *subject) {
			s.Expect(scheduled(s, longhornsim.NewVolume("data").Wants(1).Size(71<<30, 0))).To(Equal([]string{""}))
			s.Expect(s.SetSetting(s.ctx, model.SettingOverProvisioning, "200")).To(Succeed())
			s.Expect(s.on("data")).To(Equal([]string{"a"}))
		},
	},
	{
		behavior: "a quarter of a disk stays free", source: sourceScheduler + ", IsSchedulableToDisk",
		nodes: "a", settings: map[string]string{model.SettingOverProvisioning: "200"},
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("full").On("a").Size(76<<30, 76<<30))
			_, status := s.disk("a")
			s.Expect(lh.FindCondition(status.Conditions, lh.ConditionSchedulable).Reason).To(Equal(lh.ReasonDiskPressure))
			s.Expect(scheduled(s, longhornsim.NewVolume("data").Wants(1))).To(Equal([]string{""}))
			s.Expect(s.SetSetting(s.ctx, model.SettingMinimalAvailable, "10")).To(Succeed())
			s.Expect(s.on("data")).To(Equal([]string{"a"}))
		},
	},
	{
		behavior: "a node that is cordoned, not ready, disabled or evicted accepts no replicas", source: sourceScheduler + ", ListSchedulableNodes and getNodeCandidates",
		check: func(s *subject) {
			s.Expect(s.Cordon(s.ctx, "a", true)).To(Succeed())
			s.Expect(s.SetReady(s.ctx, "b", corev1.ConditionUnknown)).To(Succeed())
			s.Expect(s.PatchNode(s.ctx, "c", func(spec *lh.NodeSpec) { spec.AllowScheduling = false })).To(Succeed())
			s.evict("d")
			s.Expect(scheduled(s, longhornsim.NewVolume("data"))).To(ConsistOf("", "", ""))
		},
	},
	{
		behavior: "new replicas go to the disk with the most free space", unsourced: "Longhorn minimizes the imbalance of what is usable (scheduler/replica_scheduler.go, getDiskWithMostBalanceScore); the disk with most room does so in all but odd cases",
		nodes: "a b",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("other").On("a"))
			s.Expect(scheduled(s, longhornsim.NewVolume("data").Wants(1))).To(Equal([]string{"b"}))
		},
	},
}

var rebuildClaims = []claim{
	{
		behavior: "a degraded volume waits for its failed replica before it creates a new one", source: sourceReplenish,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("a"))
			s.Expect(s.SetReady(s.ctx, "b", corev1.ConditionUnknown)).To(Succeed())
			s.advance(9 * time.Minute)
			s.Expect(s.on("data")).To(Equal([]string{"a", "b"}))
			s.advance(2 * time.Minute)
			s.Expect(s.on("data")).To(HaveLen(3))
			s.Expect(s.volume("data").Status.Robustness).To(Equal(lh.RobustnessHealthy))
		},
	},
	{
		behavior: "a failed replica that returns is reused, and copies only the difference", source: sourceReplenish + ", CheckAndReuseFailedReplica",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("a"))
			name := s.replica("data", "b").Name
			s.Expect(s.SetReady(s.ctx, "b", corev1.ConditionUnknown)).To(Succeed())
			s.advance(5 * time.Minute)
			s.Expect(s.SetReady(s.ctx, "b", corev1.ConditionTrue)).To(Succeed())
			s.advance(2 * time.Second)
			s.Expect(s.volume("data").Status.Robustness).To(Equal(lh.RobustnessHealthy))
			s.Expect(s.replica("data", "b").Name).To(Equal(name))
		},
	},
	{
		behavior: "a rebuild takes time proportional to its size, and reports progress", source: "Longhorn controller/engine_controller.go, refresh, for the progress; the constant rate is assumed",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a").Wants(2).AttachedTo("a").Size(50<<30, 10<<30))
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
			s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("a"))
			s.stallRebuilds(true)
			s.Expect(s.FailReplica(s.ctx, "data", "b")).To(Succeed())
			s.Expect(s.mode("data", "b")).To(Equal(lh.ModeWO))
			s.Expect(s.replica("data", "b").Spec).To(And(HaveField("HealthyAt", ""), HaveField("FailedAt", ""), HaveField("LastHealthyAt", Not(BeEmpty()))))
		},
	},
	{
		behavior: "a volume rebuilds one replica at a time", source: sourceReplenish,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a").Wants(3).AttachedTo("a"))
			s.Expect(s.on("data")).To(HaveLen(2))
			s.advance(time.Minute)
			s.Expect(s.on("data")).To(HaveLen(3))
		},
	},
	{
		behavior: "the setting limits a node's concurrent rebuilds", source: "Longhorn controller/replica_controller.go, CanStartRebuildingReplica; mitchross#2268",
		settings: map[string]string{model.SettingConcurrentRebuildPerNode: "1"},
		nodes:    "a b",
		check: func(s *subject) {
			s.faults(func(f *model.Faults) { f.RebuildStalls["first"] = true })
			s.create(longhornsim.NewVolume("first").On("a").Wants(2).AttachedTo("a"))
			s.create(longhornsim.NewVolume("second").On("a").Wants(2).AttachedTo("a"))
			s.advance(time.Hour)
			s.Expect(s.progress("second")).To(Equal(-1))
			s.faults(func(f *model.Faults) { delete(f.RebuildStalls, "first") })
			s.advance(time.Minute)
			s.Expect(s.volume("second").Status.Robustness).To(Equal(lh.RobustnessHealthy))
		},
	},
	{
		behavior: "a replica that fails during a rebuild is retried after a minute, and abandoned after five attempts", source: sourceReplenish + ", FailedReplicaMaxRetryCount; Longhorn controller/volume_controller.go, backoff",
		nodes: "a b",
		check: func(s *subject) {
			s.stallRebuilds(true)
			s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("a"))
			name := s.replica("data", "b").Name
			fail := func() { s.Expect(s.FailReplica(s.ctx, "data", "b")).To(Succeed()) }

			fail()
			fail()
			s.advance(59 * time.Second)
			s.Expect(s.replica("data", "b").Spec).To(And(HaveField("RebuildRetryCount", 1), HaveField("FailedAt", Not(BeEmpty()))))
			s.advance(time.Second)
			s.Expect(s.replica("data", "b").Spec.RebuildRetryCount).To(Equal(2))

			for range 4 {
				fail()
				s.advance(3 * time.Minute)
			}

			s.Expect(s.replicas("data")).NotTo(ContainElement(HaveField("Name", name)))
		},
	},
	{
		behavior: "detached volumes are not rebuilt, unless offline rebuilding is on", source: "Longhorn controller/volume_rebuilding_controller.go, isVolumeOfflineRebuildEnabled; longhorn#3619",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b").FailedOn("b"))
			s.advance(24 * time.Hour)
			s.Expect(s.replica("data", "b").Spec.FailedAt).NotTo(BeEmpty())
			s.Expect(s.SetSetting(s.ctx, model.SettingOfflineRebuilding, "true")).To(Succeed())
			s.Expect(s.volume("data").Status.State).To(Equal(lh.VolumeAttached))
			s.advance(time.Hour)
			s.Expect(s.volume("data").Status.State).To(Equal(lh.VolumeDetached))
			s.Expect(s.replica("data", "b").Spec).To(And(HaveField("FailedAt", ""), HaveField("HealthyAt", Not(BeEmpty()))))
		},
	},
	{
		behavior: "a failed replica is discarded after the volume's timeout, if others are healthy", source: sourceVolume + ", cleanupCorruptedOrStaleReplicas",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b", "c").AttachedTo("a"))
			s.Expect(s.SetReady(s.ctx, "b", corev1.ConditionUnknown)).To(Succeed())
			s.advance(48*time.Hour - time.Minute)
			s.Expect(s.on("data")).To(ContainElement("b"))
			s.advance(2 * time.Minute)
			s.Expect(s.on("data")).To(Equal([]string{"a", "c", "d"}))
		},
	},
}
