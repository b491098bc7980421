// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"context"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// givenData returns TalosConfig w-1 and the bootstrap data Secret that it owns, as for a machine whose config has been rendered.
func givenData() (*bootstrapv1.TalosConfig, *corev1.Secret) {
	config := &bootstrapv1.TalosConfig{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "w-1", UID: "uid-w-1"}}
	data := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{
		Namespace: "ns", Name: "w-1", Labels: map[string]string{clusterv1.ClusterNameLabel: "c"},
		OwnerReferences: []metav1.OwnerReference{{
			APIVersion: bootstrapv1.GroupVersion.String(), Kind: "TalosConfig", Name: "w-1", UID: "uid-w-1", Controller: new(true),
		}},
	}}

	return config, data
}

// The search for machines that use a lost secrets bundle must bypass the cache, which may not yet have a just-rendered machine.
func TestMachinesUsingALostBundleAreFoundWithLiveReads(t *testing.T) {
	config, data := givenData()

	tests := map[string]struct {
		live []client.Object
		want string
	}{
		"data that no cache has seen":        {live: []client.Object{config, data}, want: "TalosConfig w-1 of Cluster c already has bootstrap data"},
		"data of a TalosConfig that is gone": {live: []client.Object{data}},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			d := newKeeperFixture(t, nil, test.live...)
			behind := newKeeperFixture(t, nil, config.DeepCopy())
			d.keeper.client = cachedClient{d.client, behind.client}

			_, err := d.keeper.Create(t.Context(), clusterC(), nil, version.Newest())
			if test.want == "" {
				d.Expect(err).NotTo(HaveOccurred())
				d.Expect(d.secret("c-talos")).NotTo(BeNil())

				return
			}

			d.fault(err, bootstrapv1.SecretsBundleMissingReason, "secret c-talos does not exist", test.want)
			d.Expect(d.writes).To(BeZero())
		})
	}
}

// Another manager may create the bundle and render the first machine while this one searches for users of a lost bundle.
func TestConcurrentlyCreatedBundleIsNotReportedAsLost(t *testing.T) {
	d := newKeeperFixture(t, nil)
	config, data := givenData()

	var theirs *corev1.Secret

	d.keeper.live = interceptor.NewClient(d.client, interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			if theirs == nil {
				theirs = d.bundle()
				d.Expect(d.client.Create(ctx, config)).To(Succeed())

				data.OwnerReferences[0].UID = config.UID
				d.Expect(d.client.Create(ctx, data)).To(Succeed())

				d.writes = 0
			}

			return c.List(ctx, list, options...)
		},
	})

	secret, err := d.keeper.Create(t.Context(), clusterC(), nil, version.Newest())
	d.Expect(err).NotTo(HaveOccurred())
	d.Expect(theirs).NotTo(BeNil())
	d.Expect(secret.Data).To(Equal(theirs.Data))
	d.Expect(d.writes).To(BeZero())
}

// cachedClient reads from a cache and writes to the API.
type cachedClient struct {
	client.Client

	cache client.Reader
}

func (c cachedClient) Get(ctx context.Context, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
	return c.cache.Get(ctx, key, object, options...)
}

func (c cachedClient) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	return c.cache.List(ctx, list, options...)
}

// A machine config is written only if the secrets bundle it was rendered from is still current, even if the cache is
// stale. The check reads from the API server only if the metadata cache disagrees with the cached bundle.
func TestConfigIsWrittenOnlyWithTheCurrentBundle(t *testing.T) {
	relabel := func(secret *corev1.Secret) { secret.Labels["other"] = "x" }
	replace := func(secret *corev1.Secret) { secret.UID = "uid-of-another" }
	restore := func(secret *corev1.Secret) { secret.Data[secrets.BundleKey] = []byte("restored") }

	type changes []func(*corev1.Secret)

	tests := map[string]struct {
		// metadata and live are the changes made to the bundle's Secret in the metadata cache and on the API server. nil
		// means that the Secret is deleted there.
		metadata, live changes
		want           string
		reads          int
	}{
		"nothing has changed":                     {metadata: changes{}, live: changes{}},
		"bundle deleted":                          {want: "secret c-talos: was deleted or replaced", reads: 1},
		"bundle deleted, stale cache":             {metadata: changes{relabel}, want: "was deleted or replaced", reads: 1},
		"bundle created, stale cache":             {live: changes{}, reads: 1},
		"bundle replaced":                         {metadata: changes{replace}, live: changes{replace}, want: "was deleted or replaced", reads: 1},
		"stale cache has an older bundle":         {metadata: changes{replace}, live: changes{}, reads: 1},
		"label changed":                           {metadata: changes{relabel}, live: changes{relabel}, reads: 1},
		"another bundle restored into the Secret": {metadata: changes{restore}, live: changes{restore}, want: "was deleted or replaced", reads: 1},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			d := newKeeperFixture(t, nil)
			opened := d.bundle()

			// become returns a fake client that holds the bundle's Secret with the changes applied, or no Secret if changes is nil.
			become := func(changes changes) client.WithWatch {
				if changes == nil {
					return newKeeperFixture(t, nil).client
				}

				secret := opened.DeepCopy()
				for _, change := range changes {
					secret.ResourceVersion = "7"
					change(secret)
				}

				return newKeeperFixture(t, nil, secret).client
			}

			reads := 0
			d.keeper.versions = inputs.NewReader(nil, nil, become(test.metadata))
			d.keeper.live = interceptor.NewClient(become(test.live), interceptor.Funcs{
				Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
					reads++

					return c.Get(ctx, key, object, options...)
				},
			})

			check.ErrorContains(t, d.keeper.VerifyUnchanged(t.Context(), opened), test.want)
			d.Expect(reads).To(Equal(test.reads))
		})
	}
}
