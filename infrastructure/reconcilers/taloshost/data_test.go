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

// Data rendered from a TalosConfig may be outdated. It is current only if the manager saw it appear and the host has not waited since.
func TestBootstrapDataIsCurrentOnlyRightAfterItsRender(t *testing.T) {
	g, ctx := NewWithT(t), t.Context()
	c := fake.NewClientBuilder().Build()
	createDataSecret := func(owners ...metav1.OwnerReference) {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "data", OwnerReferences: owners}, Data: map[string][]byte{"value": []byte("a config")}}
		g.Expect(c.Create(ctx, secret)).To(Succeed())
	}
	ownedByTalosConfig := metav1.OwnerReference{APIVersion: bootstrapv1.GroupVersion.String(), Kind: "TalosConfig", Controller: new(true)}

	s := &scope{Reconciler: &Reconciler{Client: c, APIReader: c}, host: &infrastructurev1.TalosHost{}, machine: &clusterv1.Machine{}}
	s.machine.Spec.Bootstrap.DataSecretName, s.Claimant.HasBootstrapData = new("data"), true
	discard, wait := hosts.Decision{Call: hosts.DiscardData}, hosts.Decision{}

	createDataSecret(ownedByTalosConfig)
	g.Expect(s.readData(ctx)).To(Equal(hosts.DataOld), "a newly started manager has not seen the render")

	g.Expect(s.execute(ctx, discard)).To(Succeed())
	s.trackData(s.Record, discard)
	g.Expect(s.readData(ctx)).To(Equal(hosts.DataMissing), "after it is discarded")

	createDataSecret(ownedByTalosConfig)
	g.Expect(s.readData(ctx)).To(Equal(hosts.DataCurrent), "right after the render")

	s.trackData(s.Record, wait)
	g.Expect(s.readData(ctx)).To(Equal(hosts.DataOld), "after the host has waited")

	g.Expect(s.execute(ctx, discard)).To(Succeed())
	createDataSecret() // without an owner
	g.Expect(s.readData(ctx)).To(Equal(hosts.DataCurrent), "the user's own data is never rendered again")
}
