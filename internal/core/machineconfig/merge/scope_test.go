// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"fmt"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
)

// A mark widens the scope of a patch to the whole document, and this one matches no value.
func withWholeScope(patch *Patch) *Patch {
	document := *patch.documents[0]
	document.marks = marks{{place: "/nowhere"}: {}}

	return &Patch{documents: []*patchDocument{&document}}
}

func TestScopeOfAPatchHidesNoChange(t *testing.T) {
	eachKind(t, func(t *testing.T, _ string, empty config.Document) {
		for seed := range rounds {
			f := seeded(t, seed, true)
			base := f.document(empty)
			scoped, whole := configOf(t, base), configOf(t, base)

			// A patch from YAML also sets zero values.
			for _, patch := range []*Patch{mustBuild(t, f.document(empty)), mustLoad(t, encode(t, f.document(empty)))} {
				var got, want []Change

				mustApply(t, scoped, patch, func(change Change) { got = append(got, change) })
				mustApply(t, whole, withWholeScope(patch), func(change Change) { want = append(want, change) })
				NewWithT(t).Expect(got).To(Equal(want), "seed %d", seed)
			}
		}
	})
}

func TestScopeLeavesOutTheEntriesOfOtherPatches(t *testing.T) {
	c := configOf(t)

	for i := range 10 {
		mustApply(t, c, mustLoad(t, fmt.Sprintf("machine: {sysctls: {k%d: v}}", i)), nil)
	}

	d := c.docs[0]
	leaves := d.leavesIn(d.scopeOf(mustLoad(t, "machine: {sysctls: {k3: w}}").documents[0]))

	NewWithT(t).Expect(leafMap(leaves)).To(Equal(map[string]string{"/machine/sysctls/k3": "v"}))
}
