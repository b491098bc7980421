// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/nodeops"
)

func TestRestartOfAWorkingAPIServerWaitsForOtherAPIServersToBeReady(t *testing.T) {
	var (
		serving  = nodeops.APIServer{Responded: true, PodReady: true}
		down     = nodeops.APIServer{NotReady: "refused", PodReady: true}
		degraded = nodeops.APIServer{Responded: true, PodReady: true, NodeProblem: "a service is failing"}
		noRoute  = nodeops.APIServer{NotReady: "timed out", PodReady: true}
		noPod    = nodeops.APIServer{NotReady: "timed out"}
	)

	for name, test := range map[string]struct {
		servers nodeops.APIServers
		blocked bool
	}{
		"all serve":                           {nodeops.APIServers{serving, serving, serving}, false},
		"another is down":                     {nodeops.APIServers{serving, serving, down}, true},
		"another node is degraded":            {nodeops.APIServers{serving, serving, degraded}, true},
		"its own is down as well":             {nodeops.APIServers{down, serving, down}, false},
		"a repair needs one other":            {nodeops.APIServers{degraded, serving, down}, false},
		"a repair does not stop the last":     {nodeops.APIServers{degraded, down, down}, true},
		"without a route, ready pods count":   {nodeops.APIServers{noRoute, noRoute, noRoute}, false},
		"without a route, unready pods block": {nodeops.APIServers{noRoute, noRoute, noPod}, true},
	} {
		test.servers[0].Machine = "own"
		disruption := nodeops.Disruption{Machine: "own", ControlPlane: true, Work: &restart, APIServers: test.servers}

		if got := disruption.Check(); got.Blocks() != test.blocked {
			t.Errorf("%s: got %q", name, got.Message)
		}
	}
}
