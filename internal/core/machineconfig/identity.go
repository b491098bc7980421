// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"cmp"
	"errors"
	"fmt"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
)

// identityOf returns the cluster's name and endpoint URL as its machine configs have them.
func identityOf(in *Input) (bootstrapv1.ClusterIdentity, error) {
	endpoint := in.Cluster.Spec.ControlPlaneEndpoint
	if endpoint.Host == "" || endpoint.Port == 0 {
		return bootstrapv1.ClusterIdentity{}, clusterError(in, "spec.controlPlaneEndpoint", errors.New("host and port must be set before a machine config can be rendered"))
	}

	var explicit bootstrapv1.ClusterIdentity
	if in.ClusterConfig != nil {
		explicit = in.ClusterConfig.Spec.Identity
	}

	standard := apiendpoint.URL(endpoint)

	if explicit.Endpoint != "" && !apiendpoint.Spells(explicit.Endpoint, endpoint) {
		return explicit, renderError(clusterConfigSource(LayerBase, in.ClusterConfig, "spec.identity.endpoint"), "",
			fmt.Errorf("is not a spelling of %s, the control-plane endpoint of Cluster %s: correct or remove it", standard, in.Cluster.Name))
	}

	identity := bootstrapv1.ClusterIdentity{Name: cmp.Or(explicit.Name, in.Cluster.Name), Endpoint: cmp.Or(explicit.Endpoint, standard)}
	if record := apiendpoint.Of(in.Cluster); record.Running() || record.Differs(endpoint) {
		identity.Endpoint = record.InUse
	}

	return identity, nil
}
