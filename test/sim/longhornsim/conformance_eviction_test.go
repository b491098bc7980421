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

var evictionClaims = []claim{
	{
		behavior: "eviction builds the new copy before it deletes the old one", source: sourceEvict,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b", "c").AttachedTo("b"))
			s.evict("a")
			s.Expect(s.replica("data", "a").Spec.EvictionRequested).To(BeTrue())
			s.Expect(s.on("data")).To(Equal([]string{"a", "b", "c", "d"}))
			s.advance(5 * time.Second)
			s.Expect(s.mode("data", "a")).To(Equal(lh.ModeRW))
			s.Expect(s.progress("data")).To(BeNumerically("~", 50, 11))
			s.advance(10 * time.Second)
			s.Expect(s.on("data")).To(Equal([]string{"b", "c", "d"}))
			s.Expect(s.volume("data").Status.Robustness).To(Equal(lh.RobustnessHealthy))
			_, status := s.disk("a")
			s.Expect(status.ScheduledReplica).To(BeEmpty())
		},
	},
	{
		behavior: "with three nodes, three replicas and hard anti-affinity, eviction never ends and deletes nothing", source: sourceScheduler + ", ScheduleReplica; longhorn#12870, maintainers on 2026-05-04",
		nodes: "a b c",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b", "c").AttachedTo("b"))
			s.evict("a")
			s.advance(24 * time.Hour)
			s.Expect(s.on("data")).To(Equal([]string{"a", "b", "c"}))
			s.Expect(lh.FindCondition(s.volume("data").Status.Conditions, lh.VolumeConditionScheduled)).
				To(HaveField("Reason", lh.ReasonReplicaSchedulingFailure))
		},
	},
	{
		behavior: "the only copy is evicted too, and never missing", source: sourceEvict,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a").AttachedTo("b"))
			s.evict("a")
			s.advance(time.Minute)
			s.Expect(s.on("data")).To(HaveLen(1))
			s.Expect(s.on("data")).NotTo(ContainElement("a"))
		},
	},
	{
		behavior: "a detached volume is attached for its eviction, and detached again", source: sourceEvictTicket,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b", "c"))
			s.evict("a")
			va := &lh.VolumeAttachment{}
			s.get("data", va)
			s.Expect(va.Spec.AttachmentTickets).To(HaveLen(1))
			for _, ticket := range va.Spec.AttachmentTickets {
				s.Expect(ticket.Type).To(Equal(lh.AttacherEviction))
			}
			s.Expect(s.volume("data").Status.State).To(Equal(lh.VolumeAttached))
			s.advance(time.Minute)
			s.Expect(s.on("data")).To(Equal([]string{"b", "c", "d"}))
			s.Expect(s.volume("data").Status.State).To(Equal(lh.VolumeDetached))
		},
	},
	{
		behavior: "a detached volume whose replica has no target disk silently stays detached", source: sourceEvictTicket + ", hasDiskCandidateForReplicaEviction",
		nodes: "a b",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b"))
			before := s.volume("data").Status.Conditions
			s.evict("a")
			s.advance(24 * time.Hour)
			s.Expect(s.volume("data").Status).To(And(HaveField("State", lh.VolumeDetached), HaveField("Conditions", Equal(before))))
			s.Expect(s.on("data")).To(Equal([]string{"a", "b"}))
		},
	},
	{
		behavior: "a degraded volume heals first", source: sourceEvict,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b", "c").AttachedTo("b"))
			s.stallRebuilds(true)
			s.Expect(s.FailReplica(s.ctx, "data", "c")).To(Succeed())
			s.evict("a")
			s.advance(time.Hour)
			s.Expect(s.on("data")).To(Equal([]string{"a", "b", "c"}), "one copy is made at a time")
			s.stallRebuilds(false)
			s.advance(time.Minute)
			s.Expect(s.on("data")).To(Equal([]string{"b", "c", "d"}))
		},
	},
	{
		behavior: "a strict-local volume is not evicted, but V1 attempts a second replica", source: sourceVolume + ", EvictReplicas; longhorn#8753, #8323",
		check: func(s *subject) {
			s.create(
				longhornsim.NewVolume("data").On("a").Locality(lh.DataLocalityStrictLocal).AttachedTo("a"),
				longhornsim.NewVolume("idle").On("a").Locality(lh.DataLocalityStrictLocal))
			s.evict("a")
			s.advance(24 * time.Hour)
			s.Expect(s.on("data")).To(Equal([]string{"", "a"}))
			s.Expect(s.on("idle")).To(Equal([]string{"a"}))
			s.Expect(s.volume("idle").Status.State).To(Equal(lh.VolumeDetached))
		},
	},
	{
		behavior: "a limit of 0 rebuilds for a node evicts nothing", source: sourceReplenish,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("b"))
			s.Expect(s.SetSetting(s.ctx, model.SettingConcurrentRebuildPerNode, "0")).To(Succeed())
			s.evict("a")
			s.advance(24 * time.Hour)
			s.Expect(s.on("data")).To(Equal([]string{"a", "b"}))
		},
	},
	{
		behavior: "a volume that migrates is not evicted", source: sourceVolume + ", ReconcileEngineReplicaState",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("b").MigratingTo("c"))
			s.evict("a")
			s.advance(time.Hour)
			s.Expect(s.on("data")).To(Equal([]string{"a", "b"}))
		},
	},
	{
		behavior: "canceling an eviction keeps the replicas", source: sourceShouldEvict,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("b"))
			s.stallRebuilds(true)
			s.evict("a")
			s.Expect(s.PatchNode(s.ctx, "a", func(spec *lh.NodeSpec) {
				spec.AllowScheduling = true
				spec.EvictionRequested = false
			})).To(Succeed())
			s.Expect(s.replica("data", "a").Spec.EvictionRequested).To(BeFalse())
		},
	},
	{
		behavior: "a node that is not ready, and whose manager still runs, cancels its eviction", source: sourceShouldEvict,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("b"))
			s.stallRebuilds(true)
			s.evict("a")
			s.Expect(s.SetReady(s.ctx, "a", corev1.ConditionFalse)).To(Succeed())
			s.advance(11 * time.Second)
			s.Expect(s.replica("data", "a").Spec.EvictionRequested).To(BeFalse())
		},
	},
	{
		behavior: "nothing is evicted from a lost node, and its replicas are rebuilt from other copies", source: sourceShouldEvict + "; the node's own manager sets the flags, so that they stay",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("only").On("b").AttachedTo("c"), longhornsim.NewVolume("data").On("a", "b").AttachedTo("b"))
			s.stallRebuilds(true)
			s.evict("a")
			s.deleteKubeNode("a")
			s.advance(9 * time.Second)
			s.Expect(s.replica("data", "a").Spec).To(And(HaveField("EvictionRequested", true), HaveField("FailedAt", Not(BeEmpty()))))
			s.stallRebuilds(false)
			s.advance(time.Minute)
			s.Expect(s.volume("data").Status.Robustness).To(Equal(lh.RobustnessHealthy))
		},
	},
	{
		behavior: "a backing image leaves its node after it was copied", source: sourceNode + ", syncBackingImageEvictionRequested; longhorn#11053, #10464",
		check: func(s *subject) {
			s.Expect(s.CreateBackingImage(s.ctx, "base", 1<<30, "a")).To(Succeed())
			s.evict("a")
			_, status := s.disk("a")
			s.Expect(status.ScheduledBackingImage).To(HaveKey("base"))
			s.advance(time.Minute)
			_, status = s.disk("a")
			s.Expect(status.ScheduledBackingImage).To(BeEmpty())

			image := &lh.BackingImage{}
			s.get("base", image)
			s.Expect(image.Status.DiskFileStatusMap).To(HaveLen(1))
		},
	},
	{
		behavior: "the default policy evicts nothing", source: sourceShouldEvict,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("only").On("a").AttachedTo("b"))
			s.Expect(s.Cordon(s.ctx, "a", true)).To(Succeed())
			s.Expect(s.replica("only", "a").Spec.EvictionRequested).To(BeFalse())
		},
	},
}
