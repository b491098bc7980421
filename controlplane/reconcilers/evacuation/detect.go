// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"context"
	"slices"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
)

func detectsLonghorn(tcp *controlplanev1.TalosControlPlane) bool {
	return tcp.NodeOperationsEnabled() && tcp.Spec.NodeOperations.StorageSafety != controlplanev1.StorageSafetyOff
}

// hasData decides whether Machines without a TalosStorage need both hooks. A cluster that never had data to protect gets at most standby
// hooks, so its Machines stay replaceable without its API server. Other hooks record that data was found, which keeps them during an outage.
func (r *Reconciler) hasData(ctx context.Context, seen *observation, tcp *controlplanev1.TalosControlPlane, machines []clusterv1.Machine) (bool, error) {
	if slices.ContainsFunc(machines, func(m clusterv1.Machine) bool { return hasAnyHook(&m) && !onStandby(&m) }) {
		return true, nil
	}

	deletionWaits := slices.ContainsFunc(machines, func(m clusterv1.Machine) bool { return onStandby(&m) && !m.DeletionTimestamp.IsZero() })
	if !deletionWaits && r.Clock.Now().Before(seen.memo.nextProbe) && seen.memo.probed == tcp.Generation {
		return false, nil
	}

	c, err := r.ClusterCache.GetUncachedClient(ctx, seen.key)

	// The ClusterCache applies the watch filter to the Cluster alone. It may also connect only after a manager's first deletion.
	uncached := r.WatchFilter != "" && seen.cluster.Labels[clusterv1.WatchLabel] == ""
	if seen.initialized && (uncached || len(seen.enforced) > 0) {
		c, err = workload.Connect(ctx, r.Client, r.ClusterCache, seen.key)
	}

	if err != nil {
		return false, err
	}

	found, err := r.probe(ctx, seen, tcp, c)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(3).Info("Failed to check for data to protect", "err", err)
	}

	if !found {
		seen.memo.nextProbe, seen.memo.probed = r.Clock.Now().Add(r.HealthInterval), tcp.Generation
	}

	return found, err
}

func (r *Reconciler) probe(ctx context.Context, seen *observation, tcp *controlplanev1.TalosControlPlane, remote client.Reader) (bool, error) {
	if detectsLonghorn(tcp) {
		if found, err := longhornapi.HasCRDs(ctx, remote); found || err != nil {
			return found, err
		}
	}

	reader := workload.Storage{Management: r.Client, Clients: r.ClusterCache, Cluster: seen.key}
	atStake, err := seen.enforced.AtStake(reader.Source(ctx), r.Clock.Now())

	return len(atStake) > 0, err
}
