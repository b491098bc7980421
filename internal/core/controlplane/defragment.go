// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"slices"
	"time"

	"k8s.io/utils/ptr"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// Percentages of the quota.
const (
	// A nearlyFull database is defragmented if that frees worthFreeing, and for an almostFull one that is a repair.
	nearlyFull, almostFull, worthFreeing = 70, 85, 10

	// During the alarm, a database is defragmented if that frees anything. The alarm is ended once all are below stillFull.
	anything, stillFull = 1, 95
)

// defragmentBackoff is how long a member is left alone after a call has failed. Each call stops its requests.
const defragmentBackoff = 5 * time.Minute

// planDefragmentation keeps etcd's databases below their quota, one member at a time.
func planDefragmentation(p *planner) *Decision {
	settings := &p.ControlPlane.Spec.NodeOperations

	switch {
	case !p.ControlPlane.Activated, settings.Mode == controlplanev1.PlanOnlyMode, settings.EtcdDefragmentation == controlplanev1.DefragmentationOff:
		return nil
	case p.etcd.Full():
		return endAlarm(p)
	}

	pauseCostsQuorum := p.etcd.Voters()-1 < etcd.Quorum(p.etcd.Voters())
	if !p.etcd.MayAdd().OK || (pauseCostsQuorum && !ptr.Deref(settings.AllowDowntime, false)) {
		return nil
	}

	return defragmentNext(p, func(d etcd.Database) bool {
		request := admission.Request{Window: p.window()}
		if d.Fills(almostFull) {
			request.Purpose = admission.Repair
		}

		return d.Fills(nearlyFull) && d.Frees(worthFreeing) && p.awaitDeletions(request, nil) == nil && p.awaitOperations(request) == nil
	})
}

// endAlarm defragments etcd and then disarms its NOSPACE alarm. It waits for no node operation or maintenance window,
// because etcd accepts no writes and the alarm blocks every reboot.
func endAlarm(p *planner) *Decision {
	members := p.etcd.Following()
	unknown := func(m etcd.MemberState) bool { return p.etcd.Database(m).Quota == 0 }

	if len(members) < etcd.Quorum(p.etcd.Voters()) || slices.ContainsFunc(members, unknown) {
		return nil
	}

	if d := defragmentNext(p, func(d etcd.Database) bool { return d.Frees(anything) }); d != nil {
		return d
	}

	for _, m := range members {
		switch database := p.etcd.Database(m); {
		case !database.Fills(stillFull): // this member has room again
		case database.Frees(anything):
			return nil // defragmenting it failed, and is retried after defragmentBackoff
		default:
			p.hold(wait(controlplanev1.PlanEtcdAlarmReason, "Defragmenting cannot end the alarm NOSPACE, because the live data of etcd member %s fills its quota of %d MiB. "+
				"Raise quota-backend-bytes in etcd's extraArgs, as docs/how-to/etcd-size.md describes", m, database.Quota>>20))

			return nil
		}
	}

	return do(DisarmAlarms{members[0].Host}, controlplanev1.PlanDefragmentingReason, "Ending etcd's alarm NOSPACE, because the databases are below their quota")
}

// defragmentNext defragments the first etcd member whose database is due, unless that failed recently. It may return
// nil.
func defragmentNext(p *planner, due func(etcd.Database) bool) *Decision {
	for _, m := range p.etcd.Following() {
		if due(p.etcd.Database(m)) && p.Now.Sub(p.machine(m.Host).DefragmentFailed) > defragmentBackoff {
			return do(Defragment{m.Host}, controlplanev1.PlanDefragmentingReason, "Defragmenting the database of etcd member %s", m)
		}
	}

	return nil
}
