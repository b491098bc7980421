// SPDX-License-Identifier: Apache-2.0

package safety

import (
	"cmp"
	"slices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// Disruption is a piece of work on a Machine, with the state of everything that it could endanger. The scheduler checks it before it
// grants the lease, and the executor again before the cordon, the install and the reboot.
type Disruption struct {
	Machine      string
	ControlPlane bool
	Work         *nodeops.Work

	// SoleHost is true if no other node can run the manager.
	SoleHost bool

	// Unused is true until the cluster's first API server has responded. No disruption can endanger anything before that.
	Unused bool

	Etcd       etcd.Cluster
	APIServers health.APIServers

	// EndpointDown is true if the last Verdict says so. A single failed request may only have reached an API server that is restarting.
	EndpointDown bool

	// Longhorn is nil under storageSafety: Off. OtherStorage holds the enforced storage checks.
	Longhorn     *longhorn.State
	OtherStorage storage.Systems
	Request      storage.Request
}

// Check returns what the disruption would endanger.
func (d Disruption) Check() nodeops.Blocker {
	if d.Unused {
		return nodeops.Blocker{}
	}

	if d.Work.Urgent() {
		return d.CheckUrgent()
	}

	return cmp.Or(d.CheckEtcd(), d.checkAPIServers(), d.checkManager(), d.checkStorage())
}

// CheckUrgent is Check for urgent work. It ignores what is already broken, and protects only what the cluster still depends on.
func (d Disruption) CheckUrgent() nodeops.Blocker {
	d.APIServers = d.APIServers.Given(d.EndpointDown)

	var api nodeops.Blocker
	if d.ControlPlane && !d.Work.Light() {
		api = mayRevert(d.APIServers, d.Machine)
	}

	if api.Blocks() || !d.Work.Reboots() {
		return api
	}

	if d.ControlPlane && !d.spareMember() {
		api = d.CheckEtcd()
	}

	return cmp.Or(api, d.checkManager(), d.checkLastReplicas())
}

// spareMember reports whether etcd loses nothing if the node reboots. While no API server serves, that holds for an unhealthy member and for the only one.
// Otherwise it holds for an unhealthy member of a cluster that has quorum.
func (d Disruption) spareMember() bool {
	healthy := slices.ContainsFunc(d.Etcd.MembersOf(d.Machine), etcd.MemberState.Healthy)

	if !slices.ContainsFunc(d.APIServers, d.APIServers.Serves) {
		return !healthy || d.Etcd.Voters() == 1
	}

	return !healthy && d.Etcd.HasQuorum().OK
}

// checkLastReplicas blocks an urgent reboot that would take a volume's last replica down. Unreadable storage does not block a control-plane node
// whose API server is down, because the reboot may be what makes it readable.
func (d Disruption) checkLastReplicas() nodeops.Blocker {
	restoresAPI := d.ControlPlane && !d.APIServers.ServedBy(d.Machine)

	verdict := d.OtherStorage.Repair(d.Request)
	if restoresAPI && verdict.Result == storage.ResultUnknown {
		verdict = storage.Permit(d.Request.Node)
	}

	if d.Longhorn != nil && (d.Longhorn.Installed() || !restoresAPI) {
		verdict = verdict.And(d.Longhorn.Repair(d.Request))
	}

	if !verdict.OK() {
		return nodeops.Blocked(controlplanev1.StorageUnsafeReason, "%s", verdict.Message())
	}

	return nodeops.Blocker{}
}

func (d Disruption) checkAPIServers() nodeops.Blocker {
	if !d.ControlPlane || d.Work.Light() {
		return nodeops.Blocker{}
	}

	return mayRestart(d.APIServers, d.Machine)
}

// CheckEtcd is the part of Check that protects quorum.
func (d Disruption) CheckEtcd() nodeops.Blocker {
	if !d.ControlPlane || !d.Work.Reboots() && d.Work.Impact != nodeops.ImpactNetwork {
		return nodeops.Blocker{}
	}

	switch verdict := d.Etcd.MayReboot(d.Machine); {
	case verdict.OK, !d.Work.Reboots() && d.spareMember():
		return nodeops.Blocker{}
	case verdict.Reason != etcd.LastMember:
		return nodeops.Blocked(controlplanev1.EtcdUnsafeReason, "%s", verdict.Message)
	default:
		return d.downtime("it runs the only etcd member")
	}
}

func (d Disruption) checkManager() nodeops.Blocker {
	if d.SoleHost {
		return d.downtime("no other node can run Ichor's manager")
	}

	return nodeops.Blocker{}
}

// downtime blocks a reboot that causes an outage, unless the user allows downtime.
func (d Disruption) downtime(why string) nodeops.Blocker {
	if d.Request.AllowDowntime || !d.Work.Reboots() {
		return nodeops.Blocker{}
	}

	return nodeops.Blocked(controlplanev1.DowntimeNotAllowedReason, "%s; add nodes, or set spec.nodeOperations.allowDowntime to accept the outage", why)
}

// checkStorage blocks a reboot that would endanger a volume, or disrupt too many storage nodes. Before the drain, it is enough that eviction can help.
func (d Disruption) checkStorage() nodeops.Blocker {
	if d.Longhorn == nil || !d.Work.Reboots() {
		return nodeops.Blocker{}
	}

	limit := d.Request.Policy.MaxConcurrentDisruptions
	checksLonghorn := d.Request.Policy.Reboot.Strategy != bootstrapv1.StorageStrategyNone

	countsAgainstLimit := checksLonghorn && !d.Request.Drained && d.Longhorn.HoldsData(d.Request.Node)
	if countsAgainstLimit && d.otherStorageNodes() >= limit {
		return nodeops.Queued("other storage nodes go first (maxConcurrentDisruptions is %d)", limit)
	}

	verdict := d.Longhorn.Reboot(d.Request).And(d.OtherStorage.Reboot(d.Request))
	if verdict.OK() || verdict.MayStart() && !d.Request.Drained {
		return nodeops.Blocker{}
	}

	if verdict.NeedsUser() {
		return nodeops.Blocked(controlplanev1.StorageBlockedReason, "%s", verdict.Message())
	}

	return nodeops.Blocked(controlplanev1.StorageUnsafeReason, "%s", verdict.Message())
}

// Evicts reports whether replicas are moved off the node before the reboot.
func (d Disruption) Evicts() bool {
	return d.Longhorn != nil && d.Longhorn.EvictsBeforeReboot(d.Request)
}

// SkipsInstanceManagers reports whether Longhorn's instance managers stay during the drain.
func (d Disruption) SkipsInstanceManagers() bool {
	return cmp.Or(d.Longhorn, longhorn.NotInstalled()).SkipsInstanceManagers(d.Request)
}

func (d Disruption) otherStorageNodes() int {
	count := 0

	for _, node := range d.Request.Disrupted {
		if node != d.Request.Node && d.Longhorn.HoldsData(node) {
			count++
		}
	}

	return count
}

// mayRestart blocks the restart of a serving API server until all other control-plane nodes are healthy. A node that is itself not ready only needs one
// other API server to serve.
func mayRestart(a health.APIServers, machine string) nodeops.Blocker {
	own, others := a.Split(machine)
	repair := own.NodeProblem != ""

	if !a.Serves(own) || repair && slices.ContainsFunc(others, a.Serves) {
		return nodeops.Blocker{}
	}

	for _, other := range others {
		problem := other.NodeProblem
		if !a.Serves(other) {
			problem = cmp.Or(problem, "its API server is not ready: "+other.NotReady)
		}

		if problem != "" {
			return nodeops.Blocked(controlplanev1.NodesUnavailableReason, "control-plane Machine %s is unavailable (%s); repair it first", other.Machine, problem)
		}
	}

	return nodeops.Blocker{}
}

// mayRevert blocks urgent work that would interrupt the last serving of several API servers.
func mayRevert(a health.APIServers, machine string) nodeops.Blocker {
	own, others := a.Split(machine)

	if a.Serves(own) && len(others) > 0 && !slices.ContainsFunc(others, a.Serves) {
		return nodeops.Blocked(controlplanev1.NodesUnavailableReason, "it runs the last working API server; repair another control-plane Machine first")
	}

	return nodeops.Blocker{}
}
