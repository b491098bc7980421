// SPDX-License-Identifier: Apache-2.0

package disruption_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
)

// Machine m has the lease's only entry. Each case says how the cache and the API server have it, or omits a missing one.
func TestLeaseFollowsTheMachinesThatExist(t *testing.T) {
	running := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "m"}}

	deleted := running.DeepCopy()
	deleted.DeletionTimestamp = new(metav1.Now())
	deleted.Finalizers = []string{clusterv1.MachineFinalizer}

	damaged := running.DeepCopy()
	damaged.Annotations = map[string]string{controlplanev1.OperationAnnotation: "{"}

	ofControlPlane := running.DeepCopy()
	ofControlPlane.OwnerReferences = []metav1.OwnerReference{{APIVersion: controlplanev1.GroupVersion.String(), Controller: new(true)}}

	for name, test := range map[string]struct {
		operation    string
		cached, live *clusterv1.Machine
		kept         bool
	}{
		"an operation":                         {operation: "id", cached: running, live: running, kept: true},
		"an operation of a missing Machine":    {operation: "id"},
		"a Machine that is not cached yet":     {operation: "id", live: running, kept: true},
		"an unreadable entry, no operation":    {operation: disruption.Unreadable, cached: running, live: running},
		"an unreadable entry and record":       {operation: disruption.Unreadable, cached: damaged, live: damaged, kept: true},
		"a deletion":                           {operation: disruption.Deletion, cached: deleted, live: deleted, kept: true},
		"a deletion that is not cached yet":    {operation: disruption.Deletion, cached: running, live: deleted, kept: true},
		"a deletion that a move has dropped":   {operation: disruption.Deletion, cached: running, live: running},
		"a deletion that a control plane owes": {operation: disruption.Deletion, cached: ofControlPlane, live: ofControlPlane, kept: true},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			cached := clientWith(g, test.cached)

			lease, err := disruption.Read(t.Context(), cached, &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "c"}})
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(lease.Acquire(t.Context(), cached, map[string]disruption.Entry{"m": {Operation: test.operation}})).To(Succeed())

			g.Expect(lease.Prune(t.Context(), cached, clientWith(g, test.live))).To(Succeed())
			g.Expect(len(lease.Entries) == 1).To(Equal(test.kept))
		})
	}
}

func clientWith(g Gomega, machine *clusterv1.Machine) client.Client {
	scheme := runtime.NewScheme()
	g.Expect(clientgoscheme.AddToScheme(scheme)).To(Succeed())
	g.Expect(clusterv1.AddToScheme(scheme)).To(Succeed())

	builder := fake.NewClientBuilder().WithScheme(scheme)
	if machine != nil {
		builder.WithObjects(machine.DeepCopy())
	}

	return builder.Build()
}
