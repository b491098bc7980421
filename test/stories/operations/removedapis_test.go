// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"net/http"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/runtime/schema"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// The API server's metrics show which deprecated APIs clients use. An upgrade to 1.36 is postponed while those cannot
// be read, and then because of an API that 1.36 removes, but not one that 1.37 removes. It proceeds once the user
// accepts that.
func TestKubernetesUpgradeInPlaceWaitsWhileClientsMayUseARemovedAPI(t *testing.T) {
	bubble.Shape{}.Run(t, func(c *bubble.Cluster) {
		api := c.Node("cp1").MemoryAPI()
		api.RecordDeprecatedRequest(schema.GroupVersionResource{Group: "a.k8s.io", Version: "v1beta1", Resource: "gadgets"}, "1.36")
		api.RecordDeprecatedRequest(schema.GroupVersionResource{Group: "b.k8s.io", Version: "v1beta1", Resource: "later"}, "1.37")

		c.Network.Reject(func(_ *talossim.Node, r *http.Request) int {
			return map[string]int{"/metrics": http.StatusForbidden}[r.URL.Path]
		})
		c.EditControlPlane(func(tcp *controlplanev1.TalosControlPlane) {
			tcp.Spec.Version = bubble.KubernetesNext
			tcp.Spec.Rollout.Strategy.Type = controlplanev1.InPlaceRollout
			tcp.Spec.NodeOperations.UpgradePath.Mode = controlplanev1.StepwiseUpgradePath
		})
		c.Reports(bubble.Postponed, "cannot check whether clients use APIs")

		c.Repair()
		c.Reports(bubble.Postponed, "removes a.k8s.io/v1beta1/gadgets, which", "acceptRemovedAPIsOf of the TalosControlPlane to v1.36")
		c.Expect(c.Events()).To(ContainElement(ContainSubstring("RemovedAPIsInUse")))
		c.Expect(bubble.Runs(bubble.KubernetesNext)(c.Node("cp1"))).To(BeFalse())

		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.AcceptRemovedAPIsOf = "v1.36" })
		c.Converge()
		c.Expect(bubble.Runs("kubelet:" + bubble.KubernetesNext)(c.Node("cp1"))).To(BeTrue())
	})
}
