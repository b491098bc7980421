// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

func watchedBy(filter string) metav1.ObjectMeta {
	meta := metav1.ObjectMeta{Namespace: "team", Name: "c", Labels: map[string]string{clusterv1.ClusterNameLabel: "c"}}
	if filter != "" {
		meta.Labels[clusterv1.WatchLabel] = filter
	}

	return meta
}

// reconcileFiltered reconciles an initialized Cluster with one Machine as the manager "mine", and returns the Machine.
func reconcileFiltered(t *testing.T, clusterFilter string, objects ...client.Object) *clusterv1.Machine {
	t.Helper()

	g, scheme := NewWithT(t), runtime.NewScheme()
	types := runtime.NewSchemeBuilder(corev1.AddToScheme, clusterv1.AddToScheme, bootstrapv1.AddToScheme, controlplanev1.AddToScheme)
	g.Expect(types.AddToScheme(scheme)).To(Succeed())

	cluster, machine := &clusterv1.Cluster{ObjectMeta: watchedBy(clusterFilter)}, &clusterv1.Machine{ObjectMeta: watchedBy("")}
	cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{APIGroup: controlplanev1.GroupVersion.Group, Name: "c"}
	cluster.Status.Initialization.ControlPlaneInitialized = new(true)

	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(append(objects, cluster, machine)...).Build()
	r := &Reconciler{Client: c, APIReader: c, ClusterCache: clustercache.NewFakeEmptyClusterCache(), Clock: clock.RealClock{}, WatchFilter: "mine"}

	g.Expect(r.Reconcile(t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(cluster)})).Error().NotTo(HaveOccurred())
	g.Expect(c.Get(t.Context(), client.ObjectKeyFromObject(machine), machine)).To(Succeed())

	return machine
}

func TestWatchFilterAssignsEachClustersStorageToOneManager(t *testing.T) {
	for name, test := range map[string]struct {
		cluster, controlPlane, storage string
		protected                      bool
	}{
		"the Cluster's label":                 {cluster: "mine", protected: true},
		"the control plane's label":           {controlPlane: "mine", protected: true},
		"the TalosStorage's label":            {storage: "mine", protected: true},
		"another manager's Cluster":           {cluster: "theirs", controlPlane: "mine"},
		"another manager's control plane":     {controlPlane: "theirs", storage: "mine"},
		"no label, for an unfiltered manager": {},
	} {
		storage := &bootstrapv1.TalosStorage{ObjectMeta: watchedBy(test.storage)}
		storage.Spec.ClusterName = "c"

		machine := reconcileFiltered(t, test.cluster, storage, &controlplanev1.TalosControlPlane{ObjectMeta: watchedBy(test.controlPlane)})
		NewWithT(t).Expect(hasAnyHook(machine)).To(Equal(test.protected), name)
	}
}

func TestUnlabeledClusterIsCheckedForLonghornWithoutAWatchFilter(t *testing.T) {
	var queried atomic.Bool

	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { queried.Store(true) }))
	defer server.Close()

	kubeconfig := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "c-kubeconfig"}, Data: map[string][]byte{
		"value": []byte("{current-context: c, contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: {server: '" + server.URL + "'}}]}"),
	}}
	tcp := &controlplanev1.TalosControlPlane{ObjectMeta: watchedBy("mine")}
	tcp.Annotations = map[string]string{controlplanev1.NodeOperationsAnnotation: controlplanev1.NodeOperationsEnabledValue}

	reconcileFiltered(t, "", tcp, kubeconfig)
	NewWithT(t).Expect(queried.Load()).To(BeTrue())
}
