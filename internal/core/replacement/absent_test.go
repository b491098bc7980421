// SPDX-License-Identifier: Apache-2.0

package replacement_test

import (
	"testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

func TestMachineThatIsOffOnRequestIsNotDeleted(t *testing.T) {
	inMaintenance := annotate("b", controlplanev1.RequestsAnnotation, `{"maintenance": {"spec": {"durationSeconds": 60}}}`)
	shutDown := func(p *pool) {
		p.ControlPlane.Annotations = map[string]string{controlplanev1.ShutdownAnnotation: `{"step": "Off"}`}
	}

	cases{
		"a scale-down takes another":   {[]edit{inMaintenance, notReady("b"), scaleTo(2)}, want{"a": "chosen released"}},
		"a health check had marked it": {[]edit{inMaintenance, dead("b")}, want{"b": controlplanev1.InMaintenanceReason}},
		"its cluster is off":           {[]edit{shutDown, dead("b")}, want{"b": controlplanev1.ShutDownReason}},
	}.run(t)
}
