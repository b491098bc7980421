// SPDX-License-Identifier: Apache-2.0

package promotion

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/watchfilter"
	"github.com/maesh-dev/ichor/internal/core/stages"
)

// Fleet is one reading of all Clusters, which their reconciles share so that the cost of each does not grow with their number.
type Fleet struct {
	Cache client.Reader

	// WatchFilter selects the control planes that this manager checks. The others are taken at their word.
	WatchFilter string

	mu      sync.Mutex
	fleet   *stages.Fleet
	read    time.Time
	checked sync.Map
}

// NoteChecked records that this manager has published what a Cluster runs.
func (f *Fleet) NoteChecked(cluster client.ObjectKey) { f.checked.Store(cluster, true) }

// Forget undoes NoteChecked.
func (f *Fleet) Forget(cluster client.ObjectKey) { f.checked.Delete(cluster) }

// stageOf returns the place of a control plane. It reads all Clusters again unless the last reading is younger than maxAge.
func (f *Fleet) stageOf(ctx context.Context, tcp *controlplanev1.TalosControlPlane, now time.Time, maxAge time.Duration) (stages.Stage, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.fleet == nil || maxAge == 0 || now.Sub(f.read) >= maxAge {
		members, err := f.members(ctx)
		if err != nil {
			return stages.Stage{}, err
		}

		f.fleet = stages.NewFleet(members)
		f.read = now
	}

	return f.fleet.StageOf(tcp), nil
}

func (f *Fleet) members(ctx context.Context) ([]stages.Member, error) {
	clusters := &clusterv1.ClusterList{}
	controlPlanes := &controlplanev1.TalosControlPlaneList{}

	if err := errors.Join(f.Cache.List(ctx, clusters, client.UnsafeDisableDeepCopy), f.Cache.List(ctx, controlPlanes, client.UnsafeDisableDeepCopy)); err != nil {
		return nil, fmt.Errorf("list the Clusters of the earlier stage: %w", err)
	}

	byKey := make(map[client.ObjectKey]*controlplanev1.TalosControlPlane, len(controlPlanes.Items))
	for i := range controlPlanes.Items {
		byKey[client.ObjectKeyFromObject(&controlPlanes.Items[i])] = &controlPlanes.Items[i]
	}

	members := make([]stages.Member, len(clusters.Items))

	for i := range clusters.Items {
		cluster := &clusters.Items[i]
		members[i].Cluster = cluster
		ref := cluster.Spec.ControlPlaneRef

		if tcp := byKey[client.ObjectKey{Namespace: cluster.Namespace, Name: ref.Name}]; tcp != nil && ref.APIGroup == controlplanev1.GroupVersion.Group {
			_, checked := f.checked.Load(client.ObjectKeyFromObject(cluster))
			members[i].ControlPlane = tcp
			members[i].Unchecked = !checked && watchfilter.Selects(f.WatchFilter, tcp)
		}
	}

	return members, nil
}
