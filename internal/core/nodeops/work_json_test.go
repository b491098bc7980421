// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"encoding/json"
	"fmt"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// Earlier releases stored the impact and purpose of work as boolean JSON fields, and that format must not change. Every
// combination must encode to those flags, and decode back to the same work.
func TestWorkIsStoredWithTheFlagsOfEarlierReleases(t *testing.T) {
	impacts := map[nodeops.Impact]string{
		nodeops.ImpactRestart:       "",
		nodeops.ImpactLight:         `"light":true,`,
		nodeops.ImpactNetwork:       `"try":true,`,
		nodeops.ImpactReboot:        `"reboot":true,`,
		nodeops.ImpactLegacyUpgrade: `"reboot":true,"legacy":true,`,
	}
	purposes := map[nodeops.Purpose]string{
		nodeops.PurposeUpdate:         "",
		nodeops.PurposeInstallerImage: `"installerOnly":true,`,
		nodeops.PurposeRotateCA:       `"rotatesCA":true,`,
		nodeops.PurposeRevert:         `"returns":true,`,
		nodeops.PurposeTakeBack:       `"takesBack":true,`,
		nodeops.PurposeUrgentRevert:   `"returns":true,"urgent":true,`,
		nodeops.PurposeUrgentTakeBack: `"takesBack":true,"urgent":true,`,
	}

	const otherFields = `"kind":"Config","goal":"g","key":"k","signature":"s","summary":"do it","formats":true,"installer":"i",
		"target":{"version":"v"},"configHash":"h","component":"kubelet","images":{"kubelet":"k"},"change":{"revision":"r","paths":"p"},
		"probes":["resolver"],"manifests":["m"]`

	for impact, impactFlags := range impacts {
		t.Run(fmt.Sprint(impact), func(t *testing.T) {
			g := NewWithT(t)
			for purpose, purposeFlags := range purposes {
				stored := "{" + impactFlags + purposeFlags + otherFields + "}"
				work := nodeops.Work{
					Kind: nodeops.KindConfig, Goal: "g", Key: "k", Signature: "s", Summary: "do it", Impact: impact, Purpose: purpose, Formats: true,
					Installer: "i", Target: nodeops.System{Version: "v"}, ConfigHash: "h", Component: "kubelet", Images: map[string]string{"kubelet": "k"},
					Change: nodeops.Change{Revision: "r", Paths: "p"}, Probes: []string{"resolver"}, Manifests: []string{"m"},
				}

				var read nodeops.Work

				g.Expect(json.Marshal(work)).To(MatchJSON(stored))
				g.Expect(json.Unmarshal([]byte(stored), &read)).To(Succeed())
				g.Expect(read).To(Equal(work), stored)
			}
		})
	}
}

func TestSetUrgentAffectsOnlyARevertOrATakeBack(t *testing.T) {
	for purpose := nodeops.PurposeUpdate; purpose <= nodeops.PurposeUrgentTakeBack; purpose++ {
		for _, urgent := range []bool{false, true} {
			original := nodeops.Work{Purpose: purpose}
			work := original
			work.SetUrgent(urgent)

			sameDirection := work.Reverts() == original.Reverts() && work.TakesBack() == original.TakesBack()
			if !sameDirection || work.Urgent() != (urgent && original.GoesBack()) {
				t.Errorf("SetUrgent(%t) changes purpose %d to %d", urgent, purpose, work.Purpose)
			}
		}
	}
}
