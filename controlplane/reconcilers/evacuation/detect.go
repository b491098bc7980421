// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"context"
	"errors"
	"fmt"
	"slices"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// hasData reports whether the cluster has data to protect, in which case Machines without a TalosStorage need both
// deletion hooks. A cluster that never had such data gets only standby hooks, so its Machines stay replaceable without
// its API server. Full hooks on any Machine show that data was found earlier, so an outage does not remove the hooks.
func (r *Reconciler) hasData(ctx context.Context, seen *observation, tcp *controlplanev1.TalosControlPlane, machines []clusterv1.Machine) (bool, error) {
	if slices.ContainsFunc(machines, func(m clusterv1.Machine) bool { return hasFullHooks(&m) }) {
		return true, nil
	}

	// A cluster that has never served its API has no data.
	if _, err := r.ClusterCache.GetUncachedClient(ctx, seen.key); err != nil && !seen.initialized {
		return false, nil
	}

	deletionWaits := slices.ContainsFunc(machines, func(m clusterv1.Machine) bool { return onStandby(&m) && !m.DeletionTimestamp.IsZero() })
	if !deletionWaits && r.Clock.Now().Before(seen.memo.nextSearch) && seen.memo.searched == tcp.Generation {
		return false, seen.memo.searchErr
	}

	found, err := r.search(ctx, seen)
	if found {
		return true, nil
	}

	seen.memo.nextSearch = r.Clock.Now().Add(r.HealthInterval)
	seen.memo.searched = tcp.Generation
	seen.memo.searchErr = err

	return false, err
}

// search looks for Longhorn, and for the data of every enforced check.
func (r *Reconciler) search(ctx context.Context, seen *observation) (bool, error) {
	remote, err := workload.Connect(ctx, r.Client, r.ClusterCache, seen.key)
	if err != nil {
		return false, err
	}

	if found, err := longhornapi.HasCRDs(ctx, remote); found || err != nil {
		return found, err
	}

	reader := workload.Storage{Management: r.Client, Clients: r.ClusterCache, Cluster: seen.key}
	atStake, err := seen.enforced.AtStake(reader.Source(ctx), r.Clock.Now())

	return len(atStake) > 0, err
}

// reportUnchecked sets a condition on each deleted Machine that waits because no search for data has succeeded yet.
func (r *Reconciler) reportUnchecked(ctx context.Context, seen *observation) error {
	var errs []error

	for _, machine := range seen.standby {
		if machine.DeletionTimestamp.IsZero() || machine.Annotations[preDrainHook] != uncheckedValue {
			continue
		}

		message := fmt.Sprintf("Cannot check whether the cluster has data (%s); restore access to it. To delete the Machine unchecked, "+
			"run in the management cluster: %s", prose.RootCause(seen.searchErr.Error()),
			prose.ShellWords("kubectl", "annotate", "-n", machine.Namespace, "machines.cluster.x-k8s.io", machine.Name, preDrainHook+"-"))
		errs = append(errs, report(ctx, r.Client, r.Recorder, machine, storage.DeletionDecision{Reason: controlplanev1.StorageUnknownReason, Message: message}))
	}

	return errors.Join(errs...)
}
