// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/core/secrets"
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
		w.Expect(after).NotTo(Equal(before), value)
		w.Expect(clustersecrets.KubeconfigRenewalReason([]byte(after), w.cluster, w.ca, secrets.CARotation{}, time.Now())).To(BeEmpty(), value)

		w.reports("KubeconfigRenewed Renewed the kubeconfig in Secret prod-kubeconfig: the annotation controlplane.ichor.maesh.dev/rotate requests a rotation")

		// An unchanged annotation does not rotate the kubeconfig again.
		version := w.secret().ResourceVersion
		w.ensure()

		w.Expect(w.secret().ResourceVersion).To(Equal(version), value)
	}

	before := w.content()
	w.change(func(object *corev1.Secret) { delete(object.Annotations, controlplanev1.RotateAnnotation) })
	w.ensure()

	w.Expect(w.secret().Annotations).NotTo(HaveKey(controlplanev1.RotatedAnnotation))
	w.Expect(w.content()).To(Equal(before))

	w.requestRotation("")
	w.ensure()

	w.Expect(w.content()).NotTo(Equal(before), "the same value after the annotation was removed")
}

// The kubeconfig Secret is left unchanged, and a condition reports the remedy.
func TestImmutableOrUserOwnedKubeconfigIsNotRotated(t *testing.T) {
	w := newKubeconfigEnv(t)
	w.ensure()
	w.change(func(object *corev1.Secret) { object.Immutable = new(true) })
	w.ensure()

	before := w.secret()
	w.requestRotation("leaked")

	// An immutable Secret causes an error.
	const want = "secret prod-kubeconfig: the annotation controlplane.ichor.maesh.dev/rotate requests a rotation, but the Secret is immutable: delete it to regenerate it"

	w.Expect(w.maintainer().ensureKubeconfig(t.Context(), w.seen())).To(MatchError(want))
	w.Expect(w.secret().Annotations).NotTo(HaveKey(controlplanev1.RotatedAnnotation))
	w.Expect(w.secret().Data).To(Equal(before.Data))

	// A Secret of type Opaque is the user's own. It causes only a note in the certificates condition, until the request is
	// removed.
	userOwned := before.DeepCopy()
	userOwned.Type = corev1.SecretTypeOpaque
	userOwned.Immutable = nil
	userOwned.ResourceVersion = ""
	userOwned.Annotations = map[string]string{controlplanev1.RotateAnnotation: "leaked"}

	w.Expect(w.Client.Delete(t.Context(), before)).To(Succeed())

	w.Expect(w.Client.Create(t.Context(), userOwned)).To(Succeed())

	const userManaged = "Secret prod-kubeconfig is user-managed and was not renewed, although the annotation controlplane.ichor.maesh.dev/rotate requests " +
		"a rotation: delete it to regenerate it, or remove the annotation"

	reports := func(want string) {
		t.Helper()

		seen := w.seen()
		w.Expect(w.maintainer().ensureKubeconfig(t.Context(), seen)).To(Succeed())

		seen.kubeconfigChecked = true
		w.Expect(certificatesCondition(seen)).To(And(HaveField("Status", metav1.ConditionTrue), HaveField("Message", want)))

		// In a reconcile that does not check the kubeconfig, the certificates condition keeps its previous message.
		conditions.Set(seen.controlPlane, certificatesCondition(seen))

		seen.kubeconfigChecked = false
		seen.kubeconfigNote = ""
		w.Expect(certificatesCondition(seen).Message).To(Equal(want))
	}

	reports(userManaged)

	NewWithT(t).Expect(w.secret()).To(BeComparableTo(userOwned))

	// Hide the user's kubeconfig Secret from the client's cache, so that only the metadata cache has it. It must still not
	// be rotated.
	all := w.Client
	w.Reconciler.Client = withoutSecrets(w.stored, userOwned.Name)

	reports(userManaged)

	w.Reconciler.Client = all
	w.change(func(object *corev1.Secret) { delete(object.Annotations, controlplanev1.RotateAnnotation) })
	reports("")
}

// kubeconfigEnv is a cluster with a CA. The reconciler sees all its Secrets.
type kubeconfigEnv struct {
	*Reconciler
	*WithT

	t       *testing.T
	cluster *clusterv1.Cluster
	ca      *corev1.Secret
	stored  client.WithWatch
	events  *events.FakeRecorder
}

func newKubeconfigEnv(t *testing.T) *kubeconfigEnv {
	t.Helper()

	cluster := &clusterv1.Cluster{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "prod"},
		Spec:       clusterv1.ClusterSpec{ControlPlaneEndpoint: clusterv1.APIEndpoint{Host: "10.0.0.1", Port: 6443}},
	}
	ca := newCASecretAt(t, cluster, time.Now())
	recorder := events.NewFakeRecorder(10)
	stored := newFake().WithObjects(ca.DeepCopy()).Build()

	return &kubeconfigEnv{
		Reconciler: &Reconciler{
			Client: stored, Metadata: secretMetadataCache{reader: stored}, Clock: clock.RealClock{}, deferrer: &deferralCounter{}, Recorder: recorder,
		},
		WithT: NewWithT(t), t: t, cluster: cluster, ca: ca, stored: stored, events: recorder,
	}
}

func (w *kubeconfigEnv) seen() *observation {
	return &observation{controlPlane: planeWith(nil), cluster: w.cluster, clusterName: "prod", bundle: &corev1.Secret{}}
}

func (w *kubeconfigEnv) ensure() {
	w.t.Helper()

	w.Expect(w.maintainer().ensureKubeconfig(w.t.Context(), w.seen())).To(Succeed())
}

func (w *kubeconfigEnv) secret() *corev1.Secret {
	w.t.Helper()

	object := &corev1.Secret{}
	w.Expect(w.Client.Get(w.t.Context(), client.ObjectKey{Namespace: "ns", Name: "prod-kubeconfig"}, object)).To(Succeed())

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

	w.Expect(w.Client.Update(w.t.Context(), object)).To(Succeed())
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
	w.Expect(w.events.Events).To(Receive(ContainSubstring(want)))
}
