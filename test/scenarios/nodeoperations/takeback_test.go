// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func (c *cluster) lastGoodConfig(machine string) string {
	return string(scenario.Get(c, machine+"-last-good-config", &corev1.Secret{}).Data["value"])
}

func TestDriftIsRepairedAndAHarmfulChangeIsRevertedOnAllNodes(t *testing.T) {
	c := parallel(t, shape{workers: 2, talos: talos114})

	c.applySysctlAndRepairDrift()

	good := map[string]string{}
	for _, name := range c.all() {
		good[name] = string(c.Node(name).Config())
	}

	c.Step("a node fails after the change has reached all nodes", func() {
		c.Create(builder.Patch(scenario.Cluster, "later", builder.Sysctl("fs.aio-max-nr", "65537")))
		c.configured(ContainSubstring("65537"), c.all()...)
		c.Node("w2").SetFaults(talossim.Faults{NodeNotReady: true})
		c.reports(controlplanev1.OperationFailedReason, "The previous config is back, but Machine w2 is unhealthy")

		for _, name := range c.all() {
			c.eventually(func(g Gomega) { g.Expect(string(c.Node(name).Config()) == good[name]).To(BeTrue(), name) })
			c.Expect(c.lastGoodConfig(name) == good[name]).To(BeTrue(), name)
		}
	})
	c.Step("the rollout stays stopped after the node has recovered", func() {
		c.Node("w2").SetFaults(talossim.Faults{})
		c.AwaitCondition(&bootstrapv1.TalosConfigPatch{}, "later", bootstrapv1.TalosConfigPatchReadyCondition, metav1.ConditionFalse, "Machine w2 is unhealthy")
		c.applied("later", 0)
		c.applied("sysctl", 3)
		c.changes()
		c.Steady()
		c.Expect(c.changes()).To(BeEmpty())
	})
}
