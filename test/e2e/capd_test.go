// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"context"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/framework/builder"
)

// capdCluster returns a Cluster on CAPD's in-memory machines, which become Nodes as soon as they have bootstrap data,
// without reading it. No Talos node runs, so that the cluster can be large, and the control-plane Machine is created
// directly.
func capdCluster(w *world) []builder.Builder {
	createRSAAuthorities(w.t.Context(), w, w.Client(), w.key("c"))

	return []builder.Builder{
		builder.Cluster("c").On(builder.CAPD{}),
		builder.ControlPlaneMachine("c", "cp-0").On(builder.CAPD{}),
		builder.Workers("c", "workers", 0).On(builder.CAPD{}),
	}
}

// createRSAAuthorities creates CAs for Ichor to import into the secrets bundle, because CAPD signs certificates with
// the cluster's CA keys and supports only RSA.
func createRSAAuthorities(ctx context.Context, g Gomega, api client.Client, cluster client.ObjectKey) {
	for _, name := range []string{cluster.Name + "-ca", cluster.Name + "-etcd"} {
		certificate, key, err := builder.RSAAuthority(name)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(api.Create(ctx, &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: cluster.Namespace, Name: name, Labels: map[string]string{clusterv1.ClusterNameLabel: cluster.Name}},
			Type:       clusterv1.ClusterSecretType,
			Data:       map[string][]byte{corev1.TLSCertKey: certificate, corev1.TLSPrivateKeyKey: key},
		})).To(Succeed())
	}
}
