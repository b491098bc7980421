// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"cmp"

	"github.com/maesh-dev/ichor/internal/version"
)

func (o *Operation) verify() Decision {
	record := &o.State.Record

	if problem := cmp.Or(o.Unreachable, o.Unhealthy, o.Unverifiable); problem != "" && !o.wrongVersion() {
		return o.notReady(problem)
	}

	switch {
	case record.Reverted:
		return store(o.State.restore(o.Now))
	case record.Work.Kind == KindUpgrade && !o.Node.Meets(record.Work.Target):
		return o.notUpgraded()
	case record.Work.Kind == KindConfig && !o.applied() && !o.Assessment.InSync:
		return store(o.State.failed("failed to %s: the node runs another config; check whether another tool manages it", record.Work.Summary).restore(o.Now))
	case !o.settled():
		return store(o.State)
	}

	record.Verified = true

	if len(record.Work.Manifests) > 0 {
		return Decision{o.State.restore(o.Now), SyncManifests{}}
	}

	return store(o.State.restore(o.Now))
}

// wrongVersion is conclusive before the node is ready. The schematic is not, because extensions load later.
func (o *Operation) wrongVersion() bool {
	record := &o.State.Record

	return o.Unreachable == "" && record.Work.Kind == KindUpgrade && !record.Reverted && o.Node.Version != record.Work.Target.Version
}

// settled reports whether a harmful config would have shown by now.
func (o *Operation) settled() bool {
	work := &o.State.Record.Work

	return work.Reboot || work.Light && o.Proven || o.elapsed() >= o.Timing.Settle
}

// notUpgraded stops the rollout, unless the installer may never have run.
func (o *Operation) notUpgraded() Decision {
	s := o.State
	s.Record.Reverted = true

	if s.Record.Unconfirmed {
		return store(s)
	}

	return store(s.failed("the node rolled back to Talos %s instead of running %s; check its console log", o.Node.System, s.Record.Work.Target))
}

func (o *Operation) notReady(problem string) Decision {
	record := &o.State.Record
	overdue := o.elapsed() > o.Settings.ReadyTimeout
	withdrawn := o.superseded() && o.elapsed() > o.Timing.TryTimeout

	switch {
	case o.Unreachable == "" && !record.Work.Reboot && !record.Before.Ready && o.settled():
		return store(o.State.undo(o.Now)) // the change did not cause the problem
	case !overdue && !withdrawn:
		return o.wait("waiting for the node to become ready: %s", problem)
	}

	obstacle := o.rollbackObstacle()

	switch {
	case obstacle == "":
		s := o.State.failed("the node was not ready on Talos %s and was rolled back: %s", record.Work.Target, problem)
		s.Record.Reverted, s.Record.Before.BootID = true, o.Node.BootID

		return Decision{s.At(StepRollback, o.Now), Rollback{}}
	case o.mayBeRepaired():
		return store(o.State.Fail(o.Now, "the node did not become ready: %s", problem))
	default:
		return o.stuck("the node is not ready: %s. %s", problem, obstacle)
	}
}

// mayBeRepaired reports whether the user has changed something that the next operation would bring to the node.
func (o *Operation) mayBeRepaired() bool {
	next := o.Assessment.Work

	return next.Pending() && (o.superseded() || next.Kind != o.State.Record.Work.Kind)
}

// rollbackObstacle explains why Ichor does not call Rollback, and what to do instead.
func (o *Operation) rollbackObstacle() string {
	const remedy = "Repair the node, correct the change, or delete the Machine"

	record := &o.State.Record

	switch {
	case record.Work.Kind != KindUpgrade, record.Reverted, !record.Before.Ready, o.Unreachable != "", o.Unhealthy == "", !o.Node.Meets(record.Work.Target):
		return remedy
	case o.Disruption.ControlPlane && !o.etcdReadable():
		return "It is not rolled back, because etcd's storage version may have risen above what the previous Talos can read. " + remedy
	case o.Disruption.CheckEtcd().Blocks():
		return "It is not rolled back, because " + o.Disruption.CheckEtcd().Message
	default:
		return ""
	}
}

// etcdReadable reports whether the previous image is certain to read etcd's data.
func (o *Operation) etcdReadable() bool {
	record := &o.State.Record
	if o.EtcdStorage != "" && record.Before.EtcdStorage != "" && o.EtcdStorage != record.Before.EtcdStorage {
		return false
	}

	before, _ := version.ParseTalos(record.Before.System.Version)
	after, _ := version.ParseTalos(record.Work.Target.Version)

	return version.EtcdOf(before) == version.EtcdOf(after) || o.EtcdStorage != "" && o.EtcdStorage == record.Before.EtcdStorage
}
