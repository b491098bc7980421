// SPDX-License-Identifier: Apache-2.0

package safety_test

import (
	"testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

func TestRestartOfAWorkingAPIServerWaitsForOtherAPIServersToBeReady(t *testing.T) {
	var (
		serving  = health.APIServer{Responded: true, PodReady: true}
		down     = health.APIServer{NotReady: "refused", PodReady: true}
		degraded = health.APIServer{Responded: true, PodReady: true, NodeProblem: "a service is failing"}
		noRoute  = health.APIServer{NotReady: "timed out", PodReady: true}
		noPod    = health.APIServer{NotReady: "timed out"}
	)

	for name, test := range map[string]struct {
		servers health.APIServers
		blocked bool
	}{
		"all serve":                           {health.APIServers{serving, serving, serving}, false},
		"another is down":                     {health.APIServers{serving, serving, down}, true},
		"another node is degraded":            {health.APIServers{serving, serving, degraded}, true},
		"its own is down as well":             {health.APIServers{down, serving, down}, false},
		"a repair needs one other":            {health.APIServers{degraded, serving, down}, false},
		"a repair does not stop the last":     {health.APIServers{degraded, down, down}, true},
		"without a route, ready pods count":   {health.APIServers{noRoute, noRoute, noRoute}, false},
		"without a route, unready pods block": {health.APIServers{noRoute, noRoute, noPod}, true},
	} {
		test.servers[0].Machine = "own"
		disruption := safety.Disruption{Machine: "own", ControlPlane: true, Work: &nodeops.Work{Kind: nodeops.KindConfig}, APIServers: test.servers}

		if got := disruption.Check(); got.Blocks() != test.blocked {
			t.Errorf("%s: got %q", name, got.Message)
		}
	}
}

func TestUrgentRevertKeepsQuorumAndTheLastAPIServer(t *testing.T) {
	// members and servers have one character per control-plane node, for its etcd member and its API server: "+" is healthy and "-" is
	// down. The first node is cp0, whose config is to be reverted.
	tests := map[string]struct {
		members, servers string
		reboot           bool
		want             string
	}{
		"live, without quorum":           {"+--", "---", false, ""},
		"live, beside another server":    {"+++", "++-", false, ""},
		"live, on the last server":       {"+++", "+--", false, controlplanev1.NodesUnavailableReason},
		"live, on the only node":         {"+", "+", false, ""},
		"reboot of a failed member":      {"-++", "-++", true, ""},
		"reboot without quorum":          {"--+", "---", true, ""},
		"reboot of a member in quorum":   {"++-", "-+-", true, controlplanev1.EtcdUnsafeReason},
		"reboot, with no server serving": {"++-", "---", true, controlplanev1.EtcdUnsafeReason},
		"reboot of the only, dead node":  {"+", "-", true, ""},
		"reboot of the only live node":   {"+", "+", true, controlplanev1.DowntimeNotAllowedReason},
	}

	for name, test := range tests {
		d := safety.Disruption{Machine: "cp0", ControlPlane: true, Etcd: nodeopstest.Etcd(test.members), Request: storage.Request{Policy: storage.PolicyOf(nil)}}
		d.Work = &nodeops.Work{Kind: nodeops.KindConfig, Purpose: nodeops.PurposeUrgentRevert, Impact: nodeops.ImpactNetwork}

		if test.reboot {
			d.Work.Impact = nodeops.ImpactReboot
		}

		for i, state := range test.servers {
			server := health.APIServer{Machine: "cp" + string(rune('0'+i)), Responded: true}
			if state == '-' {
				server.NotReady = "/readyz returned 500"
			}

			d.APIServers = append(d.APIServers, server)
		}

		check.EqualIn(t, name, test.want, d.Check().Reason)
	}
}
