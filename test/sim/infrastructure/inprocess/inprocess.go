// SPDX-License-Identifier: Apache-2.0

// Package inprocess installs the sim infrastructure provider in a test management cluster, and runs its manager in this process with only
// its installed RBAC permissions. It is not pure, and only packages under test/ may import it.
package inprocess

import (
	"context"
	"errors"

	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/maesh-dev/ichor/test/framework/graceful"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/setup"
)

// The manager's ServiceAccount, as config/ binds it.
const (
	managerNamespace = "ichor-infrastructure-sim-system"
	managerUser      = "system:serviceaccount:" + managerNamespace + ":ichor-infrastructure-sim-manager"
)

// Read renders the sim provider's manifests from the repository at root. Pass their CRDs and aggregated role in harness.Options.
func Read(ctx context.Context, root string) (installation.Components, error) {
	return installation.Read(ctx, root, "test/sim/infrastructure/config")
}

// Provider is a running provider.
type Provider struct {
	// Machines are the simulated machines.
	Machines *machines.Farm

	own  bool
	stop func() error
}

// Start installs the components, starts an in-process manager, and waits until it is running. Its machines stop with it.
func Start(ctx context.Context, components installation.Components, cluster *harness.ManagementCluster, options machines.Options) (*Provider, error) {
	farm := machines.New(options)

	p, err := StartWith(ctx, components, cluster, farm)
	if err != nil {
		return nil, errors.Join(err, farm.Close())
	}

	p.own = true

	return p, nil
}

// StartWith is like Start, with existing machines that outlive the provider. The caller closes them.
func StartWith(ctx context.Context, components installation.Components, cluster *harness.ManagementCluster, farm *machines.Farm) (*Provider, error) {
	for _, object := range components.Others {
		// Apply a copy, because the API server's response overwrites the object.
		if err := cluster.Apply(ctx, object.DeepCopy()); err != nil {
			return nil, err
		}
	}

	config, err := cluster.UserConfig(managerUser, "system:serviceaccounts", "system:serviceaccounts:"+managerNamespace)
	if err != nil {
		return nil, err
	}

	settings := setup.NewOptions()
	settings.Farm = farm
	settings.HealthAddress = "0"
	settings.Diagnostics.DiagnosticsAddress = "0"
	settings.Diagnostics.InsecureDiagnostics = true
	settings.Diagnostics.TLSMinVersion = "VersionTLS12"

	mgr, _, err := setup.NewManager(context.WithoutCancel(ctx), config, settings, func(o *ctrl.Options) {
		// Controller names repeat when one process runs managers for several management clusters.
		o.Controller.SkipNameValidation = new(true)
	})
	if err != nil {
		return nil, err
	}

	stop, err := graceful.Start(ctx, mgr, false)
	if err != nil {
		return nil, err
	}

	return &Provider{Machines: farm, stop: stop}, nil
}

// Stop stops the manager, and its machines if it owns them.
func (p *Provider) Stop() error {
	err := p.stop()
	if p.own {
		err = errors.Join(err, p.Machines.Close())
	}

	return err
}
