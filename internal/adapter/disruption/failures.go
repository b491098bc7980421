// SPDX-License-Identifier: Apache-2.0

package disruption

import (
	"context"
	"maps"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// UpdateFailedChanges stores what update returns for a Cluster's failed changes, if that differs. Their ConfigMap
// belongs to the Cluster, so it moves with it. It returns a conflict error if another writer was first.
func UpdateFailedChanges(ctx context.Context, c client.Client, cluster *clusterv1.Cluster, update func(nodeops.FailedChanges) nodeops.FailedChanges) error {
	object, err := getConfigMap(ctx, c, cluster, cluster.Name+"-failed-changes")
	if err != nil {
		return err
	}

	stored, err := decodeData[nodeops.FailedChange](object, "failed change")
	if err != nil {
		return err
	}

	data, err := encodeData(update(stored))
	if err != nil || maps.Equal(data, object.Data) {
		return err
	}

	object.Data = data

	return Save(ctx, c, object)
}
