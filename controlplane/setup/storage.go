// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"errors"
	"time"

	"k8s.io/utils/clock"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/controller"

	"github.com/maesh-dev/ichor/controlplane/reconcilers/evacuation"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/talosstorage"
	"github.com/maesh-dev/ichor/internal/longhorn"
	"github.com/maesh-dev/ichor/internal/workload"
)

// longhornCacheIdle is how long a cluster's Longhorn objects stay cached after their last use.
const longhornCacheIdle = 10 * time.Minute

// withLonghornCache gives all controllers that use the connections one cache of Longhorn's objects.
func withLonghornCache(mgr ctrl.Manager, clusters clustercache.ClusterCache) (clustercache.ClusterCache, error) {
	cache := longhorn.NewCache(longhornCacheIdle)

	return workload.Clusters{ClusterCache: clusters, Longhorn: cache}, mgr.Add(cache)
}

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
