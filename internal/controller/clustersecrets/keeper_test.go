// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
)

var birth = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// keeperFixture is a Keeper on a fake client. These tests do not need a real API server, and one case cannot be
// reproduced on one.
type keeperFixture struct {
	*WithT
	t      *testing.T
	client client.WithWatch
	keeper *Keeper
	clock  *clocktesting.FakePassiveClock
	events *events.FakeRecorder
	writes int
}

func newKeeperFixture(t *testing.T, refuse func(client.Object) error, objects ...client.Object) *keeperFixture {
	t.Helper()

	d := &keeperFixture{WithT: NewWithT(t), t: t, clock: clocktesting.NewFakePassiveClock(birth), events: events.NewFakeRecorder(100)}

	write := func(object client.Object) error {
		if refuse != nil {
			if err := refuse(object); err != nil {
				return err
			}
		}

		d.writes++

		return nil
	}

	d.client = interceptor.NewClient(fake.NewClientBuilder().WithScheme(launch.NewScheme(bootstrapv1.AddToScheme)).WithObjects(objects...).Build(), interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, object client.Object, options ...client.CreateOption) error {
			if err := write(object); err != nil {
				return err
			}

			// An API server sets the UID, but the fake client does not.
			object.SetUID(types.UID("uid-" + object.GetName()))

			return c.Create(ctx, object, options...)
		},
		Patch: func(ctx context.Context, c client.WithWatch, object client.Object, patch client.Patch, options ...client.PatchOption) error {
			if err := write(object); err != nil {
				return err
			}

			return c.Patch(ctx, object, patch, options...)
		},
	})
	d.keeper = New(d.client, d.client, d.client, d.events, d.clock, secrets.WithECDSAServiceAccountKey())

	return d
}

func clusterC() *clusterv1.Cluster { return clusterNamed("c", "uid-now") }

func (d *keeperFixture) newBundle() *secrets.Bundle {
	d.t.Helper()

	bundle, err := secrets.New(machinerysecrets.NewFixedClock(birth), version.Newest(), secrets.WithECDSAServiceAccountKey())
	d.Expect(err).NotTo(HaveOccurred())

	return bundle
}

func (d *keeperFixture) bundle(change ...func(*corev1.Secret)) *corev1.Secret {
	d.t.Helper()

	secret, err := secrets.BundleSecret(clusterC(), d.newBundle(), version.Newest())
	d.Expect(err).NotTo(HaveOccurred())

	for _, each := range change {
		each(secret)
	}

	d.Expect(d.client.Create(d.t.Context(), secret)).To(Succeed())

	d.writes = 0

	return secret
}

func (d *keeperFixture) secret(name string) *corev1.Secret {
	d.t.Helper()

	secret := &corev1.Secret{}
	d.Expect(d.client.Get(d.t.Context(), client.ObjectKey{Namespace: "ns", Name: name}, secret)).To(Succeed())

	return secret
}

func (d *keeperFixture) keep() (time.Time, error) {
	d.t.Helper()

	return d.keeper.Keep(d.t.Context(), clusterC())
}

// fault checks that the error has the given condition reason and contains all the strings.
func (d *keeperFixture) fault(err error, reason string, texts ...string) {
	d.t.Helper()
	d.Expect(ReasonOf(err)).To(Equal(reason), "%v", err)

	for _, text := range texts {
		d.Expect(err).To(MatchError(ContainSubstring(text)))
	}
}

// earlier makes a deleted Cluster with the same name the owner of the Secret.
func earlier(secret *corev1.Secret) {
	secret.OwnerReferences = []metav1.OwnerReference{{APIVersion: clusterv1.GroupVersion.String(), Kind: "Cluster", Name: "c", UID: "uid-before"}}
}

func machineWithData() client.Object {
	machine := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "w-1"}}
	machine.Spec.ClusterName = "c"
	machine.Spec.Bootstrap.DataSecretName = new("w-1")

	return machine
}

// A new Cluster must not use Secrets left by a deleted Cluster of the same name that are still awaiting garbage
// collection. A Cluster restored from a backup adopts them, because its machines already use them. earlier makes the
// deleted Cluster a Secret's owner, and d.fault checks an error's reason and text.
func TestLeftoverSecretsAreAdoptedOnlyIfInUse(t *testing.T) {
	t.Run("leftover bundle", func(t *testing.T) {
		d := newKeeperFixture(t, nil)
		d.bundle(earlier)

		_, err := d.keep()
		d.fault(err, bootstrapv1.SecretsBundleMismatchReason, "secret c-talos", "earlier Cluster c")
		d.Expect(d.writes).To(BeZero())
	})

	t.Run("leftover CA", func(t *testing.T) {
		leftover := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "c-ca"}}
		earlier(leftover)

		d := newKeeperFixture(t, nil, leftover)

		_, err := d.keeper.Create(t.Context(), clusterC(), nil, version.Newest())
		d.fault(err, bootstrapv1.SecretsBundleMismatchReason, "secret c-ca", "earlier Cluster c")
		d.Expect(d.writes).To(BeZero())
	})

	t.Run("restored cluster", func(t *testing.T) {
		d := newKeeperFixture(t, nil, machineWithData())
		d.bundle(earlier)

		d.Expect(d.keep()).Error().NotTo(HaveOccurred())
		d.Expect(d.secret("c-talos").OwnerReferences).To(ConsistOf(referenceTo(clusterC())))
	})
}

// A new Cluster gets the keys that were kept for an earlier one by the steps in the error.
func TestKeptBundleIsReusedThroughACopyInSecretsRef(t *testing.T) {
	d := newKeeperFixture(t, nil)
	kept := d.bundle(func(secret *corev1.Secret) { secrets.Keep(secret, clusterNamed("c", "uid-before")) })

	_, err := d.keep()
	d.fault(err, bootstrapv1.SecretsBundleMismatchReason, "was kept for the etcd snapshots", "spec.secretsRef", "kubectl delete secret")

	config := &bootstrapv1.TalosClusterConfig{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "c"}}
	config.Spec.ClusterName = "c"
	config.Spec.SecretsRef = &corev1.LocalObjectReference{Name: "saved"}

	d.Expect(d.client.Create(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "saved"}, Data: kept.Data})).To(Succeed())
	d.Expect(d.client.Delete(t.Context(), kept)).To(Succeed())
	d.Expect(d.keeper.Create(t.Context(), clusterC(), config, version.Newest())).Error().NotTo(HaveOccurred())
	d.Expect(d.keep()).Error().NotTo(HaveOccurred())
	d.Expect(d.secret("c-talos").Data).To(Equal(kept.Data))
}

// A new bundle would lock Ichor out of the existing nodes. So a missing bundle is created only if no machine has
// bootstrap data and the Cluster is not initialized. Otherwise the error names what uses it (want), and nothing is
// written.
func TestLostBundleInUseIsNotRegenerated(t *testing.T) {
	config, data := givenData()

	tests := map[string]struct {
		objects []client.Object
		cluster func(*clusterv1.Cluster)
		want    string
	}{
		"a machine with bootstrap data":                  {objects: []client.Object{machineWithData()}, want: "Machine w-1 of Cluster c already has bootstrap data"},
		"data that Cluster API has not taken over yet":   {objects: []client.Object{config, data}, want: "TalosConfig w-1 of Cluster c already has bootstrap data"},
		"data of a TalosConfig that is gone":             {objects: []client.Object{data.DeepCopy()}},
		"an initialized control plane without a machine": {cluster: initialize, want: "Cluster c is initialized"},
		"a cluster that is new":                          {},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			d := newKeeperFixture(t, nil, test.objects...)
			cluster := clusterC()

			if test.cluster != nil {
				test.cluster(cluster)
			}

			secret, err := d.keeper.Create(t.Context(), cluster, nil, version.Newest())
			if test.want == "" {
				d.Expect(err).NotTo(HaveOccurred())
				d.Expect(secret.Name).To(Equal("c-talos"))

				return
			}

			d.fault(err, bootstrapv1.SecretsBundleMissingReason, "secret c-talos does not exist", test.want, "backup")
			d.Expect(d.writes).To(BeZero())
		})
	}
}

func initialize(cluster *clusterv1.Cluster) {
	cluster.Status.Initialization.ControlPlaneInitialized = new(true)
}

// When two processes create the bundle concurrently, the loser uses the winner's and derives everything from it.
func TestConcurrentlyCreatedBundleIsUsed(t *testing.T) {
	var d *keeperFixture

	first := true
	d = newKeeperFixture(t, func(object client.Object) error {
		if object.GetName() != "c-talos" || !first {
			return nil
		}

		// Simulate another process that creates the bundle first.
		first = false
		theirs := d.bundle()

		return apierrors.NewAlreadyExists(schema.GroupResource{Resource: "secrets"}, theirs.Name)
	})

	secret, err := d.keeper.Create(t.Context(), clusterC(), nil, version.Newest())
	d.Expect(err).NotTo(HaveOccurred())
	d.Expect(secret.UID).To(Equal(d.secret("c-talos").UID))
	d.Expect(secret.Data).To(Equal(d.secret("c-talos").Data))
	d.Expect(d.events.Events).To(BeEmpty(), "it is user-managed")

	bundle, err := d.keeper.Open(t.Context(), clusterC(), nil, secret, version.Newest())
	d.Expect(err).NotTo(HaveOccurred())
	d.Expect(d.secret("c-ca").Data["tls.crt"]).To(Equal(bundle.Certs.K8s.Crt))
}

// Reconcile workers may concurrently adopt a user's bundle Secret: own adds its owner and label, and pins the config
// contract in its last argument, if any. Writes from a stale copy must succeed if they agree. The first pin, v1.13,
// must stay, and a worker that has not seen it must get a conflict for another contract.
func TestConcurrentBundleAdoptionsPinTheConfigContractOnce(t *testing.T) {
	d := newKeeperFixture(t, nil)
	d.bundle(func(secret *corev1.Secret) {
		secret.OwnerReferences = nil
		secret.Labels = nil
		secret.Annotations = nil
	})

	stale := d.secret("c-talos")
	d.Expect(d.keeper.own(t.Context(), clusterC(), stale.DeepCopy(), "")).To(Succeed())
	d.Expect(d.secret("c-talos").Annotations).To(BeEmpty())

	d.Expect(d.keeper.own(t.Context(), clusterC(), stale.DeepCopy(), "v1.13")).To(Succeed())
	d.Expect(d.keeper.own(t.Context(), clusterC(), stale.DeepCopy(), "v1.13")).To(Succeed())
	d.Expect(d.keeper.own(t.Context(), clusterC(), d.secret("c-talos"), "v1.14")).To(Succeed(), "a caller that has seen the pin does not change it")

	// The worker with the stale bundle was about to render with a different config contract.
	err := d.keeper.own(t.Context(), clusterC(), stale.DeepCopy(), "v1.14")
	d.Expect(apierrors.IsConflict(err)).To(BeTrue(), "%v", err)

	pinned := &bootstrapv1.TalosClusterConfig{}
	pinned.Spec.Talos.Version = "v1.14.1"
	_, err = d.keeper.Open(t.Context(), clusterC(), pinned, stale.DeepCopy(), version.Newest())
	d.Expect(apierrors.IsConflict(err)).To(BeTrue(), "%v", err)

	now := d.secret("c-talos")
	d.Expect(now.Annotations).To(HaveKeyWithValue(secrets.ConfigContractAnnotation, "v1.13"))
	d.Expect(now.OwnerReferences).To(ConsistOf(referenceTo(clusterC())))
	d.Expect(now.Labels).To(HaveKeyWithValue(clusterv1.ClusterNameLabel, "c"))

	// Adding metadata to a bundle that has been deleted in the meantime returns at most a NotFound error.
	d.Expect(d.client.Delete(t.Context(), now)).To(Succeed())
	d.Expect(client.IgnoreNotFound(errors.Unwrap(d.keeper.own(t.Context(), clusterC(), stale, "")))).To(Succeed())
}

// If the API server rejects the creation of a cluster Secret, the Keeper returns a retryable error that does not quote
// the Secret's content.
func TestRejectedSecretIsReportedAndRetried(t *testing.T) {
	resource := schema.GroupResource{Resource: "secrets"}

	d := newKeeperFixture(t, func(object client.Object) error {
		return apierrors.NewForbidden(resource, object.GetName(), errors.New("exceeded quota: few"))
	})

	_, err := d.keeper.Create(t.Context(), clusterC(), nil, version.Newest())
	d.fault(err, bootstrapv1.SecretsBundleNotAvailableReason, "secret c-talos", "exceeded quota: few")

	fault, _ := errors.AsType[*FaultError](err)
	d.Expect(fault.Again).To(BeTrue())

	// A rejection that quotes the content is reported without its text.
	var token string

	d = newKeeperFixture(t, func(object client.Object) error {
		secret, _ := object.(*corev1.Secret)

		// The rejected request is repeated without the Secret's content, to get a message that is safe to show.
		if bytes.Equal(secret.Data[secrets.BundleKey], placeholder) {
			return nil
		}

		bundle, _, err := secrets.FromSecret(secret, nil)
		d.Expect(err).NotTo(HaveOccurred())

		token = bundle.TrustdInfo.Token

		return apierrors.NewForbidden(resource, object.GetName(), errors.New("policy: "+token+" is weak"))
	})

	_, err = d.keeper.Create(t.Context(), clusterC(), nil, version.Newest())
	d.fault(err, bootstrapv1.SecretsBundleNotAvailableReason, "secret c-talos", "omitted")
	d.Expect(token).NotTo(BeEmpty())
	d.Expect(err.Error()).NotTo(ContainSubstring(token))

	// An unavailable server is no rejection, so its error has no reason for a condition.
	d = newKeeperFixture(t, func(client.Object) error { return apierrors.NewServiceUnavailable("later") })

	_, err = d.keeper.Create(t.Context(), clusterC(), nil, version.Newest())
	d.Expect(err).To(MatchError(ContainSubstring("later")))
	d.Expect(ReasonOf(err)).To(BeEmpty())
}

// One CA Secret comes from another bundle. Maintaining the Secrets (keep) must report the conflict and write nothing,
// not even the bundle's missing owner and label, because it is unknown which of the two is right.
func TestNoSecretIsWrittenWhileACASecretConflictsWithTheBundle(t *testing.T) {
	for _, name := range secrets.AuthorityNames("c") {
		t.Run(name, func(t *testing.T) {
			d := newKeeperFixture(t, nil)
			d.bundle(func(secret *corev1.Secret) {
				secret.OwnerReferences = nil
				secret.Labels = nil
			})

			d.Expect(d.client.Create(t.Context(), others(d)[name])).To(Succeed())

			d.writes = 0
			_, err := d.keep()
			d.fault(err, bootstrapv1.SecretsBundleMismatchReason, "secret "+name, `key "tls.`)
			d.Expect(d.writes).To(BeZero())
		})
	}
}

// The API server rejects an event note over 1024 bytes. A longer error must be cut, and not inside a two-byte
// character.
func TestLongErrorIsTruncatedInTheEvent(t *testing.T) {
	d := newKeeperFixture(t, nil)
	const longest = 1024

	d.keeper.RecordFault(clusterC(), &FaultError{Err: errors.New(strings.Repeat("ä", longest))})

	note := <-d.events.Events
	d.Expect(len(note)).To(BeNumerically("<=", longest+len("Warning "+EventSecretsFault+" ")))
	d.Expect(note).To(HaveSuffix("ä..."))
}
