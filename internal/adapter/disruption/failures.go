// SPDX-License-Identifier: Apache-2.0

package disruption

import (
	"cmp"
	"context"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// FailedChangesName returns the name of the ConfigMap with a Cluster's failed changes.
func FailedChangesName(cluster string) string { return cluster + "-failed-changes" }

// ReadFailedChanges returns a Cluster's record of failed changes.
func ReadFailedChanges(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster) (nodeops.FailedChanges, error) {
	object, err := getConfigMap(ctx, reader, cluster, FailedChangesName(cluster.Name))
	if err != nil {
		return nil, err
	}

	return decodeFailedChanges(object), nil
}

func decodeFailedChanges(object *corev1.ConfigMap) nodeops.FailedChanges {
	return decodeData(object, func(text string) nodeops.FailedChange {
		return nodeops.FailedChange{Unreadable: text, MachineDeleted: true}
	})
}

// UpdateFailedChanges applies update to a Cluster's record of failed changes, and writes the result if it differs. The
// Cluster owns that ConfigMap, so a move includes it. It returns a conflict error if another writer was first.
func UpdateFailedChanges(ctx context.Context, c client.Client, cluster *clusterv1.Cluster, update func(nodeops.FailedChanges) nodeops.FailedChanges) error {
	object, err := getConfigMap(ctx, c, cluster, FailedChangesName(cluster.Name))
	if err != nil {
		return err
	}

	changes := update(decodeFailedChanges(object))

	data, err := encodeData(changes)
	if err != nil {
		return err
	}

	for machine, change := range changes {
		data[machine] = cmp.Or(change.Unreadable, data[machine])
	}

	if maps.Equal(data, object.Data) {
		return nil
	}

	object.Data = data

	return Save(ctx, c, object)
}

// getConfigMap reads one of the Cluster's ConfigMaps. If it does not exist, it returns an empty one that Save creates.
func getConfigMap(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster, name string) (*corev1.ConfigMap, error) {
	object := NewConfigMap(cluster, name)
	if err := reader.Get(ctx, client.ObjectKeyFromObject(object), object); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("read ConfigMap %s: %w", object.Name, err)
	}

	return object, nil
}
