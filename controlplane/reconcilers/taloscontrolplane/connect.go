// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"errors"
	"fmt"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

func (r observer) observeSecrets(ctx context.Context, seen *observation) error {
	if seen.cluster == nil {
		return nil
	}

	// Cached Secrets are not decoded and verified again.
	state, err := r.Secrets.State(ctx, seen.cluster)
	if err != nil {
		return fmt.Errorf("secrets bundle: %w", err)
	}

	if state.Bundle != nil {
		seen.bundle, seen.secretsErr = state.Bundle, state.Fault

		return nil
	}

	if seen.bundle, err = r.Secrets.Find(ctx, seen.cluster); err != nil {
		return fmt.Errorf("secrets bundle: %w", err)
	}

	if seen.bundle == nil {
		// The bundle is created with the first machine config, unless it was lost.
		err = r.Secrets.ExplainLost(ctx, seen.cluster)
	} else if err = r.Secrets.RefuseLeftover(ctx, seen.cluster, seen.bundle); err == nil {
		_, err = r.Secrets.Look(ctx, seen.cluster, "")
	}

	if fault, ok := errors.AsType[*clustersecrets.FaultError](err); ok {
		seen.secretsErr, err = fault, nil
	}

	return err
}

// connect prepares the Talos connections if the secrets exist and the nodes are needed.
func (r observer) connect(ctx context.Context, seen *observation) error {
	if seen.cluster == nil || seen.bundle == nil || !seen.etcdMatters() {
		return nil
	}

	bundle, err := seen.plane.bundle(seen.bundle, r.Secrets.Read)
	if err != nil {
		return nil //nolint:nilerr // observeSecrets already put this error in the snapshot.
	}

	rotation, err := secrets.CARotationOf(seen.bundle)
	if err != nil {
		return err
	}

	machines := make([]talos.Machine, len(seen.all))
	for i := range seen.all {
		machines[i] = talos.MachineOf(&seen.all[i])

		for j := range seen.snapshot.Machines {
			if seen.snapshot.Machines[j].Name == machines[i].Name {
				machines[i].Recorded = seen.snapshot.Machines[j].RecordedMembers
			}
		}
	}

	readers := talos.Readers{Objects: r.Client, Metadata: r.Metadata, Live: r.APIReader}

	nodes, err := r.Talos.Connect(ctx, readers, seen.cluster, bundle, rotation, machines)
	if err != nil {
		return err
	}

	seen.nodes = nodes

	return nil
}

// etcdMatters is false once the control plane is being deleted and no workers depend on it.
func (o *observation) etcdMatters() bool {
	return !o.snapshot.ControlPlane.Deleting || (o.snapshot.Cluster != nil && len(o.snapshot.Workers) > 0)
}
