// SPDX-License-Identifier: Apache-2.0

// Package watchfilter applies the --watch-filter flag inside reconcilers. Cluster API's ResourceHasFilterLabel
// predicate is not enough, because requeues and requests mapped from other watches bypass it.
package watchfilter

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Selects reports whether a manager with this filter reconciles the object. An empty filter selects every object.
func Selects(filter string, object metav1.Object) bool {
	return filter == "" || labels.HasWatchLabel(object, filter)
}

// Labels returns the labels of the objects that the filter selects. The caller may add to the map.
func Labels(filter string) client.MatchingLabels {
	if filter == "" {
		return client.MatchingLabels{}
	}

	return client.MatchingLabels{clusterv1.WatchLabel: filter}
}
