// SPDX-License-Identifier: Apache-2.0

package longhornsim_test

import (
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

func onlyNodeA(s *subject) []*longhornsim.NodeBuilder {
	return []*longhornsim.NodeBuilder{longhornsim.NewNode(s.a)}
}

var lifecycleClaims = []claim{
	{
		behavior: "objects can look healthy after a reboot", source: "controller/monitor/disk_monitor.go",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On(s.a, s.b).AttachedTo(s.b))
			s.faults(func(f *model.Faults) { f.StatusLags = true })
			s.Expect(s.Reboot(s.ctx, s.a)).To(Succeed())
			s.Expect(s.mode("data", s.a)).To(Equal(lh.ModeRW))
			s.faults(func(f *model.Faults) { f.StatusLags = false })
			s.Expect(s.volume("data").Status.Robustness).To(Equal(lh.RobustnessDegraded))
		},
	},
	{
		behavior: "an old instance manager and its budget remain while it has processes", source: "controller/node_controller.go, syncInstanceManagers",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On(s.a, s.b).AttachedTo(s.b))
			s.Expect(s.UpgradeLonghorn(s.ctx)).To(Succeed())

			old := model.OldInstanceManagerName(s.a)
			s.Expect(s.replica("data", s.a).Status.InstanceManagerName).To(Equal(old))
			s.Expect(s.State(s.ctx)).To(HaveField("Budgets", And(HaveKey(old), HaveKey(s.manager(s.a).Name))))
			s.Expect(s.Reboot(s.ctx, s.a)).To(Succeed())
			s.Expect(s.State(s.ctx)).NotTo(HaveField("InstanceManagers", HaveKey(old)))
		},
	},
	{
		behavior: "a V2 instance manager has an emptyDir", source: "controller/instance_manager_controller.go",
		nodes: onlyNodeA, settings: map[string]string{model.SettingV2DataEngine: "true"},
		check: func(s *subject) {
			pod := &corev1.Pod{}
			s.get(model.InstanceManagerName(s.a, lh.DataEngineV2), pod)
			s.Expect(pod.Spec.Volumes).To(ContainElement(HaveField("EmptyDir", Not(BeNil()))))
		},
	},
	{
		behavior: "the last CSI sidecar cannot be evicted while a volume is attached", source: "controller/kubernetes_pdb_controller.go",
		nodes: onlyNodeA, sidecars: 1,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On(s.a).AttachedTo(s.a))
			s.Expect(s.EvictPod(s.ctx, s.Namespace(), "csi-attacher-0")).To(Satisfy(apierrors.IsTooManyRequests))
		},
	},
	{
		behavior: "without a manager the webhook fails closed, but not for Kubernetes Nodes", source: "webhook/server/server.go, validation.go",
		nodes: onlyNodeA,
		check: func(s *subject) {
			s.faults(func(f *model.Faults) { f.ManagerMissing[s.a] = true })
			s.Expect(s.ready(s.a)).To(Equal("True "), "no manager is left to report it")
			s.Expect(s.EvictNode(s.ctx, s.a)).To(Satisfy(apierrors.IsInternalError))
			s.Expect(s.Cordon(s.ctx, s.a, true)).To(Succeed())
		},
	},
	{
		behavior: "a finalizer holds deleted replicas and nodes", source: "controller/replica_controller.go, controller/node_controller.go",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On(s.a, s.b).AttachedTo(s.b))
			s.faults(func(f *model.Faults) { f.DeletionsLinger = true })
			s.Expect(s.EvictNode(s.ctx, s.a)).To(Succeed())
			s.advance(time.Minute)
			s.Expect(s.DeleteKubeNode(s.ctx, s.a)).To(Succeed())
			s.Expect(s.replica("data", s.a).DeletionTimestamp).NotTo(BeNil())
			s.Expect(s.node(s.a).DeletionTimestamp).NotTo(BeNil())
			s.faults(func(f *model.Faults) { f.DeletionsLinger = false })
			s.settle()
			s.Expect(s.on("data")).NotTo(ContainElement(s.a))
		},
	},
}
