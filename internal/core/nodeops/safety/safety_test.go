// SPDX-License-Identifier: Apache-2.0

package safety_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

type states = []nodeopstest.Health

const up, down = nodeopstest.Up, nodeopstest.Down

// A change that restarts a healthy API server (own) waits until all others are healthy. One that is down may restart at
// any time, and a degraded one unless it is the last to serve. If the manager has no route to any of them, the
// readiness of their pods decides.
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
		"degraded, one other serves":          {own: degraded, others: health.APIServers{serving, refusing}, blocked: false},
		"degraded, and the last to serve":     {own: degraded, others: health.APIServers{refusing, refusing}, blocked: true},
		"without a route, ready pods count":   {own: noRoute, others: health.APIServers{noRoute, noRoute}, blocked: false},
		"without a route, unready pods block": {own: noRoute, others: health.APIServers{noRoute, noPod}, blocked: true},
	} {
		t.Run(name, func(t *testing.T) {
			test.own.Machine = "own"
			disruption := safety.Disruption{Facts: nodeopstest.Facts(), Machine: "own", ControlPlane: true, Work: &nodeops.Work{Kind: nodeops.KindConfig}}
			disruption.APIServers = slices.Concat(test.others, health.APIServers{test.own})

			check.EqualIn(t, name, test.blocked, disruption.Check().Blocks())

			disruption.Work.Impact = nodeops.ImpactLight
			check.EqualIn(t, name+", without a restart", false, disruption.Check().Blocks())
		})
	}
}

// An urgent revert runs on an unhealthy cluster, and skips the usual preconditions. It must still not reboot a member
// that etcd needs for its quorum, or restart the last working API server of several. A "live" revert needs no reboot.
// Rebooting the only control-plane node while it serves needs allowDowntime.
func TestUrgentRevertKeepsQuorumAndTheLastAPIServer(t *testing.T) {
	for name, test := range map[string]struct {
		members, servers states // of etcd and the API servers; those of the reverting node come first
		impact           nodeops.Impact
		blocker          string // empty if the revert may start
	}{
		"live, without quorum":           {members: states{up, down, down}, servers: states{down, down, down}, impact: nodeops.ImpactNetwork},
		"live, beside another server":    {members: states{up, up, up}, servers: states{up, up, down}, impact: nodeops.ImpactNetwork},
		"live, on the last server":       {members: states{up, up, up}, servers: states{up, down, down}, impact: nodeops.ImpactNetwork, blocker: controlplanev1.NodesUnavailableReason},
		"no restart, on the last server": {members: states{up, up, up}, servers: states{up, down, down}, impact: nodeops.ImpactLight},
		"live, on the only node":         {members: states{up}, servers: states{up}, impact: nodeops.ImpactNetwork},
		"reboot of a failed member":      {members: states{down, up, up}, servers: states{down, up, up}, impact: nodeops.ImpactReboot},
		"reboot without quorum":          {members: states{down, down, up}, servers: states{down, down, down}, impact: nodeops.ImpactReboot},
		"reboot of a member in quorum":   {members: states{up, up, down}, servers: states{down, up, down}, impact: nodeops.ImpactReboot, blocker: controlplanev1.EtcdUnsafeReason},
		"reboot, with no server serving": {members: states{up, up, down}, servers: states{down, down, down}, impact: nodeops.ImpactReboot, blocker: controlplanev1.EtcdUnsafeReason},
		"reboot of the only, dead node":  {members: states{up}, servers: states{down}, impact: nodeops.ImpactReboot},
		"reboot of the only live node":   {members: states{up}, servers: states{up}, impact: nodeops.ImpactReboot, blocker: controlplanev1.DowntimeNotAllowedReason},
	} {
		t.Run(name, func(t *testing.T) {
			d := safety.Disruption{Facts: nodeopstest.Facts(), Machine: "cp0", ControlPlane: true, Request: storage.Request{Policy: storage.PolicyOf(nil)}}
			d.Etcd = nodeopstest.Etcd(test.members...)
			d.Work = &nodeops.Work{Kind: nodeops.KindConfig, Purpose: nodeops.PurposeUrgentRevert, Impact: test.impact}

			for i, state := range test.servers {
				server := health.APIServer{Machine: fmt.Sprint("cp", i), Responded: true}
				if state == down {
					server.NotReady = "/readyz returned 500"
				}

				d.APIServers = append(d.APIServers, server)
			}

			check.EqualIn(t, name, test.blocker, d.Check().Reason)

			d.Request.AllowDowntime = true
			check.EqualIn(t, name+", with allowDowntime", false, d.Check().Reason == controlplanev1.DowntimeNotAllowedReason)
		})
	}
}

func TestOnlyRebootsAndNetworkChangesOnTheControlPlaneWaitForEtcd(t *testing.T) {
	for impact, waits := range map[nodeops.Impact]bool{nodeops.ImpactRestart: false, nodeops.ImpactNetwork: true, nodeops.ImpactReboot: true} {
		t.Run(fmt.Sprint(impact), func(t *testing.T) {
			d := safety.Disruption{Facts: nodeopstest.Facts(), Machine: "cp0", Work: &nodeops.Work{Impact: impact}}
			d.Etcd = nodeopstest.Etcd(up, up, down) // another member is down
			check.EqualIn(t, "a worker", false, d.Check().Blocks())

			d.ControlPlane = true
			check.EqualIn(t, fmt.Sprint("impact ", impact), waits, d.Check().Blocks())
		})
	}
}

// unreadableSystem is a storage system other than Longhorn that cannot be read.
type unreadableSystem struct{ storage.System }

func (unreadableSystem) Reboot(storage.Request) storage.Verdict {
	return storage.Verdict{Result: storage.ResultUnknown}
}

func (unreadableSystem) Repair(storage.Request) storage.Verdict {
	return storage.Verdict{Result: storage.ResultUnknown}
}

// A node does not reboot while the state of its storage is unknown. The exception is an urgent revert on a
// control-plane node whose API server is down, since storage is read through the API. disrupted lists the nodes under
// disruption. Urgent cases also get a second, unreadable storage system.
func TestUnreadableStorageHoldsARebootExceptAnUrgentRevertOfAControlPlaneNodeWithoutAPI(t *testing.T) {
	const unsafe, urgent = controlplanev1.StorageUnsafeReason, nodeops.PurposeUrgentRevert

	absent := longhorn.NotInstalled()
	unreadable := longhorn.Unreadable(errors.New("forbidden"))

	for name, test := range map[string]struct {
		longhorn                        *longhorn.State
		purpose                         nodeops.Purpose
		disrupted                       []string
		drained, controlPlaneWithoutAPI bool
		blocker                         string // empty if the node "own" may reboot
	}{
		"no Longhorn":                          {longhorn: absent, disrupted: []string{"other"}, drained: true},
		"unreadable":                           {longhorn: unreadable, disrupted: []string{"own"}, blocker: unsafe},
		"another node goes first":              {longhorn: unreadable, disrupted: []string{"other"}, blocker: controlplanev1.OperationQueuedReason},
		"a drained node is not queued":         {longhorn: unreadable, disrupted: []string{"other"}, drained: true, blocker: unsafe},
		"another system, and an urgent worker": {longhorn: absent, purpose: urgent, blocker: unsafe},
		"it restores the API":                  {longhorn: unreadable, purpose: urgent, controlPlaneWithoutAPI: true},
	} {
		t.Run(name, func(t *testing.T) {
			d := safety.Disruption{Facts: nodeopstest.Facts(), ControlPlane: test.controlPlaneWithoutAPI, Work: &nodeops.Work{Impact: nodeops.ImpactReboot, Purpose: test.purpose}}
			nodeopstest.SetLonghorn(&d.Facts, test.longhorn)
			d.APIServers = health.APIServers{{Responded: true, NotReady: "/readyz returned 500"}} // its own, on the control plane
			d.Request = storage.Request{Node: "own", Policy: storage.PolicyOf(nil), Disrupted: test.disrupted, Drained: test.drained}

			if test.purpose == urgent {
				d.Storage = append(d.Storage, unreadableSystem{})
			}

			check.EqualIn(t, name, test.blocker, d.Check().Reason)

			d.Request.AllowDowntime = true
			check.EqualIn(t, name+", with allowDowntime", false, d.Check().Reason == controlplanev1.DowntimeNotAllowedReason)
		})
	}
}
