// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

func TestPendingDownloadIsAppliedWithTheNextChange(t *testing.T) {
	for name, test := range map[string]struct {
		earlier map[string]string
		changed string
		fresh   bool
	}{
		"it was added":            {nil, "99-crds", true},
		"its URL had changed":     {map[string]string{"add-on": "v1"}, "99-crds", true},
		"its download had failed": {map[string]string{"add-on": "v2"}, "99-crds", false},
		"its URL changes again":   {map[string]string{"add-on": "v1"}, "99-add-on", false},
	} {
		g, o := NewWithT(t), manifestWorkAt(nodeops.StepSync, nodeops.PurposeUpdate)
		o.Manifests.Downloads = map[string]string{"add-on": "v2"}
		o.State.Record.Work.ExtraManifests, o.State.Record.Before.Manifests = []string{test.changed}, o.Manifests
		o.State.History.Sync = nodeops.ManifestSync{Since: now, ExtraManifests: []string{"99-add-on"}, Before: nodeops.ManifestState{Downloads: test.earlier}}

		g.Expect(attemptsSync(o, "")).To(Equal(test.fresh), name)
		g.Expect(o.State.History.Warning).To(BeEmpty(), name)
	}
}
