// SPDX-License-Identifier: Apache-2.0

package longhornsim_test

import (
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

const sourceTickets = "Longhorn controller/volume_attachment_controller.go"

var drainClaims = []claim{
	{
		behavior: "always-allow releases the last copy of an attached volume", source: sourceBudget,
		check: func(s *subject) {
			s.Expect(cordoned(s, model.DrainAlwaysAllow, longhornsim.NewVolume("only").On("a").AttachedTo("b"))).To(BeFalse())
		},
	},
	{
		behavior: "block-for-eviction keeps the budget until the cordon has moved every replica", source: sourceBudget + "; controller/node_controller.go, shouldEvictReplica",
		check: func(s *subject) {
			s.Expect(cordoned(s, model.DrainEvict, longhornsim.NewVolume("data").On("a", "b", "c").AttachedTo("b"))).To(BeTrue())
			s.stallRebuilds(false)
			s.advance(time.Hour)
			s.Expect(s.on("data")).To(Equal([]string{"b", "c", "d"}))
			s.Expect(s.protected("a")).To(BeFalse())
		},
	},
	{
		behavior: "block-for-eviction keeps the budget forever if no node is spare", source: sourceBudget, nodes: "a b c",
		check: func(s *subject) {
			cordoned(s, model.DrainEvict, longhornsim.NewVolume("data").On("a", "b", "c"))
			s.stallRebuilds(false)
			s.advance(24 * time.Hour)
			s.Expect(s.protected("a")).To(BeTrue())
		},
	},
	{
		behavior: "block-for-eviction-if-contains-last-replica moves only last replicas", source: "Longhorn controller/node_controller.go, shouldEvictReplica",
		check: func(s *subject) {
			s.Expect(cordoned(s, model.DrainEvictIfLastReplica, longhornsim.NewVolume("only").On("a"), longhornsim.NewVolume("data").On("a", "b"))).To(BeTrue())
			s.stallRebuilds(false)
			s.advance(time.Hour)
			s.Expect(s.on("only")).NotTo(ContainElement("a"))
			s.Expect(s.on("data")).To(ContainElement("a"))
			s.Expect(s.protected("a")).To(BeFalse())
		},
	},
	{
		behavior: "with the cluster autoscaler, only the nodes that a volume depends on have a budget", source: sourceManager + ", syncInstanceManagerPDB",
		settings: map[string]string{model.SettingClusterAutoscaler: "true"},
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("only").On("a"))
			s.Expect(s.protected("a")).To(BeTrue())
			s.Expect(s.protected("b")).To(BeFalse())
		},
	},
	{
		behavior: "a cordoned node can stay schedulable", source: "Longhorn controller/node_controller.go, SetSchedulableCondition",
		settings: map[string]string{model.SettingDisableCordonedNodes: "false"}, nodes: "a",
		check: func(s *subject) {
			s.Expect(s.Cordon(s.ctx, "a", true)).To(Succeed())
			s.Expect(lh.FindCondition(s.node("a").Status.Conditions, lh.ConditionSchedulable).Status).To(Equal(lh.ConditionTrue))
		},
	},
}

var ticketClaims = []claim{
	{
		behavior: "a standby volume stays attached to its owner until that is down", source: "Longhorn controller/volume_restore_controller.go, reconcile",
		check: func(s *subject) {
			cordoned(s, model.DrainAlwaysAllow, longhornsim.NewVolume("data").On("b", "c").Standby())
			s.advance(24 * time.Hour)
			s.Expect(s.volume("data").Status.CurrentNodeID).To(Equal("a"))
			s.Expect(s.protected("a")).To(BeTrue())

			s.Expect(s.SetReady(s.ctx, "a", corev1.ConditionUnknown)).To(Succeed())
			s.Expect(s.volume("data").Status.CurrentNodeID).To(Equal("b"))
		},
	},
	{
		behavior: "a cordon detaches a volume that was attached in the UI only with the setting", source: sourceTickets + ", handleNodeCordoned",
		check: func(s *subject) {
			s.Expect(cordoned(s, model.DrainAlwaysAllow, longhornsim.NewVolume("data").On("b", "c").AttachedInUI("a"))).To(BeTrue())
			s.Expect(s.SetSetting(s.ctx, model.SettingDetachWhenCordoned, "true")).To(Succeed())
			s.Expect(s.protected("a")).To(BeFalse())
		},
	},
	{
		behavior: "each task attaches a volume to its owner until it ends",
		source:   "Longhorn controller/volume_{restore,expansion,clone}_controller.go, reconcile; {backup,snapshot}_controller.go, handleAttachmentTicketCreation",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("b", "c"))

			for _, task := range []model.Task{model.Backup, model.Snapshot, model.Purge, model.Restore, model.Expansion, model.Clone, model.CloneSource} {
				s.Expect(s.StartTask(s.ctx, "data", task, time.Minute)).To(Succeed())
				s.Expect(s.volume("data").Status.CurrentNodeID).To(Equal("a"), string(task))
				s.Expect(len(s.engine("data").Status.PurgeStatus) > 0).To(Equal(task == model.Purge), string(task))
				s.advance(time.Minute)
				s.Expect(s.volume("data").Status.State).To(Equal(lh.VolumeDetached), string(task))
			}
		},
	},
	{
		behavior: "a workload on another node interrupts a backup, but not an expansion", source: sourceTickets + ", hasUninterruptibleTicket",
		check: func(s *subject) {
			for task, node := range map[model.Task]string{model.Backup: "b", model.Expansion: "a"} {
				name := string(task)
				s.create(longhornsim.NewVolume(name).On("b", "c"))
				s.Expect(s.StartTask(s.ctx, name, task, time.Hour)).To(Succeed())
				s.editTickets(name, func(tickets map[string]lh.AttachmentTicket) {
					tickets["pod"] = lh.AttachmentTicket{ID: "pod", Type: lh.AttacherCSI, NodeID: "b"}
				})
				s.Expect(s.volume(name).Status.CurrentNodeID).To(Equal(node), name)
			}
		},
	},
	{
		behavior: "without auto-salvage, a faulted volume stays faulted", source: sourceVolume + ", ReconcileVolumeState",
		settings: map[string]string{model.SettingAutoSalvage: "false"}, loses: true,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("only").On("a").AttachedTo("b"))
			s.Expect(s.FailReplica(s.ctx, "only", "a")).To(Succeed())
			s.advance(time.Hour)
			s.Expect(s.volume("only").Status.Robustness).To(Equal(lh.RobustnessFaulted))
		},
	},
}

var v2Claims = []claim{
	{
		behavior: "an empty block disk is opened only without a recorded UUID, and only by a new instance manager",
		source:   "Longhorn controller/monitor/disk_monitor.go, collectDiskData; longhorn-spdk-engine, Server.DiskCreate",
		settings: map[string]string{model.SettingV2DataEngine: "true"}, nodes: "a",
		check: func(s *subject) {
			ready := func() lh.Condition {
				return lh.FindCondition(s.node("a").Status.DiskStatus["block"].Conditions, lh.ConditionReady)
			}

			s.Expect(s.PatchNode(s.ctx, "a", func(spec *lh.NodeSpec) {
				spec.Disks["block"] = lh.DiskSpec{Type: lh.DiskBlock, Path: "/dev/sdb", AllowScheduling: true}
			})).To(Succeed())
			s.Expect(ready().Status).To(Equal(lh.ConditionTrue))

			s.Expect(s.WipeDisk(s.ctx, "a", "/dev/sdb")).To(Succeed())
			s.Expect(ready().Reason).To(Equal(lh.ReasonNoDiskInfo))

			node := s.node("a")
			node.Status.DiskStatus["block"] = lh.DiskStatus{}
			s.Expect(s.Client().Status().Update(s.ctx, node)).To(Succeed())
			s.settle()
			s.Expect(ready().Reason).To(Equal(lh.ReasonNoDiskInfo))

			manager := metav1.ObjectMeta{Namespace: s.Namespace(), Name: model.InstanceManagerName("a", lh.DataEngineV2)}
			s.Expect(s.Client().Delete(s.ctx, &corev1.Pod{ObjectMeta: manager})).To(Succeed())
			s.settle()
			s.Expect(ready().Status).To(Equal(lh.ConditionTrue))
		},
	},
}
