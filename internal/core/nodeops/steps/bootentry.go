// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// A node has two boot entries. An install keeps the default one, whichever runs, and Talos' Rollback call swaps the default. Choosing an
// entry in the boot menu leaves the default as it is. Source: Talos, internal/app/machined/pkg/runtime/v1alpha1/bootloader.

// ReadsDefaultEntry reports whether the node has booted the image that an upgrade was to replace, and its default entry is yet to be read.
func (o *Operation) ReadsDefaultEntry() bool {
	replaced := &o.State.History.Replaced

	return o.Node.BootID != "" && o.Node.System == replaced.System && o.Node.BootID != replaced.BootID
}

// currentReplaced brings the record of the replaced image up to date. What an earlier boot has shown holds until another shows more.
func currentReplaced(o *Operation) nodeops.Replaced {
	replaced, record := o.State.History.Replaced, &o.State.Record
	if ofEarlierRelease := replaced == (nodeops.Replaced{}) && record.Step == nodeops.StepReboot; ofEarlierRelease && record.Work.Kind == nodeops.KindUpgrade {
		replaced = nodeops.Replaced{System: record.Before.System, BootID: record.Before.BootID}
	}

	switch {
	case o.Node.BootID == "":
	case o.Node.System != replaced.System && !o.Node.UKI:
		return nodeops.Replaced{} // The new image boots, and with GRUB, talosctl rollback would look like a start from the menu.
	case o.Node.System != replaced.System:
		replaced.NotDefault = false
	case !o.ReadsDefaultEntry(), o.DefaultEntry == nodeops.DefaultUnread:
	case o.DefaultEntry == nodeops.DefaultIsRunning:
		return nodeops.Replaced{}
	default:
		replaced.BootID = o.Node.BootID
		replaced.NotDefault = replaced.NotDefault || o.DefaultEntry == nodeops.DefaultIsOther
	}

	return replaced
}

// restoreDefaultFirst replaces an install or a reboot while the running image is not the default. The work is granted again afterwards.
func restoreDefaultFirst(o *Operation, d Decision) Decision {
	usesDefault := actionIs[Install](d.Action) || actionIs[Reboot](d.Action) || actionIs[RebootAgain](d.Action)
	if !usesDefault || !o.State.History.Replaced.NotDefault {
		return d
	}

	return startRollback(o, o.State)
}

func startRollback(o *Operation, s nodeops.State) Decision {
	s.Record.Before.BootID = o.Node.BootID

	return Decision{s.At(nodeops.StepRollback, o.Now), Rollback{}}
}

// handleWrongImage stops the rollout, unless the installer may never have run. A node that was started from the boot menu is still drained, so
// it gets its default entry back now.
func handleWrongImage(o *Operation) Decision {
	s, target := o.State, o.State.Record.Work.Target

	switch {
	case o.ReadsDefaultEntry():
		return o.wait("waiting to read the node's default boot entry")
	case s.History.Replaced.NotDefault:
		s = s.WithFailure("the node did not start with Talos %s, and was booted from its previous entry; its console shows why", target)

		if !o.Settings.Hold.Blocks() && !o.Disruption.CheckEtcd().Blocks() {
			return startRollback(o, s)
		}
	case !s.Record.Unconfirmed:
		s = s.WithFailure("the node rolled back to Talos %s instead of running %s; check its console log%s", o.Node.System, target, adviceIfDefaultUnknown(o))
	}

	return store(s.At(nodeops.StepRecover, o.Now))
}

func adviceIfDefaultUnknown(o *Operation) string {
	if o.State.History.Replaced == (nodeops.Replaced{}) {
		return ""
	}

	return ". Only if you chose that entry in the boot menu, make it the default with " + prose.Talosctl(o.Node.Address, "rollback")
}

// consoleHint tells the user how to start a node that does not respond.
func consoleHint(o *Operation) string {
	const powerCycle = "Check its console, and power-cycle it"

	record := &o.State.Record
	mayBootTarget := record.Work.Kind == nodeops.KindUpgrade && record.Step != nodeops.StepRollback && record.Step != nodeops.StepRecover

	if !mayBootTarget || record.FallbackDropped {
		return powerCycle
	}

	return powerCycle + ". If the new image does not boot, choose the previous entry in the boot menu, Talos " + record.Before.System.Version +
		", which Ichor then makes the default again"
}

// mustDropFallback reports whether Talos could go back to an image that cannot read etcd's data. It does that by itself if the boot fails,
// at the latest after 70 minutes. A node that becomes ready drops its fallback itself.
func mustDropFallback(o *Operation) bool {
	record := &o.State.Record
	lingers := o.Unreachable == "" && o.Node.NotReady != "" && o.elapsed() > o.Timing.TryTimeout

	return o.VerifiesEtcdUpgrade() && lingers && !record.FallbackDropped && !previousImageReadsEtcd(o)
}

// dropFallback also forgets the previous image, which must never become the default again.
func dropFallback(s nodeops.State) Decision {
	s.Record.FallbackDropped, s.History.Replaced = true, nodeops.Replaced{}

	return Decision{s, DropFallback{}}
}

// etcdConvertedHint returns how to boot the new image again, if the node is back on one that may not read etcd's data.
func etcdConvertedHint(o *Operation) string {
	record := &o.State.Record
	wentBack := record.Work.Kind == nodeops.KindUpgrade && o.Node.System == record.Before.System && record.Step == nodeops.StepRecover

	if !wentBack || !o.Disruption.ControlPlane || !record.EtcdWritten || sameEtcdMinor(o) {
		return ""
	}

	return "If etcd rejects its data, the new version has converted that: boot the new image again with " + prose.Talosctl(o.Node.Address, "rollback")
}
