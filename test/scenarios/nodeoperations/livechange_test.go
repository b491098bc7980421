// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"fmt"
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

// patchRole creates a patch for a role and overrides Ichor's validation of component configs, to simulate an error that
// the validation misses.
func (c *cluster) patchRole(role bootstrapv1.MachineRole, name, document string) {
	c.Create(c.patch(name, document).Role(role).With(func(patch *bootstrapv1.TalosConfigPatch) {
		metav1.SetMetaDataAnnotation(&patch.ObjectMeta, bootstrapv1.AllowAnnotation, "component-config")
	}))
}

func (c *cluster) patchControlPlane(name, document string) {
	c.patchRole(bootstrapv1.MachineRoleControlPlane, name, document)
}

// Both nodes boot with a kubelet setting that keeps them from joining. The plan must quote the kubelet's error, and
// correcting each patch must repair the node, the worker without a reboot.
func TestLiveChangeRepairsANodeThatNeverJoined(t *testing.T) {
	t.Parallel()

	const quoted = `service kubelet is failing: failed to run Kubelet: unknown policy: "fastest"`

	for talos, format := range map[string]string{
		talos113: "{kind: Config, config: {machine: {kubelet: {extraConfig: {cpuManagerPolicy: %s}}}}}",
		talos114: "{kind: KubeletConfig, kubeletConfig: {config: {cpuManagerPolicy: %s}}}",
	} {
		t.Run(talos, func(t *testing.T) {
			if talos != talos114 {
				tier.OnlyLong(t)
			}

			t.Parallel()

			c := &cluster{Scenario: suite.New(t), t: t}
			correct := func(name string) {
				patch := &bootstrapv1.TalosConfigPatch{}
				corrected := c.patch(name, fmt.Sprintf(format, "none")).Objects()[0].(*bootstrapv1.TalosConfigPatch)
				c.Patch(patch, name, func() { patch.Spec.Documents = corrected.Spec.Documents })
			}

			c.patchControlPlane("control-plane", fmt.Sprintf(format, "fastest"))
			c.patchRole(bootstrapv1.MachineRoleWorker, "workers", fmt.Sprintf(format, "fastest"))

			s := create(c.Scenario, shape{workers: 1, talos: talos})

			c.Plans(controlplanev1.PlanWaitingForAPIServerReason, quoted)
			correct("control-plane")
			c.Settled(1)

			c.eventually(func(g Gomega) {
				g.Expect(c.plan().Nodes).To(ContainElement(HaveField("Message", ContainSubstring(quoted))))
			})
			correct("workers")
			c.AwaitCondition(&clusterv1.Machine{}, "w1", clusterv1.MachineNodeReadyCondition, metav1.ConditionTrue)

			await(t, c.Scenario, s).Expect(c.Node("w1").Boots()).To(Equal(1))
		})
	}
}
