// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	. "github.com/onsi/gomega"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/meta/testrestmapper"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"
	clienttesting "k8s.io/client-go/testing"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache/informertest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	ctrlconfig "sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/scheduler"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/talosconsent"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

var scheme = launch.NewScheme(bootstrapv1.AddToScheme, controlplanev1.AddToScheme, infrav1.AddToScheme, apiextensionsv1.AddToScheme)

var mapper = sync.OnceValue(func() meta.RESTMapper { return testrestmapper.TestOnlyStaticRESTMapper(scheme) })

// newManagementAPI leaves out the tracking of managed fields, and reads by deep copies as a cache does. The fake
// client's own ways cost more than a reconcile.
func newManagementAPI() client.WithWatch {
	tracker := clienttesting.NewObjectTracker(scheme, serializer.NewCodecFactory(scheme).UniversalDecoder())
	byName := func(object client.Object) []string { return []string{object.GetName()} }
	builder := fake.NewClientBuilder().WithScheme(scheme).WithRESTMapper(mapper()).WithIndex(&infrav1.SimMachine{}, metav1.ObjectNameField, byName)

	return builder.WithObjectTracker(tracker).WithInterceptorFuncs(interceptor.Funcs{
		Get: func(ctx context.Context, api client.WithWatch, key client.ObjectKey, object client.Object, _ ...client.GetOption) error {
			switch object.(type) {
			case *metav1.PartialObjectMetadata, *unstructured.Unstructured:
				return api.Get(ctx, key, object)
			}

			resource, _ := meta.UnsafeGuessKindToResource(nodeopstest.Must(apiutil.GVKForObject(object, scheme)))

			stored, err := tracker.Get(resource, key.Namespace, key.Name)
			if err == nil {
				reflect.ValueOf(object).Elem().Set(reflect.ValueOf(stored).Elem())
			}

			return err
		},
		List: func(ctx context.Context, api client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			switch list.(type) {
			case *metav1.PartialObjectMetadataList, *unstructured.UnstructuredList:
				return api.List(ctx, list, options...)
			}

			kind := nodeopstest.Must(apiutil.GVKForObject(list, scheme))
			kind.Kind = strings.TrimSuffix(kind.Kind, "List")
			resource, _ := meta.UnsafeGuessKindToResource(kind)
			selectors := (&client.ListOptions{LabelSelector: labels.Everything(), FieldSelector: fields.Everything()}).ApplyOptions(options)

			items := nodeopstest.Must(meta.ExtractList(nodeopstest.Must(tracker.List(resource, kind, metav1.NamespaceAll))))
			items = slices.DeleteFunc(items, func(item runtime.Object) bool { return !selects(selectors, item.(client.Object)) })
			slices.SortFunc(items, func(a, b runtime.Object) int {
				return cmp.Compare(a.(client.Object).GetName(), b.(client.Object).GetName())
			})

			return meta.SetList(list, items)
		},
		Apply: apply, SubResourceApply: applyConditions, SubResourcePatch: patchStatus,
	}).Build()
}

// indexes holds the client.IndexerFunc of each field that a manager has indexed.
var indexes sync.Map

func selects(selectors *client.ListOptions, object client.Object) bool {
	for _, field := range selectors.FieldSelector.Requirements() {
		if index, known := indexes.Load(field.Field); known && !slices.Contains(index.(client.IndexerFunc)(object), field.Value) {
			return false
		}
	}

	return selectors.LabelSelector.Matches(labels.Set(object.GetLabels()))
}

// informers is a cache that reads live, and watches the fake API.
type informers struct {
	informertest.FakeInformers

	api client.WithWatch
	ctx context.Context //nolint:containedctx // It is the life of the manager.
}

func (i *informers) Get(ctx context.Context, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
	return i.api.Get(ctx, key, object, options...)
}

func (i *informers) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	return i.api.List(ctx, list, options...)
}

func (*informers) IndexField(_ context.Context, _ client.Object, field string, index client.IndexerFunc) error {
	indexes.Store(field, index)

	return nil
}

func (i *informers) GetInformer(ctx context.Context, object client.Object, _ ...cache.InformerGetOption) (cache.Informer, error) {
	kind := nodeopstest.Must(apiutil.GVKForObject(object, scheme))
	list := nodeopstest.Must(scheme.New(kind.GroupVersion().WithKind(kind.Kind + "List"))).(client.ObjectList)

	// The fake API cannot resume a watch, so the watch starts before the list.
	watcher, err := i.api.Watch(ctx, list)
	source := &toolscache.ListWatch{
		ListWithContextFunc:  func(context.Context, metav1.ListOptions) (runtime.Object, error) { return list, i.api.List(ctx, list) },
		WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) { return watcher, nil },
	}
	informer := toolscache.NewSharedIndexInformer(toolscache.ToListWatcherWithWatchListSemantics(source, i), nil, 0, nil)

	go informer.RunWithContext(i.ctx)

	return liveInformer{informer}, err
}

// liveInformer reports that its store has every write, which is true of live reads.
type liveInformer struct{ toolscache.SharedIndexInformer }

func (i liveInformer) GetStore() toolscache.Store { return liveStore{i.SharedIndexInformer.GetStore()} }

type liveStore struct{ toolscache.Store }

func (liveStore) LastStoreSyncResourceVersion() string { return strconv.Itoa(math.MaxInt) }

// IsWatchListSemanticsUnSupported makes the informers list.
func (*informers) IsWatchListSemanticsUnSupported() bool { return true }

// StartManager runs a new Reconciler in a real manager, beside any that is running.
func (c *Cluster) StartManager() {
	ctx, cancel := context.WithCancel(workload.WithDialer(c.Ctx, c.Network.dialFromManager))
	caches := &informers{api: c.API, ctx: ctx}
	audited := interceptor.NewClient(c.API, interceptor.Funcs{
		Patch: c.patchFromManager,
		Create: func(ctx context.Context, api client.WithWatch, object client.Object, options ...client.CreateOption) error {
			c.Audit.checkWrite(object)

			return api.Create(ctx, object, options...)
		},
		Update: func(ctx context.Context, api client.WithWatch, object client.Object, options ...client.UpdateOption) error {
			c.writes.Add(1)
			c.Audit.checkWrite(object)

			return api.Update(ctx, object, options...)
		},
		SubResourcePatch: func(ctx context.Context, api client.Client, _ string, object client.Object, patch client.Patch, options ...client.SubResourcePatchOption) error {
			c.writes.Add(1)
			c.Audit.checkWrite(object)

			return api.Status().Patch(ctx, object, patch, options...)
		},
	})

	api := c.withDelayedWrites(audited)

	// The priority queue can deadlock when a busy manager stops; see package graceful. In a bubble, that stops the clock
	// or fails the test.
	controllers := ctrlconfig.Controller{SkipNameValidation: new(true), UsePriorityQueue: new(false)}

	mgr := nodeopstest.Must(ctrl.NewManager(c.deletionsConfig(), ctrl.Options{
		Scheme: scheme, Metrics: metricsserver.Options{BindAddress: "0"}, Controller: controllers,
		BaseContext:    func() context.Context { return ctx },
		MapperProvider: func(*rest.Config, *http.Client) (meta.RESTMapper, error) { return mapper(), nil },
		NewCache:       func(*rest.Config, cache.Options) (cache.Cache, error) { return caches, nil },
		NewClient:      func(*rest.Config, client.Options) (client.Client, error) { return api, nil },
	}))
	pool := talos.NewPool(talos.Options{Dial: func(ctx context.Context, address string) (net.Conn, error) {
		return c.Network.dialFromManager(ctx, "tcp", address)
	}})
	consents := &talosconsent.Reconciler{Client: api, APIReader: api, Recorder: c.Audit, Clock: clock.RealClock{}}
	Must(errors.Join(mgr.Add(pool), c.reconciler(ctx, mgr, pool), consents.SetupWithManager(mgr, controller.Options{})))

	ended := make(chan error)
	stopOther := c.stopManager
	go func() { ended <- mgr.Start(ctx) }()

	c.stopManager = func() {
		cancel()

		if stopOther != nil {
			stopOther()
		}

		c.Expect(<-ended).To(Succeed())
	}
}

func (c *Cluster) nodeOperations(_ context.Context, mgr ctrl.Manager, pool *talos.Pool) error {
	api := mgr.GetClient()
	reconciler := &nodeoperations.Reconciler{
		Manager: scope.Manager{
			Client: api, APIReader: c.withDelayedReads(api), Recorder: c.Audit, ClusterCache: c.Network,
			Clock: clock.RealClock{}, HealthInterval: healthInterval, PollInterval: pollInterval, OperationTiming: Timing,
		},
		Dependencies: scheduler.Dependencies{Metadata: mgr.GetCache(), Secrets: c.Keeper(), Pool: pool},
	}

	if c.options != nil {
		c.options(reconciler)
	}

	return reconciler.SetupWithManager(mgr, 4)
}

// Keeper returns a new keeper of the cluster's Secrets.
func (c *Cluster) Keeper() *clustersecrets.Keeper {
	return clustersecrets.New(c.API, c.API, c.API, c.Audit, clock.RealClock{})
}

// KillManager ends the manager at once: it makes no further call, and stores nothing about those that are running.
func (c *Cluster) KillManager() {
	if c.stopManager != nil {
		c.stopManager()
		c.stopManager = nil
	}
}

// RestartManagerAfter kills the manager, and starts a new one after the downtime.
func (c *Cluster) RestartManagerAfter(downtime time.Duration) {
	c.KillManager()
	c.RunFor(downtime)
	c.StartManager()
}

// RestartManagerWith changes the Reconciler of this and all later managers.
func (c *Cluster) RestartManagerWith(options func(*nodeoperations.Reconciler)) {
	c.options = options
	c.RestartManagerAfter(Tick)
}

// patchFromManager audits the manager's changes to Machines, and holds it at the breakpoint.
func (c *Cluster) patchFromManager(ctx context.Context, api client.WithWatch, object client.Object, patch client.Patch, options ...client.PatchOption) error {
	c.writes.Add(1)
	c.Audit.checkWrite(object)

	machine, isMachine := object.(*clusterv1.Machine)
	before := &clusterv1.Machine{}

	if isMachine && api.Get(ctx, client.ObjectKeyFromObject(machine), before) == nil && machine.Spec.Version != before.Spec.Version {
		machine.Generation++
	}

	if err := ctx.Err(); err != nil {
		return err
	}

	c.Audit.noteWrite(before)

	if err := api.Patch(ctx, object, patch, options...); err != nil {
		return err
	}

	if tcp, isControlPlane := object.(*controlplanev1.TalosControlPlane); isControlPlane {
		c.holdAt(ctx, ClusterName, nodeops.Step(power.RecordOf(tcp).Step))
	}

	if !isMachine {
		return ctx.Err()
	}

	c.Audit.checkTransition(before, machine)

	if from, to := stateOf(before).Record.Step, stateOf(machine).Record.Step; from != to {
		c.holdAt(ctx, machine.Name, to)
	}

	return ctx.Err()
}

// holdAt waits if the step that a Machine or the Cluster has just stored is the breakpoint.
func (c *Cluster) holdAt(ctx context.Context, name string, step nodeops.Step) {
	if b := c.breakpoint.Load(); b != nil && b.machine == name && b.step == step && !b.isReached() {
		close(b.reached)

		select {
		case <-b.resume:
		case <-ctx.Done():
		}
	}
}
