// SPDX-License-Identifier: Apache-2.0

// Package scopetest is the fixture of the unit tests of node operations: one Machine of a fake Cluster.
package scopetest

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

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// The scheme and the time of a Fixture, and two kinds of live config changes.
var (
	Scheme = launch.NewScheme(bootstrapv1.AddToScheme, controlplanev1.AddToScheme)
	Now    = nodeopstest.Now

	LightWork      = nodeops.Work{Kind: nodeops.KindConfig, Impact: nodeops.ImpactLight}
	ServiceRestart = nodeops.Work{Kind: nodeops.KindConfig}
)

// Must panics on an error.
func Must(err error) { nodeopstest.Must(0, err) }

// Fixture is the scope of a Cluster named c, with what the scheduler and the executor know about one of its Machines.
type Fixture struct {
	*scope.Scope

	Machine *clusterv1.Machine
	Config  *bootstrapv1.TalosConfig
	Lease   *disruption.Lease
	Facts   steps.Operation
	Result  scope.Result
	Safety  scope.Safety
}

// New returns the Fixture of an idle worker named w1, in an empty management cluster.
func New() *Fixture {
	api := fake.NewClientBuilder().WithScheme(Scheme).WithRESTMapper(meta.NewDefaultRESTMapper(nil)).
		WithStatusSubresource(&controlplanev1.TalosControlPlane{}, &controlplanev1.TalosNode{}).Build()
	manager := &scope.Manager{
		Client: api, APIReader: api, Recorder: events.NewFakeRecorder(10), Clock: clocktesting.NewFakePassiveClock(Now),
		HealthInterval: time.Minute, PollInterval: 8 * time.Second, OperationTiming: nodeops.DefaultTiming(),
	}
	s := &scope.Scope{Manager: manager, Connection: &scope.Connection{}, Key: client.ObjectKey{Name: "c"}, Cluster: &clusterv1.Cluster{}, TCP: &controlplanev1.TalosControlPlane{}}
	s.Memory = manager.Memories.Of(s.Key)
	s.Cluster.Name = "c"
	s.TCP.Name = "c"
	s.Cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{APIGroup: controlplanev1.GroupVersion.Group, Kind: "TalosControlPlane", Name: "c"}
	s.TCP.Annotations = map[string]string{controlplanev1.NodeOperationsAnnotation: controlplanev1.NodeOperationsEnabledValue}

	return &Fixture{
		Scope: s, Machine: NewMachine("w1"), Config: &bootstrapv1.TalosConfig{}, Lease: &disruption.Lease{Entries: map[string]disruption.Entry{}},
		Facts: steps.Operation{Now: Now, Timing: manager.OperationTiming},
	}
}

var testBundle = sync.OnceValue(func() *secrets.Bundle {
	bundle, _ := nodeopstest.OpenBundle(nodeopstest.NewBundleSecret())

	return bundle
})

// ErrRefused is the error of every dial.
var ErrRefused = errors.New("refused")

// ConnectToRefusingNodes gives the Fixture a Talos client for some Machines. It returns those that were dialed.
func ConnectToRefusingNodes(t *testing.T, f *Fixture, machines ...*clusterv1.Machine) (dialed func() []string) {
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

	pool := talos.NewPool(talos.Options{Clock: f.Clock, Dial: func(_ context.Context, address string) (net.Conn, error) {
		mu.Lock()
		defer mu.Unlock()

		names = append(names, byAddress[address])

		return nil, ErrRefused
	}})
	t.Cleanup(pool.Close)

	f.Bundle = testBundle()
	f.Talos = nodeopstest.Must(pool.Connect(t.Context(), talos.Readers{Objects: f.Client}, f.Cluster, f.Bundle, secrets.Rotation{}, known))

	return func() []string {
		mu.Lock()
		defer mu.Unlock()

		return slices.Compact(slices.Sorted(slices.Values(names)))
	}
}

// WorkloadAPI is a ClusterCache. Its zero value is not connected.
type WorkloadAPI struct {
	clustercache.ClusterCache

	Live client.Client

	// Status is that of the responses to a clientset, all of which have an empty object.
	Status int
}

// WorkloadWith returns a connected WorkloadAPI with some objects.
func WorkloadWith(objects ...client.Object) WorkloadAPI {
	return WorkloadAPI{Live: fake.NewClientBuilder().WithObjects(objects...).Build()}
}

// ReadyNode returns a Node that is available.
func ReadyNode(name string) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
	}
}

// GetUncachedClient returns Live.
func (w WorkloadAPI) GetUncachedClient(context.Context, client.ObjectKey) (client.Client, error) {
	if w.Live == nil {
		return nil, clustercache.ErrClusterNotConnected
	}

	return w.Live, nil
}

// GetReader returns Live.
func (w WorkloadAPI) GetReader(ctx context.Context, cluster client.ObjectKey) (client.Reader, error) {
	return w.GetUncachedClient(ctx, cluster)
}

// GetRESTConfig returns a config whose requests get Status.
func (w WorkloadAPI) GetRESTConfig(context.Context, client.ObjectKey) (*rest.Config, error) {
	if w.Status == 0 {
		return nil, clustercache.ErrClusterNotConnected
	}

	return &rest.Config{Transport: w}, nil
}

// RoundTrip responds with Status.
func (w WorkloadAPI) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: w.Status, Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(strings.NewReader("{}"))}, nil
}

// NewMachine returns a worker of the Cluster with a Node of the same name.
func NewMachine(name string) *clusterv1.Machine {
	m := &clusterv1.Machine{}
	m.Name = name
	m.Labels = map[string]string{clusterv1.ClusterNameLabel: "c"}
	m.Annotations = map[string]string{}
	m.Spec.ClusterName = "c"
	m.Spec.ProviderID = name
	m.Status.NodeRef.Name = name
	m.Spec.Bootstrap.ConfigRef = clusterv1.ContractVersionedObjectReference{APIGroup: bootstrapv1.GroupVersion.Group, Kind: machineconfig.KindTalosConfig}

	return m
}

// Variants holds changes to a base case by their names, with the result that each must have.
type Variants[Result any] map[string]struct {
	Given func(*Fixture)
	Want  Result
}

// Check evaluates each variant on a new Fixture.
func (v Variants[Result]) Check(t *testing.T, base func(*Fixture), evaluate func(*Fixture) Result) {
	t.Helper()

	for name, variant := range v {
		t.Run(name, func(t *testing.T) {
			f := New()

			base(f)

			if variant.Given != nil {
				variant.Given(f)
			}

			if got := evaluate(f); !reflect.DeepEqual(got, variant.Want) {
				t.Errorf("got %+v, want %+v", got, variant.Want)
			}
		})
	}
}

// All combines changes.
func All(changes ...func(*Fixture)) func(*Fixture) {
	return func(f *Fixture) {
		for _, change := range changes {
			change(f)
		}
	}
}

// At starts a step of some work.
func At(step nodeops.Step, work nodeops.Work) func(*Fixture) {
	return func(f *Fixture) {
		f.Facts.State.Record = nodeops.Record{ID: RunningID, Step: step, Work: work, Since: Now}
	}
}

// LeaseIsFor grants an operation.
func LeaseIsFor(id string) func(*Fixture) { return func(f *Fixture) { f.Facts.GrantedID = id } }

// The IDs of three operations.
const (
	LastID    = "last"
	RunningID = "current"
	NextID    = "next"
)

// Unchanged is the value that Annotated sets.
const Unchanged = "old"

// Annotated gives the Machine an annotation.
func Annotated(key string) func(*Fixture) {
	return func(f *Fixture) { f.Machine.Annotations[key] = Unchanged }
}

// HasCondition gives the Machine a condition.
func HasCondition(conditionType string, status metav1.ConditionStatus, reason string) func(*Fixture) {
	return func(f *Fixture) {
		conditions.Set(f.Machine, metav1.Condition{Type: conditionType, Status: status, Reason: reason})
	}
}

// IdleWorker is the base case that leaves a new Fixture as it is.
func IdleWorker(*Fixture) {}

// OnControlPlane makes the Machine part of the control plane.
func OnControlPlane(f *Fixture) {
	f.Machine.Labels[clusterv1.MachineControlPlaneLabel] = ""
	f.Facts.Disruption.ControlPlane = true
}

// Deleted marks the Machine as being deleted.
func Deleted(f *Fixture) {
	f.Machine.DeletionTimestamp = &metav1.Time{Time: Now}
	f.Facts.Deleting = true
}

// Disconnected makes the workload cluster unreachable.
func Disconnected(f *Fixture) { f.ClusterCache = WorkloadAPI{} }

// WithoutNode removes the Machine's Node reference.
func WithoutNode(f *Fixture) { f.Machine.Status.NodeRef.Name = "" }

// NotTalosConfig gives the Machine another bootstrap provider.
func NotTalosConfig(f *Fixture) { f.Machine.Spec.Bootstrap.ConfigRef.Kind = "Other" }

// InSync makes the node run its desired config.
func InSync(f *Fixture) { f.Facts.Assessment.InSync = true }

// Unreachable makes the poll of the node fail.
func Unreachable(f *Fixture) { f.Facts.Unreachable = "the node is unreachable" }

// AwaitsInPlaceUpdate makes the Machine one that the TalosControlPlane updates in place, from Kubernetes v1.35.4 to v1.36.1.
func AwaitsInPlaceUpdate(f *Fixture) {
	f.TCP.Spec.Version = "v1.36.1"
	f.TCP.Spec.Rollout.Strategy.Type = controlplanev1.InPlaceRollout
	f.Machine.Spec.Version = "v1.35.4"
	Must(ctrl.SetControllerReference(f.TCP, f.Machine, Scheme))
}
