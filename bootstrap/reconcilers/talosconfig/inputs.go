// SPDX-License-Identifier: Apache-2.0

package talosconfig

import (
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
)

type renderInputs struct {
	render machineconfig.Input

	// generations holds the generation of each potential input, except Secrets.
	generations map[machineconfig.ObjectKey]int64

	// fingerprint digests the inputs of a MachinePool. It is empty if they are invalid.
	fingerprint string

	// bundle is set once the secrets are verified, so later errors are not attributed to them.
	bundle *corev1.Secret
}

func (o observation) subject() inputs.Subject {
	return inputs.Subject{TalosConfig: o.config, Cluster: o.cluster, Owner: o.owner.object, Machine: o.owner.machine}
}

// resolve collects the inputs of a render. It reads referenced objects live, and creates missing cluster secrets.
func (r *Reconciler) resolve(ctx context.Context, seen observation, observed inputs.Observed) (renderInputs, error) {
	in := renderInputs{generations: observed.Generations}

	if err := observed.Err(); err != nil {
		return in, err
	}

	contract, bundle, bundleSecret, err := r.clusterSecrets(ctx, observed)
	if err != nil {
		return in, err
	}

	rotation, err := secrets.RotationOf(bundleSecret)
	if err != nil {
		return in, err
	}

	in.bundle = bundleSecret
	in.render, err = observed.Resolve(r.Inputs.Live(ctx, seen.config.Namespace))
	in.render.Contract = contract
	in.render.Bundle = bundle
	in.render.Rotation = rotation
	in.render.NewerRules = rules.NewerThan(bundleSecret.Annotations[bootstrapv1.KnownRulesAnnotation])

	if err != nil || seen.owner.machine.Kind != machineconfig.KindMachinePool {
		return in, err
	}

	// If no fingerprint can be computed, the render reports why.
	if in.fingerprint, err = machineconfig.Fingerprint(in.render); machineconfig.ReasonOf(err) != "" {
		err = nil
	}

	return in, err
}

// clusterSecrets returns the contract, the bundle and its Secret, creating it and the derived Secrets if needed.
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
		if found, err = r.Secrets.Create(ctx, seen.Cluster, seen.ClusterConfig, contract); err != nil {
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

	// Contract does not know where the pin came from, so attribute an error without a source to the bundle Secret.
	if fault, ok := errors.AsType[*machineconfig.Error](err); ok && fault.Source == (machineconfig.Source{}) {
		fault.Source = machineconfig.Source{
			Layer: machineconfig.LayerBase, Kind: machineconfig.KindSecret, Name: secrets.BundleName(seen.Cluster.Name),
			Path: "metadata.annotations[" + secrets.ConfigContractAnnotation + "]",
		}
	}

	return contract, err
}
