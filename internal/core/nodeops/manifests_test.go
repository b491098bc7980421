// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

func TestSyncIncludesWhatAnEarlierOneHasLeft(t *testing.T) {
	g := NewWithT(t)
	syncOf := func(second int64, names ...string) nodeops.ManifestSync {
		sync := nodeops.ManifestSync{Since: time.Unix(second, 0), Introduced: time.Unix(second, 0), Manifests: names, ExtraManifests: names}
		for _, name := range names {
			sync.Withdrawn = append(sync.Withdrawn, nodeops.ObjectRef{Name: name})
		}

		sync.Before.Objects = sync.Withdrawn

		return sync
	}

	want := syncOf(2, "a", "b", "c")
	want.Introduced = time.Unix(1, 0)

	g.Expect(syncOf(2, "b", "c").Including(syncOf(1, "a", "b"))).To(Equal(want))
	g.Expect(syncOf(2, "b").Including(syncOf(1))).To(Equal(syncOf(2, "b")))
	g.Expect(want.Pending()).To(BeTrue())
	g.Expect(nodeops.ManifestSync{}.Pending()).To(BeFalse())
}

func TestManifestsExplainOnlyNewSymptoms(t *testing.T) {
	g, trial := NewWithT(t), nodeops.ManifestTrial{Since: time.Unix(1, 0), Unhealthy: []string{"w1"}}

	g.Expect(trial.Explains("w2")).To(BeTrue())
	g.Expect(trial.Explains("w1")).To(BeFalse())
	g.Expect(nodeops.ManifestTrial{}.Explains("w2")).To(BeFalse())
}
