// SPDX-License-Identifier: Apache-2.0

package launch

import (
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/component-base/featuregate"
	"sigs.k8s.io/cluster-api/feature"
)

// The reconcilers need these two Cluster API feature gates to wait for their own writes. A flag that disables one is
// accepted, so that the manager still starts, but keepCacheGatesOn turns it back on.
func TestFeatureGatesThatPreventStaleReadsCannotBeTurnedOff(t *testing.T) {
	for _, gate := range []featuregate.Feature{feature.ReconcilerRateLimiting, feature.PriorityQueue} {
		t.Run(string(gate), func(t *testing.T) {
			g := NewWithT(t)
			g.Expect(feature.MutableGates.Set(string(gate) + "=false")).To(Succeed())
			t.Cleanup(func() { g.Expect(feature.MutableGates.Set(string(gate) + "=true")).To(Succeed()) })

			g.Expect(NewOptions("Machines").Validate()).To(Succeed(), "a manager with this flag must still start")
			g.Expect(keepCacheGatesOn()).To(Succeed())
			g.Expect(feature.Gates.Enabled(gate)).To(BeTrue())
		})
	}
}
