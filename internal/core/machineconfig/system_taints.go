// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"cmp"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/meta"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// taints configures a worker's kubelet to register with the Machine's OnInitialization taints, so that no pod is scheduled
// before Cluster API observes the Node.
//
// Permanent taints are left to Cluster API, as are those of control-plane nodes, where Talos' own taint keeps pods off.
// Talos' node taint settings are unsuitable because Talos would keep reapplying them. A worker lacks permission for that, so
// the API server would reject the whole Node update, including labels and annotations.
func (s *system) taints() {
	if s.in.Machine.ControlPlane {
		return
	}

	var taints []clusterv1.MachineTaint

	for _, taint := range s.in.Machine.Taints {
		if taint.Propagation == clusterv1.MachineTaintPropagationOnInitialization {
			taints = append(taints, taint)
		}
	}

	if len(taints) == 0 {
		return
	}

	// The list is a set by key and effect: its order must not change a node's config.
	slices.SortFunc(taints, func(a, b clusterv1.MachineTaint) int {
		return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Effect, b.Effect))
	})

	registered := make([]any, len(taints))

	for i, taint := range taints {
		entry := map[string]any{"key": taint.Key, "effect": string(taint.Effect)}
		if taint.Value != "" {
			entry["value"] = taint.Value
		}

		registered[i] = entry
	}

	source := Source{Layer: LayerSystem, Kind: s.in.Machine.Kind, Name: s.in.Machine.Name, Path: "spec.taints"}
	kubelet := meta.Unstructured{Object: map[string]any{"registerWithTaints": registered}}

	if s.modernKubernetes() {
		document := k8s.NewKubeletConfigV1Alpha1()
		document.KubeletConfig = kubelet
		s.put(source, document)

		return
	}

	s.put(source, legacy(func(machine *v1alpha1.MachineConfig, _ *v1alpha1.ClusterConfig) {
		machine.MachineKubelet = &v1alpha1.KubeletConfig{KubeletExtraConfig: kubelet}
	}))
}
