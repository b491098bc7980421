// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// EndpointURL returns the default spelling of a control-plane endpoint.
func EndpointURL(endpoint clusterv1.APIEndpoint) string {
	return "https://" + net.JoinHostPort(strings.Trim(endpoint.Host, "[]"), strconv.Itoa(int(endpoint.Port)))
}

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

	standard := EndpointURL(endpoint)

	if explicit.Endpoint != "" && withPort(explicit.Endpoint) != standard {
		return explicit, renderError(clusterConfigSource(LayerBase, in.ClusterConfig, "spec.identity.endpoint"), "",
			fmt.Errorf("is not a spelling of %s, the control-plane endpoint of Cluster %s: correct or remove it", standard, in.Cluster.Name))
	}

	return bootstrapv1.ClusterIdentity{Name: cmp.Or(explicit.Name, in.Cluster.Name), Endpoint: cmp.Or(explicit.Endpoint, standard)}, nil
}

// withPort returns a URL in the form of EndpointURL, or "" if it is invalid.
func withPort(endpoint string) string {
	parsed, err := url.Parse(endpoint)
	if err != nil {
		return ""
	}

	return parsed.Scheme + "://" + net.JoinHostPort(parsed.Hostname(), cmp.Or(parsed.Port(), "443"))
}
