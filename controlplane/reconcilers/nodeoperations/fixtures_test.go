// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

var (
	testScheme = launch.NewScheme(bootstrapv1.AddToScheme, controlplanev1.AddToScheme)
	testTime   = nodeopstest.Now

	lightWork      = nodeops.Work{Kind: nodeops.KindConfig, Impact: nodeops.ImpactLight}
	serviceRestart = nodeops.Work{Kind: nodeops.KindConfig}
)

func must(err error) { nodeopstest.Must(0, err) }

// newOperation returns the operation of an idle worker named w1, in an empty management cluster.
func newOperation() *operation {
	api := fake.NewClientBuilder().WithScheme(testScheme).WithRESTMapper(meta.NewDefaultRESTMapper(nil)).Build()
	r := &Reconciler{
		Client: api, APIReader: api, Recorder: events.NewFakeRecorder(10), Clock: clocktesting.NewFakePassiveClock(testTime), memory: newMemory(),
		HealthInterval: time.Minute, PollInterval: 8 * time.Second, OperationTiming: nodeops.DefaultTiming(),
	}
	s := &scope{Reconciler: r, connection: &connection{}, key: client.ObjectKey{Name: "c"}, cluster: &clusterv1.Cluster{}, tcp: &controlplanev1.TalosControlPlane{}}
	s.shared, s.cluster.Name, s.tcp.Name = r.memory.of(s.key), "c", "c"
	s.cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{APIGroup: controlplanev1.GroupVersion.Group, Kind: "TalosControlPlane", Name: "c"}
	s.tcp.Annotations = map[string]string{controlplanev1.NodeOperationsAnnotation: controlplanev1.NodeOperationsEnabledValue}

	o := &operation{scope: s, machine: newMachine("w1"), config: &bootstrapv1.TalosConfig{}, lease: &disruption.Lease{Entries: map[string]disruption.Entry{}}}
	o.Now, o.Timing = testTime, r.OperationTiming

	return o
}

var testBundle = sync.OnceValue(func() *secrets.Bundle {
	bundle, _ := nodeopstest.OpenBundle(nodeopstest.NewBundleSecret())

	return bundle
})

var errRefused = errors.New("refused")

// connectToRefusingNodes gives the operation a Talos client for some Machines. It returns those that were dialed.
func connectToRefusingNodes(t *testing.T, o *operation, machines ...*clusterv1.Machine) (dialed func() []string) {
	t.Helper()

	var (
		mu    sync.Mutex
		names []string
		known []talos.Machine
	)

	byAddress := map[string]string{}

	for i, m := range machines {
		address := fmt.Sprint("127.1.0.", i+1)
		byAddress[address+":50000"] = m.Name
		m.Status.Addresses = clusterv1.MachineAddresses{{Type: clusterv1.MachineInternalIP, Address: address}}
		known = append(known, talos.MachineOf(m))
	}

	pool := talos.NewPool(talos.Options{Clock: o.Clock, Dial: func(_ context.Context, address string) (net.Conn, error) {
		mu.Lock()
		defer mu.Unlock()

		names = append(names, byAddress[address])

		return nil, errRefused
	}})
	t.Cleanup(pool.Close)

	o.bundle = testBundle()
	o.nodes = nodeopstest.Must(pool.Connect(t.Context(), talos.Readers{Objects: o.Client}, o.cluster, o.bundle, secrets.CARotation{}, known))

	return func() []string {
		mu.Lock()
		defer mu.Unlock()

		return slices.Compact(slices.Sorted(slices.Values(names)))
	}
}

// workloadAPI is a ClusterCache. Its zero value is not connected.
type workloadAPI struct {
	clustercache.ClusterCache

	live client.Client

	// status is that of the responses to a clientset, all of which have an empty object.
	status int
}

func workloadWith(objects ...client.Object) workloadAPI {
	return workloadAPI{live: fake.NewClientBuilder().WithObjects(objects...).Build()}
}

func (w workloadAPI) GetUncachedClient(context.Context, client.ObjectKey) (client.Client, error) {
	if w.live == nil {
		return nil, clustercache.ErrClusterNotConnected
	}

	return w.live, nil
}

func (w workloadAPI) GetReader(ctx context.Context, cluster client.ObjectKey) (client.Reader, error) {
	return w.GetUncachedClient(ctx, cluster)
}

func (w workloadAPI) GetRESTConfig(context.Context, client.ObjectKey) (*rest.Config, error) {
	if w.status == 0 {
		return nil, clustercache.ErrClusterNotConnected
	}

	return &rest.Config{Transport: w}, nil
}

func (w workloadAPI) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: w.status, Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(strings.NewReader("{}"))}, nil
}

func newMachine(name string) *clusterv1.Machine {
	m := &clusterv1.Machine{}
	m.Name, m.Labels, m.Annotations = name, map[string]string{clusterv1.ClusterNameLabel: "c"}, map[string]string{}
	m.Spec.ClusterName, m.Spec.ProviderID, m.Status.NodeRef.Name = "c", name, name
	m.Spec.Bootstrap.ConfigRef = clusterv1.ContractVersionedObjectReference{APIGroup: bootstrapv1.GroupVersion.Group, Kind: machineconfig.KindTalosConfig}

	return m
}

// variants holds changes to a base case by their names, with the result that each must have.
type variants[Result any] map[string]struct {
	given func(*operation)
	want  Result
}

// check evaluates each variant on a new operation.
func (v variants[Result]) check(t *testing.T, base func(*operation), evaluate func(*operation) Result) {
	t.Helper()

	for name, variant := range v {
		o := newOperation()

		base(o)

		if variant.given != nil {
			variant.given(o)
		}

		if got := evaluate(o); !reflect.DeepEqual(got, variant.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, variant.want)
		}
	}
}

// all combines changes.
func all(changes ...func(*operation)) func(*operation) {
	return func(o *operation) {
		for _, change := range changes {
			change(o)
		}
	}
}

func at(step nodeops.Step, work nodeops.Work) func(*operation) {
	return func(o *operation) {
		o.State.Record = nodeops.Record{ID: runningID, Step: step, Work: work, Since: testTime}
	}
}

func leaseIsFor(id string) func(*operation) { return func(o *operation) { o.Granted = id } }

const (
	lastID, runningID, nextID = "last", "current", "next" // of operations
	unchanged                 = "old"                     // the value that annotated sets
)

func annotated(key string) func(*operation) {
	return func(o *operation) { o.machine.Annotations[key] = unchanged }
}

func hasCondition(conditionType string, status metav1.ConditionStatus, reason string) func(*operation) {
	return func(o *operation) {
		conditions.Set(o.machine, metav1.Condition{Type: conditionType, Status: status, Reason: reason})
	}
}

// idleWorker is the base case that leaves a new operation as it is.
func idleWorker(*operation) {}

func onControlPlane(o *operation) {
	o.machine.Labels[clusterv1.MachineControlPlaneLabel] = ""
	o.Disruption.ControlPlane = true
}

func deleted(o *operation) {
	o.machine.DeletionTimestamp, o.Deleting = &metav1.Time{Time: testTime}, true
}

func disconnected(o *operation) { o.ClusterCache = workloadAPI{} }

func withoutNode(o *operation) { o.machine.Status.NodeRef.Name = "" }

func notTalosConfig(o *operation) { o.machine.Spec.Bootstrap.ConfigRef.Kind = "Other" }

func inSync(o *operation) { o.Assessment.InSync = true }

func unreachable(o *operation) { o.Unreachable = "the node is unreachable" }
