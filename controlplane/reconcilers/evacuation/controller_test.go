// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

func watchedBy(filter string) metav1.ObjectMeta {
	meta := metav1.ObjectMeta{Namespace: "team", Name: "c", Labels: map[string]string{clusterv1.ClusterNameLabel: "c"}}
	if filter != "" {
		meta.Labels[clusterv1.WatchLabel] = filter
	}

	return meta
}

func newClient(objects ...client.Object) client.WithWatch {
	scheme := management.NewScheme()
	utilruntime.Must(bootstrapv1.AddToScheme(scheme))
	utilruntime.Must(controlplanev1.AddToScheme(scheme))

	return fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).WithStatusSubresource(&clusterv1.Machine{}).Build()
}

// newReconciler returns the manager "mine", for an initialized Cluster and other objects.
func newReconciler(clusterFilter string, objects ...client.Object) *Reconciler {
	cluster := &clusterv1.Cluster{ObjectMeta: watchedBy(clusterFilter)}
	cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{APIGroup: controlplanev1.GroupVersion.Group, Name: "c"}
	cluster.Status.Initialization.ControlPlaneInitialized = new(true)

	c := newClient(append(objects, cluster)...)

	return &Reconciler{
		Client: c, APIReader: c, ClusterCache: clustercache.NewFakeEmptyClusterCache(), Recorder: events.NewFakeRecorder(9), Clock: clock.RealClock{},
		WatchFilter: "mine", HealthInterval: time.Hour, PollInterval: time.Minute,
	}
}

// reconcileMachine reconciles the Cluster, and returns its Machine and the delay until the next reconcile.
func reconcileMachine(t *testing.T, r *Reconciler) (*clusterv1.Machine, time.Duration) {
	t.Helper()

	g, machine := NewWithT(t), &clusterv1.Machine{ObjectMeta: watchedBy("")}

	result, err := r.Reconcile(t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(machine)})
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(r.Client.Get(t.Context(), client.ObjectKeyFromObject(machine), machine)).To(Succeed())

	return machine, result.RequeueAfter
}

func storageFor(cluster, filter string) *bootstrapv1.TalosStorage {
	object := &bootstrapv1.TalosStorage{ObjectMeta: watchedBy(filter)}
	object.Name, object.Spec.ClusterName = cluster, cluster

	return object
}

func enabledControlPlane(filter string) *controlplanev1.TalosControlPlane {
	tcp := &controlplanev1.TalosControlPlane{ObjectMeta: watchedBy(filter)}
	tcp.Annotations = map[string]string{controlplanev1.NodeOperationsAnnotation: controlplanev1.NodeOperationsEnabledValue}

	return tcp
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
		// The label of a TalosStorage for another Cluster does not count.
		r := newReconciler(test.cluster, storageFor("a", "theirs"), storageFor("c", test.storage),
			&controlplanev1.TalosControlPlane{ObjectMeta: watchedBy(test.controlPlane)}, &clusterv1.Machine{ObjectMeta: watchedBy("")})

		machine, _ := reconcileMachine(t, r)
		NewWithT(t).Expect(hasAnyHook(machine)).To(Equal(test.protected), name)

		hasDrainRule := r.Client.Get(t.Context(), client.ObjectKey{Namespace: "team", Name: "c-longhorn"}, &clusterv1.MachineDrainRule{}) == nil
		NewWithT(t).Expect(hasDrainRule).To(Equal(test.protected), name)
	}
}

// The ClusterCache of a filtered manager ignores an unlabeled Cluster, so only that manager connects with the kubeconfig.
func TestUnlabeledClusterIsCheckedForLonghornOncePerHealthInterval(t *testing.T) {
	var queried atomic.Bool

	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { queried.Store(true) }))
	defer server.Close()

	const queries, staysQuiet = true, false

	for filter, reconciles := range map[string][]bool{"mine": {queries, staysQuiet}, "": {staysQuiet}} {
		kubeconfig := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "c-kubeconfig"}, Data: map[string][]byte{
			"value": []byte("{current-context: c, contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: {server: '" + server.URL + "'}}]}"),
		}}
		r := newReconciler("", enabledControlPlane("mine"), kubeconfig, &clusterv1.Machine{ObjectMeta: watchedBy("")})
		r.WatchFilter = filter

		for _, wantsQuery := range reconciles {
			_, delay := reconcileMachine(t, r)
			NewWithT(t).Expect(queried.Swap(false)).To(Equal(wantsQuery), "filter %q", filter)
			NewWithT(t).Expect(delay).To(Equal(r.HealthInterval))
		}
	}
}

func TestClusterWithoutProtectedMachinesGetsNoDrainRule(t *testing.T) {
	r, rules := newReconciler("mine", &clusterv1.Machine{ObjectMeta: watchedBy("")}), &clusterv1.MachineDrainRuleList{}
	reconcileMachine(t, r)

	NewWithT(t).Expect(r.Client.List(t.Context(), rules)).To(Succeed())
	NewWithT(t).Expect(rules.Items).To(BeEmpty())
}

// Without a TalosStorage, the hooks record that Longhorn was found.
func TestStorageHooksStayUntilProtectionIsDisabledOrTheMachinesControlPlaneIsDeleted(t *testing.T) {
	deleted := func(object client.Object) {
		object.SetDeletionTimestamp(new(metav1.Now()))
		object.SetFinalizers([]string{"test"})
	}

	for name, test := range map[string]struct {
		change func(*controlplanev1.TalosControlPlane, *clusterv1.Machine)
		stay   bool
	}{
		"nothing changes":              {change: func(*controlplanev1.TalosControlPlane, *clusterv1.Machine) {}, stay: true},
		"node operations are disabled": {change: func(tcp *controlplanev1.TalosControlPlane, _ *clusterv1.Machine) { tcp.Annotations = nil }, stay: false},
		"storage safety is off": {change: func(tcp *controlplanev1.TalosControlPlane, _ *clusterv1.Machine) {
			tcp.Spec.NodeOperations.StorageSafety = controlplanev1.StorageSafetyOff
		}, stay: false},
		"the control plane is deleted, for a worker": {change: func(tcp *controlplanev1.TalosControlPlane, _ *clusterv1.Machine) { deleted(tcp) }, stay: true},
		"the control plane is deleted, for its own Machine": {change: func(tcp *controlplanev1.TalosControlPlane, m *clusterv1.Machine) {
			deleted(tcp)

			m.Labels[clusterv1.MachineControlPlaneLabel] = ""
		}, stay: false},
		"the Machine is deleted while Longhorn is unreadable": {change: func(_ *controlplanev1.TalosControlPlane, m *clusterv1.Machine) {
			deleted(m)

			m.Spec.ProviderID = "sim://c"
		}, stay: true},
	} {
		tcp, machine := enabledControlPlane(""), &clusterv1.Machine{ObjectMeta: watchedBy("")}
		machine.Annotations = map[string]string{preDrainHook: ""}
		test.change(tcp, machine)

		r := newReconciler("", tcp, machine)
		r.WatchFilter = ""

		machine, delay := reconcileMachine(t, r)
		waits := conditions.GetReason(machine, controlplanev1.MachineStorageEvacuatedCondition) == controlplanev1.StorageUnknownReason

		g := NewWithT(t)
		g.Expect(hasAnyHook(machine)).To(Equal(test.stay), name)
		g.Expect(waits).To(Equal(!machine.DeletionTimestamp.IsZero()), name)
		g.Expect(delay == r.PollInterval).To(Equal(waits), name)
	}
}

// A move drops the status of the Cluster, but not the control plane's record.
func TestBootstrapRecordShowsThatAClusterWasInitialized(t *testing.T) {
	for record, want := range map[string]bool{
		controlplane.BootstrapRecord{Machine: "cp"}.Marshal(): false, controlplane.BootstrapRecord{Machine: "cp", Done: true}.Marshal(): true, "damaged": true,
	} {
		tcp := &controlplanev1.TalosControlPlane{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{controlplanev1.BootstrapAnnotation: record}}}
		NewWithT(t).Expect(everInitialized(&clusterv1.Cluster{}, tcp)).To(Equal(want), record)
	}
}

var errUnreachable = errors.New("connection refused")

// unreachableAPI returns a client whose reads fail.
func unreachableAPI() client.Client {
	return interceptor.NewClient(newClient(), interceptor.Funcs{
		Get: func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
			return errUnreachable
		},
		List: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error {
			return errUnreachable
		},
	})
}
