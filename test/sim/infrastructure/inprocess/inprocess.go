// SPDX-License-Identifier: Apache-2.0

// Package inprocess installs the sim infrastructure provider in a test management cluster, and runs its manager in this
// process with only its installed RBAC permissions. It is not pure, and only packages under test/ may import it.
package inprocess

import (
	"context"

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

// Start installs the components, starts an in-process manager, and waits until it is running. The machines in the farm
// outlive the manager, so the caller closes the farm.
func Start(ctx context.Context, components installation.Components, cluster *harness.ManagementCluster, farm *machines.Farm) (stop func() error, err error) {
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

	var options ctrl.Options

	options.Metrics.BindAddress = "0"
	// Controller names repeat when one process runs managers for several management clusters.
	options.Controller.SkipNameValidation = new(true)

	mgr, err := setup.NewManager(context.WithoutCancel(ctx), config, farm, options)
	if err != nil {
		return nil, err
	}

	return graceful.Start(ctx, mgr, false)
}
