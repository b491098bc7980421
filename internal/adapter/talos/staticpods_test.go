// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"

	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
)

// A static pod that the kubelet rejected, with a reason such as OutOfcpu, will not recover, so it gets the severity
// Crashing. A failed pod without a reason may just be being replaced, and gets the milder Failing.
func TestStaticPodThatTheKubeletHasEndedFailsAtOnce(t *testing.T) {
	g := NewWithT(t)
	checkWith := func(status map[string]any) health.Check {
		reported := k8s.NewStaticPodStatus(k8s.NamespaceName, "kube-system/kube-scheduler-cp1")
		reported.TypedSpec().PodStatus = status

		pod, err := staticPodOf(reported)
		g.Expect(err).NotTo(HaveOccurred())

		return Node{StaticPods: []StaticPod{pod}}.podCheck(k8s.SchedulerID)
	}

	rejected := checkWith(map[string]any{"phase": "Failed", "reason": "OutOfcpu", "message": "Pod was rejected"})
	g.Expect(rejected.Severity).To(Equal(health.Crashing))
	g.Expect(rejected.PodRejected).To(BeTrue())
	g.Expect(rejected.Problem).To(Equal("kube-scheduler has failed: its kubelet has ended it (OutOfcpu): Pod was rejected"))

	replaced := checkWith(map[string]any{"phase": "Failed"})
	g.Expect(replaced.Severity).To(Equal(health.Failing))
}
