// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/tools"
)

const (
	pollInterval = 100 * time.Millisecond

	// diagnosticsTimeout bounds the start of an endpoint on a busy machine.
	diagnosticsTimeout = time.Minute
)

// BareUser is the API server username of the benchmarks' baseline, a plain loop whose performance is compared with the manager's.
const BareUser = "bare-loop"

// World is a management cluster for many Machines.
type World struct {
	*harness.ManagementCluster

	// Admin is an uncached client with full access.
	Admin client.Client

	// Program is the manager's binary.
	Program string

	env         []string
	kubeconfig  string
	components  installation.Components
	webhooks    management.WebhookServer
	diagnostics *installation.Diagnostics
}

// Options configures a World.
type Options struct {
	// Audit enables API server audit logging.
	Audit bool

	// GarbageCollector starts kube-controller-manager, so that objects are deleted with their owners.
	GarbageCollector bool
}

// Start starts a management cluster and builds the manager. Nothing reconciles until StartManager.
func Start(ctx context.Context, options Options) (*World, error) {
	root, err := tools.RepositoryRoot()
	if err != nil {
		return nil, err
	}

	w := &World{}
	if err = w.start(ctx, root, options); err != nil {
		return nil, errors.Join(err, w.Stop())
	}

	return w, nil
}

func (w *World) start(ctx context.Context, root string, options Options) error {
	var err error
	if w.Program, err = harness.BuildProvider(ctx, "bootstrap"); err != nil {
		return err
	}

	if w.components, err = installation.Bootstrap.Read(ctx, root); err != nil {
		return err
	}

	if w.env, err = w.components.Env(); err != nil {
		return err
	}

	crds, err := w.components.Definitions(ctx)
	if err != nil {
		return err
	}

	w.ManagementCluster, err = harness.StartManagementCluster(ctx, harness.Options{
		CRDs: crds, Audit: options.Audit, ControllerManager: options.GarbageCollector,
	})
	if err != nil {
		return err
	}

	if w.Admin, err = client.New(w.Config(), client.Options{Scheme: launch.NewScheme(bootstrapv1.AddToScheme)}); err != nil {
		return err
	}

	if err = w.Apply(ctx, installation.RBACObjects(w.components.Others)...); err != nil {
		return err
	}

	if w.diagnostics, err = installation.NewDiagnostics(ctx, w.Admin); err != nil {
		return err
	}

	if w.kubeconfig, err = w.UserKubeconfig(installation.Bootstrap.User(), installation.Bootstrap.Groups()...); err != nil {
		return err
	}

	w.webhooks, err = w.NewWebhookServer()

	return err
}

// Stop stops the cluster and deletes its files.
func (w *World) Stop() error {
	var err error
	if w.ManagementCluster != nil {
		err = w.ManagementCluster.Stop()
	}

	return err
}

// StartManager starts a manager that serves the World's webhooks, and waits until it is ready and serves metrics.
func (w *World) StartManager(ctx context.Context, name string, flags ...string) (*harness.Provider, error) {
	manager, err := w.StartProvider(ctx, w.ManagerOptions(name, w.webhooks, flags...))
	if err != nil {
		return nil, err
	}

	var failure error

	// Poll, because the metrics endpoint starts after the health endpoint.
	err = wait.PollUntilContextTimeout(ctx, pollInterval, diagnosticsTimeout, true, func(ctx context.Context) (bool, error) {
		_, failure = w.diagnostics.Get(ctx, manager, "/metrics")

		return failure == nil, nil
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("diagnostics of %s: %w", name, err), failure, manager.Kill())
	}

	return manager, nil
}

// ManagerOptions returns the options for a manager with the given webhook server.
func (w *World) ManagerOptions(name string, webhooks management.WebhookServer, flags ...string) harness.ProviderOptions {
	return harness.ProviderOptions{
		Name: name, Program: w.Program, Kubeconfig: w.kubeconfig, Webhooks: webhooks,
		Args: flags, Env: w.env,
	}
}

// InstallWebhooks registers the webhooks of the manager started by StartManager.
func (w *World) InstallWebhooks(ctx context.Context) error {
	configurations := w.components.Webhooks()
	if err := w.PointWebhooks(w.webhooks, configurations...); err != nil {
		return err
	}

	return w.Apply(ctx, configurations...)
}
