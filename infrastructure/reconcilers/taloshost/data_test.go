// SPDX-License-Identifier: Apache-2.0

package taloshost

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

// Bootstrap data that was rendered from a TalosConfig may be outdated by the time a host can receive it. It counts as
// current only if this manager discarded the previous Secret, so that it was rendered again, and the host has not
// waited since. trackData records each decision.
func TestBootstrapDataIsCurrentOnlyRightAfterItsRender(t *testing.T) {
	g := NewWithT(t)
	ctx := t.Context()
	c := fake.NewClientBuilder().Build()
	createDataSecret := func(owners ...metav1.OwnerReference) {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "data", OwnerReferences: owners}, Data: map[string][]byte{"value": []byte("a config")}}
		g.Expect(c.Create(ctx, secret)).To(Succeed())
	}
	ownedByTalosConfig := metav1.OwnerReference{APIVersion: bootstrapv1.GroupVersion.String(), Kind: "TalosConfig", Controller: new(true)}

	r := &Reconciler{}
	s := &scope{host: &infrastructurev1.TalosHost{}, claimObjects: claimObjects{machine: &clusterv1.Machine{}}}
	read := func() (data hosts.Data, err error) {
		s.data, data, err = readData(ctx, c, s, r.isRenewed(s.host))

		return data, err
	}
	s.machine.Spec.Bootstrap.DataSecretName = new("data")
	s.Claimant.HasBootstrapData = true
	discard := hosts.Decision{Call: hosts.DiscardData}
	wait := hosts.Decision{}

	createDataSecret(ownedByTalosConfig)
	g.Expect(read()).To(Equal(hosts.DataOld), "a newly started manager has not seen the render")

	g.Expect(executor{client: c, live: c}.execute(ctx, s, discard)).To(Succeed())
	r.trackData(s, s.Record, discard)
	g.Expect(read()).To(Equal(hosts.DataMissing), "after it is discarded")

	createDataSecret(ownedByTalosConfig)
	g.Expect(read()).To(Equal(hosts.DataCurrent), "right after the render")

	r.trackData(s, s.Record, wait)
	g.Expect(read()).To(Equal(hosts.DataOld), "after the host has waited")

	g.Expect(executor{client: c, live: c}.execute(ctx, s, discard)).To(Succeed())
	createDataSecret() // without an owner
	g.Expect(read()).To(Equal(hosts.DataCurrent), "the user's own data is never rendered again")
}
