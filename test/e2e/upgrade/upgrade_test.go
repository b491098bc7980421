// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package upgrade_test upgrades Ichor itself with clusterctl while a cluster is running.
package upgrade_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/cosi-project/runtime/pkg/safe"
	. "github.com/onsi/gomega"
	configres "github.com/siderolabs/talos/pkg/machinery/resources/config"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/clusterctl"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/tools"
)

var from = flag.String("from", "0cd6985", "Git revision of Ichor to upgrade from")

var clusterKey = client.ObjectKey{Namespace: metav1.NamespaceDefault, Name: "c"}

func TestUpgradeLeavesNodesAlone(t *testing.T) {
	ctrl.SetLogger(harness.NewLogger(io.Discard))

	g, ctx := NewWithT(t), t.Context()
	g.SetDefaultEventuallyTimeout(4 * time.Minute)
	g.SetDefaultEventuallyPollingInterval(time.Second)

	w, err := clusterctl.Start(ctx, clusterctl.Options{EarlierCheckout: checkout(t), FastRetry: true})
	g.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() {
		if t.Failed() {
			g.Expect(w.ShowLogs(t.Output())).To(Succeed())
		}

		g.Expect(w.Stop()).To(Succeed())
	})
	g.Expect(w.InitVersion(ctx, clusterctl.EarlierVersion, "sim")).To(Succeed())

	c, err := client.New(w.ManagementCluster.Config(), client.Options{Scheme: stage.NewScheme()})
	g.Expect(err).NotTo(HaveOccurred())

	c = client.NewNamespacedClient(c, clusterKey.Namespace)
	for _, object := range builder.Objects(builder.Cluster("c").InMemory().ControlPlane(builder.ControlPlane("c", "cp", 3)), builder.Workers("c", "workers", 2)) {
		g.Eventually(func() error { return c.Create(ctx, object) }).Should(Succeed())
	}

	observe := func(g Gomega) map[types.UID]string { return nodeStates(ctx, g, c) }
	g.Eventually(observe).Should(HaveLen(5))
	before := observe(g)

	// The old release accepts these changes without acting on them. The new one must not act either until it is activated.
	config := &bootstrapv1.TalosClusterConfig{ObjectMeta: metav1.ObjectMeta{Name: "c"}}
	g.Expect(c.Patch(ctx, config, client.RawPatch(types.MergePatchType, []byte(`{"spec":{"talos":{"version":"v1.14.2"}}}`)))).To(Succeed())
	g.Expect(c.Create(ctx, builder.Patch("c", "pending", builder.Sysctl("vm.max_map_count", "262144")).Objects()[0])).To(Succeed())

	target := "ichor:" + clusterctl.Version
	g.Expect(w.Run(ctx, "upgrade", "apply", "--bootstrap", target, "--control-plane", target, "--wait-providers")).Error().NotTo(HaveOccurred())

	g.Eventually(func() (string, error) {
		tcp := &controlplanev1.TalosControlPlane{}
		err := c.Get(ctx, client.ObjectKey{Name: "cp"}, tcp)

		return conditions.GetMessage(tcp, controlplanev1.NodeOperationsCondition), err
	}).Should(ContainSubstring(controlplanev1.NodeOperationsAnnotation), "the new manager reports how to activate the pending upgrade")
	g.Consistently(observe, 30*time.Second, 2*time.Second).Should(Equal(before))
}

// nodeStates returns each Machine's boot ID and the revisions of its active config and its bootstrap data.
func nodeStates(ctx context.Context, g Gomega, c client.Client) map[types.UID]string {
	list := &clusterv1.MachineList{}
	g.Expect(c.List(ctx, list)).To(Succeed())

	states := map[types.UID]string{}

	for _, m := range list.Items {
		g.Expect(m.Status.GetTypedPhase()).To(Equal(clusterv1.MachinePhaseRunning), m.Name)

		data := &corev1.Secret{}
		g.Expect(c.Get(ctx, client.ObjectKey{Name: *m.Spec.Bootstrap.DataSecretName}, data)).To(Succeed())

		node, err := stage.Talos(ctx, c, clusterKey, scenario.Address(m))
		g.Expect(err).NotTo(HaveOccurred())

		boot, bootErr := safe.StateGet[*runtimeres.BootID](ctx, node.COSI, runtimeres.NewBootID().Metadata())
		active, configErr := safe.StateGetByID[*configres.MachineConfig](ctx, node.COSI, configres.ActiveID)
		g.Expect(errors.Join(bootErr, configErr, node.Close())).To(Succeed())

		config, err := active.Container().Bytes()
		g.Expect(err).NotTo(HaveOccurred())

		states[m.UID] = fmt.Sprintf("%s: boot %s, config %x, data %s", m.Name, boot.TypedSpec().BootID, sha256.Sum256(config), data.ResourceVersion)
	}

	return states
}

// checkout exports the old revision. The path is stable so that the build cache applies.
func checkout(t *testing.T) string {
	t.Helper()

	g := NewWithT(t)
	root, err := tools.RepositoryRoot()
	g.Expect(err).NotTo(HaveOccurred())

	dir := filepath.Join(root, "_artifacts", "upgrade-from")
	g.Expect(errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755))).To(Succeed())
	t.Cleanup(func() { g.Expect(os.RemoveAll(dir)).To(Succeed()) })

	archive, err := exec.CommandContext(t.Context(), "git", "-C", root, "archive", *from).Output()
	g.Expect(err).NotTo(HaveOccurred(), "revision %s is not in this clone: fetch the history or set -from", *from)

	extract := exec.CommandContext(t.Context(), "tar", "-x", "-C", dir)
	extract.Stdin = bytes.NewReader(archive)
	g.Expect(extract.Run()).To(Succeed())

	return dir
}
