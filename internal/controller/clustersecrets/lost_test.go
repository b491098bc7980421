// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// A running cluster gets the user's secrets bundle and its derived Secrets even if all machines have bootstrap data. A new cluster gets
// them with its first machine.
func TestUserBundleIsCopiedForARunningCluster(t *testing.T) {
	config := &bootstrapv1.TalosClusterConfig{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "config"}}
	config.Spec.ClusterName, config.Spec.SecretsRef = "c", &corev1.LocalObjectReference{Name: "mine"}

	d := newKeeperFixture(t, nil, config)
	mine := bundleOf(d, "mine")
	d.Expect(d.client.Create(t.Context(), mine)).To(Succeed())

	d.writes = 0
	d.Expect(d.keep()).Error().NotTo(HaveOccurred())
	d.Expect(d.writes).To(BeZero())

	running := clusterC()
	initialize(running)

	_, err := d.keeper.Keep(t.Context(), running)
	d.Expect(err).NotTo(HaveOccurred())
	d.Expect(d.secret("c-talos").Data).To(Equal(mine.Data))
	d.Expect(d.secret("c-ca").Data).To(Equal(madeOf(d, mine)["c-ca"].Data))
	d.Expect(<-d.events.Events).To(ContainSubstring("copied from Secret mine"))
}
