// SPDX-License-Identifier: Apache-2.0

package longhornsim_test

import (
	"fmt"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// Sources of the conformance cases. "Longhorn" is longhorn-manager, version 1.12.1 unless noted.
const (
	sourceNode         = "Longhorn controller/node_controller.go"
	sourceKubeNode     = "Longhorn controller/kubernetes_node_controller.go"
	sourceVolume       = "Longhorn controller/volume_controller.go"
	sourceEvict        = "Longhorn controller/volume_controller.go, EvictReplicas and cleanupEvictionRequestedReplicas"
	sourceEvictTicket  = "Longhorn controller/volume_eviction_controller.go"
	sourceShouldEvict  = "Longhorn controller/node_controller.go, shouldEvictReplica"
	sourceBudget       = "Longhorn controller/instance_manager_controller.go, canDeleteInstanceManagerPDB"
	sourceScheduler    = "Longhorn scheduler/replica_scheduler.go"
	sourceReplenish    = "Longhorn controller/volume_controller.go, replenishReplicas; scheduler/replica_scheduler.go, RequireNewReplica"
	sourceNodeHook     = "Longhorn webhook/resources/node/validator.go"
	sourceReplicaHook  = "Longhorn webhook/resources/replica/validator.go"
	sourceManager      = "Longhorn controller/instance_manager_controller.go"
	sourceDefaultDisks = "Longhorn 1.12 documentation: nodes, default disks and node configuration"
)

// annotateDisks labels node a and lists its disks, as the TalosStorage does.
func (s *subject) annotateDisks(disks string) {
	patch := fmt.Appendf(nil, `{"metadata":{"labels":{%q:"config"},"annotations":{%q:%q}}}`, model.LabelCreateDefaultDisk, model.AnnotationDisks, disks)
	s.Expect(s.Client().Patch(s.ctx, longhornsim.NewNode("a"), client.RawPatch(types.MergePatchType, patch))).To(Succeed())
	s.settle()
}

var onlyLabeledNodes = map[string]string{model.SettingCreateDefaultDiskLabeled: "true"}

var nodeClaims = []claim{
	{
		behavior: "a Kubernetes Node becomes a Longhorn node of its name, with a disk at default-data-path", source: sourceDefaultDisks,
		check: func(s *subject) {
			n := s.node("a")
			s.Expect(n.Spec).To(And(HaveField("AllowScheduling", true), HaveField("EvictionRequested", false)))
			s.Expect(s.path("a")).To(Equal("/var/lib/longhorn/"))

			_, status := s.disk("a")
			s.Expect(status).To(And(HaveField("DiskUUID", Not(BeEmpty())), HaveField("StorageMaximum", int64(100<<30))))
			s.Expect(s.ready("a")).To(Equal("True "))
			s.Expect(s.manager("a").Status.CurrentState).To(Equal(lh.ManagerRunning))
		},
	},
	{
		behavior: "with create-default-disk-labeled-nodes a node without the label has no disk", source: sourceDefaultDisks,
		settings: onlyLabeledNodes,
		check:    func(s *subject) { s.Expect(s.node("a").Status.DiskStatus).To(BeEmpty()) },
	},
	{
		behavior: "the annotation's disks come with the label config", source: sourceDefaultDisks,
		settings: onlyLabeledNodes,
		check: func(s *subject) {
			s.annotateDisks(`[{"name":"longhorn","path":"/var/mnt/longhorn","allowScheduling":true,"storageReserved":5,"tags":["ssd"]}]`)
			s.Expect(s.node("a").Spec.Disks).To(Equal(map[string]lh.DiskSpec{"longhorn": {
				Type: lh.DiskFilesystem, Path: "/var/mnt/longhorn", AllowScheduling: true, StorageReserved: 5, Tags: []string{"ssd"},
			}}))
		},
	},
	{
		behavior: "the annotation is applied once, and a later change of it has no effect", source: sourceKubeNode + ", syncDefaultDisks",
		settings: onlyLabeledNodes,
		check: func(s *subject) {
			s.annotateDisks(`[{"name":"longhorn","path":"/var/mnt/longhorn"}]`)
			s.annotateDisks(`[{"name":"other","path":"/var/mnt/other"}]`)
			s.Expect(s.node("a").Spec.Disks).To(And(HaveLen(1), HaveKey("longhorn")))
		},
	},
	{
		behavior: "one wrong disk makes Longhorn ignore the whole annotation", source: "Longhorn types/types.go, CreateDisksFromAnnotation; longhorn#1285",
		settings: onlyLabeledNodes,
		check: func(s *subject) {
			s.annotateDisks(`[{"name":"good","path":"/var/mnt/good"},{"name":"bad","path":"/var/mnt/good"}]`)
			s.Expect(s.node("a").Spec.Disks).To(BeEmpty())
		},
	},
	{
		behavior: "a cordoned node is not schedulable", source: sourceNode + ", SetSchedulableCondition",
		check: func(s *subject) {
			schedulable := func() lh.Condition { return lh.FindCondition(s.node("a").Status.Conditions, lh.ConditionSchedulable) }
			s.Expect(s.Cordon(s.ctx, "a", true)).To(Succeed())
			s.Expect(schedulable()).To(And(HaveField("Status", lh.ConditionFalse), HaveField("Reason", lh.ReasonKubernetesNodeCordoned)))
			s.Expect(s.Cordon(s.ctx, "a", false)).To(Succeed())
			s.Expect(schedulable()).To(HaveField("Status", lh.ConditionTrue))
		},
	},
	{
		behavior: "a NotReady kubelet gets ten seconds of grace, and an unresponsive one gets none", source: sourceNode + ", ignoreKubeletNotReadyTime; longhorn#7302",
		check: func(s *subject) {
			s.Expect(s.SetReady(s.ctx, "a", corev1.ConditionFalse)).To(Succeed())
			s.Expect(s.ready("a")).To(Equal("True "))
			s.advance(10 * time.Second)
			s.Expect(s.ready("a")).To(Equal("False " + lh.ReasonKubernetesNodeNotReady))

			s.Expect(s.SetReady(s.ctx, "b", corev1.ConditionUnknown)).To(Succeed())
			s.Expect(s.ready("b")).To(Equal("False " + lh.ReasonKubernetesNodeNotReady))
		},
	},
	{
		behavior: "a node whose manager is down is not ready", source: sourceNode + ", setReadyConditionForManagerPod",
		check: func(s *subject) {
			s.faults(func(f *model.Faults) { f.ManagerDown["a"] = true })
			s.Expect(s.ready("a")).To(Equal("False " + lh.ReasonManagerPodDown))
		},
	},
	{
		behavior: "without iscsi-tools a manager exits at its next start", source: "Longhorn app/daemon.go, environmentCheck",
		check: func(s *subject) {
			s.faults(func(f *model.Faults) { f.NoISCSI["a"] = true })
			s.Expect(s.ready("a")).To(Equal("True "))

			s.Expect(s.Reboot(s.ctx, "a")).To(Succeed())
			s.advance(time.Hour)
			s.Expect(s.ready("a")).To(Equal("False " + lh.ReasonManagerPodDown))
			s.Expect(s.manager("a").Status.CurrentState).NotTo(Equal(lh.ManagerRunning))

			s.faults(func(f *model.Faults) { delete(f.NoISCSI, "a") })
			s.Expect(s.ready("a")).To(Equal("True "))
			s.Expect(s.manager("a").Status.CurrentState).To(Equal(lh.ManagerRunning))
		},
	},
	{
		behavior: "a disk with storageReserved 0 gets the default reservation", source: "Longhorn types/types.go, CreateDisksFromAnnotation",
		settings: onlyLabeledNodes,
		check: func(s *subject) {
			s.annotateDisks(`[{"name":"zero","path":"/a","storageReserved":0},{"name":"unset","path":"/b"},{"name":"one","path":"/c","storageReserved":1}]`)
			disks := s.node("a").Spec.Disks
			s.Expect([]int64{disks["zero"].StorageReserved, disks["unset"].StorageReserved, disks["one"].StorageReserved}).To(Equal([]int64{30 << 30, 30 << 30, 1}))
		},
	},
	{
		behavior: "the disks of a node that is down are not ready, and keep their replicas", source: sourceNode + ", markAllDisksNotReadyWhenNodeNotReady",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b"))
			s.Expect(s.SetReady(s.ctx, "a", corev1.ConditionUnknown)).To(Succeed())
			_, status := s.disk("a")
			s.Expect(status.ScheduledReplica).To(HaveLen(1))
			s.Expect(lh.FindCondition(status.Conditions, lh.ConditionReady).Reason).To(Equal(lh.ReasonNodeNotReady))
		},
	},
	{
		behavior: "a manager that is down keeps its volumes, and a missing one does not", source: "Longhorn controller/utils.go, isControllerResponsibleFor",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b"))
			owner := s.volume("data").Status.OwnerID
			s.faults(func(f *model.Faults) { f.ManagerDown[owner] = true })
			s.Expect(s.volume("data").Status.OwnerID).To(Equal(owner))
			s.faults(func(f *model.Faults) { f.ManagerMissing[owner] = true })
			s.Expect(s.volume("data").Status.OwnerID).NotTo(Equal(owner))
		},
	},
	{
		behavior: "a disk lists its replicas, and what they may grow to", source: sourceNode + ", updateDiskStatusSchedulableCondition",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b").Size(20<<30, 3<<30))
			_, status := s.disk("a")
			s.Expect(status.ScheduledReplica).To(Equal(map[string]int64{s.replica("data", "a").Name: 20 << 30}))
			s.Expect(status.StorageScheduled).To(Equal(int64(20 << 30)))
			s.Expect(status.StorageAvailable).To(Equal(int64(97 << 30 / (100 << 20) * (100 << 20))))
		},
	},
	{
		behavior: "a wiped disk has another UUID, is not ready, and its replicas are on no disk", source: sourceNode + ", findNotReadyAndReadyDiskMaps; talos#14000; longhorn#12700",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b"))
			_, before := s.disk("a")
			s.Expect(s.WipeDisk(s.ctx, "a", s.path("a"))).To(Succeed())
			_, status := s.disk("a")
			s.Expect(status.DiskUUID).To(Equal(before.DiskUUID))
			s.Expect(lh.FindCondition(status.Conditions, lh.ConditionReady).Reason).To(Equal(lh.ReasonDiskFilesystemChanged))
			s.Expect(status.ScheduledReplica).To(BeEmpty())
			s.Expect(s.replica("data", "a").Spec.HealthyAt).NotTo(BeEmpty(), "nothing updates a detached volume's replica")
		},
	},
	{
		behavior: "a node whose Kubernetes Node is gone is deleted only once scheduling is disabled", source: "Longhorn webhook/resources/node/validator.go, Delete; longhorn#7475",
		check: func(s *subject) {
			s.deleteKubeNode("a")
			s.Expect(s.ready("a")).To(Equal("False " + lh.ReasonKubernetesNodeGone))
			s.Expect(s.PatchNode(s.ctx, "a", func(spec *lh.NodeSpec) { spec.AllowScheduling = false })).To(Succeed())

			var nodes lh.NodeList
			s.Expect(s.Client().List(s.ctx, &nodes, client.InNamespace(s.Namespace()))).To(Succeed())
			s.Expect(nodes.Items).To(HaveLen(3))

			var managers lh.InstanceManagerList
			s.Expect(s.Client().List(s.ctx, &managers, client.InNamespace(s.Namespace()))).To(Succeed())
			s.Expect(managers.Items).To(HaveLen(3))
		},
	},
	{
		behavior: "a new Kubernetes Node with the same name gets the old Longhorn node and its settings", source: "Longhorn app/daemon.go, initDaemonNode",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b"))
			s.evict("a")
			s.deleteKubeNode("a")
			uid := s.node("a").UID
			s.Expect(s.AddNodes(s.ctx, longhornsim.NewNode("a"))).To(Succeed())
			s.Expect(s.node("a").UID).To(Equal(uid))
			s.Expect(s.node("a").Spec.AllowScheduling).To(BeFalse())
		},
	},
}
