// SPDX-License-Identifier: Apache-2.0

package longhornsim_test

import (
	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

var admissionClaims = []claim{
	{
		behavior: "a change rejected during disk sync succeeds later", source: sourceNodeHook,
		check: func(s *subject) {
			s.RefuseAsSyncing(3)
			for range 3 {
				s.later(s.requestEviction("a"), "are being syncing and please retry later")
			}
			s.evict("a")
		},
	},
	{
		behavior: "a node that works cannot be deleted", source: sourceNodeHook + ", Delete (1.12.1)",
		check: func(s *subject) {
			s.evict("a")
			s.invalid(s.Client().Delete(s.ctx, s.node("a")), "could not delete node")
		},
	},
	{
		behavior: "a node that is gone cannot be deleted while a replica names it", source: sourceNodeHook + ", Delete (1.12.1); longhorn#13494",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b"))
			s.Expect(s.PatchNode(s.ctx, "a", func(spec *lh.NodeSpec) { spec.AllowScheduling = false })).To(Succeed())
			s.deleteKubeNode("a")
			s.invalid(s.Client().Delete(s.ctx, s.node("a")), "1 replica")
			s.Expect(s.Client().Delete(s.ctx, s.replica("data", "a"))).To(Succeed())
			s.settle()

			err := s.Client().Get(s.ctx, key(s, "a"), &lh.Node{})
			s.Expect(apierrors.IsNotFound(err)).To(BeTrue(), "%v", err)
		},
	},
	{
		behavior: "a replica that is evicted does not count as another one", source: sourceReplicaHook,
		check: func(s *subject) {
			s.stallRebuilds(true)
			s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("b"))
			s.evict("a")
			s.invalid(s.Client().Delete(s.ctx, s.replica("data", "b")), "no other healthy replica available")
		},
	},
	{
		behavior: "the API server rejects invalid enum values", source: "Longhorn chart, crds.yaml: enumerations of v1beta2",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b"))
			v := s.volume("data")
			v.Spec.DataLocality = "near"
			s.invalid(s.Client().Update(s.ctx, v), "Unsupported value")
		},
	},
}
