// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// The rotation annotation triggers one rotation per value, and another if it is removed and set again.
func TestKubeconfigIsRotatedOnRequest(t *testing.T) {
	w := newKubeconfigEnv(t)
	w.ensure()
	w.reports("KubeconfigCreated")

	for _, value := range []string{"leaked", "leaked again", ""} {
		before := w.content()
		w.requestRotation(value)
		w.ensure()

		after := w.content()
		if after == before {
			t.Fatalf("%q: the kubeconfig is the same", value)
		}

		if why := renewalReason([]byte(after), w.cluster, w.ca, time.Now()); why != "" {
			t.Errorf("%q: %s", value, why)
		}

		w.reports("KubeconfigRenewed Renewed the kubeconfig in Secret prod-kubeconfig: the annotation controlplane.ichor.maesh.dev/rotate requests a rotation")

		// An unchanged annotation does not rotate the kubeconfig again.
		version := w.secret().ResourceVersion
		w.ensure()

		if w.secret().ResourceVersion != version {
			t.Errorf("%q: it was written again", value)
		}
	}

	before := w.content()
	w.change(func(object *corev1.Secret) { delete(object.Annotations, controlplanev1.RotateAnnotation) })
	w.ensure()

	if _, recorded := w.secret().Annotations[controlplanev1.RotatedAnnotation]; recorded || w.content() != before {
		t.Errorf("a withdrawn request: recorded %t", recorded)
	}

	w.requestRotation("")
	w.ensure()

	if w.content() == before {
		t.Error("the same value after the annotation was removed: the kubeconfig is the same")
	}
}

// The kubeconfig Secret is left unchanged, and a condition reports the remedy.
func TestImmutableOrUserOwnedKubeconfigIsNotRotated(t *testing.T) {
	w := newKubeconfigEnv(t)
	w.ensure()
	w.change(func(object *corev1.Secret) { object.Immutable = new(true) })
	w.ensure()

	before := w.secret()
	w.requestRotation("leaked")

	const want = "secret prod-kubeconfig: the annotation controlplane.ichor.maesh.dev/rotate requests a rotation, but the Secret is immutable: delete it to regenerate it"

	if err := w.Reconciler.ensureKubeconfig(t.Context(), w.seen()); err == nil || err.Error() != want {
		t.Errorf("immutable: %v", err)
	}

	if _, recorded := w.secret().Annotations[controlplanev1.RotatedAnnotation]; recorded || w.content() != string(before.Data["value"]) {
		t.Errorf("immutable: recorded %t", recorded)
	}

	userOwned := before.DeepCopy()
	userOwned.Type, userOwned.Immutable, userOwned.ResourceVersion = corev1.SecretTypeOpaque, nil, ""
	userOwned.Annotations = map[string]string{controlplanev1.RotateAnnotation: "leaked"}

	if err := w.Client.Delete(t.Context(), before); err != nil {
		t.Fatal(err)
	}

	if err := w.Client.Create(t.Context(), userOwned); err != nil {
		t.Fatal(err)
	}

	const userManaged = "Secret prod-kubeconfig is user-managed and was not renewed, although the annotation controlplane.ichor.maesh.dev/rotate requests " +
		"a rotation: delete it to regenerate it, or remove the annotation"

	reports := func(want string) {
		t.Helper()

		seen := w.seen()
		if seen.kubeconfigErr, seen.kubeconfigChecked = w.Reconciler.ensureKubeconfig(t.Context(), seen), true; seen.kubeconfigErr != nil {
			t.Fatal(seen.kubeconfigErr)
		}

		if got := certificatesCondition(seen); got.Status != metav1.ConditionTrue || got.Message != want {
			t.Errorf("%s %q, want %q", got.Status, got.Message, want)
		}

		// In a reconcile that does not check the kubeconfig, the certificates condition keeps its previous message.
		conditions.Set(seen.controlPlane, certificatesCondition(seen))

		seen.kubeconfigChecked, seen.kubeconfigNote = false, ""
		if got := certificatesCondition(seen); got.Message != want {
			t.Errorf("without a reconcile: %q, want %q", got.Message, want)
		}
	}

	reports(userManaged)

	if diff := cmp.Diff(userOwned, w.secret()); diff != "" {
		t.Error(diff)
	}

	// Hide the user's kubeconfig Secret from the client's cache, so that only the metadata cache has it. It must still not be rotated.
	all := w.Client
	w.Reconciler.Client = interceptor.NewClient(w.stored, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
			if key.Name == userOwned.Name {
				return apierrors.NewNotFound(corev1.Resource("secrets"), key.Name)
			}

			return c.Get(ctx, key, object, options...)
		},
	})
	reports(userManaged)

	w.Reconciler.Client = all
	w.change(func(object *corev1.Secret) { delete(object.Annotations, controlplanev1.RotateAnnotation) })
	reports("")
}

// kubeconfigEnv is a cluster with a CA. The reconciler sees all its Secrets.
type kubeconfigEnv struct {
	*Reconciler

	t       *testing.T
	cluster *clusterv1.Cluster
	ca      *corev1.Secret
	stored  client.WithWatch
	events  *events.FakeRecorder
}

func newKubeconfigEnv(t *testing.T) *kubeconfigEnv {
	t.Helper()

	scheme := runtime.NewScheme()
	if err := corev1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}

	cluster := &clusterv1.Cluster{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "prod"},
		Spec:       clusterv1.ClusterSpec{ControlPlaneEndpoint: clusterv1.APIEndpoint{Host: "10.0.0.1", Port: 6443}},
	}
	ca := newCASecret(t, cluster)
	recorder := events.NewFakeRecorder(10)
	stored := fake.NewClientBuilder().WithScheme(scheme).WithObjects(ca.DeepCopy()).Build()

	return &kubeconfigEnv{
		Reconciler: &Reconciler{
			Client: stored, Metadata: secretMetadataCache{reader: stored}, Clock: clock.RealClock{}, deferrer: &deferralCounter{}, Recorder: recorder,
		},
		t: t, cluster: cluster, ca: ca, stored: stored, events: recorder,
	}
}

func (w *kubeconfigEnv) seen() *observation {
	return &observation{controlPlane: planeWith(nil), cluster: w.cluster, clusterName: "prod", bundle: &corev1.Secret{}}
}

func (w *kubeconfigEnv) ensure() {
	w.t.Helper()

	if err := w.ensureKubeconfig(w.t.Context(), w.seen()); err != nil {
		w.t.Fatal(err)
	}
}

func (w *kubeconfigEnv) secret() *corev1.Secret {
	w.t.Helper()

	object := &corev1.Secret{}
	if err := w.Client.Get(w.t.Context(), client.ObjectKey{Namespace: "ns", Name: "prod-kubeconfig"}, object); err != nil {
		w.t.Fatal(err)
	}

	return object
}

func (w *kubeconfigEnv) content() string {
	w.t.Helper()

	return string(w.secret().Data["value"])
}

func (w *kubeconfigEnv) change(change func(*corev1.Secret)) {
	w.t.Helper()

	object := w.secret()
	change(object)

	if err := w.Client.Update(w.t.Context(), object); err != nil {
		w.t.Fatal(err)
	}
}

func (w *kubeconfigEnv) requestRotation(value string) {
	w.t.Helper()
	w.change(func(object *corev1.Secret) {
		metav1.SetMetaDataAnnotation(&object.ObjectMeta, controlplanev1.RotateAnnotation, value)
	})
}

// reports checks that an event was emitted and that the next unread one contains want.
func (w *kubeconfigEnv) reports(want string) {
	w.t.Helper()

	select {
	case event := <-w.events.Events:
		if !strings.Contains(event, want) {
			w.t.Errorf("event: %s", event)
		}
	default:
		w.t.Errorf("no event: %s", want)
	}
}
