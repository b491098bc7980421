// SPDX-License-Identifier: Apache-2.0

package disruption

import (
	"context"
	"maps"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// UpdateFailedChanges applies update to a Cluster's record of failed changes, and writes the result if it differs. The
// Cluster owns that ConfigMap, so a move includes it. It returns a conflict error if another writer was first.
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
