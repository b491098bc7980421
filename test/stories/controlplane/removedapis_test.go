// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/bubble"
)

func TestRolloutToAKubernetesVersionWaitsWhileClientsUseARemovedAPI(t *testing.T) {
	bubble.RunControlPlane(t, 1, func(p *bubble.ControlPlane) {
		old := p.Names()
		p.Node("cp1").MemoryAPI().RecordDeprecatedRequest(schema.GroupVersionResource{Group: "a.k8s.io", Version: "v1beta1", Resource: "gadgets"}, "1.36")

		setVersion(p, bubble.KubernetesNext)
		p.Plans(controlplanev1.PlanWaitingForTemplateReason, "removes a.k8s.io/v1beta1/gadgets")
		p.Holds("cp1")

		p.Change(func(s *spec) { s.NodeOperations.AcceptRemovedAPIsOf = "v1.36" })
		replaced(p, old)
	})
}
