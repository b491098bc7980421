// SPDX-License-Identifier: Apache-2.0

package longhornsim_test

import (
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

var volumeClaims = []claim{
	{
		behavior: "the robustness of a detached volume is unknown", source: sourceVolume + ", closeVolumeDependentResources",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b").FailedOn("b"))
			s.Expect(s.volume("data").Status).To(And(HaveField("State", lh.VolumeDetached), HaveField("Robustness", lh.RobustnessUnknown)))
		},
	},
	{
		behavior: "a volume attaches after the attach delay, and detaches when no ticket remains", source: sourceVolume + ", reconcileAttachDetachStateMachine",
		pace: model.Pace{Attach: 5 * time.Second},
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b"))
			s.ticket("data", "a")
			s.Expect(s.volume("data").Status.State).To(Equal(lh.VolumeAttaching))
			s.advance(5 * time.Second)
			s.Expect(s.volume("data").Status.State).To(Equal(lh.VolumeAttached))
			s.ticket("data", "")
			s.Expect(s.volume("data").Status).To(And(HaveField("State", lh.VolumeDetached), HaveField("CurrentNodeID", "")))
			s.Expect(s.engine("data").Spec.NodeID).To(BeEmpty())
			s.Expect(s.replica("data", "b").Status.CurrentState).To(Equal(lh.InstanceStopped))
		},
	},
	{
		behavior: "a user's ticket has priority over the CSI driver's, but only for the next attachment", source: sourceTickets + ", shouldDoDetach and selectAttachmentTicketToAttach",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("a"))
			s.editTickets("data", func(tickets map[string]lh.AttachmentTicket) {
				tickets["ui"] = lh.AttachmentTicket{ID: "ui", Type: lh.AttacherAPI, NodeID: "b"}
			})
			s.Expect(s.volume("data").Status.CurrentNodeID).To(Equal("a"))

			s.editTickets("data", func(tickets map[string]lh.AttachmentTicket) {
				tickets["attached-to-a"] = lh.AttachmentTicket{ID: "attached-to-a", Type: lh.AttacherCSI, NodeID: "c"}
			})
			s.Expect(s.volume("data").Status.CurrentNodeID).To(Equal("b"))
		},
	},
	{
		behavior: "a replica that fails makes the volume degraded, with the time", source: sourceVolume + ", ReconcileEngineReplicaState",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b", "c").AttachedTo("a"))
			s.stallRebuilds(true)
			s.Expect(s.SetSetting(s.ctx, model.SettingConcurrentRebuildPerNode, "0")).To(Succeed())
			s.Expect(s.FailReplica(s.ctx, "data", "b")).To(Succeed())
			s.Expect(s.volume("data").Status).To(And(HaveField("Robustness", lh.RobustnessDegraded), HaveField("LastDegradedAt", Not(BeEmpty()))))
			s.Expect(s.replica("data", "b").Spec.FailedAt).NotTo(BeEmpty())
			s.Expect(s.engine("data").Status.ReplicaModeMap).NotTo(HaveKey(s.replica("data", "b").Name))
		},
	},
	{
		behavior: "a replica on a machine that stops fails after engine-replica-timeout", source: "Longhorn 1.12 documentation: settings, engine replica timeout",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("a"))
			s.Expect(s.SetReady(s.ctx, "b", corev1.ConditionUnknown)).To(Succeed())
			s.advance(7 * time.Second)
			s.Expect(s.volume("data").Status.Robustness).To(Equal(lh.RobustnessHealthy))
			s.advance(time.Second)
			s.Expect(s.volume("data").Status.Robustness).To(Equal(lh.RobustnessDegraded))
		},
	},
	{
		behavior: "a volume whose node is gone is unknown, and stays attached until no ticket requests that node", source: "Longhorn tests: docs/content/manual/pre-release/node/test-node-deletion.md",
		loses: true,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b", "c").AttachedTo("a"))
			s.Expect(s.SetReady(s.ctx, "a", corev1.ConditionUnknown)).To(Succeed())
			s.Expect(s.volume("data").Status).To(And(
				HaveField("State", lh.VolumeAttached), HaveField("Robustness", lh.RobustnessUnknown), HaveField("CurrentNodeID", "a")))
			s.ticket("data", "b")
			s.Expect(s.volume("data").Status).To(And(
				HaveField("State", lh.VolumeAttached), HaveField("Robustness", lh.RobustnessDegraded), HaveField("CurrentNodeID", "b")))
			s.Expect(s.replica("data", "a").Spec.FailedAt).NotTo(BeEmpty())
		},
	},
	{
		behavior: "a volume without a readable replica is faulted, and recovers with its last one", source: sourceVolume + ", isAutoSalvageNeeded",
		loses: true,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("b").AttachedTo("a"))
			s.Expect(s.SetReady(s.ctx, "b", corev1.ConditionUnknown)).To(Succeed())
			s.advance(time.Minute)
			s.Expect(s.volume("data").Status).To(And(HaveField("State", lh.VolumeDetached), HaveField("Robustness", lh.RobustnessFaulted)))
			s.Expect(s.usable("data")).To(BeEmpty())
			s.Expect(s.SetReady(s.ctx, "b", corev1.ConditionTrue)).To(Succeed())
			s.Expect(s.volume("data").Status).To(And(HaveField("State", lh.VolumeAttached), HaveField("Robustness", lh.RobustnessHealthy)))
		},
	},
	{
		behavior: "an instance manager crash kills its engine and replicas, and the volume reattaches", source: sourceVolume + ", Reattaching the volume since engine of volume dead unexpectedly",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b", "c").AttachedTo("a"))
			s.stallRebuilds(true)

			pod := &corev1.Pod{}
			s.get(s.manager("a").Name, pod)
			pod.Status.Phase = corev1.PodFailed
			s.Expect(s.Client().Status().Update(s.ctx, pod)).To(Succeed())
			s.settle()

			s.Expect(s.volume("data").Status).To(And(HaveField("State", lh.VolumeAttached), HaveField("Robustness", lh.RobustnessDegraded)))
			s.Expect(s.mode("data", "a")).To(Equal(lh.ModeWO))
			s.Expect(s.manager("a").Status.CurrentState).To(Equal(lh.ManagerRunning))
		},
	},
	{
		behavior: "a reboot ends what ran on the node", source: sourceManager + ", createGenericManagerPodSpec: restartPolicy Never",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("a"))
			s.stallRebuilds(true)
			s.Expect(s.Reboot(s.ctx, "b")).To(Succeed())
			s.Expect(s.volume("data").Status.Robustness).To(Equal(lh.RobustnessDegraded))
			s.stallRebuilds(false)
			s.advance(time.Minute)
			s.Expect(s.volume("data").Status.Robustness).To(Equal(lh.RobustnessHealthy))
		},
	},
	{
		behavior: "a ReadWriteMany volume is attached where its share manager runs, wherever its users are", source: "Longhorn controller/share_manager_controller.go",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("b", "c").Shared().AttachedTo("d"))
			sm := &lh.ShareManager{}
			s.get("data", sm)
			s.Expect(sm.Status).To(And(HaveField("State", lh.ManagerRunning), HaveField("OwnerID", "a")))
			s.Expect(s.volume("data").Status.CurrentNodeID).To(Equal("a"))

			pod := &corev1.Pod{}
			s.get("share-manager-data", pod)
			s.Expect(pod.Spec.NodeName).To(Equal("a"))
			s.Expect(s.Cordon(s.ctx, "a", true)).To(Succeed())
			s.Expect(s.EvictPod(s.ctx, s.Namespace(), pod.Name)).To(Succeed())
			s.Expect(s.volume("data").Status.CurrentNodeID).To(Equal("b"))
		},
	},
	{
		behavior: "best-effort locality adds a replica on the engine's node, and removes another", source: sourceVolume + ", replenishReplicas with hardNodeAffinity, cleanupDataLocalityReplicas",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("b", "c").Locality(lh.DataLocalityBestEffort).AttachedTo("a"))
			s.advance(time.Minute)
			s.Expect(s.on("data")).To(And(HaveLen(2), ContainElement("a")))
			s.Expect(s.volume("data").Status.Robustness).To(Equal(lh.RobustnessHealthy))
		},
	},
	{
		behavior: "a volume keeps its replicas when the desired count drops", source: sourceVolume + ", cleanupAutoBalancedReplicas",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b", "c").AttachedTo("a"))
			v := s.volume("data")
			v.Spec.NumberOfReplicas = 2
			s.Expect(s.Client().Update(s.ctx, v)).To(Succeed())
			s.advance(time.Minute)
			s.Expect(s.on("data")).To(HaveLen(3))
		},
	},
	{
		behavior: "a pod has its volume attached by Kubernetes, and the volume names its claim", source: "Longhorn controller/kubernetes_pv_controller.go, syncKubernetesStatus; Kubernetes: external-attacher",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b").Claim("default", "pg"))
			pod, err := s.Workload(s.ctx, "default", "pg-0", "a", "pg")
			s.Expect(err).NotTo(HaveOccurred())
			s.Expect(s.volume("data").Status).To(And(HaveField("CurrentNodeID", "a"), HaveField("KubernetesStatus", And(
				HaveField("Namespace", "default"), HaveField("PVCName", "pg")))))

			attachment := s.attachment("data")
			s.Expect(attachment.Status.Attached).To(BeTrue())

			s.Expect(s.EvictPod(s.ctx, "default", pod.Name)).To(Succeed())
			s.Expect(s.volume("data").Status.State).To(Equal(lh.VolumeDetached))
			s.Expect(s.attachment("data")).To(BeNil())
		},
	},
	{
		behavior: "deleting a volume deletes its engine and replicas", source: sourceVolume + ", syncVolume",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("a"))
			s.Expect(s.Client().Delete(s.ctx, s.volume("data"))).To(Succeed())
			s.settle()
			s.Expect(s.replicas("data")).To(BeEmpty())
			s.Expect(s.manager("a").Status.InstanceEngines).To(BeEmpty())
		},
	},
}

// ticket requests, through the CSI driver, that the volume be attached to only the given node, or to none if it is empty.
func (s *subject) ticket(volume, node string) {
	s.editTickets(volume, func(tickets map[string]lh.AttachmentTicket) {
		clear(tickets)

		if node != "" {
			tickets["ticket"] = lh.AttachmentTicket{ID: "ticket", Type: lh.AttacherCSI, NodeID: node}
		}
	})
}

func (s *subject) editTickets(volume string, edit func(map[string]lh.AttachmentTicket)) {
	va := &lh.VolumeAttachment{}
	s.get(volume, va)

	if va.Spec.AttachmentTickets == nil {
		va.Spec.AttachmentTickets = map[string]lh.AttachmentTicket{}
	}

	edit(va.Spec.AttachmentTickets)
	s.Expect(s.Client().Update(s.ctx, va)).To(Succeed())
	s.settle()
}

// attachment returns the Kubernetes VolumeAttachment of a volume's PersistentVolume, or nil.
func (s *subject) attachment(volume string) *storagev1.VolumeAttachment {
	var list storagev1.VolumeAttachmentList
	s.Expect(s.Client().List(s.ctx, &list, &client.ListOptions{})).To(Succeed())

	for _, attachment := range list.Items {
		if pv := attachment.Spec.Source.PersistentVolumeName; pv != nil && *pv == "pvc-"+volume {
			return &attachment
		}
	}

	return nil
}
