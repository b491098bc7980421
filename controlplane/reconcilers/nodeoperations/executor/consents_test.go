// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/test/framework/consenttest"
)

func TestConsentEndsOnceItIsUsedOrNothingWaitsForIt(t *testing.T) {
	entries := []consents.Entry{
		{Kind: consents.OverwriteDisks, ID: "overwrite"},
		{Kind: consents.OverwriteDisks, Subjects: []string{"ahead"}},
		{Kind: consents.EraseVolumes, ID: "erase"},
		{Kind: consents.EraseData, ID: "loss"},
		{Kind: consents.StrictLocal, ID: "downtime"},
		{Kind: consents.DropExtension, ID: "extension"},
		{Kind: consents.DataLoss, ID: "deletion"},
	}
	config := []byte("config")
	reboot := nodeops.Work{Kind: nodeops.KindReboot, Impact: nodeops.ImpactReboot}
	erasure := nodeops.Work{Kind: nodeops.KindConfig, Impact: nodeops.ImpactReboot, Erases: volumes.Known{{ID: "u-data"}}}

	for name, test := range map[string]struct {
		ended      nodeops.Work
		bootID     string
		assessment nodeops.Assessment
		spent      []int // indexes of entries
	}{
		"a change waits":        {},
		"an upgrade waits":      {assessment: nodeops.Assessment{InSync: true, Work: nodeops.Work{Kind: nodeops.KindUpgrade}}, spent: []int{0, 2, 3}},
		"nothing waits":         {assessment: nodeops.Assessment{InSync: true}, spent: []int{0, 2, 3, 4, 5}},
		"a volume is created":   {ended: nodeops.Work{Kind: nodeops.KindConfig, Formats: true, ConfigHash: nodeops.Hash(config)}, spent: []int{0, 1}},
		"a reboot is postponed": {ended: reboot},
		"the node has rebooted": {ended: reboot, bootID: "next", spent: []int{4}},
		"a volume is erased":    {ended: erasure, bootID: "next", spent: []int{3, 4}},
	} {
		t.Run(name, func(t *testing.T) {
			annotations := consenttest.Recording(entries...)
			polled := &poll{Poll: steps.Poll{Node: nodeops.Node{Active: config}, Assessment: test.assessment}}
			polled.Node.BootID = test.bootID

			spendConsents(annotations, polled, &nodeops.State{Record: nodeops.Record{ID: string(test.ended.Kind), Work: test.ended}}, &nodeops.State{})

			spent := xslices.Map(test.spent, func(i int) consents.Entry { return entries[i] })
			NewWithT(t).Expect(append(consents.Read(annotations), spent...)).To(ConsistOf(entries))
		})
	}
}
