// SPDX-License-Identifier: Apache-2.0

package disruption

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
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

	stored, err := decodeFailedChanges(object)
	if err != nil {
		return err
	}

	data := map[string]string{}

	for machine, change := range update(stored) {
		value, err := json.Marshal(change)
		if err != nil {
			return err
		}

		data[machine] = string(value)
	}

	if maps.Equal(data, object.Data) {
		return nil
	}

	object.Data = data

	return Save(ctx, c, object)
}

func decodeFailedChanges(object *corev1.ConfigMap) (nodeops.FailedChanges, error) {
	changes := nodeops.FailedChanges{}

	for machine, value := range object.Data {
		var change nodeops.FailedChange
		if err := json.Unmarshal([]byte(value), &change); err != nil {
			return nil, fmt.Errorf("ConfigMap %s: data.%s is not a failed change; correct or remove it: %w", object.Name, machine, err)
		}

		changes[machine] = change
	}

	return changes, nil
}
