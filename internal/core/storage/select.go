// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"cmp"
	"errors"
	"slices"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/targeting"
)

// Select returns the element of storages that governs a machine, or nil. It picks the first by name that is in the
// Cluster's namespace, targets the Cluster and matches machineLabels. The labels are those of the Machine, or of a
// MachinePool's machine template.
//
// It is the only implementation of the rule. Rendering, evacuation and status all call it with the same labels, so that
// a node cannot be prepared by one TalosStorage and protected by another.
//
// It returns an Error if a TalosStorage with an invalid selector could be the first match.
func Select(cluster *clusterv1.Cluster, storages []bootstrapv1.TalosStorage, machineLabels map[string]string) (*bootstrapv1.TalosStorage, error) {
	byName := make([]*bootstrapv1.TalosStorage, 0, len(storages))
	for i := range storages {
		byName = append(byName, &storages[i])
	}

	slices.SortFunc(byName, func(a, b *bootstrapv1.TalosStorage) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Namespace, b.Namespace))
	})

	for _, storage := range byName {
		governs, err := governs(storage, cluster, machineLabels)
		if err != nil {
			return nil, withStorageName(storage.Name, err)
		}

		if governs {
			return storage, nil
		}
	}

	return nil, nil //nolint:nilnil // no TalosStorage is an ordinary answer
}

func governs(storage *bootstrapv1.TalosStorage, cluster *clusterv1.Cluster, machineLabels map[string]string) (bool, error) {
	// Ignore objects in other namespaces, even invalid ones.
	if storage.Namespace != cluster.Namespace {
		return false, nil
	}

	targeted, err := targeting.Cluster(storage.Spec.ClusterTargeting, storage.Namespace, cluster)
	if err != nil {
		return false, selectorError("spec.clusterSelector", err)
	}

	if !targeted {
		return false, nil
	}

	matches, err := targeting.Machine(storage.Spec.MachineTargeting, machineLabels)
	if err != nil {
		return false, selectorError("spec.machineSelector", err)
	}

	return matches, nil
}

// selectorError converts a targeting error to an Error, removing the selector name from the message. An error that
// wraps nothing concerns conflicting fields and already names them.
func selectorError(field string, err error) error {
	if inner := errors.Unwrap(err); inner != nil {
		return &Error{Field: field, Err: inner}
	}

	return &Error{Field: "spec", Err: err}
}
