// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

func TestNoDeadlineRunsWhileTheManagerIsOffline(t *testing.T) {
	for _, step := range []nodeops.Step{nodeops.StepReboot, nodeops.StepVerify, nodeops.StepTry} {
		for _, offline := range []event{func(o *steps.Operation) { o.NoRoute = true }, func(o *steps.Operation) { o.Verdict.Offline = true }} {
			o := upgradeAt(step)
			o.State.Record.Harm.Problem = "unreachable"

			for _, each := range []event{unreachable, late, offline} {
				each(o)
			}

			g, decision := NewWithT(t), steps.Next(*o)
			outcome, _ := describe(decision)
			g.Expect(outcome).To(Equal(string(step)))
			g.Expect(decision.State.Record.Harm).To(BeZero())
		}
	}
}
