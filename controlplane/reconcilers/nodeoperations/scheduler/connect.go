// SPDX-License-Identifier: Apache-2.0

package scheduler

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

func (s *pass) readPath(ctx context.Context, machines []clusterv1.Machine) (upgradepath.Path, error) {
	if !s.TCP.Spec.NodeOperations.UpgradePath.Enabled() {
		return upgradepath.Path{}, nil
	}

	config, err := talos.ClusterConfig(ctx, s.Client, s.Cluster)
	if err != nil {
		return upgradepath.Path{}, err
	}

	return upgradepath.Of(s.TCP, config, machines), nil
}

// withValues makes an edit of a value a new change, which no node has proved and nobody has insisted on. Without values, it changes nothing.
func withValues(revision string, machines []clusterv1.Machine) string {
	var edited []string

	for i := range machines {
		for name, value := range values.OfMachine(machines[i].Annotations) {
			if strings.Contains(name, ".values.") {
				edited = append(edited, machines[i].Name+" "+name+" "+value)
			}
		}
	}

	if len(edited) == 0 {
		return revision
	}

	slices.Sort(edited)

	return nodeops.Digest(append(edited, revision)...)
}

// connect builds the connection for the current Machines and inputs.
func (s *pass) connect(ctx context.Context, machines []clusterv1.Machine) (*scope.Connection, error) {
	state, err := s.deps.Secrets.State(ctx, s.Cluster)

	switch {
	case err != nil:
		return nil, err
	case state.Fault != nil:
		return nil, state.Fault
	case state.Bundle == nil:
		return nil, errors.New("the secrets bundle does not exist yet")
	}

	c := &scope.Connection{Verified: map[string]bool{}, Proofs: map[nodeops.Proof]bool{}, BundleSecret: state.Bundle}

	c.CARotation, err = secrets.CARotationOf(state.Bundle)
	if err != nil {
		return nil, err
	}

	c.SettingsRevision, c.Referenced, err = s.deps.Inputs.Revision(ctx, s.Key.Namespace)
	if err != nil {
		return nil, err
	}

	c.Revision = nodeops.Digest(c.SettingsRevision, fmt.Sprint(s.Cluster.Generation, s.Cluster.Labels, s.TCP.Generation, inputs.ContentVersion(state.Bundle)))

	c.Path, err = s.readPath(ctx, machines)
	if err != nil {
		return nil, err
	}

	c.Revision = withValues(c.Path.Revise(c.Revision), machines)

	if s.Connection != nil && s.Revision == c.Revision {
		c.Bundle = s.Bundle
	} else {
		c.Bundle, err = s.deps.Secrets.Read(state.Bundle)
		if err != nil {
			return nil, err
		}
	}

	known := make([]talos.Machine, len(machines))
	for i := range machines {
		known[i] = talos.MachineOf(&machines[i])
		if len(known[i].Addresses) == 0 {
			known[i].Addresses = s.Memory.UnjoinedNode(known[i].Name).Addresses
		}

		if scope.IsLeaving(&machines[i]) {
			c.Leaving = append(c.Leaving, machines[i].Name)
		}
	}

	readers := talos.Readers{Objects: s.Client, Metadata: s.deps.Metadata, Live: s.APIReader}

	c.Talos, err = s.deps.Pool.Connect(ctx, readers, s.Cluster, c.Bundle, c.CARotation, known)
	if err != nil {
		return nil, err
	}

	return c, nil
}
