// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"testing"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"

	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// The scheduler also exits while the API server is unavailable. Its crash therefore counts as its own (Crashing) only
// if the API server had been ready for a while before. Otherwise it counts as Restarting. The cases describe the API
// server.
func TestCrashOfTheSchedulerIsCertainOnlyIfTheAPIServerHadBeenUp(t *testing.T) {
	exited := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	scheduler := StaticPod{Component: k8s.SchedulerID, Crashing: true, lastError: "unknown flag", lastStarted: exited}

	for name, test := range map[string]struct {
		server StaticPod
		want   health.Severity
	}{
		"it is down":          {StaticPod{}, health.Restarting},
		"it had just started": {StaticPod{Ready: true, readySince: exited.Add(-time.Second)}, health.Restarting},
		"it had been up":      {StaticPod{Ready: true, readySince: exited.Add(-time.Minute)}, health.Crashing},
	} {
		t.Run(name, func(t *testing.T) {
			test.server.Component = k8s.APIServerID
			check.EqualIn(t, name, test.want, Node{StaticPods: []StaticPod{test.server, scheduler}}.podCheck(k8s.SchedulerID).Severity)
		})
	}
}
