// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// An upgraded control-plane node never becomes ready. The previous Talos has etcd 3.6, and etcd converts its data to
// 3.7 once all members run that. Ichor therefore rolls back only if the data cannot have been converted and quorum is
// safe, and is otherwise stuck. Each case is named for the node's place in the upgrade order and the state of its etcd
// member.
func TestUpgradeIsRolledBackOnlyIfThePreviousEtcdCanReadTheData(t *testing.T) {
	var (
		oldServer = steps.EtcdVersions{Server: "3.6.12", Storage: "3.6.0"}
		newServer = steps.EtcdVersions{Server: "3.7.1", Storage: "3.6.0"}
		newData   = steps.EtcdVersions{Server: "3.7.1", Storage: "3.7.0"}
		stopped   steps.EtcdVersions
	)

	ownAndPeers := func(own steps.EtcdVersions, peers ...steps.EtcdVersions) event {
		stateOf := map[steps.EtcdVersions]nodeopstest.Health{oldServer: up, newServer: up, newData: up, stopped: down}
		states := []nodeopstest.Health{stateOf[own]}

		for _, peer := range peers {
			states = append(states, stateOf[peer])
		}

		return all(downtimeAllowed, ownAndPeerEtcd(states...), func(o *steps.Operation) {
			o.Etcd = own
			o.EtcdPeers = peers
		})
	}
	unwritten := func(o *steps.Operation) { o.EtcdWrites = etcd.Unwritten } // since the last boot
	writtenEarlier := func(o *steps.Operation) { o.State.Record.EtcdWritten = true }

	transitions{
		"the first of three is down":       {from: "Verify", given: all(newImageNeverReady, ownAndPeers(stopped, oldServer, oldServer)), to: "Rollback", calls: steps.Rollback{}, failed: true},
		"the second of three runs":         {from: "Verify", given: all(newImageNeverReady, ownAndPeers(newServer, newServer, oldServer)), to: "Rollback", calls: steps.Rollback{}, failed: true},
		"the last of three is down":        {from: "Verify", given: all(newImageNeverReady, ownAndPeers(stopped, newServer, newServer)), to: "Rollback", calls: steps.Rollback{}, failed: true},
		"the last has just started":        {from: "Verify", given: all(newImageNeverReady, ownAndPeers(newServer, newServer, newServer)), to: "Verify", stuck: true, message: "storage version"},
		"the last has run":                 {from: "Verify", given: all(newImageNeverReady, ownAndPeers(stopped, newData, newData), unwritten), to: "Verify", stuck: true, message: "storage version"},
		"quorum depends on it":             {from: "Verify", given: all(newImageNeverReady, ownAndPeers(newServer, oldServer, stopped)), to: "Verify", stuck: true, message: "must be healthy"},
		"the only one has a pinned image":  {from: "Verify", given: all(newImageNeverReady, ownAndPeers(oldServer)), to: "Rollback", calls: steps.Rollback{}, failed: true},
		"the only one has never run":       {from: "Verify", given: all(newImageNeverReady, ownAndPeers(stopped), unwritten), to: "Rollback", calls: steps.Rollback{}, failed: true},
		"the only one may have run":        {from: "Verify", given: all(newImageNeverReady, ownAndPeers(stopped)), to: "Verify", stuck: true, message: "storage version"},
		"the only one ran before a reboot": {from: "Verify", given: all(newImageNeverReady, ownAndPeers(stopped), unwritten, writtenEarlier), to: "Verify", stuck: true, message: "ichor reboot cp0"},
	}.check(t, upgradeAt)
}

// An upgraded node normally gets 20 minutes to become ready before Ichor rolls it back. The rollback comes at once if
// Talos has given up on a service, after one minute if etcd keeps exiting, and after five if the API is down for lack
// of a time sync. Each case makes one decision at step "from" after the given events, and expects the step "to".
func TestUpgradeDoesNotWaitOutItsTimeoutForAFailedService(t *testing.T) {
	givenUp := reports(health.Check{Name: health.CheckKubelet, Problem: "it has failed", GivenUp: true})
	noTimeSyncFor6m := all(reports(health.Check{Name: health.CheckTime, Problem: "no time"}), ownAndPeerEtcd(down), downtimeAllowed, after(6*time.Minute))
	endpointDown := func(o *steps.Operation) {
		o.Verdict.EndpointFails = true
		o.EtcdWrites = etcd.Unwritten
	}
	exits := func(service string) event {
		return reports(health.Check{Name: service, Problem: "it exits", Severity: health.Crashing})
	}

	transitions{
		"Talos has given up":              {from: "Verify", given: all(upgraded, givenUp), to: "Rollback", calls: steps.Rollback{}, failed: true, message: "it has failed"},
		"etcd exits during the boot":      {from: "Verify", given: all(upgraded, exits(health.CheckEtcd)), to: "Verify"},
		"the time is late":                {from: "Verify", given: all(upgraded, noTimeSyncFor6m), to: "Verify"},
		"the API waits for the time":      {from: "Verify", given: all(upgraded, noTimeSyncFor6m, endpointDown), to: "Rollback", calls: steps.Rollback{}, failed: true, message: "no time"},
		"etcd keeps exiting":              {from: "Verify", given: all(upgraded, exits(health.CheckEtcd), twoMinutesLater), to: "Rollback", calls: steps.Rollback{}, failed: true},
		"the kubelet may wait for an API": {from: "Verify", given: all(upgraded, exits(health.CheckKubelet), twoMinutesLater), to: "Verify"},
	}.check(t, upgradeAt)
}

// An upgrade is stuck on an unready control-plane node. A reboot that the user requests is made once, unless the
// Machine is locked or etcd needs the node for its quorum. ownAndPeerEtcd lists the members' health, with the node's
// own first.
func TestStuckUpgradeRebootsOnRequestUnlessThatIsUnsafe(t *testing.T) {
	stuck := all(newImageNeverReady, ownAndPeerEtcd(down, up, up)) // no rollback, because the old etcd may not read the data
	rebootRequested := func(o *steps.Operation) { o.Assessment.Goals[nodeops.KindReboot] = "request" }
	served := func(o *steps.Operation) { o.State.History.HandledRebootRequest = "request" }
	locked := func(o *steps.Operation) { o.Settings.Prohibition = nodeops.Blocked("Locked", "it is locked") }
	newInstaller := func(o *steps.Operation) {
		o.Assessment.Work = nodeops.Work{Kind: nodeops.KindConfig, Purpose: nodeops.PurposeInstallerImage}
	}

	transitions{
		"requested":                       {from: "Verify", given: all(stuck, rebootRequested), to: "RebootAgain", calls: steps.RebootAgain{}},
		"already served":                  {from: "Verify", given: all(stuck, rebootRequested, served), to: "Verify", stuck: true},
		"locked":                          {from: "Verify", given: all(stuck, rebootRequested, locked), to: "Verify", stuck: true, message: "it is locked"},
		"quorum depends on it":            {from: "Verify", given: all(stuck, rebootRequested, ownAndPeerEtcd(up, up, down)), to: "Verify", stuck: true, message: "must be healthy"},
		"an installer image is no repair": {from: "Verify", given: all(stuck, newInstaller), to: "Verify", stuck: true},
	}.check(t, upgradeAt)
}

// The user has requested a reboot while an upgrade's installer has failed. When the node then boots, the request must
// be recorded as handled, so that it causes no second reboot.
func TestBootAfterAFailedInstallerServesARequestedReboot(t *testing.T) {
	o := upgradeAt(nodeops.StepReboot, installed, rebooted)
	o.State.History.InstalledUpgrade.Failed = true
	o.Assessment.Goals[nodeops.KindReboot] = "request"

	check.EqualIn(t, "the served request", "request", steps.Next(*o).State.History.HandledRebootRequest)
}

// The table lists etcd 3.7 for both releases, but the members report otherwise. The node is the only member.
func TestRollbackBelievesTheMembersOverTheTableOfReleases(t *testing.T) {
	patchUpgrade := func(before, since string, own steps.EtcdVersions) event {
		state := up
		if own.Server == "" {
			state = down
		}

		return all(func(o *steps.Operation) {
			o.State.Record.Before.System.Version = o.State.Record.Work.Target.Version
			o.State.Record.Before.EtcdServer = before
			o.State.Record.EtcdServer = since
			o.State.Record.EtcdWritten = true
			o.Etcd = own
		}, newImageNeverReady, downtimeAllowed, ownAndPeerEtcd(state))
	}
	newer := steps.EtcdVersions{Server: "3.8.0", Storage: "3.8.0"}

	transitions{
		"it runs a newer etcd":       {from: "Verify", given: patchUpgrade("3.7.1", "", newer), to: "Verify", stuck: true, message: "storage version"},
		"a newer etcd has stopped":   {from: "Verify", given: patchUpgrade("3.7.1", "3.8.0", steps.EtcdVersions{}), to: "Verify", stuck: true, message: "storage version"},
		"both have the newer etcd":   {from: "Verify", given: patchUpgrade("3.8.0", "", newer), to: "Rollback", calls: steps.Rollback{}, failed: true},
		"only the table has a reply": {from: "Verify", given: patchUpgrade("3.7.1", "", steps.EtcdVersions{}), to: "Rollback", calls: steps.Rollback{}, failed: true},
	}.check(t, upgradeAt)
}

// The node has passed its own checks, and its Machine is deleted before the remaining ones end.
func TestMachineThatIsDeletedDuringItsChecksProvesNothing(t *testing.T) {
	for _, step := range []nodeops.Step{nodeops.StepHeal, nodeops.StepCanaryAfter} {
		t.Run(string(step), func(t *testing.T) {
			o := upgradeAt(step, upgraded)
			o.State.Record.Verified = true
			o.Deleting = true

			state := steps.Next(*o).State
			check.Equal(t, false, state.Record.Verified)
			check.Equal(t, 0, len(state.End().History.Verified))
		})
	}
}
