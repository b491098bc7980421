// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	testclock "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/secret"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// newCASecretAt returns a cluster CA created at the given time.
func newCASecretAt(t *testing.T, cluster *clusterv1.Cluster, then time.Time) *corev1.Secret {
	t.Helper()

	bundle, err := secrets.New(testclock.NewFakePassiveClock(then), version.Newest(), secrets.WithECDSAServiceAccountKey())
	check.NoError(t, err)

	all, err := secrets.AuthoritySecrets(cluster, bundle)
	check.NoError(t, err)

	return all[slices.IndexFunc(all, func(each *corev1.Secret) bool { return each.Name == secret.Name(cluster.Name, secret.ClusterCA) })]
}

// Cluster API's client certificates are valid from the CA's start time, so an old CA must not make a new kubeconfig
// look due for renewal.
func TestNewKubeconfigWithAnOldCAIsNotDueForRenewal(t *testing.T) {
	t.Parallel()

	const year = 365 * 24 * time.Hour

	cluster := &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "prod"}}

	for name, age := range map[string]time.Duration{"its clock is ahead": -time.Hour, "half a year": year / 2, "more than a year": year * 3 / 2, "five years": 5 * year} {
		t.Run(name, func(t *testing.T) {
			ca := newCASecretAt(t, cluster, time.Now().Add(-age))

			content, err := newKubeconfig(cluster, ca, secrets.Rotation{})
			check.NoError(t, err)

			for after, want := range map[time.Duration]string{
				0: "", year/2 - 24*time.Hour: "", year/2 + 24*time.Hour: "its client certificate is past half its lifetime",
			} {
				check.EqualIn(t, "after "+after.String(), want, clustersecrets.KubeconfigRenewalReason(content, cluster, ca, secrets.Rotation{}, time.Now().Add(after)))
			}
		})
	}
}

// contract: the kubeconfig is renewed halfway through its certificate's lifetime. That lifetime is a year. It is also
// renewed if it is unusable or no longer matches the cluster. Each case gives the kubeconfig, its age, and the reason
// to renew it, if any.
func TestKubeconfigIsStaleAtHalfLife(t *testing.T) {
	cluster := &clusterv1.Cluster{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "prod"},
		Spec:       clusterv1.ClusterSpec{ControlPlaneEndpoint: clusterv1.APIEndpoint{Host: "fd00::1", Port: 6443}},
	}
	ca, other := newCASecretAt(t, cluster, time.Now()), newCASecretAt(t, cluster, time.Now())

	content, err := newKubeconfig(cluster, ca, secrets.Rotation{})
	check.NoError(t, err)

	foreign, err := newKubeconfig(cluster, other, secrets.Rotation{})
	check.NoError(t, err)

	edited := func(change func(*api.Config)) []byte {
		config, err := clientcmd.Load(content)
		check.NoError(t, err)

		change(config)

		out, err := clientcmd.Write(*config)
		check.NoError(t, err)

		return out
	}

	foreignConfig, err := clientcmd.Load(foreign)
	check.NoError(t, err)

	const year = 365 * 24 * time.Hour

	tests := map[string]struct {
		content []byte
		after   time.Duration
		want    string
	}{
		"new":                              {content, 0, ""},
		"before half":                      {content, year/2 - 24*time.Hour, ""},
		"after half":                       {content, year/2 + 24*time.Hour, "its client certificate is past half its lifetime"},
		"another CA":                       {foreign, 0, "the certificate authority has changed"},
		"user certificate from another CA": {edited(func(c *api.Config) { c.AuthInfos = foreignConfig.AuthInfos }), 0, "the certificate authority has changed"},
		"trusts another CA": {edited(func(c *api.Config) {
			c.Clusters["prod"].CertificateAuthorityData = foreignConfig.Clusters["prod"].CertificateAuthorityData
		}), 0, "the certificate authority has changed"},
		"another endpoint": {edited(func(c *api.Config) { c.Clusters["prod"].Server = "https://10.0.0.1:6443" }), 0, "the endpoint has changed"},
		"another cluster":  {edited(func(c *api.Config) { c.Clusters = map[string]*api.Cluster{"x": c.Clusters["prod"]} }), 0, "it has no entry for the cluster"},
		"no user":          {edited(func(c *api.Config) { c.AuthInfos = nil }), 0, "it has no user"},
		"a token":          {edited(func(c *api.Config) { c.AuthInfos = map[string]*api.AuthInfo{"a": {Token: "t"}} }), 0, "its client certificate cannot be read"},
		"invalid YAML":     {[]byte("{"), 0, "it cannot be read"},
		"no key":           {nil, 0, "it has no entry for the cluster"},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			check.Equal(t, test.want, clustersecrets.KubeconfigRenewalReason(test.content, cluster, ca, secrets.Rotation{}, time.Now().Add(test.after)))
		})
	}
}

// secretMetadataCache simulates the metadata cache, which has every Secret regardless of labels.
type secretMetadataCache struct {
	cache.Cache
	reader client.Reader
}

func (e secretMetadataCache) Get(ctx context.Context, key client.ObjectKey, object client.Object, _ ...client.GetOption) error {
	found := &corev1.Secret{}
	if err := e.reader.Get(ctx, key, found); err != nil {
		return err
	}

	kept, err := launch.NewSlimmer().Metadata()(&metav1.PartialObjectMetadata{ObjectMeta: found.ObjectMeta})
	if err != nil {
		return err
	}

	metadata, ok := object.(*metav1.PartialObjectMetadata)
	if !ok {
		return fmt.Errorf("unexpected read of %T", object)
	}

	*metadata = *kept.(*metav1.PartialObjectMetadata)

	return nil
}

// The kubeconfig is created if missing, and adopted if Cluster API generated it.
//
// contract: <cluster>-kubeconfig has Cluster API's type and label, the key "value", and the control plane as its
// controller; a user's own is not modified.
func TestKubeconfigIsCreatedOrAdoptedUnlessUserOwned(t *testing.T) {
	w := newKubeconfigEnv(t)
	cluster := w.cluster
	ca := w.ca
	labelled := map[string]string{clusterv1.ClusterNameLabel: "prod"}
	before := metav1.OwnerReference{APIVersion: controlplanev1.GroupVersion.String(), Kind: talosControlPlaneKind, Name: "cp", UID: "before", Controller: new(true)}

	content, err := newKubeconfig(cluster, ca, secrets.Rotation{})
	check.NoError(t, err)

	tests := map[string]struct {
		existing *corev1.Secret
		cached   bool // whether the client's cache has the existing Secret; it holds only labeled ones
		managed  bool // whether the control plane must end up owning a valid kubeconfig
	}{
		"none":                  {managed: true},
		"user-owned, unlabeled": {existing: &corev1.Secret{Type: corev1.SecretTypeOpaque, Data: map[string][]byte{"value": []byte("mine")}}},
		"user-owned, labeled":   {existing: &corev1.Secret{Type: corev1.SecretTypeOpaque, ObjectMeta: metav1.ObjectMeta{Labels: labelled}, Data: map[string][]byte{"value": []byte("mine")}}, cached: true},
		"from Cluster API, for an earlier cluster": {existing: &corev1.Secret{Type: clusterv1.ClusterSecretType, ObjectMeta: metav1.ObjectMeta{Labels: labelled, OwnerReferences: []metav1.OwnerReference{before}}, Data: map[string][]byte{"value": content}}, cached: true, managed: true},
		"from Cluster API, empty":                  {existing: &corev1.Secret{Type: clusterv1.ClusterSecretType, ObjectMeta: metav1.ObjectMeta{Labels: labelled}}, cached: true, managed: true},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			key := client.ObjectKey{Namespace: "ns", Name: "prod-kubeconfig"}
			cached := newFake().WithObjects(ca.DeepCopy())
			all := newFake()

			if test.existing != nil {
				existing := test.existing.DeepCopy()
				existing.Namespace = key.Namespace
				existing.Name = key.Name
				all = all.WithObjects(existing.DeepCopy())

				if test.cached {
					cached = cached.WithObjects(existing)
				}
			}

			c := cached.Build()
			r := &Reconciler{
				APIReader: newFake().WithObjects(planeWith(nil)).Build(),
				Client:    c, Metadata: secretMetadataCache{reader: all.Build()}, Clock: clock.RealClock{}, deferrer: &deferralCounter{}, Recorder: events.NewFakeRecorder(5),
			}
			seen := &observation{controlPlane: planeWith(nil), cluster: cluster, clusterName: "prod", bundle: &corev1.Secret{}}

			check.NoError(t, r.maintainer().ensureKubeconfig(t.Context(), seen))

			got := &corev1.Secret{}

			err := c.Get(t.Context(), key, got)
			if !test.managed {
				if test.cached != (err == nil) || (test.cached && (string(got.Data["value"]) != "mine" || len(got.OwnerReferences) > 0)) {
					t.Errorf("the user's Secret was modified: %v %s %v", err, got.Data["value"], got.OwnerReferences)
				}

				return
			}

			check.NoError(t, err)

			if owner := metav1.GetControllerOf(got); owner == nil || owner.UID != "plane" || len(got.OwnerReferences) != 1 {
				t.Errorf("owners: %v", got.OwnerReferences)
			}

			if got.Type != clusterv1.ClusterSecretType || got.Labels[clusterv1.ClusterNameLabel] != "prod" || len(got.Data) != 1 {
				t.Errorf("type %s, labels %v, %d keys", got.Type, got.Labels, len(got.Data))
			}

			check.Equal(t, "", clustersecrets.KubeconfigRenewalReason(got.Data["value"], cluster, ca, secrets.Rotation{}, time.Now()))
		})
	}
}
