// SPDX-License-Identifier: Apache-2.0

package talosconfig

import (
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/secrets"
	"github.com/maesh-dev/ichor/internal/version"
)

// clusterSecrets returns the contract, the secrets bundle and its Secret, creating the bundle and derived Secrets if
// needed.
func (r *Reconciler) clusterSecrets(ctx context.Context, seen inputs.Observed) (version.Contract, *secrets.Bundle, *corev1.Secret, error) {
	found, err := r.Secrets.Find(ctx, seen.Cluster)
	if err != nil {
		return version.Contract{}, nil, nil, err
	}

	// Check first, so that a cluster with an unknown contract gets no secrets.
	contract, err := selectContract(seen, found)
	if err != nil {
		return version.Contract{}, nil, nil, err
	}

	if found == nil {
		if found, err = r.Secrets.Make(ctx, seen.Cluster, seen.ClusterConfig, contract); err != nil {
			return version.Contract{}, nil, nil, err
		}

		// Another manager may have created the bundle and pinned a different contract.
		if contract, err = selectContract(seen, found); err != nil {
			return version.Contract{}, nil, nil, err
		}
	}

	bundle, err := r.Secrets.Open(ctx, seen.Cluster, seen.ClusterConfig, found, contract)

	return contract, bundle, found, err
}

// selectContract selects the contract, respecting the machine's and the cluster's pins. bundle may be nil.
func selectContract(seen inputs.Observed, bundle *corev1.Secret) (version.Contract, error) {
	var pin string
	if bundle != nil {
		pin = bundle.Annotations[secrets.ConfigContractAnnotation]
	}

	contract, err := seen.Contract(pin)

	// Only this function knows where the pins came from.
	if fault, ok := errors.AsType[*machineconfig.Error](err); ok && fault.Source == (machineconfig.Source{}) {
		fault.Source = machineconfig.Source{
			Layer: machineconfig.LayerBase, Kind: machineconfig.KindSecret, Name: secrets.BundleName(seen.Cluster.Name),
			Path: "metadata.annotations[" + secrets.ConfigContractAnnotation + "]",
		}
	}

	return contract, err
}
