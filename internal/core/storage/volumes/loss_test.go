// SPDX-License-Identifier: Apache-2.0

package volumes_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/test/framework/consenttest"
)

// The volume is known with the UUID 1 on disk A. Each case expects a part of the loss's message, and whether reboots wait.
func TestRemedyForALostVolumeFitsItsCause(t *testing.T) {
	const ready, failed = volumes.PhaseReady, volumes.PhaseFailed

	known := volumes.Known{{ID: "u-data", UUID: "1", Disk: "disk A"}}

	for name, test := range map[string]struct {
		status  volumes.Status
		message string
		waits   bool
	}{
		"a clone":              {volumes.Status{Phase: ready, UUID: "1", DiskName: "disk A", Copies: []string{"disk B"}}, "from the unused one", true},
		"the clone is in use":  {volumes.Status{Phase: ready, UUID: "1", DiskName: "disk B", Copies: []string{"disk A"}}, "it was on disk A", false},
		"the original is back": {volumes.Status{Phase: ready, UUID: "2", DiskName: "disk B", Copies: []string{"disk A"}}, "it was on disk A", false},
		"pulled":               {volumes.Status{Phase: ready, UUID: "1", DiskMissing: true}, "disk A, which the node no longer has", false},
		"plugged in again":     {volumes.Status{Phase: ready, UUID: "1", DiskMissing: true, Copies: []string{"disk A"}}, "To mount it again", false},
		"only a clone is left": {volumes.Status{Phase: ready, UUID: "1", DiskMissing: true, Copies: []string{"disk B"}}, "takes it from disk B", false},
		"missing at the boot":  {volumes.Status{Phase: failed, Error: "no disks matched"}, "put in a blank one", false},
		"two matches":          {volumes.Status{Phase: failed, Error: "multiple disks matched locator"}, "Remove the other disks", false},
		"locked":               {volumes.Status{Phase: failed, Error: "no key", UUID: "1", DiskName: "disk A"}, "keep that disk", false},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			test.status.ID = "u-data"
			statuses := volumes.Statuses{test.status}

			g.Expect(known.Loss(statuses, "w1").Problem).To(ContainSubstring(test.message))
			g.Expect(known.NextBoot(statuses, nil, nil, "w1") != "").To(Equal(test.waits))
			g.Expect(known.With(statuses)).To(Equal(known), "the record must keep the known disk")
		})
	}
}

// Talos' probe of a disk can lag behind a volume that it has just created, which must not fail an operation at once.
func TestLossIsUncertainWhileADiskHasTheVolumesPath(t *testing.T) {
	g := NewWithT(t)
	statuses := volumes.Statuses{{ID: "u-data", Phase: volumes.PhaseReady, UUID: "1", DiskMissing: true}}
	g.Expect(volumes.Known{}.Loss(statuses, "w1").Certain).To(BeTrue())

	statuses[0].PathReused = true
	g.Expect(volumes.Known{}.Loss(statuses, "w1").Certain).To(BeFalse())
}

func TestConsentAcceptsOnlyTheReplacementsThatWereShown(t *testing.T) {
	g := NewWithT(t)
	known := volumes.Known{{ID: "u-a", UUID: "1"}, {ID: "u-b", UUID: "2"}}
	statuses := volumes.Statuses{{ID: "u-a", Phase: volumes.PhaseReady, UUID: "3"}, {ID: "u-b", Phase: volumes.PhaseReady, UUID: "4"}}
	record := consents.Read(consenttest.Accepting(known.Loss(statuses, "w1").Problem, "w1"))

	g.Expect(known.AcceptedBy(record, statuses, "w1")).To(BeTrue())

	statuses[0].UUID = "5"
	g.Expect(known.AcceptedBy(record, statuses, "w1")).To(BeFalse())
}
