// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// PlanRecordingOrphans passes the etcd members that match no Machine to record, which may store them in s.Orphans, and
// then returns the plan. Unlike calling Orphans and Plan, it evaluates etcd only once.
func PlanRecordingOrphans(s Snapshot, record func([]etcd.MemberID)) Decision {
	p := newPlanner(&s)
	record(orphansOf(p.etcd))

	return runPhases(p)
}

// ConfigFields returns the fields of a TalosConfigSpec that are compared.
func ConfigFields() []string {
	out := make([]string, 0, len(configFields))
	for _, field := range configFields {
		out = append(out, field.name)
	}

	return out
}

// PreconditionOf evaluates one precondition in Preconditions for a machine, or for a creation if machine is empty. It
// returns the blocking reason, or an empty string.
func PreconditionOf(list string, i int, s Snapshot, machine string) string {
	p := newPlanner(&s)
	m := p.machine(machine)

	var d *Decision

	switch list {
	case "first machine":
		d = firstMachine[i].check(p, m)
	case "creation":
		d = creation[i].check(p, m)
	case "removal":
		d = removal[i].check(p, m)
	case "remediation":
		n := remediation[i].check(p, m)
		if n != nil && n.deferred {
			return controlplanev1.MachineRemediationDeferredReason
		}

		if n != nil {
			return controlplanev1.MachineCannotBeRemediatedReason
		}
	}

	if d == nil {
		return ""
	}

	return d.Reason
}

// Preconditions returns the rationale of each phase and precondition, grouped by purpose and in evaluation order, for
// documentation.
func Preconditions() map[string][]string {
	reasons := func(preconditions []precondition) []string {
		out := make([]string, 0, len(preconditions))
		for _, each := range preconditions {
			out = append(out, each.why)
		}

		return out
	}

	var order, repair []string

	for _, each := range phases {
		order = append(order, each.why)
	}

	for _, each := range remediation {
		repair = append(repair, each.why)
	}

	return map[string][]string{
		"steps": order, "first machine": reasons(firstMachine), "creation": reasons(creation), "removal": reasons(removal), "remediation": repair,
	}
}
