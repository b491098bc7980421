// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/utils/ptr"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	// pollInterval is the requeue delay while waiting on nodes or etcd.
	pollInterval = 20 * time.Second

	// actInterval is the requeue delay after an action.
	actInterval = 2 * time.Second

	// restInterval is the requeue delay of a settled control plane.
	restInterval = 5 * time.Minute

	// OrphanGrace is how long an etcd member must stay unmatched before its removal. It exceeds the time needed to observe
	// a Machine and its node, even after a restart or move.
	OrphanGrace = 5 * time.Minute
)

// planner is a Snapshot with derived state.
type planner struct {
	*Snapshot

	etcd etcd.Cluster

	// ours are the control plane's Machines, oldest first; live those that are not being deleted, leaving the others, by
	// the time of their deletion.
	ours, live, leaving []*Machine
	byName              map[string]*Machine // nil for small clusters; see many

	// initialized is true once the API server has responded, according to status, the record, a linked Node, or a Machine
	// moved to an already serving cluster.
	initialized bool

	// held collects the waits that do not block later phases.
	held []Decision

	remediation *RemediationNote
}

// phase is one stage of planning. The first phase that returns a decision wins.
type phase struct {
	// why documents the phase's purpose and position.
	why  string
	plan func(*planner) *Decision
}

// phases are ordered: protect before changing, and finish before starting.
var phases = []phase{
	{"A paused control plane takes no action, including deletion.", waitWhilePaused},
	{"A deleted control plane waits for the workers, then removes its hooks and Machines regardless of health.", planDeletion},
	{"Without a Cluster nothing can be decided.", clusterMissing},
	{"While a restore deletes the Machines, none is replaced, protected or removed from etcd.", restoreHold},
	{"The members of a cluster that is shut down are off on purpose.", waitWhileShutDown},
	{"While a second cluster serves, what Cluster API reports about the Nodes may be from that one.", waitForOneCluster},
	{"A control-plane Machine without an owner is adopted before it is counted.", planAdoption},
	{"Every Machine gets the etcd hook before anything may delete it.", planHooks},
	{"Member IDs are recorded while the node can still report them.", recordMember},
	{"Having had an address is recorded before bootstrap: the node may hold etcd data, and a move drops status.", recordAddress},
	{"Nothing is created, bootstrapped or removed while a running control plane is being adopted.", adoptionHold},
	{"Etcd is bootstrapped only once: the record precedes the call, and both precede all later steps.", planBootstrap},
	{"A full etcd takes no write, so no drain or join would end before it has space.", planDefragmentation},
	{"An unmatched member counts against quorum, so it is removed first, after a grace period.", planOrphanRemoval},
	{"Deleted Machines leave etcd one at a time, and all later steps wait for them.", planLeave},
	{"The record of a finished remediation is cleared.", forgetRemediation},
	{"An unhealthy machine is replaced before anything else is changed.", planRemediation},
	{"Outdated Machines are replaced before scaling, so that every new Machine is up to date.", planRollout},
	{"The number of Machines must match spec.replicas.", planScaling},
	{"The control plane is settled once every Machine is healthy.", awaitHealthy},
	{"A wait for a maintenance window is reported last, because it can last for days and must hide no problem.", reportClosedWindow},
}

// Plan decides what happens next.
func Plan(s Snapshot) Decision { return runPhases(newPlanner(&s)) }

func runPhases(p *planner) Decision {
	for _, each := range phases {
		if d := each.plan(p); d != nil {
			return finishPlan(p, *d)
		}
	}

	return finishPlan(p, Decision{Action: Rest{}, Reason: controlplanev1.PlanUpToDateReason, Message: "All control-plane Machines are up to date"})
}

func newPlanner(s *Snapshot) *planner {
	p := &planner{
		Snapshot: s, etcd: etcdOf(s), ours: make([]*Machine, 0, len(s.Machines)), live: make([]*Machine, 0, len(s.Machines)),
		initialized: s.ControlPlane.Initialized || s.ControlPlane.Bootstrap.Record.Done || s.ControlPlane.BundleBootstrap.Record.Done,
	}

	if len(s.Machines) >= minMachinesForIndex {
		p.byName = make(map[string]*Machine, len(s.Machines))
	}

	for i := range s.Machines {
		m := &s.Machines[i]
		if p.byName != nil {
			p.byName[m.Name] = m
		}

		// The API server seen earlier uses the etcd of the Machines that have since been moved here.
		servedEarlier := s.ControlPlane.ServedElsewhere && (m.hasEtcdData() || len(m.RecordedMembers) > 0)
		p.initialized = p.initialized || m.ShowsAPIServer() || servedEarlier

		if m.Ours {
			p.ours = append(p.ours, m)
		}
	}

	slices.SortFunc(p.ours, oldest)

	for _, m := range p.ours {
		if m.Deletion == nil {
			p.live = append(p.live, m)
		} else {
			p.leaving = append(p.leaving, m)
		}
	}

	slices.SortStableFunc(p.leaving, func(a, b *Machine) int { return a.Deletion.Since.Compare(b.Deletion.Since) })

	return p
}

// minMachinesForIndex is the number of Machines from which lookups use a map.
const minMachinesForIndex = 16

func (p *planner) machine(name string) *Machine {
	if p.byName != nil {
		return p.byName[name]
	}

	for i := range p.Machines {
		if p.Machines[i].Name == name {
			return &p.Machines[i]
		}
	}

	return nil
}

// finishPlan completes a decision: it merges in the recorded waits, and sets the remediation note and requeue delay.
func finishPlan(p *planner, d Decision) Decision {
	if !Acts(d.Action) && len(p.held) > 0 {
		d = mergeHeldWaits(p, d)
	}

	d = explainLostQuorum(p, d)
	d.Remediation = p.note(d)

	switch _, rests := d.Action.(Rest); {
	case rests:
		d.RetryAfter = p.untilRollout()
	case Acts(d.Action):
		d.RetryAfter = actInterval
	default:
		d.RetryAfter = cmp.Or(d.RetryAfter, pollInterval)
	}

	return d
}

// note returns the remediation status that a phase has set. If none has, it reports the first unhealthy Machine as
// deferred by d, unless the control plane is deleted, paused or held elsewhere.
func (p *planner) note(d Decision) *RemediationNote {
	if p.remediation != nil || p.ControlPlane.Deleting || d.Reason == controlplanev1.PlanPausedReason || d.Reason == controlplanev1.PlanHeldElsewhereReason {
		return p.remediation
	}

	if all := p.unhealthy(); len(all) > 0 {
		return &RemediationNote{all[0].Name, controlplanev1.MachineRemediationDeferredReason, d.Message}
	}

	return nil
}

// mergeHeldWaits combines the waits in p.held, and last if it is a wait too, into one. The result has the first reason,
// all distinct messages and the shortest requeue delay.
func mergeHeldWaits(p *planner, last Decision) Decision {
	all := p.held
	if _, waits := last.Action.(Wait); waits {
		all = append(slices.Clip(all), last)
	}

	d := all[0]
	parts := []string{all[0].Message}

	for _, other := range all[1:] {
		if !slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(part, other.Message) }) {
			parts = append(parts, other.Message)
		}

		if d.RetryAfter == 0 || (other.RetryAfter != 0 && other.RetryAfter < d.RetryAfter) {
			d.RetryAfter = other.RetryAfter
		}
	}

	d.Message = prose.InOrder(parts)

	return d
}

// hold records a wait without blocking later phases.
func (p *planner) hold(d *Decision) { p.held = append(p.held, *d) }

func wait(reason, format string, args ...any) *Decision { return do(Wait{}, reason, format, args...) }

// do builds a decision, truncating the message to fit status.
func do(action Action, reason, format string, args ...any) *Decision {
	return &Decision{Action: action, Reason: reason, Message: prose.Shorten(fmt.Sprintf(format, args...))}
}

func waitWhilePaused(p *planner) *Decision {
	switch {
	case p.Cluster != nil && p.Cluster.Paused && p.Cluster.HeldElsewhere != "":
		return wait(controlplanev1.PlanHeldElsewhereReason, "%s", p.Cluster.HeldElsewhere)
	case p.Cluster != nil && p.Cluster.Paused:
		return wait(controlplanev1.PlanPausedReason, "Cluster %s is paused", p.Cluster.Name)
	case p.ControlPlane.Paused:
		return wait(controlplanev1.PlanPausedReason, "TalosControlPlane %s is paused", p.ControlPlane.Name)
	default:
		return nil
	}
}

func waitWhileShutDown(p *planner) *Decision {
	if p.ControlPlane.Shutdown == "" {
		return nil
	}

	return wait(p.ControlPlane.Shutdown, "No Machine is changed until the cluster has returned from its shutdown")
}

func clusterMissing(p *planner) *Decision {
	if p.Cluster != nil {
		return nil
	}

	return wait(controlplanev1.PlanClusterMissingReason,
		"No Cluster owns TalosControlPlane %s: reference it in a Cluster's spec.controlPlaneRef", p.ControlPlane.Name)
}

func planAdoption(p *planner) *Decision {
	for i := range p.Machines {
		// Also adopt a deleted Machine with the etcd hook, or its deletion would hang.
		if m := &p.Machines[i]; m.Orphan && (m.Deletion == nil || m.Hook) {
			return do(AdoptMachine{m.Name}, controlplanev1.PlanAdoptingReason, "Adopting control-plane Machine %s, which has no owner", m.Name)
		}
	}

	return nil
}

// planHooks adds missing hooks. A deleted Machine gets one only while it has an etcd member and its infrastructure exists.
func planHooks(p *planner) *Decision {
	// During an adoption no member is removed, so a hook would only make the deletion of a mistaken Machine hang.
	if p.adopting() {
		return nil
	}

	for _, m := range p.ours {
		if m.Hook {
			continue
		}

		if m.Deletion == nil || (len(p.etcd.MembersOf(m.Name)) > 0 && m.Deletion.beforeInfrastructure() && !p.nothingToLeave(m)) {
			return do(AddHook{m.Name}, controlplanev1.PlanProtectingReason, "Adding the pre-terminate hook that keeps Machine %s until its etcd member has left", m.Name)
		}
	}

	return nil
}

// recordMember records a node's etcd member ID on its Machine, once the member list confirms the ID.
func recordMember(p *planner) *Decision {
	for _, m := range p.ours {
		if m.Deletion != nil && !m.Hook {
			continue // removing its member is more urgent (see awaitUnhookedDeletions)
		}

		self := m.Etcd.Self
		if !m.Etcd.Answered || self == 0 || slices.Contains(m.RecordedMembers, self) {
			continue
		}

		if _, ok := p.etcd.Member(self); ok {
			return do(RecordMember{m.Name, self}, controlplanev1.PlanRecordingReason, "Recording that Machine %s runs etcd member %s", m.Name, self)
		}
	}

	return nil
}

func recordAddress(p *planner) *Decision {
	for _, m := range p.ours {
		// Removing the member of a released Machine is more urgent (see awaitUnhookedDeletions).
		skip := m.AddressRecorded || len(m.RecordedMembers) > 0 || (m.Deletion != nil && !m.Hook)
		if !skip && (len(m.Addresses) > 0 || m.NodeName != "") {
			return do(RecordAddress{m.Name}, controlplanev1.PlanRecordingReason, "Recording that Machine %s has an address", m.Name)
		}
	}

	return nil
}

// awaitHealthy waits for unhealthy or starting Machines and members.
func awaitHealthy(p *planner) *Decision {
	if !p.initialized {
		return nil // planBootstrap has already reported the wait
	}

	for _, m := range p.live {
		switch healthProblem := p.healthProblem(m, required); {
		case healthProblem == "":
		case m.NodeName == "", p.isStarting(m):
			return wait(controlplanev1.PlanWaitingForMachineReason, "%s", healthProblem)
		default:
			return wait(controlplanev1.PlanMachineUnhealthyReason, "%s", healthProblem)
		}
	}

	for _, m := range p.etcd.Members {
		if !m.Healthy() {
			return wait(controlplanev1.PlanMachineUnhealthyReason, "Etcd member %s %s", m, m.Problem)
		}
	}

	return nil
}

// untilRollout returns the idle requeue delay, shortened for spec.rollout.after.
func (p *planner) untilRollout() time.Duration {
	after := p.ControlPlane.Spec.Rollout.After.Time
	if after.After(p.Now) {
		return min(after.Sub(p.Now), restInterval)
	}

	return restInterval
}

func (p *planner) replicas() int { return int(ptr.Deref(p.ControlPlane.Spec.Replicas, 1)) }

// oldest orders Machines by age, then by name.
func oldest(a, b *Machine) int {
	return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.Name, b.Name))
}

func namesOf(machines []*Machine) []string {
	return xslices.Map(machines, func(m *Machine) string { return m.Name })
}

// namesWhere returns the names of the control-plane Machines that selects accepts, regardless of their owner.
func (p *planner) namesWhere(selects func(*Machine) bool) (names []string) {
	for i := range p.Machines {
		if m := &p.Machines[i]; selects(m) {
			names = append(names, m.Name)
		}
	}

	return names
}
