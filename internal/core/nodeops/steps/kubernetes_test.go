// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestPassWithSeveralComponentsBlamesTheOneThatFails(t *testing.T) {
	inUse := health.Check{Name: health.CheckAPIServer, Problem: "bind: address already in use", Severity: health.Crashing}
	o := changeAt(nodeops.StepTry, onControlPlane, inTryMode, reports(inUse))
	o.State.Record.Work.Component, o.State.Record.Work.Along = health.CheckAPIServer, []string{"kube-scheduler", health.CheckKubelet}

	o.State = steps.Next(*o).State
	check.EqualIn(t, "the previous API server may hold the port", nodeops.StepTry, o.State.Record.Step)

	o.Health = health.Checks{{Name: health.CheckAPIServer, Problem: "unknown flag", Severity: health.Crashing}}
	check.EqualIn(t, "any other crash is undone at once", nodeops.StepUndo, steps.Next(*o).State.Record.Step)

	o.Health, o.Now = health.Checks{{Name: "kube-scheduler", Problem: "it is not ready"}}, now.Add(290*time.Second)
	check.EqualIn(t, "the excused crash is not blamed later", "kube-scheduler", steps.Next(*o).State.Failure.Check)
}
