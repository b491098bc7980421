// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/gen/xslices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

// An upgrade from Kubernetes 1.31 to 1.33 must be checked for the APIs that 1.32 and 1.33 remove, except up to the
// minor version in acceptRemovedAPIsOf. Each case maps that field to the minor versions that remain to be checked.
func TestAcceptedMinorCoversTheRemovalsUpToIt(t *testing.T) {
	for accepted, want := range map[string][]uint64{"": {32, 33}, "v1.30": {32, 33}, "v1.32": {33}, "v1.33": nil, "v1.34": nil} {
		t.Run(accepted, func(t *testing.T) {
			g := NewWithT(t)
			spec := &controlplanev1.TalosControlPlaneSpec{}
			spec.NodeOperations.AcceptRemovedAPIsOf = accepted
			removal := controlplane.APIRemovalOf(spec, "v1.31.4", "v1.33.1")

			g.Expect(xslices.Filter([]uint64{31, 32, 33, 34}, removal.Removes)).To(Equal(want))
			g.Expect(removal.NeedsCheck()).To(Equal(want != nil))
		})
	}
}
