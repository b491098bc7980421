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

// The disruption lease is a ConfigMap with one key per Machine. Granted returns the keys that an update added or
// changed, and nothing for another ConfigMap such as the plan.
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
		"updated lease":     {version(Name("c"), before), version(Name("c"), after), []string{"added", "replaced"}},
		"created lease":     {&corev1.ConfigMap{}, version(Name("c"), after), []string{"added", "kept", "replaced"}},
		"another ConfigMap": {version("c-other", before), version("c-other", after), nil},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, test.want, slices.Sorted(slices.Values(Granted(test.before, test.after))))
		})
	}
}

// OnlyWorkerOperationsChanged is true if a lease update only acquires or releases a worker's operation. It is false for
// a control-plane entry, a deletion or an invalid entry. Each key is the entry of Machine m, and its value is the
// expected result.
func TestOperationsOfWorkersAreToldFromOtherChangesOfTheLease(t *testing.T) {
	cluster := &clusterv1.Cluster{}
	cluster.Name = "c"

	for entry, want := range map[string]bool{
		`{"operation":"id"}`:                     true,
		`{"operation":"id","controlPlane":true}`: false,
		`{"operation":"delete"}`:                 false,
		`?`:                                      false,
	} {
		t.Run(entry, func(t *testing.T) {
			empty, held := NewConfigMap(cluster, Name("c")), NewConfigMap(cluster, Name("c"))
			held.Data = map[string]string{"m": entry}

			check.EqualIn(t, "acquired "+entry, want, OnlyWorkerOperationsChanged(empty, held))
			check.EqualIn(t, "released "+entry, want, OnlyWorkerOperationsChanged(held, empty))
		})
	}

	plan := NewConfigMap(cluster, "c-plan")
	check.EqualIn(t, "another ConfigMap", false, OnlyWorkerOperationsChanged(plan, plan))
}
