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
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

const (
	// commonName is the name of the Cluster, its control plane and its Machine.
	commonName = "c"

	// Values of the watch filter label.
	thisManager, otherManager, unlabeled = "mine", "theirs", ""
)

func metaWatchedBy(filter string) metav1.ObjectMeta {
	meta := metav1.ObjectMeta{Namespace: "team", Name: commonName, Labels: map[string]string{clusterv1.ClusterNameLabel: commonName}}
	if filter != unlabeled {
		meta.Labels[clusterv1.WatchLabel] = filter
	}

	return meta
}

func newMachine() *clusterv1.Machine { return &clusterv1.Machine{ObjectMeta: metaWatchedBy(unlabeled)} }

func newClient(objects ...client.Object) client.WithWatch {
	scheme := management.NewScheme()
	utilruntime.Must(bootstrapv1.AddToScheme(scheme))
	utilruntime.Must(controlplanev1.AddToScheme(scheme))

	return fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).WithStatusSubresource(&clusterv1.Machine{}).Build()
}

// reconcilerForClusterWatchedBy returns the reconciler of thisManager, for an initialized Cluster and other objects.
func reconcilerForClusterWatchedBy(clusterFilter string, objects ...client.Object) *Reconciler {
	cluster := &clusterv1.Cluster{ObjectMeta: metaWatchedBy(clusterFilter)}
	cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{APIGroup: controlplanev1.GroupVersion.Group, Name: commonName}
	cluster.Status.Initialization.ControlPlaneInitialized = new(true)

	c := newClient(append(objects, cluster)...)

	return &Reconciler{
		Peers:  Peers{Talos: talos.NewPool(talos.Options{})},
		Client: c, APIReader: c, ClusterCache: clustercache.NewFakeEmptyClusterCache(), Recorder: events.NewFakeRecorder(9), Clock: clock.RealClock{},
		WatchFilter: thisManager, HealthInterval: time.Hour, PollInterval: time.Minute,
	}
}

// reconcileAndGetMachine reconciles the Cluster, and returns its Machine and the delay until the next reconcile.
func reconcileAndGetMachine(t *testing.T, r *Reconciler) (*clusterv1.Machine, time.Duration) {
	t.Helper()

	g := NewWithT(t)
	machine := newMachine()

	result, err := r.Reconcile(t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(machine)})
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(r.Client.Get(t.Context(), client.ObjectKeyFromObject(machine), machine)).To(Succeed())

	return machine, result.RequeueAfter
}

func storageFor(cluster, filter string) *bootstrapv1.TalosStorage {
	object := &bootstrapv1.TalosStorage{ObjectMeta: metaWatchedBy(filter)}
	object.Name = cluster
	object.Spec.ClusterName = cluster

	return object
}

func controlPlaneWithNodeOperations(filter string) *controlplanev1.TalosControlPlane {
	tcp := &controlplanev1.TalosControlPlane{ObjectMeta: metaWatchedBy(filter)}
	tcp.Annotations = map[string]string{controlplanev1.NodeOperationsAnnotation: controlplanev1.NodeOperationsEnabledValue}

	return tcp
}

// The first watch filter label on the Cluster, its control plane or its TalosStorage, in that order, decides which
// manager protects the cluster's storage. The reconciler runs with the filter thisManager.
func TestWatchFilterAssignsEachClustersStorageToOneManager(t *testing.T) {
	for name, test := range map[string]struct {
		cluster, controlPlane, storage string // their watch filter labels; unlabeled if omitted
		protected                      bool   // by thisManager, with hooks and a drain rule
	}{
		"the Cluster's label":                 {cluster: thisManager, protected: true},
		"the control plane's label":           {controlPlane: thisManager, protected: true},
		"the TalosStorage's label":            {storage: thisManager, protected: true},
		"another manager's Cluster":           {cluster: otherManager, controlPlane: thisManager, protected: false},
		"another manager's control plane":     {controlPlane: otherManager, storage: thisManager, protected: false},
		"no label, for an unfiltered manager": {protected: false},
	} {
		t.Run(name, func(t *testing.T) {
			// The label of a TalosStorage for another Cluster does not count.
			r := reconcilerForClusterWatchedBy(test.cluster, storageFor("another-cluster", otherManager), storageFor(commonName, test.storage),
				&controlplanev1.TalosControlPlane{ObjectMeta: metaWatchedBy(test.controlPlane)}, newMachine())

			machine, _ := reconcileAndGetMachine(t, r)
			NewWithT(t).Expect(hasAnyHook(machine)).To(Equal(test.protected), name)

			hasDrainRule := r.Client.Get(t.Context(), client.ObjectKey{Namespace: "team", Name: commonName + "-longhorn"}, &clusterv1.MachineDrainRule{}) == nil
			NewWithT(t).Expect(hasDrainRule).To(Equal(test.protected), name)
		})
	}
}

// The ClusterCache ignores an unlabeled Cluster of a filtered manager, and may not be connected yet. The manager then
// looks for Longhorn through the kubeconfig. Of two consecutive reconciles only the first may query the workload
// cluster, and both requeue after HealthInterval.
func TestUnlabeledClusterIsCheckedForLonghornOncePerHealthInterval(t *testing.T) {
	var queried atomic.Bool

	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { queried.Store(true) }))
	defer server.Close()

	const queries, staysQuiet, unfiltered = true, false, ""

	for filter, reconciles := range map[string][]bool{thisManager: {queries, staysQuiet}, unfiltered: {queries, staysQuiet}} {
		t.Run(filter, func(t *testing.T) {
			kubeconfig := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: commonName + "-kubeconfig"}, Data: map[string][]byte{
				"value": []byte("{current-context: c, contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: {server: '" + server.URL + "'}}]}"),
			}}
			r := reconcilerForClusterWatchedBy(unlabeled, controlPlaneWithNodeOperations(thisManager), kubeconfig, newMachine())
			r.WatchFilter = filter

			for _, wantsQuery := range reconciles {
				_, delay := reconcileAndGetMachine(t, r)
				NewWithT(t).Expect(queried.Swap(false)).To(Equal(wantsQuery), "filter %q", filter)
				NewWithT(t).Expect(delay).To(Equal(r.HealthInterval))
			}
		})
	}
}

// No Machine is protected, because the Cluster has no TalosStorage and nothing shows that it runs Longhorn.
func TestClusterWithoutProtectedMachinesGetsNoDrainRule(t *testing.T) {
	r := reconcilerForClusterWatchedBy(thisManager, newMachine())
	rules := &clusterv1.MachineDrainRuleList{}
	reconcileAndGetMachine(t, r)

	NewWithT(t).Expect(r.Client.List(t.Context(), rules)).To(Succeed())
	NewWithT(t).Expect(rules.Items).To(BeEmpty())
}

// Without a TalosStorage, the hooks record that Longhorn was found. The Machine starts with a hook, and the workload
// cluster is unreachable.
func TestStorageHooksStayUntilProtectionIsDisabledOrTheMachinesControlPlaneIsDeleted(t *testing.T) {
	deleted := func(object client.Object) {
		object.SetDeletionTimestamp(new(metav1.Now()))
		object.SetFinalizers([]string{"test"})
	}

	for name, test := range map[string]struct {
		change                func(*controlplanev1.TalosControlPlane, *clusterv1.Machine)
		stay, pollsForStorage bool
	}{
		"nothing changes":              {change: func(*controlplanev1.TalosControlPlane, *clusterv1.Machine) {}, stay: true},
		"node operations are disabled": {change: func(tcp *controlplanev1.TalosControlPlane, _ *clusterv1.Machine) { tcp.Annotations = nil }, stay: true},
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

			m.Spec.ProviderID = "sim://c" // it may have a Node
		}, stay: true, pollsForStorage: true},
	} {
		t.Run(name, func(t *testing.T) {
			tcp := controlPlaneWithNodeOperations(unlabeled)
			machine := newMachine()
			machine.Annotations = map[string]string{preDrainHook: ""}
			test.change(tcp, machine)

			r := reconcilerForClusterWatchedBy(unlabeled, tcp, machine)
			r.WatchFilter = unlabeled

			machine, delay := reconcileAndGetMachine(t, r)
			waits := conditions.GetReason(machine, controlplanev1.MachineStorageEvacuatedCondition) == controlplanev1.StorageUnknownReason

			g := NewWithT(t)
			g.Expect(hasAnyHook(machine)).To(Equal(test.stay), name)
			g.Expect(waits).To(Equal(test.pollsForStorage), name)
			g.Expect(delay == r.PollInterval).To(Equal(test.pollsForStorage), name)
		})
	}
}

// A move drops the status of the Cluster, but not the control plane's record.
func TestBootstrapRecordShowsThatAClusterWasInitialized(t *testing.T) {
	for record, initialized := range map[string]bool{
		controlplane.BootstrapRecord{Machine: "cp", Done: false}.Marshal(): false,
		controlplane.BootstrapRecord{Machine: "cp", Done: true}.Marshal():  true,
		"not JSON": true, // the safe assumption
	} {
		t.Run(record, func(t *testing.T) {
			tcp := &controlplanev1.TalosControlPlane{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{controlplanev1.BootstrapAnnotation: record}}}
			NewWithT(t).Expect(everInitialized(&clusterv1.Cluster{}, tcp)).To(Equal(initialized), record)
		})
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
