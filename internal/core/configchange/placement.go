// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"maps"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/labels"
	corev1 "k8s.io/api/core/v1"
)

// Placement is the labels and taints that a config gives its Node. A taint has the form "[VALUE:]EFFECT".
type Placement struct{ Labels, Taints map[string]string }

// PlacementChange leads from one Placement to another. The zero value changes nothing.
type PlacementChange struct{ From, To Placement }

// DiffPlacement returns the Node labels and taints of both configs, or the zero value if one cannot be loaded.
func DiffPlacement(running, desired Config) PlacementChange {
	from, fromKnown := running.placement()
	to, toKnown := desired.placement()

	if !fromKnown || !toKnown {
		return PlacementChange{}
	}

	return PlacementChange{From: from, To: to}
}

func (c Config) placement() (_ Placement, known bool) {
	loaded := c.load()
	if loaded == nil {
		return Placement{}, false
	}

	if node := loaded.K8sNodeConfig(); node != nil {
		return Placement{Labels: node.Labels(), Taints: node.Taints()}, true
	}

	return Placement{}, true
}

// Pending reports whether any label or taint changes.
func (p PlacementChange) Pending() bool {
	return !maps.Equal(p.From.Labels, p.To.Labels) || !maps.Equal(p.From.Taints, p.To.Taints)
}

// Apply returns a Node as it is after the change. Talos replaces the keys that it owns, and overwrites no others.
// Source: Talos' k8s.NodeApplyController.
func (p PlacementChange) Apply(node *corev1.Node) *corev1.Node {
	changed := node.DeepCopy()
	changed.Labels = map[string]string{}
	maps.Copy(changed.Labels, p.To.Labels)

	for key, value := range node.Labels {
		if _, owned := p.From.Labels[key]; !owned {
			changed.Labels[key] = value
		}
	}

	taints := slices.DeleteFunc(changed.Spec.Taints, func(taint corev1.Taint) bool { return p.From.Taints[taint.Key] != "" })

	for _, key := range slices.Sorted(maps.Keys(p.To.Taints)) {
		if !slices.ContainsFunc(taints, func(taint corev1.Taint) bool { return taint.Key == key }) {
			value, effect := labels.ParseTaint(p.To.Taints[key])
			taints = append(taints, corev1.Taint{Key: key, Value: value, Effect: corev1.TaintEffect(effect)})
		}
	}

	changed.Spec.Taints = taints

	return changed
}
