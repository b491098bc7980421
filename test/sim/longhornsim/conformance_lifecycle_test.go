// SPDX-License-Identifier: Apache-2.0

package longhornsim_test

import (
	"time"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

var lifecycleClaims = []claim{
	{
		behavior: "objects can look healthy after a reboot", source: "controller/monitor/disk_monitor.go",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("b"))
			s.faults(func(f *model.Faults) { f.StatusLags = true })
			s.Expect(s.Reboot(s.ctx, "a")).To(Succeed())
			s.Expect(s.mode("data", "a")).To(Equal(lh.ModeRW))
			s.faults(func(f *model.Faults) { f.StatusLags = false })
			s.Expect(s.volume("data").Status.Robustness).To(Equal(lh.RobustnessDegraded))
		},
	},
	{
		behavior: "an old instance manager and its budget remain while it has processes", source: "controller/node_controller.go, syncInstanceManagers",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("b"))
			s.Expect(s.UpgradeLonghorn(s.ctx)).To(Succeed())

			old := model.OldInstanceManagerName("a")
			s.Expect(s.replica("data", "a").Status.InstanceManagerName).To(Equal(old))
			s.Expect(s.State(s.ctx)).To(HaveField("Budgets", And(HaveKey(old), HaveKey(s.manager("a").Name))))
			s.Expect(s.Reboot(s.ctx, "a")).To(Succeed())
			s.Expect(s.State(s.ctx)).NotTo(HaveField("InstanceManagers", HaveKey(old)))
		},
	},
	{
		behavior: "without a manager the webhook fails closed, but not for Kubernetes Nodes", source: "webhook/server/server.go, validation.go",
		nodes: "a",
		check: func(s *subject) {
			s.faults(func(f *model.Faults) { f.ManagerMissing["a"] = true })
			s.Expect(s.ready("a")).To(Equal("True "), "no manager is left to report it")
			s.Expect(s.requestEviction("a")).To(Satisfy(apierrors.IsInternalError))
			s.Expect(s.Cordon(s.ctx, "a", true)).To(Succeed())
		},
	},
	{
		behavior: "a finalizer holds deleted replicas and nodes", source: "controller/replica_controller.go, controller/node_controller.go",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("b"))
			s.faults(func(f *model.Faults) { f.DeletionsLinger = true })
			s.evict("a")
			s.advance(time.Minute)
			s.deleteKubeNode("a")
			s.Expect(s.replica("data", "a").DeletionTimestamp).NotTo(BeNil())
			s.Expect(s.node("a").DeletionTimestamp).NotTo(BeNil())
			s.faults(func(f *model.Faults) { f.DeletionsLinger = false })
			s.settle()
			s.Expect(s.on("data")).NotTo(ContainElement("a"))
		},
	},
}
