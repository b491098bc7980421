// SPDX-License-Identifier: Apache-2.0

package talosconfig

import (
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/secrets"
	"github.com/maesh-dev/ichor/internal/version"
)

// clusterSecrets returns the contract, the secrets bundle and its Secret, creating the bundle and derived Secrets if
// needed.
func (r *Reconciler) clusterSecrets(ctx context.Context, seen observation, config *bootstrapv1.TalosClusterConfig,
) (version.Contract, *secrets.Bundle, *corev1.Secret, error) {
	found, err := r.Secrets.Find(ctx, seen.cluster)
	if err != nil {
		return version.Contract{}, nil, nil, err
	}

	// Check first, so that a cluster with an unknown contract gets no secrets.
	contract, err := selectContract(seen, config, found)
	if err != nil {
		return version.Contract{}, nil, nil, err
	}

	if found == nil {
		if found, err = r.Secrets.Make(ctx, seen.cluster, config, contract); err != nil {
			return version.Contract{}, nil, nil, err
		}

		// Another manager may have created the bundle and pinned a different contract.
		if contract, err = selectContract(seen, config, found); err != nil {
			return version.Contract{}, nil, nil, err
		}
	}

	bundle, err := r.Secrets.Open(ctx, seen.cluster, config, found, contract)

	return contract, bundle, found, err
}

// selectContract selects the contract, respecting the machine's and the cluster's pins. bundle may be nil.
func selectContract(seen observation, config *bootstrapv1.TalosClusterConfig, bundle *corev1.Secret) (version.Contract, error) {
	pins := machineconfig.Pins{Machine: machineconfig.MachinePin(seen.config, seen.owner.machine)}
	if bundle != nil {
		pins.Cluster = bundle.Annotations[secrets.ConfigContractAnnotation]
	}

	contract, err := machineconfig.SelectContract(seen.config, config, pins)

	// Only this function knows where the pins came from.
	if fault, ok := errors.AsType[*machineconfig.Error](err); ok && fault.Source == (machineconfig.Source{}) {
		fault.Source = machineconfig.Source{
			Layer: machineconfig.LayerBase, Kind: machineconfig.KindSecret, Name: secrets.BundleName(seen.cluster.Name),
			Path: "metadata.annotations[" + secrets.ConfigContractAnnotation + "]",
		}
	}

	return contract, err
}
