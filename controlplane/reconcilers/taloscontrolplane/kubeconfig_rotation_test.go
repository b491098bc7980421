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

	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

func TestDeletedKubeconfigGetsANewCertificate(t *testing.T) {
	w := newKubeconfigEnv(t)
	w.ensure()
	w.reports("KubeconfigCreated")

	before := w.content()
	w.Expect(w.Client.Delete(t.Context(), w.secret())).To(Succeed())
	w.ensure()
	w.reports("KubeconfigCreated")

	after := w.content()
	w.Expect(after).NotTo(Equal(before))
	w.Expect(clustersecrets.KubeconfigRenewalReason([]byte(after), w.cluster, w.ca, secrets.Rotation{}, time.Now())).To(BeEmpty())

	version := w.secret().ResourceVersion
	w.ensure()
	w.Expect(w.secret().ResourceVersion).To(Equal(version))
}

// The kubeconfig Secret is left unchanged, and a condition reports the remedy.
func TestImmutableKubeconfigIsNotRenewed(t *testing.T) {
	w := newKubeconfigEnv(t)
	w.ensure()
	w.change(func(object *corev1.Secret) { object.Immutable = new(true) })
	w.ensure()

	before := w.secret()
	w.cluster.Spec.ControlPlaneEndpoint.Host = "10.0.0.2"

	seen := w.seen()
	seen.kubeconfigErr = w.maintainer().ensureKubeconfig(t.Context(), seen)
	seen.kubeconfigChecked = true

	reported := And(HaveField("Status", metav1.ConditionFalse),
		HaveField("Message", MatchRegexp("^Secret prod-kubeconfig: .+, but the Secret is immutable: delete it to regenerate it$")))

	w.Expect(certificatesCondition(seen)).To(reported)
	w.Expect(w.secret()).To(BeComparableTo(before))

	// In a reconcile that does not check the kubeconfig, the condition stays.
	conditions.Set(seen.controlPlane, certificatesCondition(seen))

	seen.kubeconfigErr = nil
	seen.kubeconfigChecked = false
	w.Expect(certificatesCondition(seen)).To(reported)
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

// reports checks that an event was emitted and that the next unread one contains want.
func (w *kubeconfigEnv) reports(want string) {
	w.t.Helper()
	w.Expect(w.events.Events).To(Receive(ContainSubstring(want)))
}
