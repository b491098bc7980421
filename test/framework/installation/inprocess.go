// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"

	bootstrapsetup "github.com/maesh-dev/ichor/bootstrap/setup"
	controlplanesetup "github.com/maesh-dev/ichor/controlplane/setup"
	infrastructuresetup "github.com/maesh-dev/ichor/infrastructure/setup"
	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/internal/hosts"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/secrets"
	"github.com/maesh-dev/ichor/test/framework/harness"
)

const (
	// syncTimeout bounds the wait for the manager's cache and webhooks.
	syncTimeout = time.Minute
	// webhookInterval is the poll interval for webhook readiness.
	webhookInterval = 20 * time.Millisecond
)

// Speedup is how many times faster than real ones the simulated nodes must be for OperationTiming; see talossim.Node.UseDelays.
const Speedup = 20

// OperationTiming suits simulated nodes. Its timeouts leave more room than Speedup would, for a busy machine.
var OperationTiming = nodeops.Timing{
	Settle:         nodeops.DefaultTiming().Settle / Speedup,
	Stability:      nodeops.DefaultTiming().Stability / Speedup,
	Backoff:        nodeops.DefaultTiming().Backoff / Speedup,
	Grace:          5 * time.Second,
	TryTimeout:     15 * time.Second,
	RestartTimeout: time.Minute,
}

// constructor creates a provider's manager from the common options. fast selects timing for simulated machines.
type constructor func(ctx context.Context, config *rest.Config, fast bool, set func(*launch.Options), change func(*ctrl.Options)) (ctrl.Manager, error)

func newBootstrapManager(ctx context.Context, config *rest.Config, fast bool, set func(*launch.Options), change func(*ctrl.Options)) (ctrl.Manager, error) {
	options := bootstrapsetup.NewOptions()
	set(&options.Options)

	if fast {
		// Generating an RSA key takes ten seconds under the race detector. Managers in separate processes still use RSA.
		options.Bundle = []secrets.Option{secrets.WithECDSAServiceAccountKey()}
		// Delayed status writes, including repeated ones, must occur before a scenario declares a steady state.
		options.Settle = time.Second
	}

	return bootstrapsetup.NewManager(ctx, config, options, change)
}

func newControlPlaneManager(ctx context.Context, config *rest.Config, fast bool, set func(*launch.Options), change func(*ctrl.Options)) (ctrl.Manager, error) {
	options := controlplanesetup.NewOptions()
	set(&options.Options)

	if fast {
		// Simulated machines are faster than real ones. Probe healthy nodes just as often, so that redundant writes recur before
		// a scenario declares a steady state.
		options.PollInterval, options.HealthInterval = time.Second, time.Second
		options.ClusterCacheRetryInterval = time.Second
		options.OperationTiming = OperationTiming
	}

	options.SnapshotRoot = os.TempDir()

	return controlplanesetup.NewManager(ctx, config, options, change)
}

// HostTiming suits simulated hosts.
var HostTiming = hosts.Timing{Retry: 2 * time.Second, ReleaseTimeout: 20 * time.Second}

func newInfrastructureManager(ctx context.Context, config *rest.Config, fast bool, set func(*launch.Options), change func(*ctrl.Options)) (ctrl.Manager, error) {
	options := infrastructuresetup.NewOptions()
	set(&options.Options)

	if fast {
		options.PollInterval, options.HealthInterval, options.Timing = time.Second/2, time.Second, HostTiming
	}

	return infrastructuresetup.NewManager(ctx, config, options, change)
}

// Start installs the components, starts an in-process manager and waits until it is ready. A non-nil wrap wraps the
// manager's transport. The manager outlives ctx and runs until the returned function is called.
func (c Components) Start(ctx context.Context, cluster *harness.ManagementCluster, wrap func(http.RoundTripper) http.RoundTripper) (func() error, error) {
	webhooks, err := c.install(ctx, cluster)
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

	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))

	mgr, err := c.provider.newManager(ctx, config, !c.DefaultTiming, func(o *launch.Options) { quiet(o, webhooks) }, func(o *ctrl.Options) {
		// Controller names repeat when one process runs managers for several management clusters.
		o.Controller.SkipNameValidation = new(true)
	})
	if err != nil {
		cancel()

		return nil, err
	}

	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()

	stop := func() error {
		cancel()

		return <-ended
	}

	synced, done := context.WithTimeout(ctx, syncTimeout)
	defer done()

	if !mgr.GetCache().WaitForCacheSync(synced) {
		return nil, errors.Join(fmt.Errorf("the cache of %s does not fill", c.provider.Account), stop())
	}

	if len(c.Webhooks()) == 0 {
		return stop, nil
	}

	serves := mgr.GetWebhookServer().StartedChecker()
	if err := wait.PollUntilContextCancel(synced, webhookInterval, true, func(context.Context) (bool, error) {
		return serves(nil) == nil, nil
	}); err != nil {
		return nil, errors.Join(fmt.Errorf("the webhooks of %s do not answer: %w", c.provider.Account, err), stop())
	}

	return stop, nil
}

// StartProcess installs the components, runs a binary from harness.BuildProvider and waits until it is ready.
func (c Components) StartProcess(ctx context.Context, cluster *harness.ManagementCluster, program string, args ...string) (*harness.Provider, error) {
	webhooks, err := c.install(ctx, cluster)
	if err != nil {
		return nil, err
	}

	kubeconfig, err := cluster.UserKubeconfig(c.provider.User(), c.provider.Groups()...)
	if err != nil {
		return nil, err
	}

	return cluster.StartProvider(ctx, harness.ProviderOptions{
		Name: c.provider.Account, Program: program, Kubeconfig: kubeconfig, Webhooks: webhooks, Args: args,
	})
}

// install applies the components, with the webhooks pointing to the local host.
func (c Components) install(ctx context.Context, cluster *harness.ManagementCluster) (harness.WebhookServer, error) {
	webhooks, err := cluster.NewWebhookServer(c.provider.Account)
	if err != nil {
		return harness.WebhookServer{}, err
	}

	others := make([]*unstructured.Unstructured, len(c.Others))
	for i, object := range c.Others {
		others[i] = object.DeepCopy()
	}

	if err := cluster.PointWebhooks(webhooks, others...); err != nil {
		return harness.WebhookServer{}, err
	}

	if err := cluster.Apply(ctx, others...); err != nil {
		return harness.WebhookServer{}, err
	}

	return webhooks, c.waitForRights(ctx, cluster)
}

// waitForRights waits until the aggregated ClusterRoles are populated, so that no manager request is forbidden.
func (c Components) waitForRights(ctx context.Context, cluster *harness.ManagementCluster) error {
	for _, object := range c.Others {
		if _, gathers, err := unstructured.NestedMap(object.Object, "aggregationRule"); err != nil || !gathers {
			continue
		}

		if err := cluster.WaitForAggregatedRole(ctx, object.GetName()); err != nil {
			return err
		}
	}

	return nil
}

// quiet configures an in-process manager to serve only webhooks.
func quiet(o *launch.Options, webhooks harness.WebhookServer) {
	o.KubeAPIQPS = -1
	o.HealthAddress = "0"
	o.WebhookPort, o.WebhookCertDir = webhooks.Port, webhooks.CertDir
	o.Diagnostics.DiagnosticsAddress = "0"
	o.Diagnostics.InsecureDiagnostics = true
	o.Diagnostics.TLSMinVersion = "VersionTLS12"
}
