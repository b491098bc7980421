// SPDX-License-Identifier: Apache-2.0

package talosconfigpatch

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// groupResult is the result of rendering a machine group. It holds no config values.
type groupResult struct {
	faults []fault

	// ineffective are the names of the patches that change nothing.
	ineffective sets.Set[string]
}

// fault is a render error. patch is empty unless a TalosConfigPatch caused it.
type fault struct{ patch, message string }

// evaluate renders the group, or returns the cached result if its inputs are unchanged.
func (p *pass) evaluate(ctx context.Context, group inputs.Group) (groupResult, error) {
	pin, err := p.pin(ctx, group.Cluster)
	if err != nil {
		return groupResult{}, err
	}

	current, err := p.inputs.GroupFingerprint(ctx, group, pin)
	if err != nil {
		return groupResult{}, err
	}

	return p.results.GetOrCompute(current, func() (groupResult, error) { return p.render(group.Observed, pin) })
}

// pin returns the config contract that the Cluster's first render pinned, or "" if it has no secrets bundle yet.
func (p *pass) pin(ctx context.Context, cluster *clusterv1.Cluster) (string, error) {
	if pin, ok := p.pins[cluster.Name]; ok {
		return pin, nil
	}

	secret := &corev1.Secret{}

	err := p.client.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: secrets.BundleName(cluster.Name)}, secret)
	if client.IgnoreNotFound(err) != nil {
		return "", fmt.Errorf("secret %s: %w", secrets.BundleName(cluster.Name), err)
	}

	p.pins[cluster.Name] = secret.Annotations[secrets.ConfigContractAnnotation]

	return p.pins[cluster.Name], nil
}

// render renders one config, and returns its input errors or, if it has none, the patches that change nothing.
func (p *pass) render(seen inputs.Observed, pin string) (groupResult, error) {
	config, err := p.config(seen, pin)
	if err != nil {
		faults := machineconfig.Errors(err)
		if len(faults) == 0 {
			return groupResult{}, err
		}

		var found groupResult

		for _, each := range faults {
			name := ""
			if each.Source.Kind == machineconfig.KindTalosConfigPatch {
				name = each.Source.Name
			}

			found.faults = append(found.faults, fault{name, each.Error()})
		}

		return found, nil
	}

	ineffectiveEntries := map[string]int{}

	for _, source := range config.Provenance.Ineffective {
		if source.Kind == machineconfig.KindTalosConfigPatch {
			ineffectiveEntries[source.Name]++
		}
	}

	applied, err := seen.Applied()
	if err != nil {
		return groupResult{}, err
	}

	found := groupResult{ineffective: sets.New[string]()}

	for _, patch := range applied {
		spec := &patch.Object().Spec
		// A patch changes nothing if none of its documents and deletions does.
		if ineffectiveEntries[patch.Object().Name] == len(spec.Documents)+len(spec.Deletions) {
			found.ineffective.Insert(patch.Object().Name)
		}
	}

	return found, nil
}

// config renders with a placeholder bundle and, if needed, a placeholder endpoint. Patches can change neither.
func (p *pass) config(seen inputs.Observed, pin string) (machineconfig.Config, error) {
	if err := seen.Err(); err != nil {
		return machineconfig.Config{}, err
	}

	contract, err := seen.Contract(pin)
	if err != nil {
		return machineconfig.Config{}, err
	}

	in, err := seen.Resolve(p.live)
	if err != nil {
		return machineconfig.Config{}, err
	}

	if !in.Cluster.Spec.ControlPlaneEndpoint.IsValid() {
		in.Cluster = in.Cluster.DeepCopy()
		in.Cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: "endpoint.invalid", Port: 6443}
	}

	in.Contract = contract
	in.Provenance = true
	in.PlaceholderBundle = true
	in.Descriptive = true
	in.Bundle, err = p.bundles.GetOrCompute(contract, func() (*secrets.Bundle, error) {
		return secrets.New(p.clock, contract, secrets.WithECDSAServiceAccountKey())
	})
	if err != nil {
		return machineconfig.Config{}, fmt.Errorf("generate a placeholder secrets bundle: %w", err)
	}

	// Values that the machine still waits for (its host's, or its addresses) must not count as errors of the patch.
	in, _ = machineconfig.WithoutAwaited(in)

	return machineconfig.Render(in)
}
