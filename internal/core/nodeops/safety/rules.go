// SPDX-License-Identifier: Apache-2.0

package safety

import (
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// Fact names one thing that is read from a cluster, as messages call it. Each has a reader in the package scope.
type Fact string

// The facts that the Rules need.
const (
	FactControlPlane Fact = "etcd and the API servers"
	FactManager      Fact = "where Ichor's manager can run"
	FactWorkers      Fact = "the availability of the workers"
	FactStorage      Fact = "the storage systems"
)

// Facts holds what was read. Each describes the whole cluster, so that one reading serves for many Machines.
type Facts struct {
	// Readings has the state of each Fact. A rule runs only if its fact is read.
	Readings Readings

	// FactControlPlane
	Etcd       etcd.Cluster
	APIServers health.APIServers

	// FactManager
	Manager Manager

	// FactWorkers
	Workers Workers

	// FactStorage: the enforced storage checks. Longhorn is one of them, and is named because Ichor also moves its data.
	// Both are nil if the fact is off, or no read was tried.
	Storage  storage.Systems
	Longhorn *longhorn.State
}

// Rule is one thing that must be true from the grant of the lease until the node goes down.
type Rule struct {
	// Fact is what the rule decides from. It is read for all work that the rule applies to.
	Fact Fact

	applies func(controlPlane bool, work *nodeops.Work) bool

	// check returns the zero value if the work may go on. urgent replaces it for a revert or a repair during an outage,
	// and must protect only what the cluster still depends on. Without urgent, such work skips the rule.
	check, urgent func(Disruption) nodeops.Blocker
}

// Rules are checked by the scheduler before it grants the lease, and by the executor before the cordon, the install,
// the reboot and a live change. The first that blocks is reported.
var Rules = []Rule{
	// etcd must keep its quorum if the node never returns.
	{Fact: FactControlPlane, applies: mayStopEtcd, check: Disruption.checkEtcd, urgent: Disruption.checkEtcdUnlessSpare},

	// The other API servers must serve.
	{Fact: FactControlPlane, applies: interruptsControlPlane, check: Disruption.checkAPIServers, urgent: Disruption.checkLastAPIServer},

	// Another node must be able to run the manager, unless the user allows downtime.
	{Fact: FactManager, applies: reboots, check: Disruption.checkManager, urgent: Disruption.checkManager},

	// Workers that are unavailable for any reason count against maxUnavailableWorkers.
	{Fact: FactWorkers, applies: interruptsWorker, check: Disruption.checkBudget},

	// The data of each storage system that is registered in storage/checks must survive if the node never returns.
	{Fact: FactStorage, applies: reboots, check: Disruption.checkStorage, urgent: Disruption.checkStorageServes},
}

func reboots(_ bool, work *nodeops.Work) bool { return work.Reboots() }

func interruptsWorker(controlPlane bool, work *nodeops.Work) bool {
	return !controlPlane && CountsAgainstBudget(work)
}

func interruptsControlPlane(controlPlane bool, work *nodeops.Work) bool {
	return controlPlane && !work.Light()
}

func mayStopEtcd(controlPlane bool, work *nodeops.Work) bool {
	return controlPlane && (work.Reboots() || work.Impact == nodeops.ImpactNetwork)
}
