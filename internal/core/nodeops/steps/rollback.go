// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// EtcdVersions are those of a member's server and data, such as 3.7.1 and 3.6.0. Both are empty unless it responds.
type EtcdVersions struct{ Server, Storage string }

// hasDataNewerThan reports whether the member's data may be too new for an etcd server version. If server is empty,
// that version is unknown, so any data may be.
func (m EtcdVersions) hasDataNewerThan(server string) bool {
	return m.Storage != "" && (server == "" || !version.EtcdReads(server, m.Storage))
}

// VerifiesEtcdUpgrade reports whether the step may have to decide if the previous Talos can read etcd's data.
func (o *Operation) VerifiesEtcdUpgrade() bool {
	record := &o.State.Record

	return o.Disruption.ControlPlane && record.Work.Kind == nodeops.KindUpgrade && record.Step == nodeops.StepVerify
}

// rollbackStep waits for the node to boot its previous image.
func rollbackStep(o *Operation) Decision {
	if o.rebooted() {
		// The reboot shows that Talos has switched the default boot entry, unless the user may have rebooted a stuck node.
		if !o.State.Record.Stuck {
			o.State.History.ReplacedImage = nodeops.ReplacedImage{} // nothing is left to check
		}

		return storeOnly(o.State.At(nodeops.StepRecover, o.Now))
	}

	return storeOnly(o.State)
}

// rollbackObstacle returns "" if a failed upgrade can be rolled back now: the node was ready before, runs the new
// image, is known to be unhealthy, and etcd would survive. Otherwise, it returns the reason or advice for the user.
func rollbackObstacle(o *Operation) string {
	record := &o.State.Record
	upgraded := record.Work.Kind == nodeops.KindUpgrade && o.Unreachable == "" && o.Node.Meets(record.Work.Target)
	knownUnhealthy := o.worstProblem().Severity != health.Unreadable

	switch {
	case !upgraded, !record.Before.Ready, !knownUnhealthy:
		return o.repairHint()
	case o.Disruption.ControlPlane && (!previousImageReadsEtcd(o) || record.FallbackDropped || record.FallbackKept.Problem != ""):
		return "It is not rolled back, because etcd's storage version may have risen above what the previous Talos can read" +
			fallbackWarning(o) + ". " + o.repairHint()
	case o.Disruption.CheckEtcd().Blocks():
		return "It is not rolled back, because " + o.Disruption.CheckEtcd().Message
	default:
		return ""
	}
}

// previousImageReadsEtcd reports whether the etcd of the previous Talos image is certain to read this node's data, so
// that a rollback is safe. etcd raises its storage version on all members within seconds after the last of them has run
// a newer minor version. Source: etcd, server/etcdserver/version.
func previousImageReadsEtcd(o *Operation) bool {
	record := &o.State.Record
	previous := previousEtcd(o)

	readable := func(etcdVersion string) bool {
		return previous != "" && etcdVersion != "" && version.EtcdReads(previous, etcdVersion)
	}
	runsOldServer := func(member EtcdVersions) bool { return readable(member.Server) }
	hasOldData := func(member EtcdVersions) bool { return readable(member.Storage) }
	hasNewData := func(member EtcdVersions) bool { return member.hasDataNewerThan(previous) }
	members := append(slices.Clone(o.EtcdPeers), o.Etcd)

	switch {
	case slices.ContainsFunc(members, runsOldServer):
		return true // the data stays old while any member runs the old server
	case o.Etcd.Server != "", slices.ContainsFunc(members, hasNewData):
		return false // it may be new as soon as this node runs the new server
	default: // this node's etcd does not respond
		neverRan := o.EtcdWrites == etcd.Unwritten && !record.EtcdWritten

		return neverRan || slices.ContainsFunc(members, hasOldData) || keepsEtcdMinor(o)
	}
}

// keepsEtcdMinor reports whether the upgrade is known to bring no newer minor version of etcd. The table of releases
// counts only if the node has not reported the version that it runs with the new image.
func keepsEtcdMinor(o *Operation) bool {
	record := &o.State.Record
	previous := previousEtcd(o)

	if record.EtcdServer != "" {
		return previous != "" && version.EtcdReads(previous, record.EtcdServer)
	}

	listed := listedEtcd(record.Work.Target)

	return listed != "" && previous != "" && (listed == listedEtcd(record.Before.System) || version.EtcdReads(previous, listed))
}

// previousEtcd returns the etcd version of the previous Talos, or "" if that is unknown.
func previousEtcd(o *Operation) string {
	before := &o.State.Record.Before

	return cmp.Or(before.EtcdServer, listedEtcd(before.System))
}

func listedEtcd(system nodeops.System) string {
	talos, _ := version.ParseTalos(system.Version) // An unknown release has no etcd version.

	return version.EtcdOf(talos)
}

// RecordsEtcd reports whether the node's etcd version has yet to be recorded before its upgrade.
func (o *Operation) RecordsEtcd() bool {
	record := &o.State.Record

	return o.Disruption.ControlPlane && record.Work.Kind == nodeops.KindUpgrade && o.Node.BootID == record.Before.BootID && record.Before.EtcdServer == ""
}

// A node has two boot entries. An install keeps the default one, whichever runs, and Talos' Rollback call swaps the
// default. Choosing an entry in the boot menu leaves the default as it is. Source: Talos,
// internal/app/machined/pkg/runtime/v1alpha1/bootloader.

// ReadsDefaultEntry reports whether the executor must read the node's default boot entry: the node has booted the image
// that an upgrade was to replace, and the entry has not been read in this boot.
func (o *Operation) ReadsDefaultEntry() bool {
	replaced := &o.State.History.ReplacedImage

	return o.Node.BootID != "" && o.Node.System == replaced.System && o.Node.BootID != replaced.BootID
}

// currentReplaced returns the record of the image that the last upgrade was to replace, updated from the node. It
// clears the record once the default boot entry is known to be the running image.
func currentReplaced(o *Operation) nodeops.ReplacedImage {
	replaced := o.State.History.ReplacedImage

	switch {
	case o.Node.BootID == "": // the node is unreachable
	case o.Node.System != replaced.System && !o.Node.UKI:
		return nodeops.ReplacedImage{} // the new image runs, and GRUB's default cannot be read, so stop tracking it
	case o.Node.System != replaced.System: // the new image runs
		replaced.NotDefault = false
	case !o.ReadsDefaultEntry(), o.DefaultEntry == nodeops.DefaultUnread: // nothing new is known
	case o.DefaultEntry == nodeops.DefaultIsRunning:
		return nodeops.ReplacedImage{}
	default: // the old image runs, but the next boot may start the new one, as after a choice in the boot menu
		replaced.BootID = o.Node.BootID
		replaced.NotDefault = replaced.NotDefault || o.DefaultEntry == nodeops.DefaultIsOther
	}

	return replaced
}

// restoreDefaultFirst replaces an install or a reboot with a rollback if the running image is not the default boot
// entry. The scheduler grants the original work again afterwards.
func restoreDefaultFirst(o *Operation, d Decision) Decision {
	usesDefault := actionIs[Install](d.Action) || actionIs[Reboot](d.Action) || actionIs[RebootAgain](d.Action)
	if !usesDefault || !o.State.History.ReplacedImage.NotDefault {
		return d
	}

	return startRollback(o, o.State)
}

func startRollback(o *Operation, s nodeops.State) Decision {
	s.Record.Before.BootID = o.Node.BootID

	return Decision{s.At(nodeops.StepRollback, o.Now), Rollback{}}
}

// handleWrongImage handles a node that did not boot the image of its upgrade. It normally stops the rollout.
func handleWrongImage(o *Operation) Decision {
	s := o.State
	target := o.State.Record.Work.Target

	switch {
	case o.ReadsDefaultEntry():
		return o.wait("waiting to read the node's default boot entry")
	case s.History.ReplacedImage.NotDefault: // the user chose the old image, so make it the default while the node is drained
		s = s.WithFailure("the node did not start with Talos %s, and was booted from its previous entry; check the node's console for the cause", target)

		if !o.Settings.Prohibition.Blocks() && !o.Disruption.CheckEtcd().Blocks() {
			return startRollback(o, s)
		}
	case !s.Record.InstallUnconfirmed: // otherwise the installer may never have run, so the image is not to blame
		s = s.WithFailure("the node rolled back to Talos %s instead of running %s; check its console log%s", o.Node.System, target, adviceIfDefaultUnknown(o))
	}

	return storeOnly(s.At(nodeops.StepRecover, o.Now))
}

// adviceIfDefaultUnknown returns a sentence to append if Ichor could not tell whether the running, old image is the
// default boot entry, or else "".
func adviceIfDefaultUnknown(o *Operation) string {
	if o.State.History.ReplacedImage == (nodeops.ReplacedImage{}) {
		return ""
	}

	return ". Only if you chose Talos " + o.Node.System.String() + " in the boot menu, make it the default with " +
		prose.Talosctl(o.Node.Address, "rollback") + ". In any other case, that command switches to Talos " + o.State.Record.Work.Target.String() + " again"
}

// consoleHint returns the advice for an unreachable node. In an upgrade, it includes how to boot the previous image.
func consoleHint(o *Operation) string {
	const powerCycle = "Check its console, and power-cycle it"

	record := &o.State.Record
	mayBootTarget := record.Work.Kind == nodeops.KindUpgrade && record.Step != nodeops.StepRollback && record.Step != nodeops.StepRecover

	if !mayBootTarget || record.FallbackDropped {
		return powerCycle
	}

	entry := "Talos " + record.Before.System.Version
	if record.Before.System.Version == record.Work.Target.Version {
		entry = "the " + entry + " that is not preselected" // the menu does not show schematics, and preselects the new image
	}

	return powerCycle + ". If the new image does not boot, choose the previous entry in the boot menu, " + entry + ", which Ichor then makes the default again"
}

// etcdConvertedHint returns how to boot the new image again, if the node is back on one that may not read etcd's data.
func etcdConvertedHint(o *Operation) string {
	record := &o.State.Record
	wentBack := record.Work.Kind == nodeops.KindUpgrade && o.Node.System == record.Before.System && record.Step == nodeops.StepRecover

	if !wentBack || !o.Disruption.ControlPlane || !record.EtcdWritten || keepsEtcdMinor(o) {
		return ""
	}

	return "If etcd cannot read its data, the newer etcd has already converted it: boot the new image again with " + prose.Talosctl(o.Node.Address, "rollback")
}
