// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/test/framework/builder"
)

// capdCluster returns a Cluster on CAPD's in-memory machines, which become Nodes as soon as they have bootstrap data, without reading it.
// No control-plane provider for them works with Ichor, so the control-plane Machine is created directly.
func capdCluster(w *world) []builder.Builder {
	// Create RSA CAs for Ichor to import into the secrets bundle, because CAPD signs certificates with the cluster's CA keys and supports
	// only RSA.
	w.Expect(w.Client().Create(w.t.Context(), authority(w, "c-ca"))).To(Succeed())
	w.Expect(w.Client().Create(w.t.Context(), authority(w, "c-etcd"))).To(Succeed())

	return []builder.Builder{
		builder.Cluster("c").On(builder.CAPD{}),
		builder.ControlPlaneMachine("c", "cp-0").On(builder.CAPD{}),
		builder.Workers("c", "workers", 0).On(builder.CAPD{}),
	}
}

// authority returns a Secret with a new RSA CA.
func authority(w *world, name string) *corev1.Secret {
	w.t.Helper()

	certificate, encoded, err := builder.RSAAuthority(name)
	w.Expect(err).NotTo(HaveOccurred())

	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: name, Labels: map[string]string{clusterv1.ClusterNameLabel: "c"}},
		Type:       clusterv1.ClusterSecretType,
		Data:       map[string][]byte{corev1.TLSCertKey: certificate, corev1.TLSPrivateKeyKey: encoded},
	}
}
