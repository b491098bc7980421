// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/machineconfig/values"
	"github.com/maesh-dev/ichor/internal/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/talos"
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
