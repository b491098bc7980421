// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"cmp"
	"slices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/etcd"
	"github.com/maesh-dev/ichor/internal/storage"
)

// Disruption is a piece of work on a Machine, with the state of everything that it could endanger. The scheduler checks it before it
// grants the lease, and the executor again before the cordon, the install and the reboot.
type Disruption struct {
	Machine      string
	ControlPlane bool
	Work         *Work

	// SoleHost is true if no other node can run the manager.
	SoleHost bool

	// Unused is true until the cluster's first API server has responded. No disruption can endanger anything before that.
	Unused bool

	Etcd       etcd.Cluster
	APIServers APIServers

	// EndpointDown is true if the last Verdict says so. A single failed request may only have reached an API server that is restarting.
	EndpointDown bool

	// Storage is nil under storageSafety: Off.
	Storage *storage.State
	Request storage.Request
}

// Check returns what the disruption would endanger.
func (d Disruption) Check() Blocker {
	if d.Unused {
		return Blocker{}
	}

	if d.Work.Urgent {
		return d.checkUrgent()
	}

	return cmp.Or(d.CheckEtcd(), d.checkAPIServers(), d.checkManager(), d.checkStorage())
}

// checkUrgent ignores what is already broken, and protects only what the cluster still depends on.
func (d Disruption) checkUrgent() Blocker {
	d.APIServers = d.APIServers.given(d.EndpointDown)

	var api Blocker
	if d.ControlPlane && !d.Work.Light {
		api = d.APIServers.mayRevert(d.Machine)
	}

	if api.Blocks() || !d.Work.Reboot {
		return api
	}

	if d.ControlPlane && !d.spareMember() {
		api = d.CheckEtcd()
	}

	return cmp.Or(api, d.checkManager(), d.checkLastReplicas())
}

// spareMember reports whether etcd gains nothing from the node: its member is unhealthy, or it is the only one and serves no API.
func (d Disruption) spareMember() bool {
	healthy := slices.ContainsFunc(d.Etcd.MembersOf(d.Machine), etcd.MemberState.Healthy)

	if !slices.ContainsFunc(d.APIServers, d.APIServers.serves) {
		return !healthy || d.Etcd.Voters() == 1
	}

	return !healthy && d.Etcd.HasQuorum().OK
}

// checkLastReplicas cannot wait for Longhorn on a control-plane node that has to bring the Kubernetes API back.
func (d Disruption) checkLastReplicas() Blocker {
	if d.Storage == nil {
		return Blocker{}
	}

	restoresAPI := d.ControlPlane && !d.APIServers.servedBy(d.Machine)
	if restoresAPI && !d.Storage.Installed() {
		return Blocker{}
	}

	if verdict := d.Storage.Repair(d.Request); !verdict.OK() {
		return Blocked(controlplanev1.StorageUnsafeReason, "%s", verdict.Message())
	}

	return Blocker{}
}

func (d Disruption) checkAPIServers() Blocker {
	if !d.ControlPlane || d.Work.Light {
		return Blocker{}
	}

	return d.APIServers.mayRestart(d.Machine)
}

// CheckEtcd is the part of Check that protects quorum.
func (d Disruption) CheckEtcd() Blocker {
	if !d.ControlPlane || !d.Work.Reboot && !d.Work.Try {
		return Blocker{}
	}

	switch verdict := d.Etcd.MayReboot(d.Machine); {
	case verdict.OK, !d.Work.Reboot && d.spareMember():
		return Blocker{}
	case verdict.Reason != etcd.LastMember:
		return Blocked(controlplanev1.EtcdUnsafeReason, "%s", verdict.Message)
	default:
		return d.downtime("it runs the only etcd member")
	}
}

func (d Disruption) checkManager() Blocker {
	if d.SoleHost {
		return d.downtime("no other node can run Ichor's manager")
	}

	return Blocker{}
}

func (d Disruption) downtime(why string) Blocker {
	if d.Request.AllowDowntime || !d.Work.Reboot {
		return Blocker{}
	}

	return Blocked(controlplanev1.DowntimeNotAllowedReason, "%s; add nodes, or set spec.nodeOperations.allowDowntime to accept the outage", why)
}

func (d Disruption) checkStorage() Blocker {
	if d.Storage == nil || !d.Work.Reboot || d.Request.Policy.Reboot.Strategy == bootstrapv1.StorageStrategyNone {
		return Blocker{}
	}

	limit := d.Request.Policy.MaxConcurrentDisruptions

	countsAgainstLimit := !d.Request.Drained && d.Storage.HoldsData(d.Request.Node)
	if countsAgainstLimit && d.otherStorageNodes() >= limit {
		return queuedBehind("other storage nodes go first (maxConcurrentDisruptions is %d)", limit)
	}

	verdict := d.Storage.Reboot(d.Request)
	if verdict.OK() || verdict.MayStart() && !d.Request.Drained {
		return Blocker{}
	}

	return Blocked(controlplanev1.StorageUnsafeReason, "%s", verdict.Message())
}

// Evicts reports whether replicas are moved off the node before the reboot.
func (d Disruption) Evicts() bool {
	return d.Storage != nil && d.Storage.EvictsBeforeReboot(d.Request)
}

// SkipsInstanceManagers reports whether Longhorn's instance managers stay during the drain.
func (d Disruption) SkipsInstanceManagers() bool {
	return cmp.Or(d.Storage, storage.NotInstalled()).SkipsInstanceManagers(d.Request)
}

// NeedsFreshStorage reports whether a decision relies on a cached storage state for more than waiting. evictsPods is true if the drain
// has pods left to evict. Draining the workloads needs no verdict, because the step before and the step after it have one.
func (o *Operation) NeedsFreshStorage(decision Decision, evictsPods bool) bool {
	step := o.State.Record.Step
	if o.Disruption.Storage == nil || !o.Disruption.Storage.Cached() || step == StepDrain {
		return false
	}

	_, drains := decision.Action.(Drain)

	return decision.State.Record.Step != step || drains && evictsPods
}

func (d Disruption) otherStorageNodes() int {
	count := 0

	for _, node := range d.Request.Disrupted {
		if node != d.Request.Node && d.Storage.HoldsData(node) {
			count++
		}
	}

	return count
}
