// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/siderolabs/gen/xslices"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/attention"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
)

func rolloutEvents(c *bubble.Cluster) []string {
	c.RunFor(bubble.Tick)

	return xslices.Filter(c.Events(), func(event string) bool { return strings.HasPrefix(strings.Fields(event)[1], "Rollout") })
}

func disruptedNodes(c *bubble.Cluster) int {
	collector := &attention.Collector{Reader: c.API, Kinds: map[string]client.ObjectList{"TalosNode": &controlplanev1.TalosNodeList{}}}

	return testutil.CollectAndCount(collector, "ichor_node_disrupted")
}

func TestRolloutThatIsBlockedOnceHasThreeEventsDespiteRestarts(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		c.Lock("w2")
		c.SetTalos("w", bubble.TalosNext)
		c.RunTo("w1", nodeops.StepVerify)
		c.Expect(disruptedNodes(c)).To(Equal(1))
		c.RestartManagerAfter(bubble.Tick)

		c.Reports(controlplanev1.MachineLockedReason)
		c.RestartManagerAfter(bubble.Tick)
		c.StaysPut()
		c.Expect(disruptedNodes(c)).To(BeZero())

		c.Unlock("w2")
		c.Converge()

		c.Expect(rolloutEvents(c)).To(HaveExactElements(
			HavePrefix("Normal RolloutStarted: Rolling out to 2 nodes, first on Machine w1: upgrade Talos"),
			And(HavePrefix("Warning RolloutNeedsUser: "), ContainSubstring("w2")),
			"Normal RolloutEnded: All nodes are up to date",
		))
		c.Expect(c.Metric("ichor_rollout_event_timestamp_seconds")).To(HaveLen(3))
	})
}

func TestKubernetesUpgradeInTwoPassesIsOneRollout(t *testing.T) {
	bubble.Shape{}.Run(t, func(c *bubble.Cluster) {
		c.EditControlPlane(func(tcp *controlplanev1.TalosControlPlane) {
			tcp.Spec.Version = bubble.KubernetesNext
			tcp.Spec.Rollout.Strategy.Type = controlplanev1.InPlaceRollout
		})
		c.RunUntil("the kubelet is upgraded", func() bool { return bubble.Stores("kubelet:" + bubble.KubernetesNext)(c.Node("cp1")) })
		c.Converge()

		c.Expect(rolloutEvents(c)).To(HaveExactElements(HavePrefix("Normal RolloutStarted"), HavePrefix("Normal RolloutEnded")))
	})
}

func TestChangeThatIsTakenBackNeedsTheUserOnce(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		c.BreaksAtBoot("w2", bubble.EnvironmentMark)
		c.TakesBack(func() { c.Patch("environment", "w", bubble.Environment) }, "")
		c.DeletePatch("environment")
		c.Converge()

		c.Expect(rolloutEvents(c)).To(HaveExactElements(
			HavePrefix("Normal RolloutStarted"), HavePrefix("Warning RolloutNeedsUser"), HavePrefix("Normal RolloutEnded")))
	})
}
