// SPDX-License-Identifier: Apache-2.0

// Package setup builds the sim infrastructure provider's manager, for its main package and for tests that run it
// in-process. It is not pure.
package setup

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"

	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/reconcilers"
)

// managerName is the manager's name in user agents, events and leases.
const managerName = "ichor-infrastructure-sim-manager"

// NewManager completes the options, and returns an unstarted manager with all reconcilers. They keep their machines in the farm.
func NewManager(ctx context.Context, restConfig *rest.Config, farm *machines.Farm, options ctrl.Options) (ctrl.Manager, error) {
	options.Scheme = runtime.NewScheme()
	utilruntime.Must(clientgoscheme.AddToScheme(options.Scheme))
	utilruntime.Must(clusterv1.AddToScheme(options.Scheme))
	utilruntime.Must(infrav1.AddToScheme(options.Scheme))

	options.LeaderElectionID = managerName + "-leader-election"
	options.LeaderElectionReleaseOnCancel = true
	options.Cache.DefaultTransform = cache.TransformStripManagedFields()

	restConfig = rest.CopyConfig(restConfig)
	restConfig.UserAgent = managerName

	mgr, err := ctrl.NewManager(restConfig, options)
	if err != nil {
		return nil, fmt.Errorf("create the manager: %w", err)
	}

	return mgr, reconcilers.Add(ctx, mgr, farm)
}
