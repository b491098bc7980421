// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

func TestClusterThatHasNeverServedRunsNoHooks(t *testing.T) {
	o := upgradeAt(nodeops.StepBeforeHook)
	o.Settings.Hooks.BeforeDrain = controlplanev1.CronJobReference{Namespace: "ops", Name: "before"}
	o.TemplateProblem = "the endpoint does not respond"
	o.Disruption.Unused = true

	if record := steps.Next(*o).State.Record; record.Step != nodeops.StepPrepare || record.Hooks.Open() {
		t.Errorf("got %+v", record)
	}
}
