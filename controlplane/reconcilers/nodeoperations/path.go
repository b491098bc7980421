// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"slices"
	"strings"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
)

func (s *scope) readPath(ctx context.Context, machines []clusterv1.Machine) (upgradepath.Path, error) {
	if !s.tcp.Spec.NodeOperations.UpgradePath.Enabled() {
		return upgradepath.Path{}, nil
	}

	config, err := talos.ClusterConfig(ctx, s.Client, s.cluster)
	if err != nil {
		return upgradepath.Path{}, err
	}

	return upgradepath.Of(s.tcp, config, machines), nil
}

// basis identifies all that an assessment takes from the connection, and the Machine's values. The revision lacks the Talos hop, which
// no config depends on.
func (c *connection) basis(machine *clusterv1.Machine) string {
	return c.revision + c.path.TalosHop() + values.OfMachine(machine.Annotations).Encode()
}

// controlPlaneVersion returns the Kubernetes version that the control plane is to have now.
func (s *scope) controlPlaneVersion() string {
	return s.path.ControlPlaneSpec(&s.tcp.Spec, "").Version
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
