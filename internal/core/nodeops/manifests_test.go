// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// If a manifest sync is still pending when the next one is due, Including merges the two, so that nothing is lost.
// syncOf builds a sync with the given names in each of its lists.
func TestManifestSyncIncludesWhatAnEarlierOneHasLeftPending(t *testing.T) {
	g := NewWithT(t)
	earlier, later := time.Unix(1, 0), time.Unix(2, 0)
	syncOf := func(since time.Time, names ...string) nodeops.ManifestSync {
		sync := nodeops.ManifestSync{Since: since, UndoneChangeBegan: since, Manifests: names, ExtraManifests: names}
		for _, name := range names {
			sync.ToRevert = append(sync.ToRevert, nodeops.ObjectRef{Name: name})
		}

		sync.Before.Objects = sync.ToRevert

		return sync
	}

	want := syncOf(later, "a", "b", "c")
	want.UndoneChangeBegan = earlier

	g.Expect(syncOf(later, "b", "c").Including(syncOf(earlier, "a", "b"))).To(Equal(want), "the lists are merged, and UndoneChangeBegan is the earlier time")
	g.Expect(syncOf(later, "b").Including(syncOf(earlier))).To(Equal(syncOf(later, "b")), "an earlier sync without manifests adds nothing")
	g.Expect(want.Pending()).To(BeTrue())
	g.Expect(nodeops.ManifestSync{}.Pending()).To(BeFalse())
}

func TestManifestChangeIsBlamedOnlyForMachinesThatWereHealthyBeforeIt(t *testing.T) {
	g := NewWithT(t)
	trial := nodeops.ManifestTrial{Since: time.Unix(1, 0), Unhealthy: []string{"w1"}}

	g.Expect(trial.Explains("w2")).To(BeTrue(), "it was healthy before the change")
	g.Expect(trial.Explains("w1")).To(BeFalse(), "it was unhealthy already")
	g.Expect(nodeops.ManifestTrial{}.Explains("w2")).To(BeFalse(), "no manifest has changed")
}
