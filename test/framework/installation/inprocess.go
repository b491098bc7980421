// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"
	"net/http"
	"os"
	"slices"
	"time"

	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"

	bootstrapsetup "github.com/maesh-dev/ichor/bootstrap/setup"
	controlplanesetup "github.com/maesh-dev/ichor/controlplane/setup"
	infrastructuresetup "github.com/maesh-dev/ichor/infrastructure/setup"
	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/graceful"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

// Speedup is how many times faster than real nodes the simulated nodes must run to finish within the timeouts in
// OperationTiming. See talossim.Node.UseDelays.
const Speedup = 20

// HealthInterval is how often the managers probe a healthy simulated node. Waiting costs nothing in virtual time, but
// probing does.
var HealthInterval = tier.ByClock(time.Second, time.Minute/Speedup)

// OperationTiming holds the timeouts of node operations for simulated nodes. They are longer than Speedup implies, to
// tolerate a busy host.
var OperationTiming = nodeops.Timing{
	Settle:         nodeops.DefaultTiming().Settle / Speedup,
	Stability:      nodeops.DefaultTiming().Stability / Speedup,
	RetryDelay:     nodeops.DefaultTiming().RetryDelay / Speedup,
	CallGrace:      5 * time.Second,
	TryTimeout:     15 * time.Second,
	RestartTimeout: time.Minute,
	Watch:          nodeops.DefaultTiming().Watch / Speedup,
	Tolerance:      2 * time.Second,
}

// concurrency suffices for the scenarios that run at once. In virtual time, each idle worker slows the clock's advance.
const concurrency = 25

// constructor creates a provider's manager from the common options. fast selects timing for simulated machines.
type constructor func(ctx context.Context, config *rest.Config, fast bool, set func(*launch.Options), change func(*ctrl.Options)) (ctrl.Manager, error)

func newBootstrapManager(ctx context.Context, config *rest.Config, fast bool, set func(*launch.Options), change func(*ctrl.Options)) (ctrl.Manager, error) {
	options := bootstrapsetup.NewOptions()
	set(&options.Options)

	if fast {
		// Generating an RSA key takes ten seconds under the race detector. Managers in separate processes still use RSA.
		options.Bundle = []secrets.Option{secrets.WithECDSAServiceAccountKey()}
		// Shorten the batching delay of status writes, so that any repeated write occurs before a scenario declares a steady state.
		options.Settle = time.Second
	}

	return bootstrapsetup.NewManager(ctx, config, options, change)
}

func newControlPlaneManager(ctx context.Context, config *rest.Config, fast bool, set func(*launch.Options), change func(*ctrl.Options)) (ctrl.Manager, error) {
	options := controlplanesetup.NewOptions()
	set(&options.Options)

	if fast {
		options.PollInterval = time.Second
		options.HealthInterval = HealthInterval
		options.ClusterCacheRetryInterval = time.Second
		options.RemoteConditionsGracePeriod = 2 * time.Minute
		options.OperationTiming = OperationTiming
		options.Concurrency = concurrency
		options.ClusterCacheConcurrency = concurrency
	}

	options.SnapshotRoot = os.TempDir()

	return controlplanesetup.NewManager(ctx, config, options, change)
}

// HostTiming holds the infrastructure manager's intervals and timeouts for simulated hosts.
var HostTiming = hosts.Timing{Retry: 2 * time.Second, ReleaseTimeout: 20 * time.Second}

func newInfrastructureManager(ctx context.Context, config *rest.Config, fast bool, set func(*launch.Options), change func(*ctrl.Options)) (ctrl.Manager, error) {
	options := infrastructuresetup.NewOptions()
	set(&options.Options)

	if fast {
		options.PollInterval = HealthInterval / 2
		options.HealthInterval = HealthInterval
		options.Timing = HostTiming
		options.Concurrency = concurrency
	}

	return infrastructuresetup.NewManager(ctx, config, options, change)
}

// Start installs the components, starts an in-process manager and waits until it is ready. A non-nil wrap wraps the
// manager's transport. The manager outlives ctx and runs until the returned function is called.
func (c Components) Start(ctx context.Context, cluster *harness.ManagementCluster, wrap func(http.RoundTripper) http.RoundTripper) (func() error, error) {
	installed, err := c.install(ctx, cluster)
	if err != nil {
		return nil, err
	}

	config, err := cluster.UserConfig(c.provider.User(), c.provider.Groups()...)
	if err != nil {
		return nil, err
	}

	if wrap != nil {
		config.Wrap(wrap)
	}

	ctx = context.WithoutCancel(ctx)

	mgr, err := c.provider.newManager(ctx, config, !c.DefaultTiming, func(o *launch.Options) { quiet(o, installed.Webhooks) }, func(o *ctrl.Options) {
		// Skip the check for unique controller names, because one test process may run managers for several management clusters.
		o.Controller.SkipNameValidation = new(true)
	})
	if err != nil {
		return nil, err
	}

	return graceful.Start(ctx, mgr, len(c.Webhooks()) > 0)
}

// StartProcess installs the components, runs a binary from harness.BuildProvider and waits until it is ready.
func (c Components) StartProcess(ctx context.Context, cluster *harness.ManagementCluster, program string, args ...string) (*harness.Provider, error) {
	installed, err := c.install(ctx, cluster)
	if err != nil {
		return nil, err
	}

	env, err := c.Env()
	if err != nil {
		return nil, err
	}

	return cluster.StartProvider(ctx, harness.ProviderOptions{
		Name: c.provider.Account, Program: program, Kubeconfig: installed.Kubeconfig, Webhooks: installed.Webhooks, Args: args,
		Env: slices.Concat(env, c.ExtraEnv), Subcommand: c.Subcommand,
	})
}

// install applies the components, and waits until the manager has its permissions.
func (c Components) install(ctx context.Context, cluster *harness.ManagementCluster) (management.Installation, error) {
	installed, err := cluster.Install(ctx, c.Components)
	if err != nil {
		return installed, err
	}

	return installed, cluster.AwaitAggregatedRoles(ctx, c.Others)
}

// quiet configures an in-process manager to serve only webhooks.
func quiet(o *launch.Options, webhooks management.WebhookServer) {
	o.KubeAPIQPS = -1
	o.HealthAddress = "0"
	o.WebhookPort = webhooks.Port
	o.WebhookCertDir = webhooks.CertDir
	o.Diagnostics.DiagnosticsAddress = "0"
	o.Diagnostics.InsecureDiagnostics = true
	o.Diagnostics.TLSMinVersion = "VersionTLS12"
}
