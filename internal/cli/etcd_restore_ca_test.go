// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

func (r *restoreTest) secret(name string) *corev1.Secret {
	secret := &corev1.Secret{}
	r.Expect(r.client.Get(r.t.Context(), client.ObjectKey{Namespace: "team", Name: name}, secret)).To(Succeed())

	return secret
}

// etcdCA returns the certificate in the bundle, as talosctl would read it.
func (r *restoreTest) etcdCA() string {
	bundle, err := secrets.Decode(r.secret("c-talos").Data[secrets.BundleKey], clock.RealClock{})
	r.Expect(err).NotTo(HaveOccurred())

	return string(bundle.Certs.Etcd.Crt)
}

// Each r.run returns where the restore has to wait. The CA changes once, after the last old Machine is gone.
func TestRestoreRenewsTheEtcdCAWhileNoMachineExists(t *testing.T) {
	bundle := newSimulatedCluster(NewWithT(t)).Bundle()
	r := newRestoreTest(t, bundle)
	derived := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "c-etcd"}}
	r.Expect(r.client.Create(t.Context(), secrets.ReplaceCA(derived, bundle.Certs.Etcd))).To(Succeed())

	original := r.etcdCA()
	old := &r.machines()[0]
	old.Finalizers = []string{"test/held"}
	r.Expect(r.client.Update(t.Context(), old)).To(Succeed())
	r.report(controlplanev1.PlanHeldForRestoreReason)
	r.confirm()
	r.Expect(r.run()).To(MatchError(ContainSubstring("not deleted yet")))
	r.Expect(r.etcdCA()).To(Equal(original))

	old = &r.machines()[0]
	old.Finalizers = nil
	r.Expect(r.client.Update(t.Context(), old)).To(Succeed())
	r.Expect(r.run()).To(MatchError(ContainSubstring("has not finished")))

	renewed := r.etcdCA()
	r.Expect(renewed).NotTo(Equal(original))
	r.Expect(r.secret("c-etcd").Data[corev1.TLSCertKey]).To(BeEquivalentTo(renewed))

	r.Expect(r.run()).To(MatchError(ContainSubstring("has not finished")))
	r.Expect(r.etcdCA()).To(Equal(renewed), "the controller may already be creating a Machine")
}

// Two management clusters restore from the same copy of the bundle, as after the loss of the first one.
func TestRestoresFromOneBundleGetDifferentEtcdCAs(t *testing.T) {
	bundle := newSimulatedCluster(NewWithT(t)).Bundle()
	used := []string{string(bundle.Certs.Etcd.Crt)}

	for range 2 {
		r := newRestoreTest(t, bundle)
		r.Expect(r.client.Delete(t.Context(), newControlPlaneMachine("old"))).To(Succeed())
		r.Expect(r.run()).To(MatchError(ContainSubstring("has not finished")))
		r.Expect(used).NotTo(ContainElement(r.etcdCA()))

		used = append(used, r.etcdCA())
	}
}

func TestRestoreDeletesNoMachineIfTheBundleCannotKeepANewCA(t *testing.T) {
	for message, change := range map[string]func(*corev1.Secret){
		"Secret c-talos, which is immutable": func(secret *corev1.Secret) { secret.Immutable = new(true) },
		"Secret c-talos, which ExternalSecret vault would remove": func(secret *corev1.Secret) {
			secret.OwnerReferences = append(secret.OwnerReferences, metav1.OwnerReference{APIVersion: "external-secrets.io/v1", Kind: "ExternalSecret", Name: "vault", Controller: new(true)})
		},
	} {
		t.Run(message, func(t *testing.T) {
			r := newRestoreTest(t, newSimulatedCluster(NewWithT(t)).Bundle())
			r.report(controlplanev1.PlanHeldForRestoreReason)
			r.confirm()

			stored := r.secret("c-talos")
			change(stored)
			r.Expect(r.client.Update(t.Context(), stored)).To(Succeed())

			r.Expect(r.run()).To(MatchError(ContainSubstring(message)))
			r.Expect(r.machines()).To(HaveLen(1))
		})
	}
}
