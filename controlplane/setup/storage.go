// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"errors"

	"k8s.io/utils/clock"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/controller"

	"github.com/maesh-dev/ichor/controlplane/reconcilers/evacuation"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/talosstorage"
)

func addStorageReconcilers(mgr ctrl.Manager, clusters clustercache.ClusterCache, options *Options) error {
	deletions := &evacuation.Reconciler{
		Client: mgr.GetClient(), APIReader: mgr.GetAPIReader(), ClusterCache: clusters,
		Recorder: mgr.GetEventRecorder(managerName), Clock: clock.RealClock{},
		WatchFilter: options.WatchFilter, HealthInterval: options.HealthInterval, PollInterval: options.PollInterval,
	}
	status := &talosstorage.Reconciler{Client: mgr.GetClient(), Clusters: clusters, WatchFilter: options.WatchFilter, HealthInterval: options.HealthInterval}
	concurrency := controller.Options{MaxConcurrentReconciles: options.Concurrency}

	return errors.Join(deletions.SetupWithManager(mgr, concurrency), status.SetupWithManager(mgr, concurrency))
}
