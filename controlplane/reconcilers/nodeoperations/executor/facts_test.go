// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/framework/scopetest"
)

// These steps of an upgrade check whether the node may be disrupted. In each, observe must try to read every fact that
// the safety rules need for the node's role. A read may fail here, but no fact may stay Unread.
func TestEachCheckOfARebootReadsEveryFactThatItsRulesNeed(t *testing.T) {
	for _, step := range []nodeops.Step{nodeops.StepPrepare, nodeops.StepStopStorage, nodeops.StepRecheck, nodeops.StepRevert, nodeops.StepApply, nodeops.StepMoveVIP} {
		for name, role := range map[string]func(*scopetest.Fixture){"worker": scopetest.IdleWorker, "control plane": scopetest.OnControlPlane} {
			t.Run(string(step)+"/"+name, func(t *testing.T) {
				g := NewWithT(t)
				f := scopetest.New()
				scopetest.All(role, scopetest.At(step, nodeopstest.Upgrade))(f)
				scopetest.ConnectToRefusingNodes(t, f, f.Machine)
				f.ClusterCache = scopetest.WorkloadWith(scopetest.ReadyNode("w1"))
				g.Expect(f.Client.Create(t.Context(), f.Machine)).To(Succeed())

				seen, err := observerOf(f).observe(t.Context())
				g.Expect(err).NotTo(HaveOccurred())

				for _, fact := range safety.Needs(f.Facts.Disruption.ControlPlane, &nodeopstest.Upgrade) {
					g.Expect(seen.facts.Disruption.Readings[fact]).NotTo(HaveField("State", safety.Unread), "the step must read %s", fact)
				}
			})
		}
	}
}
