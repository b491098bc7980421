// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/gen/xslices"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// cniPatch has a manifest with a DaemonSet that installs or removes the CNI config.
const cniPatch = `
layer: Role
role: ControlPlane
documents:
- kind: KubeInlineManifestConfig
  kubeInlineManifestConfig:
    name: %[1]s
    manifest: |
      apiVersion: apps/v1
      kind: DaemonSet
      metadata: {name: %[1]s, namespace: kube-system}
      spec:
        selector: {matchLabels: {app: %[1]s}}
        template:
          metadata: {labels: {app: %[1]s}}
          spec: {containers: [{name: %[2]s, image: busybox}]}
`

func (c *cluster) cniPatch(name, action string) *bootstrapv1.TalosConfigPatch {
	patch := &bootstrapv1.TalosConfigPatch{}
	patch.Name = name
	patch.Spec.ClusterName = scenario.Cluster
	c.Expect(yaml.UnmarshalStrict(fmt.Appendf(nil, cniPatch, name, action), &patch.Spec)).To(Succeed())

	return patch
}

// runCNI makes the Nodes of some Machines not ready for as long as a DaemonSet removes the CNI config.
func (c *cluster) runCNI(machines []string) {
	nodes := xslices.Map(machines, c.Node)
	removes := func(set appsv1.DaemonSet) bool { return set.Spec.Template.Spec.Containers[0].Name == "remove" }

	var running sync.WaitGroup

	c.t.Cleanup(running.Wait)
	running.Go(func() {
		wait.UntilWithContext(c.t.Context(), func(ctx context.Context) {
			if sets := (&appsv1.DaemonSetList{}); c.kubernetes.List(ctx, sets) == nil {
				for _, node := range nodes {
					node.SetFaults(talossim.Faults{NodeNotReady: slices.ContainsFunc(sets.Items, removes)})
				}
			}
		}, 200*time.Millisecond)
	})
}

func (c *cluster) recoversFromManifest() {
	c.t.Helper()
	c.reports(controlplanev1.OperationFailedReason, "Ichor reverted the change, and the node passes its checks again")
	c.eventually(func(g Gomega) {
		nodes := &corev1.NodeList{}
		g.Expect(c.kubernetes.List(c.Ctx, nodes)).To(Succeed())
		g.Expect(nodes.Items).To(HaveEach(Satisfy(func(node corev1.Node) bool { return health.NodeReady(&node) })))
	})

	for _, name := range c.controlPlanes {
		c.eventually(func(g Gomega) {
			g.Expect(strings.Contains(string(c.Node(name).ActiveConfig()), "name: remove")).To(BeFalse(), name)
		})
	}
}

// In this test, all Nodes are not ready while a DaemonSet with the action "remove" exists, as if it had deleted the CNI
// config. Whether that comes from an edited manifest or a new one, Ichor must take the change back, so that all Nodes
// are ready again (recoversFromManifest).
func TestManifestThatMakesNodesNotReadyIsTakenBack(t *testing.T) {
	tier.OnlyLong(t) // CI has TestHarmfulManifestIsRestored and TestTakeBackFromThreeNodesRemovesTheNewWorkloadAndRestoresTheOverwrittenObject.

	c := parallel(t, shape{controlPlanes: 3, workers: 1, talos: talos114})
	c.runCNI(c.all())

	edit := func(action string) {
		patch := &bootstrapv1.TalosConfigPatch{}
		c.Patch(patch, "cni", func() { patch.Spec = c.cniPatch("cni", action).Spec })
	}

	c.Step("install the CNI", func() {
		c.Create(builder.These{c.cniPatch("cni", "install")})
		c.configured(ContainSubstring("name: install"), c.controlPlanes...)
	})
	c.Step("an edit is restored", func() {
		edit("remove")
		c.recoversFromManifest()
		edit("install")
		c.upToDate()
	})
	c.Step("a new DaemonSet is deleted", func() {
		c.Create(builder.These{c.cniPatch("cleanup", "remove")})
		c.recoversFromManifest()
		c.Expect(c.kubernetes.Get(c.Ctx, client.ObjectKey{Namespace: "kube-system", Name: "cni"}, &appsv1.DaemonSet{})).To(Succeed())
	})
}
