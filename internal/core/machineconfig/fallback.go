// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

var errDeletedSetting = errors.New("has no effect, because a patch deletes this document: repeat the setting in the legacy document")

// completeLegacy fills in the legacy sections that replace deleted documents. Without it, Talos would use its own
// default Kubernetes version and subnets instead of those of the Machine and the Cluster.
func (r *render) completeLegacy(merged *merge.Config) error {
	documents := merged.Documents()

	for _, generated := range r.provider.Documents() {
		if slices.ContainsFunc(documents, func(each config.Document) bool { return each.Kind() == generated.Kind() }) {
			continue
		}

		defaults := legacyDefaults(generated, documents)
		if defaults == nil {
			continue
		}

		patch, err := merge.Build(defaults)
		if err != nil {
			return err
		}

		if err = merged.Apply(patch, nil); err != nil {
			return err
		}

		for _, each := range r.edits {
			if id := merge.IDOf(generated); each.patch == nil && slices.Contains(each.touches, id) {
				r.warn(each.source, rules.Finding{Rule: rules.ClearedValue, Document: id, Err: errDeletedSetting})
			}
		}
	}

	return nil
}

// legacyDefaults returns a legacy document with a deleted document's values, or nil if no legacy section replaces it.
func legacyDefaults(deleted config.Document, documents []config.Document) config.Document {
	machine, cluster := merge.Legacy(documents)
	inCluster := func(section *v1alpha1.ClusterConfig) config.Document { return &v1alpha1.Config{ClusterConfig: section} }

	switch typed := deleted.(type) {
	case *k8s.KubeletConfigV1Alpha1:
		if set := machine.MachineKubelet; set != nil {
			kubelet := &v1alpha1.KubeletConfig{
				KubeletImage: cmp.Or(set.KubeletImage, typed.KubeletImage),
				KubeletDefaultRuntimeSeccompProfileEnabled: cmp.Or(set.KubeletDefaultRuntimeSeccompProfileEnabled, typed.KubeletDefaultRuntimeSeccompProfileEnabled),
				KubeletDisableManifestsDirectory:           cmp.Or(set.KubeletDisableManifestsDirectory, new(true)),
			}

			return &v1alpha1.Config{MachineConfig: &v1alpha1.MachineConfig{MachineKubelet: kubelet}}
		}
	case *k8s.KubeAPIServerConfigV1Alpha1:
		if set := cluster.APIServerConfig; set != nil {
			return inCluster(&v1alpha1.ClusterConfig{APIServerConfig: &v1alpha1.APIServerConfig{ContainerImage: cmp.Or(set.ContainerImage, typed.PodImage)}})
		}
	case *k8s.KubeControllerManagerConfigV1Alpha1:
		if set := cluster.ControllerManagerConfig; set != nil {
			return inCluster(&v1alpha1.ClusterConfig{ControllerManagerConfig: &v1alpha1.ControllerManagerConfig{ContainerImage: cmp.Or(set.ContainerImage, typed.PodImage)}})
		}
	case *k8s.KubeSchedulerConfigV1Alpha1:
		if set := cluster.SchedulerConfig; set != nil {
			return inCluster(&v1alpha1.ClusterConfig{SchedulerConfig: &v1alpha1.SchedulerConfig{ContainerImage: cmp.Or(set.ContainerImage, typed.PodImage)}})
		}
	case *k8s.KubeNetworkConfigV1Alpha1:
		if set := cluster.ClusterNetwork; set != nil {
			return inCluster(&v1alpha1.ClusterConfig{ClusterNetwork: &v1alpha1.ClusterNetworkConfig{
				DNSDomain:     cmp.Or(set.DNSDomain, typed.NetworkDNSDomain),
				PodSubnet:     subnetsOr(set.PodSubnet, typed.NetworkPodSubnets),
				ServiceSubnet: subnetsOr(set.ServiceSubnet, typed.NetworkServiceSubnets),
			}})
		}
	}

	return nil
}

func subnetsOr[T fmt.Stringer](set []string, defaults []T) []string {
	if len(set) > 0 {
		return set
	}

	return xslices.Map(defaults, T.String)
}
