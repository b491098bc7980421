// SPDX-License-Identifier: Apache-2.0

package fleet

import (
	"context"
	"errors"
	"fmt"
	"sync"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/longhorn"
	"github.com/maesh-dev/ichor/internal/storage"
	"github.com/maesh-dev/ichor/internal/workload"
)

// Storage is the Longhorn state of a workload cluster.
type Storage struct {
	State *storage.State

	// Overview is computed once, when it is first needed.
	Overview func() storage.Overview
}

// newStorage returns an error if the state is neither that of an installed Longhorn nor that of a cluster without one.
func newStorage(state *storage.State) (Storage, error) {
	if reason, message := state.Unavailable(); !state.Installed() && reason != storage.ReasonNotInstalled {
		return Storage{}, errors.New(message)
	}

	return Storage{State: state, Overview: sync.OnceValue(state.Overview)}, nil
}

// Storage watches Longhorn in a workload cluster, for as long as it is requested.
func (l *Live) Storage(ctx context.Context, cluster *clusterv1.Cluster) Reading[Storage] {
	key := client.ObjectKeyFromObject(cluster)

	return l.storage.of(fmt.Sprintf("the storage of Cluster %s", key)).get(ctx, func(ctx context.Context) (Storage, error) {
		return newStorage(l.longhorn.State(ctx, key, storage.LonghornDefaultNamespace, func() (longhorn.Source, error) {
			return workload.StorageSource(ctx, l.client, key)
		}))
	})
}
