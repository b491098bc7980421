// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"slices"

	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// EtcdVersions are those of a member's server and data, such as 3.7.1 and 3.6.0. Both are empty unless it responds.
type EtcdVersions struct{ Server, Storage string }

// VerifiesEtcdUpgrade reports whether the step may have to decide if the previous Talos can read etcd's data.
func (o *Operation) VerifiesEtcdUpgrade() bool {
	record := &o.State.Record

	return o.Disruption.ControlPlane && record.Work.Kind == nodeops.KindUpgrade && record.Step == nodeops.StepVerify
}

func rollbackStep(o *Operation) Decision {
	if o.rebooted() {
		// Unless the user had to reboot the node, the call has had its effect, even if its response was lost.
		if !o.State.Record.Stuck {
			o.State.History.Replaced = nodeops.Replaced{}
		}

		return store(o.State.At(nodeops.StepRecover, o.Now))
	}

	return store(o.State)
}

// rollbackObstacle explains why Ichor does not call Rollback, and what to do instead.
func rollbackObstacle(o *Operation) string {
	record := &o.State.Record
	upgraded := record.Work.Kind == nodeops.KindUpgrade && o.Unreachable == "" && o.Node.Meets(record.Work.Target)
	knownUnhealthy := o.worstProblem().Severity != health.Unreadable

	switch {
	case !upgraded, !record.Before.Ready, !knownUnhealthy:
		return o.repairHint()
	case o.Disruption.ControlPlane && !previousImageReadsEtcd(o):
		return "It is not rolled back, because etcd's storage version may have risen above what the previous Talos can read. " + o.repairHint()
	case o.Disruption.CheckEtcd().Blocks():
		return "It is not rolled back, because " + o.Disruption.CheckEtcd().Message
	default:
		return ""
	}
}

// previousImageReadsEtcd reports whether the previous image is certain to read etcd's data. etcd raises its storage version on all members, within
// seconds after the last of them has run a newer minor version. Source: etcd, server/etcdserver/version.
func previousImageReadsEtcd(o *Operation) bool {
	record := &o.State.Record
	previous, _ := version.ParseTalos(record.Before.System.Version)

	readable := func(etcdVersion string) bool { return etcdVersion != "" && version.EtcdReads(previous, etcdVersion) }
	runsOldServer := func(member EtcdVersions) bool { return readable(member.Server) }
	hasOldData := func(member EtcdVersions) bool { return readable(member.Storage) }
	hasNewData := func(member EtcdVersions) bool { return member.Storage != "" && !hasOldData(member) }
	members := append(slices.Clone(o.EtcdPeers), o.Etcd)

	switch {
	case sameEtcdMinor(o), slices.ContainsFunc(members, runsOldServer):
		return true
	case o.Etcd.Server != "", slices.ContainsFunc(members, hasNewData):
		return false
	default:
		neverRan := o.EtcdWrites == etcd.Unwritten && !record.EtcdWritten

		return neverRan || slices.ContainsFunc(members, hasOldData)
	}
}

// sameEtcdMinor reports whether the previous Talos and the target have the same minor version of etcd.
func sameEtcdMinor(o *Operation) bool {
	previous, _ := version.ParseTalos(o.State.Record.Before.System.Version)
	target, _ := version.ParseTalos(o.State.Record.Work.Target.Version)

	return version.EtcdOf(previous) == version.EtcdOf(target)
}
