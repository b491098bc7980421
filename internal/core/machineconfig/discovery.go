// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/container"
	clustertypes "github.com/siderolabs/talos/pkg/machinery/config/types/cluster"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// mergeLayers merges the edits. If they enable the legacy discovery settings, which Talos rejects beside a
// DiscoveryIdentityConfig, it merges them again into a base that has the cluster's identity in the legacy fields.
func (r *render) mergeLayers() (*merge.Config, *Provenance, error) {
	unmerged := *r

	merged, provenance, err := r.mergeOnce()
	if err != nil {
		return nil, nil, err
	}

	_, cluster := merge.Legacy(merged.Documents())
	identity, inDocument := merge.Find[*clustertypes.DiscoveryIdentityConfigV1Alpha1](r.provider.Documents())

	discovery := cluster.ClusterDiscoveryConfig
	usesLegacyService := discovery != nil && discovery.Enabled() && discovery.DiscoveryRegistries.Service().Enabled()

	if !inDocument || !usesLegacyService {
		return merged, provenance, nil
	}

	*r = unmerged

	base := r.provider.Clone()
	legacy := base.RawV1Alpha1().ClusterConfig
	legacy.ClusterID = identity.ClusterID()
	legacy.ClusterSecret = identity.ClusterSecret()

	r.provider, err = container.New(slices.DeleteFunc(base.Documents(), func(each config.Document) bool { return each.Kind() == identity.Kind() })...)
	if err != nil {
		return nil, nil, err
	}

	return r.mergeOnce()
}
