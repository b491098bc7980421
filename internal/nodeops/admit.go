// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"cmp"
	"slices"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/configchange"
)

// Cluster is everything that Watch and Admit decide from.
type Cluster struct {
	Now      time.Time
	Spec     controlplanev1.NodeOperationsSpec
	Machines []Machine

	// Disconnected is true if the workload cluster's Nodes could not be read.
	Disconnected bool

	// Unused is true until the cluster's first API server has responded.
	Unused bool

	// ControlPlaneChanging is true while control-plane Machines are being added, removed or replaced.
	ControlPlaneChanging bool

	Timing Timing
	Vitals Vitals

	// Revision identifies the inputs of the whole cluster. Insist is the revision that the user insists on, or empty.
	Revision, Insist string

	// GatesOpenAt is when the user's gates were last recorded as open, or zero.
	GatesOpenAt time.Time

	// Verdict is the result of Watch.
	Verdict Verdict

	// Checks are the results of reading other systems. The zero value blocks nothing, which shows whether they are worth reading.
	Checks Checks
}

// Checks are the verdicts of the Image Factory, the user's gates, the etcd snapshot, etcd and Longhorn.
type Checks struct {
	Schematics, Gates, Snapshot Blocker

	// Safety returns the verdict on disrupting a Machine while other nodes are disrupted.
	Safety func(m *Machine, disrupted []string) Blocker
}

// Machine is one Machine of a Cluster.
type Machine struct {
	Name, NodeName string
	Created        time.Time

	ControlPlane, Deleting bool

	// Unavailable is true if the Node is missing, not ready or about to be deleted.
	Unavailable bool

	// NodeDown is true if the Node is known not to be ready.
	NodeDown bool

	// Unjoined is true if the Machine has no Node, and its node is not ready. It serves nothing that an operation could interrupt.
	Unjoined bool

	// Unhealthy is why the node is unreachable, not ready or under pressure, or empty.
	Unhealthy string

	// OtherCA is true if the node's certificate is not from a CA of the cluster.
	OtherCA bool

	// IsEndpoint is true if the control-plane endpoint is the node's own address. HoldsVIP is true if its work would move a virtual IP.
	IsEndpoint, HoldsVIP bool

	// RunsManager is true if the manager's own Pod runs on the node.
	RunsManager bool

	// Leased is true if the Machine has a lease entry.
	Leased bool

	// Skew is set if the version skew policy forbids the Machine's Kubernetes upgrade.
	Skew Blocker

	Settings   Settings
	State      State
	Assessment Assessment
}

// Work returns the running work, or else the next.
func (m *Machine) Work() *Work {
	if m.State.Running() {
		return &m.State.Record.Work
	}

	return &m.Assessment.Work
}

// Admission is the decision for one Machine.
type Admission struct {
	Machine *Machine

	// Granted is true if the Machine gets a lease entry now.
	Granted bool

	// Blocker is why its work waits.
	Blocker Blocker
}

// Admit returns a decision for each Machine, in the order in which they will go.
func Admit(cluster Cluster) []Admission {
	s := newScheduler(&cluster)
	admissions := make([]Admission, len(s.queue))

	for i, m := range s.queue {
		admissions[i].Machine = m.Machine

		if m.Leased || m.Deleting || !m.Work().Pending() {
			continue
		}

		admissions[i].Blocker = s.firstBlocker(m)

		if !admissions[i].Blocker.Blocks() {
			admissions[i].Granted = true

			s.hold(m)
		}
	}

	return admissions
}

// firstBlocker returns the result of the first gate that blocks the Machine's work, or the zero value.
func (s *scheduler) firstBlocker(m queued) Blocker {
	applicable := gates
	if m.Work().Urgent {
		applicable = urgentGates
	}

	for _, g := range applicable {
		if blocker := g.check(s, m); blocker.Blocks() {
			return blocker
		}
	}

	return Blocker{}
}

// Tiers order the Machines. Each pool of order.pools has its own tier from tierPools on.
const (
	tierControlPlane = iota
	tierCanary
	tierPools
)

type queued struct {
	*Machine

	tier int
}

// class groups the work that goes in one order. Classes do not wait for each other, so that a config change can unblock a reboot.
type class struct {
	kind   Kind
	reboot bool
}

// Proof returns the proof that the Machine gives once it is healthy with a change.
func (m *Machine) Proof(signature string) Proof {
	return ProofOf(m.ControlPlane, &m.Settings, signature)
}

// usage counts the workers of the cluster or of a pool.
type usage struct {
	// stuck counts the holders whose operation is stuck.
	workers, holders, stuck int

	// unavailable are the unavailable workers without a lease entry.
	unavailable []string
}

// scheduler is a Cluster with the indexes that keep Admit linear.
type scheduler struct {
	*Cluster

	queue []queued

	// first is the Machine of the lowest tier with unfinished work, for each class.
	first map[class]queued

	// stopped is a Machine with a failed or stuck operation, for each kind. returnsStopped is one that also stops work that returns.
	stopped        map[Kind]*Machine
	returnsStopped *Machine

	// retryAt is when the last postponement of a reboot ends.
	retryAt time.Time

	// verified holds the signatures that any node is healthy with.
	verified map[string]bool
	proofs   map[Proof]bool

	// testers names the Machine whose canary pod is to give a proof.
	testers map[Proof]string

	// slowest is the control-plane Machine that needs the earliest Kubernetes component.
	slowest *Machine

	// sole is the only control-plane Machine, or nil.
	sole *Machine

	// Names of Machines that block others.
	controlPlaneHolder, controlPlaneDown, configHolder string

	// controlPlaneOutdated names a control-plane Machine that may run another config than the desired one.
	controlPlaneOutdated string

	// Names of Machines that block urgent work: a control-plane node that may be restarting, and one that has to go back.
	controlPlaneRestarting, controlPlaneReverting string

	all       usage
	pools     map[string]*usage
	light     int
	disrupted []string
	windows   map[string]Blocker
}

func newScheduler(cluster *Cluster) *scheduler {
	s := &scheduler{
		Cluster: cluster, queue: make([]queued, len(cluster.Machines)), first: map[class]queued{}, stopped: map[Kind]*Machine{},
		verified: map[string]bool{}, proofs: map[Proof]bool{}, testers: map[Proof]string{}, pools: map[string]*usage{}, windows: map[string]Blocker{},
	}

	s.sole = s.soleControlPlane()

	for i := range s.Machines {
		m := &s.Machines[i]
		m.Assessment.Work.Urgent = s.Verdict.Orders[m.Name].Urgent

		for _, signature := range m.State.History.Verified {
			s.verified[signature] = true

			s.proofs[m.Proof(signature)] = true
		}
	}

	for i := range s.Machines {
		s.queue[i] = queued{&s.Machines[i], s.tierOf(&s.Machines[i])}
	}

	slices.SortFunc(s.queue, inOrder)

	for _, m := range s.queue {
		s.count(m)

		if m.ControlPlane && (m.Deleting || !m.Assessment.InSync) {
			s.controlPlaneOutdated = m.Name
		}

		if !m.Deleting {
			s.indexOrder(m)
			s.indexBlockers(m)
		}
	}

	return s
}

func (s *scheduler) tierOf(m *Machine) int {
	switch {
	case m.ControlPlane:
		return tierControlPlane
	case s.Spec.Order.Canary == controlplanev1.CanaryPerPool && !s.proofs[m.Proof(m.Work().Signature)]:
		return tierCanary
	default:
		return tierPools + m.Settings.PoolRank
	}
}

// inOrder puts repairs first. Last in a group go postponed work, so that it starves no other, the holder of the virtual IP, so that the
// address moves only once, and the manager's own node. The newest Machine goes first, so that one that booted an older image is upgraded
// before it fills with workloads.
func inOrder(a, b queued) int {
	return cmp.Or(
		trueFirst(a.Leased, b.Leased), trueFirst(a.Work().Pending(), b.Work().Pending()), trueFirst(a.Unavailable, b.Unavailable),
		cmp.Compare(a.tier, b.tier), cmp.Compare(a.Settings.PoolRank, b.Settings.PoolRank),
		cmp.Compare(a.Assessment.Component, b.Assessment.Component),
		a.postponedUntil().Compare(b.postponedUntil()), trueFirst(b.HoldsVIP, a.HoldsVIP),
		trueFirst(b.RunsManager, a.RunsManager), b.Created.Compare(a.Created), cmp.Compare(a.Name, b.Name),
	)
}

// postponedUntil returns the end of the last postponement of the Machine's work, or the zero time.
func (m *Machine) postponedUntil() time.Time {
	if p := m.State.History.Postponed; p != nil && p.Key == m.Work().Key {
		return p.Until
	}

	return time.Time{}
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	default:
		return 1
	}
}

func (s *scheduler) usages(m queued) [2]*usage {
	if s.pools[m.Settings.Pool] == nil {
		s.pools[m.Settings.Pool] = &usage{}
	}

	return [2]*usage{&s.all, s.pools[m.Settings.Pool]}
}

func (s *scheduler) count(m queued) {
	if m.Leased {
		s.hold(m)
	}

	if m.ControlPlane {
		return
	}

	for _, u := range s.usages(m) {
		u.workers++

		if m.Unavailable && !m.Leased {
			u.unavailable = append(u.unavailable, m.Name)
		}
	}
}

// hold accounts for a lease entry.
func (s *scheduler) hold(m queued) {
	work := m.Work()

	if m.Deleting || work.Reboot {
		s.disrupted = append(s.disrupted, m.NodeName)
	}

	if work.Kind == KindConfig && !m.Deleting && !m.State.Record.Stuck {
		s.configHolder = m.Name
	}

	if s.runsCanary(m) {
		s.testers[m.Proof(work.Signature)] = m.Name
	}

	lightAfterCanary := work.Light && m.tier != tierCanary
	light := lightAfterCanary || m.urgentWithoutReboot()

	switch {
	case m.ControlPlane:
		s.holdControlPlane(m)
	case light && !m.Deleting:
		s.light++
	default:
		for _, u := range s.usages(m) {
			u.holders++

			if m.State.Record.Stuck {
				u.stuck++
			}
		}
	}
}

// holdControlPlane lets urgent work pass a holder that waits for the cluster, which that work may have to repair.
func (s *scheduler) holdControlPlane(m queued) {
	s.controlPlaneHolder = m.Name

	record := &m.State.Record
	recovered := record.Step == StepRecover && s.Now.Sub(record.Since) > s.Timing.recoveryTime(record.Work)
	pastOwnChecks := m.State.Running() && !m.busy()
	deletionNeedsEndpoint := m.Deleting && s.Verdict.EndpointDown != ""
	waitsForCluster := pastOwnChecks || recovered || deletionNeedsEndpoint

	if !waitsForCluster && (m.Deleting || !m.Work().Light) {
		s.controlPlaneRestarting = m.Name
	}
}

func (s *scheduler) indexOrder(m queued) {
	enter := func(c class) {
		if first, ok := s.first[c]; !ok || m.tier < first.tier {
			s.first[c] = m
		}
	}

	work := m.Work()

	active := work.Pending() && !m.Settings.Hold.Blocks()
	if active {
		enter(class{work.Kind, work.Reboot})
	}

	// Workers never run a newer Talos than the control plane is able to get, even if that is locked.
	if m.Assessment.Outdated() && (active || m.ControlPlane) {
		enter(class{KindUpgrade, true})
	}
}

func (s *scheduler) indexBlockers(m queued) {
	if m.State.Record.Stuck {
		s.stop(m, m.State.Record.Work.Kind)
	}

	if m.State.Failed() {
		s.stop(m, m.State.Failure.Kind)
	}

	if until := m.postponedUntil(); m.Work().Reboot && until.After(s.retryAt) {
		s.retryAt = until
	}

	if !m.ControlPlane {
		return
	}

	if m.Work().Urgent && !m.Settings.Hold.Blocks() {
		s.controlPlaneReverting = m.Name
	}

	if m.Unavailable || m.Assessment.Current.Version == "" {
		s.controlPlaneDown = m.Name
	}

	if needs := m.Assessment.Component; needs != configchange.NoComponent && (s.slowest == nil || needs < s.slowest.Assessment.Component) {
		s.slowest = m.Machine
	}
}

// stop records that a Machine stops a rollout. A node that a change has cut off cannot learn that the change was withdrawn, so it does
// not keep the others from returning.
func (s *scheduler) stop(m queued, kind Kind) {
	s.stopped[kind] = m.Machine

	cutOff := m.Assessment.Current.Version == "" && !m.State.History.Trial.Returns
	if kind == KindConfig && !cutOff {
		s.returnsStopped = m.Machine
	}
}
