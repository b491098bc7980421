// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"encoding/base64"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func newSimulatedCluster(g Gomega) *talossim.Cluster {
	simulated, err := talossim.NewCluster("c", "https://127.0.0.1:6443", "v1.13", "v1.35.0")
	g.Expect(err).NotTo(HaveOccurred())

	return simulated
}

// newManagementCluster holds Cluster team/c, its secrets bundle and more objects.
func newManagementCluster(g Gomega, bundle *secrets.Bundle, objects ...client.Object) (client.WithWatch, *clusterv1.Cluster) {
	cluster := &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "c", UID: "uid"}}

	contract, err := version.ParseContract("v1.13")
	g.Expect(err).NotTo(HaveOccurred())

	secret, err := secrets.BundleSecret(cluster, bundle, contract)
	g.Expect(err).NotTo(HaveOccurred())

	return fake.NewClientBuilder().WithScheme(input.NewScheme()).WithObjects(cluster, secret).WithObjects(objects...).Build(), cluster
}

func newControlPlaneMachine(name string) *clusterv1.Machine {
	return &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{
		Namespace: "team", Name: name, Labels: map[string]string{clusterv1.ClusterNameLabel: "c", clusterv1.MachineControlPlaneLabel: ""},
	}}
}

// During a CA rotation, a node has a certificate from the old CA, and accepts clients of the new one. The CLI must
// trust that node only while the Secret in acceptedCAsSecretRef contains the old CA.
func TestConnectNodesTrustsAcceptedCAs(t *testing.T) {
	g := NewWithT(t)
	old, current := newSimulatedCluster(g), newSimulatedCluster(g)

	config, err := old.Config(machine.TypeControlPlane,
		"machine: {acceptedCAs: [{crt: "+base64.StdEncoding.EncodeToString(current.Bundle().Certs.OS.Crt)+"}]}")
	g.Expect(err).NotTo(HaveOccurred())

	node, err := talossim.ForTest(t, talossim.Options{}).Start(t.Context(), talossim.NodeOptions{Name: "cp"}, config)
	g.Expect(err).NotTo(HaveOccurred())

	object := newControlPlaneMachine("cp")
	object.Status.Addresses = clusterv1.MachineAddresses{{Type: clusterv1.MachineInternalIP, Address: node.Address()}}

	settings := &bootstrapv1.TalosClusterConfig{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "c"}}
	settings.Spec.ClusterName = "c"
	settings.Spec.AcceptedCAsSecretRef = &corev1.LocalObjectReference{Name: "accepted"}

	c, cluster := newManagementCluster(g, current.Bundle(), object, settings)

	pool := talos.NewPool(talos.Options{Timeout: time.Minute})
	t.Cleanup(pool.Close)

	probe := func() error {
		nodes, err := analysis.ConnectNodes(t.Context(), c, pool, cluster)
		g.Expect(err).NotTo(HaveOccurred())

		_, err = nodes.Probe(t.Context(), "cp")

		return err
	}

	g.Expect(probe()).To(MatchError(talos.ErrForeign))

	accepted := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "accepted"}, Data: map[string][]byte{bootstrapv1.TalosCAKey: old.Bundle().Certs.OS.Crt}}
	g.Expect(c.Create(t.Context(), accepted)).To(Succeed())
	g.Expect(probe()).To(Succeed())

	accepted.Data = nil
	g.Expect(c.Update(t.Context(), accepted)).To(Succeed())
	g.Expect(probe()).To(MatchError(talos.ErrForeign), "a removed CA is no longer trusted")
}
