// SPDX-License-Identifier: Apache-2.0

package talosclusterconfig

import (
	"context"
	"testing"

	. "github.com/onsi/gomega"
	gomegatypes "github.com/onsi/gomega/types"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/internal/controller/lru"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Two Clusters must not share a secrets bundle. Cluster c is to use the user's Secret "mine", and "b-talos" is the
// bundle of Cluster b. Changes to that Secret trigger no reconcile, so every evaluation must request a requeue (again)
// until the user's bundle is copied.
func TestCheckThatNoOtherClusterUsesTheBundleIsRequeued(t *testing.T) {
	g := NewWithT(t)
	made, err := secrets.New(clock.RealClock{}, version.Newest(), secrets.WithECDSAServiceAccountKey())
	g.Expect(err).NotTo(HaveOccurred())
	data, err := secrets.Encode(made)
	g.Expect(err).NotTo(HaveOccurred())

	bundle := func(name string) *corev1.Secret {
		return &corev1.Secret{ObjectMeta: named(name), Data: map[string][]byte{secrets.BundleKey: data}}
	}

	cluster := &clusterv1.Cluster{ObjectMeta: named("c")}
	other := &clusterv1.Cluster{ObjectMeta: named("b")}
	config := &bootstrapv1.TalosClusterConfig{ObjectMeta: named("config")}
	config.Spec.ClusterName = "c"
	config.Spec.Talos.Version = "v1.14.1"
	config.Spec.SecretsRef = &corev1.LocalObjectReference{Name: "mine"}

	api := fake.NewClientBuilder().WithScheme(launch.NewScheme(bootstrapv1.AddToScheme)).WithObjects(cluster, other, bundle("mine")).Build()
	r := &Reconciler{Client: api, Secrets: clustersecrets.New(api, api, api, events.NewFakeRecorder(10), clock.RealClock{}), secrets: lru.New[clusterKey, cachedClusterResult](10)}
	type verdict struct {
		reason string
		again  bool
	}

	found := func() (verdicts []verdict) {
		all, err := r.evaluateCluster(t.Context(), config, cluster, clusterState{cluster: cluster.UID}, func(ctx context.Context, name string, _ inputs.Version) (*corev1.Secret, error) {
			secret := &corev1.Secret{}
			if err := api.Get(ctx, client.ObjectKey{Namespace: "ns", Name: name}, secret); err != nil {
				return nil, client.IgnoreNotFound(err)
			}

			return secret, nil
		})
		g.Expect(err).NotTo(HaveOccurred())

		for _, each := range all {
			verdicts = append(verdicts, verdict{reason: each.reason, again: each.again})
		}

		return verdicts
	}
	beRequeuedWith := func(reason string) gomegatypes.GomegaMatcher { return Equal([]verdict{{reason: reason, again: true}}) }

	g.Expect(found()).To(beRequeuedWith(bootstrapv1.SecretsBundleNotCreatedReason))
	g.Expect(api.Create(t.Context(), bundle("b-talos"))).To(Succeed())
	g.Expect(found()).To(beRequeuedWith(bootstrapv1.SecretsBundleMismatchReason), "the other Cluster has it now")
	g.Expect(api.Delete(t.Context(), other)).To(Succeed())
	g.Expect(found()).To(beRequeuedWith(bootstrapv1.SecretsBundleNotCreatedReason), "the other Cluster is gone")
}
