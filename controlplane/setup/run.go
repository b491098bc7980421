// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/cluster-api/controllers/remote"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/controlplane/extension"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/evacuation"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/formermembers"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/holding"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/scheduler"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/replacements"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/rolledout"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/talosconsent"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/taloscontrolplane"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/talosstorage"
	"github.com/maesh-dev/ichor/controlplane/webhooks"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/adapter/workload/restconfig"
	"github.com/maesh-dev/ichor/internal/controller/attention"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/controller/fairqueue"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
)

// managerName is the manager's name in user agents, events and leases.
const managerName = "ichor-controlplane-manager"

// RBAC permissions to authenticate and authorize requests to the diagnostics endpoint.
//
// +kubebuilder:rbac:groups=authentication.k8s.io,resources=tokenreviews,verbs=create
// +kubebuilder:rbac:groups=authorization.k8s.io,resources=subjectaccessreviews,verbs=create

// Program returns the manager binary.
func Program() launch.Program { return launch.NewProgram(managerName, NewOptions(), NewManager) }

// NewManager returns a manager with its webhooks and reconcilers. The change functions edit its options.
func NewManager(ctx context.Context, restConfig *rest.Config, options *Options, change ...func(*ctrl.Options)) (ctrl.Manager, error) {
	hooks, err := extension.New()
	if err != nil {
		return nil, fmt.Errorf("create the runtime extension: %w", err)
	}

	change = append(slices.Clip(change), hooks.Attach)
	scheme := launch.NewScheme(apiextensionsv1.AddToScheme, bootstrapv1.AddToScheme, controlplanev1.AddToScheme, infrastructurev1.AddToScheme)

	mgr, err := launch.Manager{Name: managerName, Scheme: scheme, Kind: &controlplanev1.TalosControlPlane{}, Objects: cached()}.New(ctx, restConfig, &options.Options, change...)
	if err != nil {
		return nil, err
	}

	hooks.Client = mgr.GetClient()

	if err := webhooks.SetupWithManager(mgr); err != nil {
		return nil, err
	}

	return mgr, addReconcilers(ctx, mgr, options)
}

func addReconcilers(ctx context.Context, mgr ctrl.Manager, options *Options) error {
	metadata, err := launch.NewMetadata(mgr, options.Namespace)
	if err != nil {
		return err
	}

	clusters, err := NewClusterCache(ctx, mgr, options)
	if err != nil {
		return err
	}

	if err := errors.Join(addStorageReconcilers(mgr, metadata, clusters, options), addHolding(mgr, clusters, options)); err != nil {
		return err
	}

	nodes := talos.NewPool(talos.Options{Clock: clock.RealClock{}})
	if err := mgr.Add(nodes); err != nil {
		return fmt.Errorf("connections to nodes: %w", err)
	}

	recorder := launch.Recorder(mgr, managerName)

	reconciler := &taloscontrolplane.Reconciler{
		DefaultSnapshots: options.defaultSnapshots(),
		Client:           mgr.GetClient(),
		APIReader:        mgr.GetAPIReader(),
		Metadata:         metadata,
		Recorder:         recorder,
		Secrets:          clustersecrets.New(mgr.GetClient(), mgr.GetAPIReader(), metadata, recorder, clock.RealClock{}),
		ClusterCache:     clusters,
		Talos:            nodes,
		Clock:            clock.RealClock{},
		WatchFilter:      options.WatchFilter,
		GracePeriod:      options.RemoteConditionsGracePeriod,
		HealthInterval:   options.HealthInterval,
		PollInterval:     options.PollInterval,
	}

	settings := &rolledout.Reconciler{Client: mgr.GetClient(), Inputs: inputs.NewReader(mgr.GetClient(), mgr.GetAPIReader(), metadata), WatchFilter: options.WatchFilter}
	topologies := &rolledout.ClusterReconciler{Client: mgr.GetClient(), APIReader: mgr.GetAPIReader(), WatchFilter: options.WatchFilter}
	consents := &talosconsent.Reconciler{Client: mgr.GetClient(), APIReader: mgr.GetAPIReader(), Recorder: recorder, Clock: clock.RealClock{}, WatchFilter: options.WatchFilter}
	concurrency := fairqueue.Options(options.Concurrency)

	if err := errors.Join(
		consents.SetupWithManager(mgr, concurrency),
		addNodeOperations(mgr, reconciler, options), addFormerMembers(mgr, reconciler, concurrency),
		settings.SetupWithManager(mgr, concurrency), topologies.SetupWithManager(mgr, concurrency),
		mgr.Add(&attention.Collector{Reader: mgr.GetClient(), Kinds: map[string]client.ObjectList{
			"TalosControlPlane": &controlplanev1.TalosControlPlaneList{}, "TalosNode": &controlplanev1.TalosNodeList{}, "TalosStorage": &bootstrapv1.TalosStorageList{},
		}}),
	); err != nil {
		return err
	}

	return reconciler.SetupWithManager(ctx, mgr, concurrency)
}

// NewClusterCache returns the workload cluster connections, which live as long as the manager. Their user agent names
// this manager, regardless of the binary's name.
func NewClusterCache(ctx context.Context, mgr ctrl.Manager, options *Options) (clustercache.ClusterCache, error) {
	clusters, err := clustercache.SetupWithManager(ctx, mgr, clustercache.Options{
		SecretClient:     restconfig.Secrets{Reader: mgr.GetClient()},
		WatchFilterValue: options.WatchFilter,
		ClusterFilter:    hasTalosControlPlane,
		Cache:            workloadCache(),
		Client: clustercache.ClientOptions{
			QPS: options.ClusterCacheQPS, Burst: options.ClusterCacheBurst, UserAgent: remote.DefaultClusterAPIUserAgent(managerName),
		},
	}, fairqueue.Options(options.ClusterCacheConcurrency))
	if err != nil {
		return nil, fmt.Errorf("connections to workload clusters: %w", err)
	}

	tunable, ok := clusters.(interface{ SetConnectionCreationRetryInterval(interval time.Duration) })
	if ok && options.ClusterCacheRetryInterval > 0 {
		tunable.SetConnectionCreationRetryInterval(options.ClusterCacheRetryInterval)
	}

	// All controllers that use the connections share one cache of Longhorn's objects.
	cache := longhornapi.NewCache(longhornCacheIdle)

	return workload.Clusters{ClusterCache: workload.Limited(clusters), Longhorn: cache}, mgr.Add(cache)
}

// addNodeOperations adds the node operations reconciler, which reuses the clients of shared. It needs its own Talos
// pool, because a pool closes its connections to the Machines that its last caller did not list.
func addNodeOperations(mgr ctrl.Manager, shared *taloscontrolplane.Reconciler, options *Options) error {
	pool := talos.NewPool(talos.Options{Clock: shared.Clock})
	if err := mgr.Add(pool); err != nil {
		return fmt.Errorf("add the Talos connection pool: %w", err)
	}

	reconciler := &nodeoperations.Reconciler{
		Manager: scope.Manager{
			Client: shared.Client, APIReader: shared.APIReader, Recorder: shared.Recorder, ClusterCache: shared.ClusterCache, Clock: shared.Clock,
			Pod: options.Pod, WatchFilter: options.WatchFilter, HealthInterval: options.HealthInterval, PollInterval: options.PollInterval,
			OperationTiming: options.OperationTiming, RunsOutside: options.RunsOutside, DefaultSnapshots: shared.DefaultSnapshots,
		},
		Dependencies: scheduler.Dependencies{Metadata: shared.Metadata, Secrets: shared.Secrets, Pool: pool, SnapshotRoot: options.SnapshotRoot},
	}

	if namespace := cmp.Or(options.LeaseNamespace, options.Pod.Namespace); options.LeaderElect && namespace != "" {
		reconciler.LeaderLease = namespace + "/" + launch.LeaseName(managerName)
	}

	return reconciler.SetupWithManager(mgr, options.Concurrency)
}

// addFormerMembers adds the reconciler of former etcd members, with its own Talos pool (see addNodeOperations).
func addFormerMembers(mgr ctrl.Manager, shared *taloscontrolplane.Reconciler, options controller.Options) error {
	reconciler := &formermembers.Reconciler{
		Client: shared.Client, APIReader: shared.APIReader, Metadata: shared.Metadata, Recorder: shared.Recorder, Secrets: shared.Secrets,
		Talos: talos.NewPool(talos.Options{Clock: shared.Clock, Timeout: formermembers.ProbeTimeout}), Clock: shared.Clock, WatchFilter: shared.WatchFilter,
	}

	return errors.Join(mgr.Add(reconciler.Talos), reconciler.SetupWithManager(mgr, options))
}

// addHolding adds the holding reconciler. It names this management cluster from data that needs no permissions.
func addHolding(mgr ctrl.Manager, clusters workload.Clients, options *Options) error {
	reconciler := &holding.Reconciler{
		Client: mgr.GetClient(), Clusters: clusters, Recorder: launch.Recorder(mgr, managerName), Name: "the management cluster at " + mgr.GetConfig().Host,
		WatchFilter: options.WatchFilter, HealthInterval: options.HealthInterval, PollInterval: options.PollInterval, Clock: clock.RealClock{},
	}

	if options.Pod.Name != "" {
		reconciler.Name = fmt.Sprintf("the management cluster that ran Pod %s/%s", options.Pod.Namespace, options.Pod.Name)
	}

	return reconciler.SetupWithManager(mgr, fairqueue.Options(options.Concurrency))
}

// longhornCacheIdle is how long a cluster's Longhorn objects stay cached after their last use.
const longhornCacheIdle = 10 * time.Minute

func addStorageReconcilers(mgr ctrl.Manager, metadata client.Reader, clusters clustercache.ClusterCache, options *Options) error {
	recorder := launch.Recorder(mgr, managerName)
	peers := evacuation.Peers{
		Metadata: metadata, Secrets: clustersecrets.New(mgr.GetClient(), mgr.GetAPIReader(), metadata, recorder, clock.RealClock{}),
		Talos: talos.NewPool(talos.Options{}),
	}

	deletions := &evacuation.Reconciler{
		Client: mgr.GetClient(), APIReader: mgr.GetAPIReader(), ClusterCache: clusters,
		Recorder: recorder, Clock: clock.RealClock{}, Peers: peers,
		WatchFilter: options.WatchFilter, HealthInterval: options.HealthInterval, PollInterval: options.PollInterval,
	}

	guards := &replacements.Reconciler{
		Client: mgr.GetClient(), Clusters: clusters, Recorder: deletions.Recorder, Clock: clock.RealClock{},
		WatchFilter: options.WatchFilter, PollInterval: options.PollInterval,
	}

	status := &talosstorage.Reconciler{Client: mgr.GetClient(), Clusters: clusters, WatchFilter: options.WatchFilter, HealthInterval: options.HealthInterval}
	concurrency := fairqueue.Options(options.Concurrency)

	return errors.Join(
		mgr.Add(peers.Talos), deletions.SetupWithManager(mgr, concurrency), guards.SetupWithManager(mgr, concurrency), status.SetupWithManager(mgr, concurrency),
	)
}
