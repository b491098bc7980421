// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// minHealthyPeriod is the default of spec.remediation.minHealthyPeriodSeconds.
const minHealthyPeriod = time.Hour

// rejection is a precondition's rejection of a remediation.
type rejection struct {
	// deferred is true if the remediation must wait, and false if the Machine cannot be replaced.
	deferred bool
	message  string

	// after is the requeue delay, or zero.
	after time.Duration
}

func deferRemediation(format string, args ...any) *rejection {
	return &rejection{deferred: true, message: fmt.Sprintf(format, args...)}
}

func rejectRemediation(format string, args ...any) *rejection {
	return &rejection{message: fmt.Sprintf(format, args...)}
}

// remediation must hold before an unhealthy machine is deleted.
var remediation = []struct {
	why   string
	check func(p *planner, m *Machine) *rejection
}{
	{"Cluster deletion takes precedence.", func(p *planner, _ *Machine) *rejection { return deferral(clusterNotDeleting(p, nil)) }},
	{"A pending topology version change would make the replacement outdated immediately.", func(p *planner, _ *Machine) *rejection { return deferral(topologySettled(p, nil)) }},
	{"A node that Ichor is rebooting is not unhealthy.", noOperationInterferes},
	{"Neither is one that the user repairs.", func(p *planner, m *Machine) *rejection { return deferral(notInMaintenance(p, m)) }},
	{"After an outage, the last nodes get time to return.", outageGraceOver},
	{"A Machine is remediated only if its replacement can be created.", func(p *planner, m *Machine) *rejection { return deferral(replaceable(p, m)) }},
	{"Another replacement will not fix a failure that recurs on each one.", retryLimits},
	{"One deletion at a time, unless deletions are blocked by storage or unhealthy members and this Machine has no healthy member to lose.", noOtherDeletion},
	{"The previous replacement is created first, unless this Machine or a pending deletion blocks it.", replacementFirst},
	{"Before initialization, the bootstrap Machine may hold the only copy of etcd.", notBootstrapMachine},
	{"The only machine has all the data.", notOnlyMachine},
	{"A starting Machine may restore health, unless this one prevents it from joining etcd.", noMachineStarting},
	{"Another machine must have a whole Kubernetes control plane, or no replacement can join.", anotherControlPlaneHealthy},
	{"The remaining members must form a quorum.", quorumIsKept},
}

// planRemediation replaces the first unhealthy Machine that passes the preconditions, which may unblock the others. It
// writes the record before deleting, so the replacement is recognized after a restart.
func planRemediation(p *planner) *Decision {
	all := p.unhealthy()
	if len(all) == 0 {
		noteDeleting(p)

		return nil
	}

	for _, m := range all {
		if whyNotReplaceable(p, m) == nil {
			return replaceUnhealthy(p, m)
		}
	}

	recordRejection(p, all[0], whyNotReplaceable(p, all[0]))

	return nil
}

// whyNotReplaceable returns the first precondition's rejection, or nil.
func whyNotReplaceable(p *planner, m *Machine) *rejection {
	for _, each := range remediation {
		if rejected := each.check(p, m); rejected != nil {
			return rejected
		}
	}

	return nil
}

// replaceUnhealthy records m's remediation on the control plane, and deletes m once the record names it.
func replaceUnhealthy(p *planner, m *Machine) *Decision {
	record := p.ControlPlane.Remediation
	message := fmt.Sprintf("Replacing unhealthy Machine %s", m.Name)

	if record == nil || record.Machine != m.Name {
		next, _ := nextRecord(p, m)

		return do(RecordRemediation{next}, controlplanev1.PlanRecordingReason, "%s", message)
	}

	p.remediation = &RemediationNote{m.Name, controlplanev1.MachineRemediationMachineDeletingReason, "Machine is being deleted"}

	return do(DeleteMachine{m.Name}, controlplanev1.PlanRemediatingReason, "%s", message)
}

func recordRejection(p *planner, m *Machine, rejected *rejection) {
	reason := controlplanev1.MachineCannotBeRemediatedReason
	if rejected.deferred {
		reason = controlplanev1.MachineRemediationDeferredReason
	}

	p.remediation = &RemediationNote{m.Name, reason, prose.Shorten(rejected.message)}

	d := wait(reason, "Cannot replace unhealthy Machine %s: %s", m.Name, rejected.message)
	d.RetryAfter = rejected.after
	p.hold(d)
}

// noteDeleting reports the remediation as in progress while the Machine in its record is being deleted.
func noteDeleting(p *planner) {
	if record := p.ControlPlane.Remediation; record != nil {
		if m := p.machine(record.Machine); m != nil && m.Deletion != nil {
			p.remediation = &RemediationNote{m.Name, controlplanev1.MachineRemediationMachineDeletingReason, "Machine is being deleted"}
		}
	}
}

// pendingReplacement returns the record of a remediation whose Machine is gone but not replaced yet, or nil.
func (p *planner) pendingReplacement() *RemediationRecord {
	record := p.ControlPlane.Remediation
	if record == nil || p.machine(record.Machine) != nil || hasReplacement(p, record) {
		return nil
	}

	return record
}

func hasReplacement(p *planner, record *RemediationRecord) bool {
	return slices.ContainsFunc(p.ours, func(m *Machine) bool {
		return m.RemediationFor != nil && m.RemediationFor.Machine == record.Machine
	})
}

func forgetRemediation(p *planner) *Decision {
	record := p.ControlPlane.Remediation
	if record == nil {
		return nil
	}

	m := p.machine(record.Machine)

	switch {
	case m != nil && m.Deletion == nil && !m.unhealthy():
		return do(ClearRemediation{}, controlplanev1.PlanRecordingReason, "Machine %s no longer needs remediation", record.Machine)
	case m == nil && hasReplacement(p, record):
		return do(ClearRemediation{}, controlplanev1.PlanRecordingReason, "Machine %s has been replaced", record.Machine)
	case m == nil && len(p.live) >= p.replicas():
		return do(ClearRemediation{}, controlplanev1.PlanRecordingReason, "Machine %s is gone and needs no replacement", record.Machine)
	default:
		return nil
	}
}

// unhealthy is true when a MachineHealthCheck wants the machine replaced by its owner.
func (m *Machine) unhealthy() bool {
	return meta.IsStatusConditionFalse(m.Conditions, clusterv1.MachineHealthCheckSucceededCondition) &&
		meta.IsStatusConditionFalse(m.Conditions, clusterv1.MachineOwnerRemediatedCondition)
}

// unhealthy returns the Machines to remediate, in order: the one in the remediation record, those requested by a user,
// those without a Node, those with an unhealthy etcd member or component, and then the oldest.
func (p *planner) unhealthy() []*Machine {
	all := xslices.Filter(p.live, (*Machine).unhealthy)

	rank := func(m *Machine) []int {
		record := p.ControlPlane.Remediation
		out := []int{boolToInt(record == nil || record.Machine != m.Name), boolToInt(!m.RemediateRequested), boolToInt(m.NodeName != "")}
		out = append(out, boolToInt(m.isConditionTrue(controlplanev1.MachineEtcdMemberHealthyCondition)))

		for _, name := range required {
			out = append(out, boolToInt(m.isConditionTrue(name)))
		}

		return out
	}

	slices.SortFunc(all, func(a, b *Machine) int { return cmp.Or(slices.Compare(rank(a), rank(b)), oldest(a, b)) })

	return all
}

func boolToInt(b bool) int {
	if b {
		return 1
	}

	return 0
}

// nextRecord returns the record for remediating a Machine, and a rejection if the retry limits forbid that now.
func nextRecord(p *planner, m *Machine) (RemediationRecord, *rejection) {
	spec := p.ControlPlane.Spec.Remediation
	next := RemediationRecord{Machine: m.Name, Timestamp: p.Now.UTC().Truncate(time.Second)}

	healthyPeriod := minHealthyPeriod
	if spec.MinHealthyPeriodSeconds != nil {
		healthyPeriod = time.Duration(*spec.MinHealthyPeriodSeconds) * time.Second
	}

	// The new record replaces the previous one but keeps its retry count.
	if pending := p.pendingReplacement(); pending != nil {
		next.RetryCount = pending.RetryCount
	}

	last := m.RemediationFor
	if last == nil || !last.Timestamp.Add(healthyPeriod).After(p.Now) {
		return next, nil
	}

	retry := time.Duration(ptr.Deref(spec.RetryPeriodSeconds, 0)) * time.Second
	if left := last.Timestamp.Add(retry).Sub(p.Now); left > 0 {
		deferred := deferRemediation("it replaced Machine %s, which was also unhealthy, and the next attempt is allowed %s after that (spec.remediation.retryPeriodSeconds)", last.Machine, retry)
		deferred.after = left

		return next, deferred
	}

	if spec.MaxRetry != nil && last.RetryCount >= int(*spec.MaxRetry) {
		return next, rejectRemediation("replacement has failed %d times in a row (spec.remediation.maxRetry)", last.RetryCount)
	}

	next.RetryCount = max(next.RetryCount, last.RetryCount+1)

	return next, nil
}

func deferral(d *Decision) *rejection {
	if d == nil {
		return nil
	}

	return deferRemediation("%s", d.Message)
}

func retryLimits(p *planner, m *Machine) *rejection {
	// Once the record is written the attempt counts as made.
	if record := p.ControlPlane.Remediation; record != nil && record.Machine == m.Name {
		return nil
	}

	_, rejected := nextRecord(p, m)

	return rejected
}

func outageGraceOver(_ *planner, m *Machine) *rejection {
	if m.OutageGrace == "" {
		return nil
	}

	return deferRemediation("%s", m.OutageGrace)
}

// noOtherDeletion defers remediating m while another Machine is being deleted. If m has no healthy etcd member, it
// ignores deletions that wait for etcd or storage, because those may need m's replacement.
func noOtherDeletion(p *planner, m *Machine) *rejection {
	mayHaveHealthyMember := slices.ContainsFunc(p.possibleMembers(m), etcd.MemberState.Healthy)
	request := admission.Request{Purpose: admission.Repair, Urgent: !slices.ContainsFunc(p.etcd.MembersOf(m.Name), etcd.MemberState.Healthy)}

	return deferral(p.awaitDeletions(request, func(other *Machine) bool {
		return (other.heldByStorage() && !mayHaveHealthyMember) || p.waitsForEtcd(other)
	}))
}

// waitsForEtcd reports whether a deleted Machine cannot leave etcd until the membership changes.
func (p *planner) waitsForEtcd(m *Machine) bool {
	if !m.Hook || !m.Deletion.AtHook {
		return false
	}

	return slices.Contains([]string{
		controlplanev1.PlanEtcdQuorumAtRiskReason, controlplanev1.PlanEtcdChangingReason, controlplanev1.PlanEtcdLastMemberReason,
	}, leaveOne(p, m).Reason)
}

// replacementFirst defers remediating m until the previously remediated Machine is replaced, unless m prevents that.
func replacementFirst(p *planner, m *Machine) *rejection {
	if p.needsSurge() && slices.ContainsFunc(p.etcd.MembersOf(m.Name), etcd.MemberState.Healthy) {
		return deferRemediation("the replacement for %s has not been created yet", p.leaving[0].Name)
	}

	// A deletion that noOtherDeletion has let pass waits for a new etcd member, which cannot join until m is gone.
	record := p.pendingReplacement()
	if record == nil || p.hasOnlyDeadMembers(m) || len(p.leaving) > 0 {
		return nil
	}

	return deferRemediation("the replacement for %s has not been created yet", record.Machine)
}

// hasOnlyDeadMembers reports whether m may have etcd members and all are unhealthy. etcd accepts no new member then.
func (p *planner) hasOnlyDeadMembers(m *Machine) bool {
	members := p.possibleMembers(m)

	return len(members) > 0 && !slices.ContainsFunc(members, etcd.MemberState.Healthy)
}

func notBootstrapMachine(p *planner, m *Machine) *rejection {
	record, _ := p.record()

	switch {
	case p.initialized:
		return nil
	case m.hasEtcdData():
		return rejectRemediation("it has etcd data, and the control plane is not initialized. Fix the node, or delete the Machine if you do not need its data")
	case record != nil && record.Machine == m.Name:
		return rejectRemediation("etcd may have been bootstrapped on it. Fix the node, or delete the Machine if you do not need its data")
	case p.ControlPlane.ServedElsewhere && p.mayRunAPIServer(m):
		return rejectRemediation("it may run the Kubernetes API server that responded at this cluster's endpoint. Fix the node, or delete the Machine if it does not")
	default:
		return nil
	}
}

func notOnlyMachine(p *planner, _ *Machine) *rejection {
	if p.initialized && len(p.ours) <= 1 {
		return rejectRemediation("it is the only machine of the control plane")
	}

	return nil
}

func noMachineStarting(p *planner, m *Machine) *rejection {
	if !p.initialized {
		return nil
	}

	for _, other := range p.live {
		blockedByUnhealthy := len(p.etcd.MembersOf(other.Name)) == 0 && p.hasOnlyDeadMembers(m)
		if other != m && other.NodeName == "" && !other.unhealthy() && !blockedByUnhealthy {
			return deferRemediation("Machine %s is still starting", other.Name)
		}
	}

	return nil
}

func anotherControlPlaneHealthy(p *planner, m *Machine) *rejection {
	if !p.initialized || slices.ContainsFunc(p.ours, func(other *Machine) bool { return other != m && other.componentsHealthy() }) {
		return nil
	}

	return rejectRemediation("no other machine has a healthy API server, controller manager and scheduler")
}

func quorumIsKept(p *planner, m *Machine) *rejection {
	if !p.initialized {
		return nil
	}

	switch d := memberMayLeave(p, m); {
	case d == nil:
		return nil
	case d.Reason == controlplanev1.PlanEtcdQuorumAtRiskReason, d.Reason == controlplanev1.PlanEtcdLastMemberReason:
		return rejectRemediation("%s", d.Message)
	default:
		return deferRemediation("%s", d.Message)
	}
}
