// SPDX-License-Identifier: Apache-2.0

package safety

import (
	"cmp"
	"slices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// checkEtcd blocks work that may stop the node's etcd member, unless etcd keeps its quorum without that member. Work
// without a reboot also passes if the cluster does not need the member. The only member reboots only with
// allowDowntime.
func (d Disruption) checkEtcd() nodeops.Blocker {
	switch verdict := d.Etcd.MayReboot(d.Machine); {
	case verdict.OK, !d.Work.Reboots() && d.spareMember():
		return nodeops.Blocker{}
	case verdict.Reason != etcd.LastMember:
		return nodeops.Blocked(controlplanev1.EtcdUnsafeReason, "%s", verdict.Message)
	default:
		return d.downtime("it runs the only etcd member")
	}
}

// checkEtcdUnlessSpare is checkEtcd for urgent work: it blocks only a reboot, and only if the cluster needs the member.
func (d Disruption) checkEtcdUnlessSpare() nodeops.Blocker {
	if !d.Work.Reboots() || d.spareMember() {
		return nodeops.Blocker{}
	}

	return d.checkEtcd()
}

// spareMember reports whether the cluster loses nothing if the node's etcd member stops.
func (d Disruption) spareMember() bool {
	healthy := slices.ContainsFunc(d.Etcd.MembersOf(d.Machine), etcd.MemberState.Healthy)

	if !slices.ContainsFunc(d.APIServers, d.APIServers.Serves) { // the cluster is down anyway, so even the only member may stop
		return !healthy || d.Etcd.Voters() == 1
	}

	return !healthy && d.Etcd.HasQuorum().OK
}

// checkAPIServers blocks the restart of a serving API server until all other control-plane nodes are healthy. If the
// node itself is not ready, the work may be its repair, so one other serving API server suffices.
func (d Disruption) checkAPIServers() nodeops.Blocker {
	serves := d.APIServers.Serves
	own, others := d.APIServers.Split(d.Machine)
	repair := own.NodeProblem != ""

	if !serves(own) || (repair && slices.ContainsFunc(others, serves)) {
		return nodeops.Blocker{}
	}

	for _, other := range others {
		problem := other.NodeProblem
		if !serves(other) {
			problem = cmp.Or(problem, "its API server is not ready: "+other.NotReady)
		}

		if problem != "" {
			return nodeops.Blocked(controlplanev1.NodesUnavailableReason, "control-plane Machine %s is unavailable (%s); unless it is starting, repair it first", other.Machine, problem)
		}
	}

	return nodeops.Blocker{}
}

// checkLastAPIServer blocks work that would interrupt the last serving of several API servers.
func (d Disruption) checkLastAPIServer() nodeops.Blocker {
	serves := d.APIServers.Serves
	own, others := d.APIServers.Split(d.Machine)

	if serves(own) && len(others) > 0 && !slices.ContainsFunc(others, serves) {
		return nodeops.Blocked(controlplanev1.NodesUnavailableReason, "it runs the last working API server; repair another control-plane Machine first")
	}

	return nodeops.Blocker{}
}
