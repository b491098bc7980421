// SPDX-License-Identifier: Apache-2.0

// Package setup builds the infrastructure manager from its flags. Tests and benchmarks use its production caches.
package setup

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/infrastructure/internal/index"
	"github.com/maesh-dev/ichor/infrastructure/reconcilers/taloshost"
	"github.com/maesh-dev/ichor/infrastructure/reconcilers/taloshostcluster"
	"github.com/maesh-dev/ichor/infrastructure/reconcilers/taloshostmachine"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/attention"
	"github.com/maesh-dev/ichor/internal/controller/fairqueue"
	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

// RBAC permissions to authenticate and authorize requests to the diagnostics endpoint.
//
// +kubebuilder:rbac:groups=authentication.k8s.io,resources=tokenreviews,verbs=create
// +kubebuilder:rbac:groups=authorization.k8s.io,resources=subjectaccessreviews,verbs=create

const (
	// managerName is the manager's name in user agents, events and leases.
	managerName = "ichor-infrastructure-manager"

	// concurrency is high because each unreachable host occupies a worker for seconds.
	concurrency = 50

	reconcileTimeout = time.Minute
)

// Options holds the manager's flags.
type Options struct {
	launch.Options

	// HealthInterval is how often a ready host is polled, and PollInterval how often anything that waits is checked.
	HealthInterval, PollInterval time.Duration

	Timing hosts.Timing

	// ConfirmedAtAdmission is as in taloshost.Reconciler.
	ConfirmedAtAdmission bool
}

// NewOptions returns the defaults.
func NewOptions() *Options {
	options := &Options{
		Options:        *launch.NewOptions("TalosHosts and TalosHostMachines"),
		HealthInterval: time.Minute,
		PollInterval:   10 * time.Second,
		Timing:         hosts.DefaultTiming(),
	}
	options.Concurrency = concurrency
	options.WithoutWebhooks = true

	return options
}

// AddFlags adds a flag for each setting.
func (o *Options) AddFlags(set *pflag.FlagSet) {
	o.Options.AddFlags(set)

	set.DurationVar(&o.HealthInterval, "health-interval", o.HealthInterval, "Interval between polls of a ready host.")
	set.DurationVar(&o.PollInterval, "poll-interval", o.PollInterval,
		"Interval between polls of a host that is not ready, and between attempts to link a Node.")
	set.DurationVar(&o.Timing.ReleaseTimeout, "release-timeout", o.Timing.ReleaseTimeout,
		"How long the deletion of a Machine waits for its host to return to maintenance mode. The host is then retained.")
	set.BoolVar(&o.ConfirmedAtAdmission, "confirmed-at-admission", false,
		"Do not wait for a consent to overwrite disks before an install. The up command sets this, because its webhook asks for every disk.")
}

// Validate reports invalid settings by flag name.
func (o *Options) Validate() error {
	return errors.Join(o.Options.Validate(),
		launch.AtLeast("health-interval", o.HealthInterval, time.Second),
		launch.AtLeast("poll-interval", o.PollInterval, time.Second),
		launch.AtLeast("release-timeout", o.Timing.ReleaseTimeout, 2*o.Timing.Retry))
}

// Program returns the manager binary.
func Program() launch.Program { return launch.NewProgram(managerName, NewOptions(), NewManager) }

// NewManager returns a manager with its reconcilers, ready to start. The change functions edit its options.
func NewManager(ctx context.Context, restConfig *rest.Config, options *Options, change ...func(*ctrl.Options)) (ctrl.Manager, error) {
	definition := launch.Manager{
		Name: managerName, Kind: &infrastructurev1.TalosHost{},
		Scheme: launch.NewScheme(bootstrapv1.AddToScheme, controlplanev1.AddToScheme, infrastructurev1.AddToScheme),
		Objects: map[client.Object]cache.ByObject{
			&corev1.Secret{}: launch.Secrets(launch.IsClusterSecret), &infrastructurev1.TalosHostCluster{}: {}, &infrastructurev1.TalosHostMachine{}: {},
		},
	}

	mgr, err := definition.New(ctx, restConfig, &options.Options, change...)
	if err != nil {
		return nil, err
	}

	nodes := talos.NewPool(talos.Options{})
	if err := errors.Join(mgr.Add(nodes), index.Add(ctx, mgr.GetFieldIndexer())); err != nil {
		return nil, err
	}

	hostReconciler := &taloshost.Reconciler{
		Client: mgr.GetClient(), APIReader: mgr.GetAPIReader(), Recorder: launch.Recorder(mgr, managerName), Talos: nodes, Clock: clock.RealClock{},
		WatchFilter: options.WatchFilter, HealthInterval: options.HealthInterval, PollInterval: options.PollInterval, Timing: options.Timing,
		ConfirmedAtAdmission: options.ConfirmedAtAdmission,
	}
	machineReconciler := &taloshostmachine.Reconciler{
		Client: mgr.GetClient(), APIReader: mgr.GetAPIReader(), WatchFilter: options.WatchFilter, PollInterval: options.PollInterval,
	}
	clusterReconciler := &taloshostcluster.Reconciler{Client: mgr.GetClient(), WatchFilter: options.WatchFilter}

	each := retry.Within(options.PollInterval, mgr, fairqueue.Options(options.Concurrency))
	each.ReconciliationTimeout = reconcileTimeout

	return mgr, errors.Join(
		mgr.Add(&attention.Collector{Reader: mgr.GetClient(), Kinds: map[string]client.ObjectList{
			"TalosHost": &infrastructurev1.TalosHostList{}, "TalosHostMachine": &infrastructurev1.TalosHostMachineList{}, "TalosHostCluster": &infrastructurev1.TalosHostClusterList{},
		}}),
		clusterReconciler.SetupWithManager(mgr, each),
		hostReconciler.SetupWithManager(mgr, each),
		machineReconciler.SetupWithManager(ctx, mgr, each))
}
