// SPDX-License-Identifier: Apache-2.0

// Package capi runs Cluster API's core controllers and webhooks in the test process, where they share its virtual
// clock. It follows Cluster API's core/main.go, without the CRD migrator and add-ons. It is not pure, and only packages
// under test/ may import it.
package capi

import (
	"context"
	"errors"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/rest"
	clusterv1beta1 "sigs.k8s.io/cluster-api/api/core/v1beta1" //nolint:depguard,staticcheck // The webhooks need each convertible version.
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ipamv1alpha1 "sigs.k8s.io/cluster-api/api/ipam/v1alpha1" //nolint:staticcheck // As above.
	ipamv1beta1 "sigs.k8s.io/cluster-api/api/ipam/v1beta1"   //nolint:staticcheck // As above.
	ipamv1 "sigs.k8s.io/cluster-api/api/ipam/v1beta2"
	runtimev1alpha1 "sigs.k8s.io/cluster-api/api/runtime/v1alpha1" //nolint:staticcheck // As above.
	runtimev1 "sigs.k8s.io/cluster-api/api/runtime/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/cluster-api/core/reconcilers/cluster"
	"sigs.k8s.io/cluster-api/core/reconcilers/clusterclass"
	"sigs.k8s.io/cluster-api/core/reconcilers/extensionconfig"
	"sigs.k8s.io/cluster-api/core/reconcilers/machine"
	"sigs.k8s.io/cluster-api/core/reconcilers/machinedeployment"
	"sigs.k8s.io/cluster-api/core/reconcilers/machinehealthcheck"
	"sigs.k8s.io/cluster-api/core/reconcilers/machinepool"
	"sigs.k8s.io/cluster-api/core/reconcilers/machineset"
	topologycluster "sigs.k8s.io/cluster-api/core/reconcilers/topology/cluster"
	topologydeployment "sigs.k8s.io/cluster-api/core/reconcilers/topology/machinedeployment"
	topologyset "sigs.k8s.io/cluster-api/core/reconcilers/topology/machineset"
	"sigs.k8s.io/cluster-api/core/setup"
	"sigs.k8s.io/cluster-api/core/webhooks/admission"
	"sigs.k8s.io/cluster-api/feature"
	"sigs.k8s.io/cluster-api/util/index"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/webhook"

	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
)

// syncPeriod is shorter than a scenario's timeout. Cluster API relies on its resync, by default every 10 minutes, after
// a missed event.
const syncPeriod = 3 * time.Minute

// The core manager's name and defaults.
const (
	name                  = "cluster-api-controller-manager"
	concurrency           = 10
	connectionGracePeriod = 50 * time.Second
	conditionsGracePeriod = 5 * time.Minute
	workloadQPS           = 20
	workloadBurst         = 30
)

// NewManager returns the core manager, ready to start. The feature gates apply to the whole process.
func NewManager(ctx context.Context, restConfig *rest.Config, webhooks management.WebhookServer, gates map[string]bool) (ctrl.Manager, error) {
	scheme := management.NewScheme()
	versions := runtime.NewSchemeBuilder(runtimev1.AddToScheme, runtimev1alpha1.AddToScheme, clusterv1beta1.AddToScheme)
	versions.Register(ipamv1.AddToScheme, ipamv1beta1.AddToScheme, ipamv1alpha1.AddToScheme)

	if err := errors.Join(versions.AddToScheme(scheme), feature.MutableGates.SetFromMap(gates)); err != nil {
		return nil, err
	}

	restConfig = rest.CopyConfig(restConfig)
	restConfig.UserAgent = "manager"

	mgr, err := ctrl.NewManager(restConfig, options(scheme, webhooks))
	if err != nil {
		return nil, err
	}

	secrets, err := setup.CreateSecretCachingClient(mgr)
	if err != nil {
		return nil, err
	}

	clusters, err := clustercache.SetupWithManager(ctx, mgr, clustercache.Options{
		SecretClient: secrets, Cache: setup.ClusterCacheCacheOptions(), Client: setup.ClusterCacheClientOptions(name, workloadQPS, workloadBurst),
	}, controller.Options{MaxConcurrentReconciles: concurrency})
	if err != nil {
		return nil, err
	}

	// Retry as often as the core manager of the tests on real servers.
	clusters.(interface{ SetConnectionCreationRetryInterval(interval time.Duration) }).SetConnectionCreationRetryInterval(time.Second)

	return mgr, errors.Join(index.AddDefaultIndexes(ctx, mgr), addReconcilers(ctx, mgr, workload.Clusters{ClusterCache: clusters}), addWebhooks(mgr, clusters))
}

func options(scheme *runtime.Scheme, webhooks management.WebhookServer) ctrl.Options {
	// Informer names must be unique in a process, and a scenario may start a second management cluster.
	informers := name + "-" + strconv.Itoa(webhooks.Port)

	return ctrl.Options{
		Scheme: scheme, Cache: setup.ManagerCacheOptions(scheme, informers, "", syncPeriod), Client: setup.ManagerClientOptions(),
		Controller: config.Controller{SkipNameValidation: new(true)}, Metrics: server.Options{BindAddress: "0"},
		WebhookServer: webhook.NewServer(webhook.Options{Host: management.Loopback, Port: webhooks.Port, CertDir: webhooks.CertDir}),
	}
}

type reconciler interface {
	SetupWithManager(ctx context.Context, mgr ctrl.Manager, options controller.Options) error
}

func addReconcilers(ctx context.Context, mgr ctrl.Manager, clusters clustercache.ClusterCache) error {
	c := mgr.GetClient()
	live := mgr.GetAPIReader()
	hooks := newExtensions(mgr.GetAPIReader())
	reconcilers := []reconciler{
		&cluster.Reconciler{Client: c, APIReader: live, ClusterCache: clusters, RemoteConnectionGracePeriod: connectionGracePeriod},
		&machine.Reconciler{Client: c, APIReader: live, ClusterCache: clusters, RuntimeClient: hooks, RemoteConditionsGracePeriod: conditionsGracePeriod},
		&machineset.Reconciler{
			Client: c, APIReader: live, ClusterCache: clusters,
			PreflightChecks: sets.New(clusterv1.MachineSetPreflightCheckAll),
		},
		&machinedeployment.Reconciler{Client: c, APIReader: live, RuntimeClient: hooks},
		&machinepool.Reconciler{Client: c, APIReader: live, ClusterCache: clusters},
		&machinehealthcheck.Reconciler{Client: c, ClusterCache: clusters},
	}

	if feature.Gates.Enabled(feature.ClusterTopology) {
		reconcilers = append(reconcilers,
			&clusterclass.Reconciler{Client: c, RuntimeClient: hooks},
			&topologycluster.Reconciler{Client: c, APIReader: live, RuntimeClient: hooks, ClusterCache: clusters},
			&topologydeployment.Reconciler{Client: c, APIReader: live}, &topologyset.Reconciler{Client: c, APIReader: live})
	}

	if feature.Gates.Enabled(feature.RuntimeSDK) {
		reconcilers = append(reconcilers, &extensionconfig.Reconciler{Client: c, APIReader: live, RuntimeClient: hooks, PartialSecretCache: mgr.GetCache()})
	}

	errs := make([]error, len(reconcilers))
	for i, each := range reconcilers {
		errs[i] = each.SetupWithManager(ctx, mgr, controller.Options{MaxConcurrentReconciles: concurrency})
	}

	return errors.Join(errs...)
}

func addWebhooks(mgr ctrl.Manager, clusters clustercache.ClusterCache) error {
	webhooks := []interface{ SetupWebhookWithManager(mgr ctrl.Manager) error }{
		&admission.IPAddress{Client: mgr.GetAPIReader()}, &admission.IPAddressClaim{},
		&admission.ClusterClass{Client: mgr.GetClient()}, &admission.Cluster{Client: mgr.GetClient(), ClusterCacheReader: clusters},
		&admission.Machine{}, &admission.MachineSet{}, &admission.MachineDeployment{}, &admission.MachineDrainRule{},
		&admission.MachinePool{}, &admission.MachineHealthCheck{}, &admission.ExtensionConfig{},
	}

	errs := make([]error, len(webhooks))
	for i, each := range webhooks {
		errs[i] = each.SetupWebhookWithManager(mgr)
	}

	return errors.Join(errs...)
}
