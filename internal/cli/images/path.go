// SPDX-License-Identifier: Apache-2.0

package images

import (
	"cmp"

	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/nodeops/upgradepath"
)

// AddStop adds the images that a machine needs at one stop of an upgrade path. input renders its final config.
func (l List) AddStop(input machineconfig.Input, stop upgradepath.Versions) error {
	input.Talos = stop.Talos
	input.Machine.KubernetesVersion = cmp.Or(stop.Kubernetes.String(), input.Machine.KubernetesVersion)

	// Files without a contract imply that of the final version, but running nodes keep an older one.
	if !stop.Talos.IsZero() && stop.Talos.Contract().Less(input.Contract) {
		input.Contract = stop.Talos.Contract()
	}

	if input.ClusterConfig != nil && !stop.Talos.IsZero() {
		input.ClusterConfig = input.ClusterConfig.DeepCopy()

		talos := &input.ClusterConfig.Spec.Talos
		talos.Version = stop.Talos.String()

		for i := range talos.Pools {
			talos.Pools[i].Version = ""
		}
	}

	rendered, err := machineconfig.Render(input)
	if err != nil {
		return err
	}

	return l.Add(rendered.Bytes, input.ClusterConfig, input.Machine.Labels)
}
