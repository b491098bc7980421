// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/framework/clusterctl"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// inspectsAHost checks Ichor's own infrastructure provider and its cluster template.
func inspectsAHost(t *testing.T, w *clusterctl.World) {
	g := NewWithT(t)
	ctx := t.Context()
	node, err := talossim.ForTest(t, talossim.Options{}).Start(ctx, talossim.NodeOptions{Name: "h", Blank: true}, nil)
	g.Expect(err).NotTo(HaveOccurred())

	host := decode(t, fmt.Sprintf(`{apiVersion: infrastructure.ichor.maesh.dev/v1alpha1, kind: TalosHost,
	  metadata: {name: h, namespace: default}, spec: {address: %s}}`, node.Address()))

	g.Expect(w.Client().Create(ctx, host)).To(Succeed())
	g.Eventually(func() (any, error) {
		err := w.Client().Get(ctx, client.ObjectKeyFromObject(host), host)

		return host.Object["status"], err
	}, waitTimeout, time.Second/4).Should(And(HaveKeyWithValue("phase", "Available"), HaveKey("talosVersion")))

	t.Setenv("CONTROL_PLANE_ENDPOINT_HOST", "192.0.2.10")
	t.Setenv("CONTROL_PLANE_ENDPOINT_LINK", "eth0")
	t.Setenv("INSTALL_DISK", "/dev/vda")

	g.Expect(w.Generate(ctx, "cluster", "c", "--infrastructure", "ichor", "--flavor", "hosts", "--kubernetes-version", "v1.35.4")).
		To(ContainSubstring("kind: TalosHostMachineTemplate"))
}
