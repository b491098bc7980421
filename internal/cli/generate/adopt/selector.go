// SPDX-License-Identifier: Apache-2.0

package adopt

import (
	"slices"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// selector returns a selector for exactly these nodes, or nil for all. It prefers a role or pool, to match new nodes.
func (model *Model) selector(nodes []*Member) *metav1.LabelSelector {
	pools := sets.New(xslices.Map(nodes, func(m *Member) string { return m.Pool })...)
	inPools := xslices.Filter(model.Members, func(m *Member) bool { return m.Pool != "" && pools.Has(m.Pool) })

	switch {
	case len(nodes) == len(model.Members):
		return nil
	case slices.Equal(nodes, withRole(model.Members, true)):
		return matching(clusterv1.MachineControlPlaneLabel, metav1.LabelSelectorOpExists)
	case slices.Equal(nodes, withRole(model.Members, false)):
		return matching(clusterv1.MachineControlPlaneLabel, metav1.LabelSelectorOpDoesNotExist)
	case slices.Equal(nodes, inPools):
		return matching(clusterv1.MachineDeploymentNameLabel, metav1.LabelSelectorOpIn, sets.List(pools)...)
	default:
		return model.selectorOfNames(nodes)
	}
}

func (model *Model) selectorOfNames(nodes []*Member) *metav1.LabelSelector {
	return matching(model.NodeLabel, metav1.LabelSelectorOpIn, xslices.Map(nodes, func(m *Member) string { return m.Name })...)
}

func matching(key string, operator metav1.LabelSelectorOperator, values ...string) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: key, Operator: operator, Values: values}}}
}
