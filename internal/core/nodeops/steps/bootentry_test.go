// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// backOnTheOldImage is a node in the boot after the install.
func backOnTheOldImage(entry nodeops.DefaultEntry) event {
	return func(o *steps.Operation) {
		o.State.History.ReplacedImage = nodeops.ReplacedImage{System: before, BootID: "first"}
		o.Node.BootID = "second"
		o.DefaultEntry = entry
	}
}

// After a bad upgrade, the user may start the previous image from the boot menu (rescued), which leaves the bad image
// as the default. Ichor must make the running image the default with a Rollback call before it installs or reboots. The
// argument of backOnTheOldImage is the default entry that the node reports.
func TestRunningImageBecomesTheDefaultBeforeAnyInstallOrReboot(t *testing.T) {
	rescued := backOnTheOldImage(nodeops.DefaultIsOther)
	rescuedAgain := all(backOnTheOldImage(nodeops.DefaultUnknown), func(o *steps.Operation) { o.State.History.ReplacedImage.NotDefault = true })
	correctedByHand := all(rescuedAgain, func(o *steps.Operation) { o.DefaultEntry = nodeops.DefaultIsRunning })
	onlyReboots := func(o *steps.Operation) { o.State.Record.Work.Installer = "" }
	sameVersion := func(o *steps.Operation) { o.State.Record.Work.Target.Version = before.Version }

	transitions{
		"started from the menu":   {from: "Verify", given: rescued, to: "Rollback", calls: steps.Rollback{}, failed: true, message: "previous entry"},
		"quorum depends on it":    {from: "Verify", given: all(rescued, ownAndPeerEtcd(up, up, down)), to: "Recover", failed: true},
		"Talos has gone back":     {from: "Verify", given: backOnTheOldImage(nodeops.DefaultIsRunning), to: "Recover", failed: true, message: "rolled back"},
		"GRUB shows nothing":      {from: "Verify", given: backOnTheOldImage(nodeops.DefaultUnknown), to: "Recover", failed: true, message: "Only if you chose Talos v1.13.9"},
		"the entry is not read":   {from: "Verify", given: backOnTheOldImage(nodeops.DefaultUnread), to: "Verify", message: "default boot entry"},
		"before an install":       {from: "StopStorage", given: rescued, to: "Rollback", calls: steps.Rollback{}},
		"before a reboot":         {from: "StopStorage", given: all(rescued, onlyReboots), to: "Rollback", calls: steps.Rollback{}},
		"after a second rescue":   {from: "StopStorage", given: rescuedAgain, to: "Rollback", calls: steps.Rollback{}},
		"after talosctl":          {from: "StopStorage", given: correctedByHand, to: "Install", calls: steps.Install{}},
		"no install while unread": {from: "StopStorage", given: backOnTheOldImage(nodeops.DefaultUnread), to: "StopStorage", message: "default boot entry"},
		"the node never returns":  {from: "Reboot", given: all(installed, unreachable, pastDeadline), to: "Reboot", stuck: true, message: "previous entry in the boot menu, Talos v1.13.9"},
		"only another schematic":  {from: "Reboot", given: all(installed, unreachable, pastDeadline, sameVersion), to: "Reboot", stuck: true, message: "Talos v1.13.9 that is not preselected"},
	}.check(t, upgradeAt)
}

// Talos returns to its previous image if an upgraded node does not finish booting. Once the new etcd has converted its
// data, the old one cannot read it, so Ichor drops that fallback when the boot is slow. If Talos has already gone back,
// the message tells the user how to return to the new image.
func TestTalosDoesNotFallBackToAnImageThatCannotReadEtcd(t *testing.T) {
	converted := all(upgraded, downtimeAllowed, ownAndPeerEtcd(up), func(o *steps.Operation) {
		o.Node.NotReady = "Talos is in stage booting"
		o.Etcd = steps.EtcdVersions{Server: "3.7.1", Storage: "3.7.0"}
		o.EtcdWrites = etcd.Written
	})
	dropped := func(o *steps.Operation) { o.State.Record.FallbackDropped = true }
	oldPeer := func(o *steps.Operation) { o.EtcdPeers = []steps.EtcdVersions{{Server: "3.6.12", Storage: "3.6.0"}} }
	noMemberResponds := func(o *steps.Operation) {
		o.Etcd = steps.EtcdVersions{}
		o.EtcdPeers = []steps.EtcdVersions{{}}
	}
	wentBack := all(ownAndPeerEtcd(down), nodeNotReady, pastDeadline, func(o *steps.Operation) { o.State.Record.EtcdWritten = true })

	transitions{
		"still booting":       {from: "Verify", given: all(converted, after(time.Second)), to: "Verify"},
		"the boot lingers":    {from: "Verify", given: all(converted, twoMinutesLater), to: "Verify", calls: steps.DropFallback{}},
		"only once":           {from: "Verify", given: all(converted, twoMinutesLater, dropped), to: "Verify"},
		"the data is old":     {from: "Verify", given: all(converted, twoMinutesLater, oldPeer), to: "Verify"},
		"etcd shows nothing":  {from: "Verify", given: all(converted, twoMinutesLater, noMemberResponds), to: "Verify", message: "goes back by itself"},
		"Talos was the first": {from: "Recover", given: wentBack, to: "Recover", stuck: true, message: "'talosctl rollback --nodes 192.0.2.1'"},
	}.check(t, upgradeAt)
}

// With GRUB, a node that was rolled back looks like one that was started from the boot menu, for which Ichor would call
// Rollback. A second rollback would return to the failed image. After a rollback by the user or by Ichor, the operation
// must therefore only wait for the node to recover.
func TestRollbackIsNotUndone(t *testing.T) {
	byHand := upgradeAt(nodeops.StepVerify, backOnTheOldImage(nodeops.DefaultUnread), upgraded, nodeNotReady)
	byHand.State = steps.Next(*byHand).State

	byIchor := upgradeAt(nodeops.StepRollback, backOnTheOldImage(nodeops.DefaultUnread))
	byIchor.State.History.ReplacedImage.NotDefault = true
	byIchor.State = steps.After(*byIchor, steps.Decision{State: byIchor.State, Action: steps.Rollback{}}, steps.Result{})

	for name, o := range map[string]*steps.Operation{"with talosctl": byHand, "by Ichor, before a power cycle": byIchor} {
		t.Run(name, func(t *testing.T) {
			o.Node.System = before
			o.Node.BootID = "third"
			o.DefaultEntry = nodeops.DefaultIsOther
			o.State.Record.Stuck = true

			d := steps.Next(*o)
			check.EqualIn(t, name, nodeops.StepRecover, d.State.Record.Step)
			check.EqualIn(t, name, false, d.State.History.ReplacedImage.NotDefault)
		})
	}
}
