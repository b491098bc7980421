// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

// The API server's metrics show that a client still uses an API that Kubernetes 1.38 removes. Only the upgrade that
// crosses into 1.38 is impossible. If the metrics are unreadable, diff adds a note instead.
func TestDiffAgainstAClusterRejectsTheRemovalOfARequestedAPI(t *testing.T) {
	g := NewWithT(t)

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintln(w, `apiserver_requested_deprecated_apis{group="a.k8s.io",removed_release="1.38",resource="gadgets",version="v1beta1"} 1`)
	}))
	t.Cleanup(server.Close)

	management := fake.NewClientBuilder().WithObjects(&corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: "c-kubeconfig"},
		Data: map[string][]byte{
			"value": fmt.Appendf(nil, "{current-context: c, contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: {server: %q}}]}", server.URL),
		},
	}).Build()

	upgrade := func(from, to string) MachineDiff {
		diff := MachineDiff{Effect: EffectUnchanged}
		removal := controlplane.APIRemovalOf(&controlplanev1.TalosControlPlaneSpec{}, from, to)
		diff.checkRequestedAPIs(t.Context(), management, &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "c"}}, removal)

		return diff
	}

	g.Expect(upgrade("v1.37.1", "v1.38.0")).To(And(HaveField("Effect", EffectImpossible), HaveField("Notes", ConsistOf(ContainSubstring("a.k8s.io/v1beta1/gadgets")))))
	g.Expect(upgrade("v1.36.3", "v1.37.1")).To(Equal(MachineDiff{Effect: EffectUnchanged}))
	g.Expect(upgrade("v1.38.0", "v1.38.1")).To(Equal(MachineDiff{Effect: EffectUnchanged}))

	server.Close()
	g.Expect(upgrade("v1.37.1", "v1.38.0")).To(And(HaveField("Effect", EffectUnchanged), HaveField("Notes", ConsistOf(HavePrefix("cannot check")))))
}
