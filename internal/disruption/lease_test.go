// SPDX-License-Identifier: Apache-2.0

package disruption

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestNewlyGrantedLeaseEntriesAreListed(t *testing.T) {
	version := func(name string, data map[string]string) *corev1.ConfigMap {
		object := NewConfigMap(&clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "c"}}, name)
		object.Data = data

		return object
	}
	before := map[string]string{"kept": "a", "replaced": "b", "released": "c"}
	after := map[string]string{"kept": "a", "replaced": "d", "added": "e"}

	for name, test := range map[string]struct {
		before, after *corev1.ConfigMap
		want          []string
	}{
		"updated lease": {version(Name("c"), before), version(Name("c"), after), []string{"added", "replaced"}},
		"created lease": {&corev1.ConfigMap{}, version(Name("c"), after), []string{"added", "kept", "replaced"}},
		"plan":          {version(PlanName("c"), before), version(PlanName("c"), after), nil},
	} {
		check.EqualIn(t, name, test.want, slices.Sorted(slices.Values(Granted(test.before, test.after))))
	}
}
