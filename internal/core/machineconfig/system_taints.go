// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"cmp"
	"slices"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/meta"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// A worker's kubelet registers with the Machine's taints, so that no pod is scheduled before Cluster API observes the
// Node. On control-plane nodes, Talos' own taint keeps pods off.
//
// Cluster API's uninitialized taint is unsuitable, because a Node that registers again would keep it until a manager
// runs. So are Talos' node taint settings, which Talos keeps reapplying. A worker lacks permission for that, so the API
// server would reject the whole Node update, including labels and annotations.

const registerWithTaints = "registerWithTaints"

// taints registers the OnInitialization taints.
func (s *system) taints() {
	if taints := s.in.Machine.workerTaints(clusterv1.MachineTaintPropagationOnInitialization); len(taints) > 0 {
		s.put(s.in.Machine.taintSource(), registration(taints, s.modernKubernetes()))
	}
}

// addPermanentTaints makes a worker's kubelet register with the Machine's Always taints. A running node's config keeps
// only those that it already has, because Cluster API sets new ones on its Node. The edit follows the patches and skips
// their taints, because the API server rejects a Node that has a taint twice.
func (r *render) addPermanentTaints() {
	taints := r.in.Machine.workerTaints(clusterv1.MachineTaintPropagationAlways)

	if len(taints) > 0 && len(r.in.Running) > 0 {
		running := r.in.runningDocuments()
		taints = slices.DeleteFunc(taints, func(taint clusterv1.MachineTaint) bool { return !registers(running, taint) })
	}

	if len(taints) == 0 {
		return
	}

	r.edits = append(r.edits, edit{
		source: r.in.Machine.taintSource(), touches: []merge.ID{{Kind: merge.LegacyKind}, {Kind: k8s.KubeletConfig}},
		apply: func(merged *merge.Config, observer merge.Observer) error {
			return addMissingTaints(merged, taints, observer)
		},
	})
}

func addMissingTaints(merged *merge.Config, taints []clusterv1.MachineTaint, observer merge.Observer) error {
	documents := merged.Documents()

	missing := slices.DeleteFunc(slices.Clone(taints), func(taint clusterv1.MachineTaint) bool { return registers(documents, taint) })
	if len(missing) == 0 {
		return nil
	}

	_, modern := merge.Find[*k8s.KubeletConfigV1Alpha1](documents)

	patch, err := merge.Build(registration(missing, modern))
	if err != nil {
		return err
	}

	return merged.Apply(patch, observer)
}

// workerTaints returns a worker's taints with a propagation, sorted so that their order does not change a config.
func (m Machine) workerTaints(propagation clusterv1.MachineTaintPropagation) []clusterv1.MachineTaint {
	if m.ControlPlane {
		return nil
	}

	taints := xslices.Filter(m.Taints, func(taint clusterv1.MachineTaint) bool { return taint.Propagation == propagation })
	slices.SortFunc(taints, func(a, b clusterv1.MachineTaint) int {
		return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Effect, b.Effect))
	})

	return taints
}

func (m Machine) taintSource() Source {
	return Source{Layer: LayerSystem, Kind: m.Kind, Name: m.Name, Path: "spec.taints"}
}

// registration returns the KubeletConfig, or else the legacy document, with which a kubelet registers taints.
func registration(taints []clusterv1.MachineTaint, modern bool) config.Document {
	entries := make([]any, len(taints))

	for i, taint := range taints {
		entry := map[string]any{"key": taint.Key, "effect": string(taint.Effect)}
		if taint.Value != "" {
			entry["value"] = taint.Value
		}

		entries[i] = entry
	}

	kubelet := meta.Unstructured{Object: map[string]any{registerWithTaints: entries}}

	if modern {
		document := k8s.NewKubeletConfigV1Alpha1()
		document.KubeletConfig = kubelet

		return document
	}

	return legacy(func(machine *v1alpha1.MachineConfig, _ *v1alpha1.ClusterConfig) {
		machine.MachineKubelet = &v1alpha1.KubeletConfig{KubeletExtraConfig: kubelet}
	})
}

// registers reports whether a config's kubelet registers a taint with this key and effect.
func registers(documents []config.Document, taint clusterv1.MachineTaint) bool {
	var kubelet meta.Unstructured

	if document, modern := merge.Find[*k8s.KubeletConfigV1Alpha1](documents); modern {
		kubelet = document.KubeletConfig
	} else if machine, _ := merge.Legacy(documents); machine.MachineKubelet != nil {
		kubelet = machine.MachineKubelet.KubeletExtraConfig
	}

	entries, _ := kubelet.Object[registerWithTaints].([]any)

	return slices.ContainsFunc(entries, func(each any) bool {
		entry, _ := each.(map[string]any)

		return entry["key"] == taint.Key && entry["effect"] == string(taint.Effect)
	})
}
