// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/flags"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/healthz"

	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/reconcilers"
)

// managerName is the manager's name in user agents, events and leases.
const managerName = "ichor-infrastructure-sim-manager"

// +kubebuilder:rbac:groups=authentication.k8s.io,resources=tokenreviews,verbs=create
// +kubebuilder:rbac:groups=authorization.k8s.io,resources=subjectaccessreviews,verbs=create

// Run runs the manager with command-line arguments until ctx is done. Help goes to out.
func Run(ctx context.Context, args []string, out io.Writer) error {
	options := NewOptions()

	set := pflag.NewFlagSet(managerName, pflag.ContinueOnError)
	set.SetOutput(out)
	klog.InitFlags(flag.CommandLine)
	set.AddGoFlagSet(flag.CommandLine) // --kubeconfig, -v
	options.AddFlags(set)

	if err := set.Parse(args); err != nil {
		if errors.Is(err, pflag.ErrHelp) {
			return nil
		}

		return err
	}

	if set.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q: every setting is a flag", set.Arg(0))
	}

	ctrl.SetLogger(klog.Background())

	restConfig, err := ctrl.GetConfig()
	if err != nil {
		return fmt.Errorf("configuration of the management cluster: %w", err)
	}

	mgr, _, err := NewManager(ctx, restConfig, options)
	if err != nil {
		return err
	}

	return mgr.Start(ctx)
}

// NewScheme returns a scheme with the kinds that the manager reads and writes.
func NewScheme() *runtime.Scheme {
	scheme := runtime.NewScheme()

	utilruntime.Must(clientgoscheme.AddToScheme(scheme))
	utilruntime.Must(clusterv1.AddToScheme(scheme))
	utilruntime.Must(infrav1.AddToScheme(scheme))

	return scheme
}

// NewManager returns an unstarted manager with all reconcilers, and its machines, which stop with it unless the options supply them. Each
// change function may modify the controller-runtime options.
func NewManager(ctx context.Context, restConfig *rest.Config, options *Options, change ...func(*ctrl.Options)) (ctrl.Manager, *machines.Farm, error) {
	_, diagnostics, err := flags.GetManagerOptions(options.Diagnostics)
	if err != nil {
		return nil, nil, fmt.Errorf("diagnostics flags: %w", err)
	}

	managerOptions := ctrl.Options{
		Scheme:                        NewScheme(),
		LeaderElection:                options.LeaderElect,
		LeaderElectionID:              managerName + "-leader-election",
		LeaderElectionReleaseOnCancel: true,
		HealthProbeBindAddress:        options.HealthAddress,
		Metrics:                       *diagnostics,
		Cache:                         cache.Options{DefaultTransform: cache.TransformStripManagedFields()},
	}

	for _, each := range change {
		each(&managerOptions)
	}

	restConfig = rest.CopyConfig(restConfig)
	restConfig.UserAgent = managerName

	mgr, err := ctrl.NewManager(restConfig, managerOptions)
	if err != nil {
		return nil, nil, fmt.Errorf("create the manager: %w", err)
	}

	if err := errors.Join(mgr.AddHealthzCheck("ping", healthz.Ping), mgr.AddReadyzCheck("ping", healthz.Ping)); err != nil {
		return nil, nil, fmt.Errorf("health checks: %w", err)
	}

	farm, err := addReconcilers(ctx, mgr, options)

	return mgr, farm, err
}

func addReconcilers(ctx context.Context, mgr ctrl.Manager, options *Options) (*machines.Farm, error) {
	farm := options.Farm
	if farm == nil {
		settings := machines.Options{Full: true, Dir: options.DataDir}
		if settings.Dir == noDirectory {
			settings.Dir = ""
		}

		settings.Keep = settings.Dir != ""

		farm = machines.New(settings)
		if err := mgr.Add(farm); err != nil {
			return nil, fmt.Errorf("machines: %w", err)
		}
	}

	return farm, reconcilers.Add(ctx, mgr, farm)
}
