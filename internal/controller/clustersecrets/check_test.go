// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"context"
	"errors"
	"testing"

	. "github.com/onsi/gomega"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// check validates the cluster's Secrets as a status update does, and verifies that nothing was written.
func (d *keeperFixture) check(config *bootstrapv1.TalosClusterConfig) (made bool, faults []*FaultError) {
	d.t.Helper()

	writes := d.writes
	made, faults, err := d.keeper.Check(d.t.Context(), clusterC(), config, func(ctx context.Context, name string) (*corev1.Secret, error) {
		return d.keeper.read(ctx, client.ObjectKey{Namespace: "ns", Name: name})
	})
	d.Expect(err).NotTo(HaveOccurred())
	d.Expect(d.writes).To(Equal(writes))

	return made, faults
}

// settled returns a fixture whose cluster has all its Secrets.
func settled(t *testing.T, objects ...client.Object) *keeperFixture {
	t.Helper()

	d := newKeeperFixture(t, nil, objects...)
	d.bundle()

	d.Expect(d.keep()).Error().NotTo(HaveOccurred())

	return d
}

func (d *keeperFixture) change(name string, change func(*corev1.Secret)) {
	d.t.Helper()

	secret := d.secret(name)
	change(secret)
	d.Expect(d.client.Update(d.t.Context(), secret)).To(Succeed())
}

// others returns another cluster's CAs, by name.
func others(d *keeperFixture) map[string]*corev1.Secret { return madeOf(d, bundleOf(d, "other")) }

// Each of Cluster API's CA and key Secrets must match the cluster's secrets bundle. settled creates all of them, and
// others returns those of another bundle. d.check writes nothing, and returns whether the bundle exists and the errors
// found; d.fault checks one's reason and text.
func TestErrorsInExistingClusterSecretsAreFound(t *testing.T) {
	for _, name := range secrets.AuthorityNames("c") {
		t.Run(name, func(t *testing.T) {
			d := settled(t)

			exists, faults := d.check(nil)
			d.Expect(exists).To(BeTrue())
			d.Expect(faults).To(BeEmpty())

			other := others(d)[name]
			good := d.secret(name).Data

			for what, data := range map[string]map[string][]byte{
				"from another cluster": other.Data,
				"without any key":      {},
				"malformed":            {"tls.crt": []byte("crt"), "tls.key": []byte("key")},
			} {
				d.change(name, func(secret *corev1.Secret) { secret.Data = data })

				_, faults = d.check(nil)
				d.Expect(faults).To(HaveLen(1), what)
				d.fault(faults[0], bootstrapv1.SecretsBundleMismatchReason, "secret "+name, `key "tls.`, "delete the Secret")
			}

			d.change(name, func(secret *corev1.Secret) { secret.Data = good })
			_, faults = d.check(nil)
			d.Expect(faults).To(BeEmpty())

			// Make a deleted Cluster of the same name the Secret's owner. No machine of the current Cluster uses the Secret, so
			// it is reported as a leftover.
			d.change(name, earlier)
			_, faults = d.check(nil)
			d.Expect(faults).To(HaveLen(1))
			d.fault(faults[0], bootstrapv1.SecretsBundleMismatchReason, "secret "+name, "belongs to an earlier Cluster c")
			d.Expect(faults[0].Leftover).To(BeTrue())

			d.Expect(d.client.Create(t.Context(), machineWithData())).To(Succeed())
			_, faults = d.check(nil)
			d.Expect(faults).To(BeEmpty())
		})
	}

	t.Run("two at once", func(t *testing.T) {
		d := settled(t)
		for _, name := range []string{"c-ca", "c-sa"} {
			d.change(name, func(secret *corev1.Secret) { secret.Data = nil })
		}

		_, faults := d.check(nil)
		d.Expect(faults).To(HaveLen(2))
	})

	t.Run("bundle with an unknown contract", func(t *testing.T) {
		d := settled(t)
		d.change("c-talos", func(secret *corev1.Secret) { secret.Annotations[secrets.ConfigContractAnnotation] = "newest" })

		exists, faults := d.check(nil)
		d.Expect(exists).To(BeTrue())
		d.Expect(faults).To(HaveLen(1))
		d.fault(faults[0], bootstrapv1.SecretsBundleInvalidReason, "secret c-talos", secrets.ConfigContractAnnotation)
	})
}

// Before Cluster c has a secrets bundle, the check must report whatever would prevent its creation: a bad user-supplied
// CA, a bad bundle in secretsRef (copying), or Machines that already use a lost one. bundleOf makes a bundle Secret,
// madeOf derives the other Secrets from it, and others returns those of an unrelated bundle. A case without a reason
// must succeed.
func TestInvalidSuppliedSecretsAreReportedBeforeTheBundleIsCreated(t *testing.T) {
	ref, theirs, own := copying("mine"), copying("b-talos"), copying("c-talos")

	tests := map[string]struct {
		prepare func(d *keeperFixture) []client.Object
		config  *bootstrapv1.TalosClusterConfig
		reason  string
		texts   []string
	}{
		"no Secrets": {},
		"valid CA": {
			prepare: func(d *keeperFixture) []client.Object { return []client.Object{others(d)["c-ca"]} },
		},
		"CA without its key": {
			prepare: func(d *keeperFixture) []client.Object {
				secret := others(d)["c-etcd"]
				delete(secret.Data, "tls.key")

				return []client.Object{secret}
			},
			reason: bootstrapv1.SecretsBundleInvalidReason, texts: []string{"secret c-etcd", `key "tls.key" is missing`},
		},
		"CA of an earlier cluster": {
			prepare: func(d *keeperFixture) []client.Object {
				secret := others(d)["c-proxy"]
				earlier(secret)

				return []client.Object{secret}
			},
			reason: bootstrapv1.SecretsBundleMismatchReason, texts: []string{"secret c-proxy", "earlier Cluster c"},
		},
		"machine that uses lost secrets": {
			prepare: func(*keeperFixture) []client.Object { return []client.Object{machineWithData()} },
			reason:  bootstrapv1.SecretsBundleMissingReason, texts: []string{"Machine w-1"},
		},
		"a bundle to copy that does not exist": {
			config: ref, reason: bootstrapv1.SecretsBundleInvalidReason, texts: []string{`spec.secretsRef: secret "mine" does not exist`},
		},
		"a bundle to copy": {
			prepare: func(d *keeperFixture) []client.Object { return []client.Object{bundleOf(d, "mine")} }, config: ref,
		},
		"a bundle to copy with a missing part": {
			prepare: func(d *keeperFixture) []client.Object {
				part := d.newBundle()
				mine := bundleOf(d, "mine")
				part.Certs.OS = nil
				part.TrustdInfo.Token = ""
				mine.Data[secrets.BundleKey], _ = secrets.Encode(part)

				return []client.Object{mine}
			},
			config: ref, reason: bootstrapv1.SecretsBundleInvalidReason,
			texts: []string{"spec.secretsRef", "secret mine", "certs.os is missing", "trustdinfo.token is missing"},
		},
		"a bundle to copy that is garbage": {
			prepare: func(d *keeperFixture) []client.Object {
				mine := bundleOf(d, "mine")
				mine.Data[secrets.BundleKey] = []byte("{certs: [hunter2-hunter2")

				return []client.Object{mine}
			},
			config: ref, reason: bootstrapv1.SecretsBundleInvalidReason, texts: []string{"spec.secretsRef", "secret mine", `key "bundle"`},
		},
		"a bundle to copy that differs from a supplied CA": {
			prepare: func(d *keeperFixture) []client.Object { return []client.Object{bundleOf(d, "mine"), others(d)["c-ca"]} },
			config:  ref, reason: bootstrapv1.SecretsBundleMismatchReason, texts: []string{"spec.secretsRef", "secret mine", "secret c-ca", `key "tls.crt"`},
		},
		"a bundle to copy for a cluster that runs": {
			prepare: func(d *keeperFixture) []client.Object {
				mine := bundleOf(d, "mine")

				return []client.Object{machineWithData(), mine, madeOf(d, mine)["c-ca"], madeOf(d, mine)["c-talosconfig"]}
			},
			config: ref,
		},
		"a bundle to copy that is gone, for a cluster that runs": {
			prepare: func(*keeperFixture) []client.Object { return []client.Object{machineWithData()} }, config: ref,
			reason: bootstrapv1.SecretsBundleMissingReason,
			texts:  []string{"Machine w-1", "restore the Secret from a backup, or create the missing Secret mine named in spec.secretsRef of TalosClusterConfig config"},
		},
		"bundle to copy whose CA differs from the running cluster's": {
			prepare: func(d *keeperFixture) []client.Object {
				return []client.Object{machineWithData(), bundleOf(d, "mine"), others(d)["c-ca"]}
			},
			config: ref, reason: bootstrapv1.SecretsBundleMismatchReason, texts: []string{"spec.secretsRef: secret mine conflicts with the cluster's existing Secrets", "secret c-ca"},
		},
		"bundle to copy whose Talos CA differs from the running cluster's": {
			prepare: func(d *keeperFixture) []client.Object {
				return []client.Object{machineWithData(), bundleOf(d, "mine"), madeOf(d, bundleOf(d, "lost"))["c-talosconfig"]}
			},
			config: ref, reason: bootstrapv1.SecretsBundleMismatchReason,
			texts: []string{"secret mine is not the bundle of the running Cluster c", "secret c-talosconfig"},
		},
		"a bundle to copy that is the lost one": {
			prepare: func(*keeperFixture) []client.Object { return []client.Object{machineWithData()} }, config: own,
			reason: bootstrapv1.SecretsBundleMissingReason, texts: []string{"secret c-talos does not exist", "Machine w-1"},
		},
		"a bundle to copy beside another Cluster's": {
			prepare: func(d *keeperFixture) []client.Object {
				return []client.Object{bundleOf(d, "mine"), clusterNamed("b", "uid-b"), bundleOf(d, "b-talos")}
			},
			config: ref,
		},
		"a bundle to copy beside one that is broken": {
			prepare: func(d *keeperFixture) []client.Object {
				theirs := bundleOf(d, "b-talos")
				theirs.Data[secrets.BundleKey] = []byte("secrets: {}")

				return []client.Object{bundleOf(d, "mine"), clusterNamed("b", "uid-b"), theirs}
			},
			config: ref,
		},
		"a bundle to copy that another Cluster has copied": {
			prepare: func(d *keeperFixture) []client.Object {
				mine := bundleOf(d, "mine")
				theirs := mine.DeepCopy()
				theirs.Name = "b-talos"

				return []client.Object{mine, clusterNamed("b", "uid-b"), theirs}
			},
			config: ref, reason: bootstrapv1.SecretsBundleMismatchReason,
			texts: []string{"TalosClusterConfig config: spec.secretsRef: secret mine: holds the bundle of Cluster b", "its own bundle"},
		},
		"a bundle to copy that is another Cluster's own": {
			prepare: func(d *keeperFixture) []client.Object {
				return []client.Object{clusterNamed("b", "uid-b"), bundleOf(d, "b-talos"), clusterNamed("d", "uid-d")}
			},
			config: theirs, reason: bootstrapv1.SecretsBundleMismatchReason, texts: []string{"secret b-talos: holds the bundle of Cluster b"},
		},
		"a bundle to copy that was a deleted Cluster's": {
			prepare: func(d *keeperFixture) []client.Object { return []client.Object{bundleOf(d, "b-talos")} }, config: theirs,
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			d := newKeeperFixture(t, nil)

			if test.prepare != nil {
				for _, object := range test.prepare(d) {
					d.Expect(d.client.Create(t.Context(), object)).To(Succeed())
				}
			}

			made, faults := d.check(test.config)
			d.Expect(made).To(BeFalse())

			// Actually creating the bundle, as for the first machine, must agree with the check above: it fails with the same
			// error, or succeeds if there was none.
			d.writes = 0
			_, err := d.keeper.Create(t.Context(), clusterC(), test.config, version.Newest())

			if test.reason == "" {
				d.Expect(faults).To(BeEmpty())
				d.Expect(err).NotTo(HaveOccurred())

				return
			}

			d.Expect(faults).To(HaveLen(1))
			d.fault(faults[0], test.reason, test.texts...)
			d.fault(err, test.reason, test.texts...)
			d.Expect(d.writes).To(BeZero())
		})
	}
}

// The user's bundle, "mine", is copied only once. A later edit of it has no effect on the cluster, so it must be
// reported as a mismatch. Deleting it is harmless.
func TestCopiedBundleIsComparedWithItsSourceWhileThatExists(t *testing.T) {
	d := newKeeperFixture(t, nil)
	config := copying("mine")
	source := bundleOf(d, "mine")
	d.Expect(d.client.Create(t.Context(), source)).To(Succeed())
	d.Expect(d.keeper.Create(t.Context(), clusterC(), config, version.Newest())).Error().NotTo(HaveOccurred())

	// A restarted manager does not remember that it made the copy.
	d.keeper = New(d.client, d.client, d.client, d.events, d.clock)
	_, faults := d.check(config)
	d.Expect(faults).To(BeEmpty())

	d.change("mine", func(secret *corev1.Secret) { secret.Data = bundleOf(d, "mine").Data })
	_, faults = d.check(config)
	d.Expect(faults).To(HaveLen(1))
	d.fault(faults[0], bootstrapv1.SecretsBundleMismatchReason, "spec.secretsRef", "Secret c-talos was copied from it once")

	d.Expect(d.client.Delete(t.Context(), source)).To(Succeed())
	_, faults = d.check(config)
	d.Expect(faults).To(BeEmpty())
}

// Two Clusters copy the same user-supplied bundle concurrently. Exactly one must get its bundle Secret, and the other
// an error, because Clusters must not share secrets.
func TestOnlyOneOfTwoClustersGetsASharedBundle(t *testing.T) {
	config := copying("mine")
	d := newKeeperFixture(t, nil)
	clusters := []*clusterv1.Cluster{clusterNamed("a", "uid-a"), clusterNamed("b", "uid-b")}

	for _, object := range []client.Object{clusters[0].DeepCopy(), clusters[1].DeepCopy(), bundleOf(d, "mine")} {
		d.Expect(d.client.Create(t.Context(), object)).To(Succeed())
	}

	failed := make(chan error)

	for _, cluster := range clusters {
		go func() {
			_, err := d.keeper.Create(t.Context(), cluster, config, version.Newest())
			failed <- err
		}()
	}

	err := errors.Join(<-failed, <-failed)
	d.fault(err, bootstrapv1.SecretsBundleMismatchReason, "secret mine: holds the bundle of Cluster")
	d.Expect(d.client.Get(t.Context(), client.ObjectKey{Namespace: "ns", Name: "a-talos"}, &corev1.Secret{}) == nil).NotTo(
		Equal(d.client.Get(t.Context(), client.ObjectKey{Namespace: "ns", Name: "b-talos"}, &corev1.Secret{}) == nil))
}

// copying returns a TalosClusterConfig whose spec.secretsRef names the Secret.
func copying(secret string) *bootstrapv1.TalosClusterConfig {
	config := &bootstrapv1.TalosClusterConfig{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "config"}}
	config.Spec.SecretsRef = &corev1.LocalObjectReference{Name: secret}

	return config
}

// bundleOf returns a Secret with the given name and a new bundle.
func bundleOf(d *keeperFixture, name string) *corev1.Secret {
	d.t.Helper()

	data, err := secrets.Encode(d.newBundle())
	d.Expect(err).NotTo(HaveOccurred())

	return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name}, Data: map[string][]byte{secrets.BundleKey: data}}
}

// madeOf returns the Secrets derived from a secrets bundle for cluster c, by name.
func madeOf(d *keeperFixture, secret *corev1.Secret) map[string]*corev1.Secret {
	d.t.Helper()

	bundle, _, err := secrets.FromSecret(secret, machinerysecrets.NewFixedClock(birth))
	d.Expect(err).NotTo(HaveOccurred())

	made, err := d.keeper.buildMissing(clusterC(), bundle, nil)
	d.Expect(err).NotTo(HaveOccurred())

	byName := map[string]*corev1.Secret{}
	for _, each := range made {
		byName[each.Name] = each
	}

	return byName
}

func clusterNamed(name string, uid types.UID) *clusterv1.Cluster {
	return &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, UID: uid}}
}

// A missing bundle may be created only while nothing uses the old one. The predicate must therefore pass events in
// which a Machine gets bootstrap data, or in which such a Machine, a TalosConfig or a bootstrap data Secret is deleted.
// Each case has the predicate's result, then the expected one.
func TestWatchFiresWhenAnObjectStartsOrStopsUsingTheBundle(t *testing.T) {
	fresh := &clusterv1.Machine{Spec: clusterv1.MachineSpec{ClusterName: "c"}}
	withData, _ := machineWithData().(*clusterv1.Machine)
	config := &bootstrapv1.TalosConfig{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{clusterv1.ClusterNameLabel: "c"}}}
	user := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{clusterv1.ClusterNameLabel: "c"}}}
	data := user.DeepCopy()
	data.OwnerReferences = []metav1.OwnerReference{{
		APIVersion: bootstrapv1.GroupVersion.String(), Kind: "TalosConfig", Name: "w-1", Controller: new(true),
	}}

	changed := BundleUserChanged()

	for name, test := range map[string]struct{ got, want bool }{
		"machine created":                {changed.Create(event.CreateEvent{Object: fresh}), false},
		"restored machine created":       {changed.Create(event.CreateEvent{Object: withData}), true},
		"a machine gets its data":        {changed.Update(event.UpdateEvent{ObjectOld: fresh, ObjectNew: withData}), true},
		"machine unchanged":              {changed.Update(event.UpdateEvent{ObjectOld: withData, ObjectNew: withData}), false},
		"machine with data deleted":      {changed.Delete(event.DeleteEvent{Object: withData}), true},
		"machine without data deleted":   {changed.Delete(event.DeleteEvent{Object: fresh}), false},
		"TalosConfig deleted":            {changed.Delete(event.DeleteEvent{Object: config}), true},
		"data Secret deleted":            {changed.Delete(event.DeleteEvent{Object: data}), true},
		"another cluster Secret deleted": {changed.Delete(event.DeleteEvent{Object: user}), false},
	} {
		t.Run(name, func(t *testing.T) {
			NewWithT(t).Expect(test.got).To(Equal(test.want), name)
		})
	}

	for _, object := range []client.Object{fresh, withData, config, data} {
		NewWithT(t).Expect(ClusterOfBundleUser(object)).To(Equal("c"))
	}
}
