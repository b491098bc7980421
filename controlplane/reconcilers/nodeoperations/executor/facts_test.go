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

func TestEachCheckOfARebootReadsEveryFactThatItsRulesNeed(t *testing.T) {
	for _, step := range []nodeops.Step{nodeops.StepPrepare, nodeops.StepStopStorage, nodeops.StepRecheck, nodeops.StepRevert, nodeops.StepApply, nodeops.StepMoveVIP} {
		for _, role := range []func(*scopetest.Fixture){scopetest.IdleWorker, scopetest.OnControlPlane} {
			g, f := NewWithT(t), scopetest.New()
			scopetest.All(role, scopetest.At(step, nodeopstest.Upgrade))(f)
			scopetest.ConnectToRefusingNodes(t, f, f.Machine)
			f.ClusterCache = scopetest.WorkloadWith(scopetest.ReadyNode("w1"))
			g.Expect(f.Client.Create(t.Context(), f.Machine)).To(Succeed())

			g.Expect(operationOf(f).observer.observe(t.Context())).To(Succeed())

			for _, fact := range safety.Needs(f.Facts.Disruption.ControlPlane, &nodeopstest.Upgrade) {
				g.Expect(f.Facts.Disruption.Readings[fact]).NotTo(HaveField("State", safety.Unread), "step %s must read %s", step, fact)
			}
		}
	}
}
