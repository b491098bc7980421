// SPDX-License-Identifier: Apache-2.0

package safety_test

import (
	"fmt"
	"testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

type states = []nodeopstest.Health

const up, down = nodeopstest.Up, nodeopstest.Down

func TestRestartOfAWorkingAPIServerWaitsForOtherAPIServersToBeReady(t *testing.T) {
	var (
		serving  = health.APIServer{Responded: true, PodReady: true}
		refusing = health.APIServer{NotReady: "refused", PodReady: true}
		degraded = health.APIServer{Responded: true, PodReady: true, NodeProblem: "a service is failing"}
		noRoute  = health.APIServer{NotReady: "timed out", PodReady: true}
		noPod    = health.APIServer{NotReady: "timed out"}
	)

	for name, test := range map[string]struct {
		own     health.APIServer
		others  health.APIServers
		blocked bool
	}{
		"all serve":                           {own: serving, others: health.APIServers{serving, serving}, blocked: false},
		"another is down":                     {own: serving, others: health.APIServers{serving, refusing}, blocked: true},
		"another node is degraded":            {own: serving, others: health.APIServers{serving, degraded}, blocked: true},
		"its own is down as well":             {own: refusing, others: health.APIServers{serving, refusing}, blocked: false},
		"a repair needs one other":            {own: degraded, others: health.APIServers{serving, refusing}, blocked: false},
		"a repair does not stop the last":     {own: degraded, others: health.APIServers{refusing, refusing}, blocked: true},
		"without a route, ready pods count":   {own: noRoute, others: health.APIServers{noRoute, noRoute}, blocked: false},
		"without a route, unready pods block": {own: noRoute, others: health.APIServers{noRoute, noPod}, blocked: true},
	} {
		test.own.Machine = "own"
		disruption := safety.Disruption{Machine: "own", ControlPlane: true, Work: &nodeops.Work{Kind: nodeops.KindConfig}, APIServers: append(test.others, test.own)}

		check.EqualIn(t, name, test.blocked, disruption.Check().Blocks())
	}
}

func TestUrgentRevertKeepsQuorumAndTheLastAPIServer(t *testing.T) {
	for name, test := range map[string]struct {
		members, servers states // those of the reverting node come first
		impact           nodeops.Impact
		blocker          string
	}{
		"live, without quorum":           {members: states{up, down, down}, servers: states{down, down, down}, impact: nodeops.ImpactNetwork},
		"live, beside another server":    {members: states{up, up, up}, servers: states{up, up, down}, impact: nodeops.ImpactNetwork},
		"live, on the last server":       {members: states{up, up, up}, servers: states{up, down, down}, impact: nodeops.ImpactNetwork, blocker: controlplanev1.NodesUnavailableReason},
		"live, on the only node":         {members: states{up}, servers: states{up}, impact: nodeops.ImpactNetwork},
		"reboot of a failed member":      {members: states{down, up, up}, servers: states{down, up, up}, impact: nodeops.ImpactReboot},
		"reboot without quorum":          {members: states{down, down, up}, servers: states{down, down, down}, impact: nodeops.ImpactReboot},
		"reboot of a member in quorum":   {members: states{up, up, down}, servers: states{down, up, down}, impact: nodeops.ImpactReboot, blocker: controlplanev1.EtcdUnsafeReason},
		"reboot, with no server serving": {members: states{up, up, down}, servers: states{down, down, down}, impact: nodeops.ImpactReboot, blocker: controlplanev1.EtcdUnsafeReason},
		"reboot of the only, dead node":  {members: states{up}, servers: states{down}, impact: nodeops.ImpactReboot},
		"reboot of the only live node":   {members: states{up}, servers: states{up}, impact: nodeops.ImpactReboot, blocker: controlplanev1.DowntimeNotAllowedReason},
	} {
		d := safety.Disruption{Machine: "cp0", ControlPlane: true, Etcd: nodeopstest.Etcd(test.members...), Request: storage.Request{Policy: storage.PolicyOf(nil)}}
		d.Work = &nodeops.Work{Kind: nodeops.KindConfig, Purpose: nodeops.PurposeUrgentRevert, Impact: test.impact}

		for i, state := range test.servers {
			server := health.APIServer{Machine: fmt.Sprint("cp", i), Responded: true}
			if state == down {
				server.NotReady = "/readyz returned 500"
			}

			d.APIServers = append(d.APIServers, server)
		}

		check.EqualIn(t, name, test.blocker, d.Check().Reason)
	}
}
