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

func TestBootstrapDataIsCurrentOnlyRightAfterItsRender(t *testing.T) {
	g, ctx := NewWithT(t), t.Context()
	c := fake.NewClientBuilder().Build()
	render := func(owners ...metav1.OwnerReference) {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "data", OwnerReferences: owners}, Data: map[string][]byte{"value": {1}}}
		g.Expect(c.Create(ctx, secret)).To(Succeed())
	}
	talosConfig := metav1.OwnerReference{APIVersion: bootstrapv1.GroupVersion.String(), Kind: "TalosConfig", Controller: new(true)}

	s := &scope{Reconciler: &Reconciler{Client: c, APIReader: c}, host: &infrastructurev1.TalosHost{}, machine: &clusterv1.Machine{}}
	s.machine.Spec.Bootstrap.DataSecretName, s.Claimant.HasBootstrapData = new("data"), true
	discard := hosts.Decision{Call: hosts.DiscardData}

	render(talosConfig)
	g.Expect(s.readData(ctx)).To(Equal(hosts.DataOld), "after a restart")

	g.Expect(s.execute(ctx, discard)).To(Succeed())
	s.trackData(s.Record, discard)
	g.Expect(s.readData(ctx)).To(Equal(hosts.DataMissing))

	render(talosConfig)
	g.Expect(s.readData(ctx)).To(Equal(hosts.DataCurrent))

	s.trackData(s.Record, hosts.Decision{})
	g.Expect(s.readData(ctx)).To(Equal(hosts.DataOld), "after the host has waited")

	g.Expect(s.execute(ctx, discard)).To(Succeed())
	render()
	g.Expect(s.readData(ctx)).To(Equal(hosts.DataCurrent), "the user's own data")
}
