// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"cmp"
	"slices"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// System decides whether one storage system can spare a node.
type System interface {
	// HoldsData reports whether the system keeps data on the node. It is true if that is unknown.
	HoldsData(node string) bool

	// Peers names the nodes whose copies a verdict on the request may count. Confirmed queries them.
	Peers(Request) []string

	// Guards reports whether the system has a say in deletions and resets under a policy.
	Guards(Policy) bool

	// Reboot checks that the node may go down for a while.
	Reboot(Request) Verdict

	// Repair is Reboot for a node that may be why the system is degraded. It protects only what still serves.
	Repair(Request) Verdict

	// Absence describes what it means for the data that the node is out of service.
	Absence(Request) Absence

	// Delete checks that the node may be drained and removed for good.
	Delete(Request) Verdict

	// Erase checks only that no data is lost with the node's disks. It is the last check before a reset.
	Erase(Request) Verdict
}

// Absence is the state of a storage system without one node.
type Absence struct {
	// AtRisk is a sentence about the data that depends on the node, or empty.
	AtRisk string

	// Failure describes a copy that is lost on a node which is not disrupted on purpose, or is empty.
	Failure string

	// HasReplica and HasOSD are true if Longhorn and Ceph would rebuild data of the node.
	HasReplica, HasOSD bool
}

// Systems is a System whose verdict is the worst of its members. Without members it permits everything.
type Systems []System

// HoldsData implements System.
func (s Systems) HoldsData(node string) bool {
	return slices.ContainsFunc(s, func(system System) bool { return system.HoldsData(node) })
}

// Peers implements System.
func (s Systems) Peers(request Request) []string {
	return xslices.FlatMap(s, func(system System) []string { return system.Peers(request) })
}

// Guards implements System.
func (s Systems) Guards(policy Policy) bool {
	return slices.ContainsFunc(s, func(system System) bool { return system.Guards(policy) })
}

// Reboot implements System.
func (s Systems) Reboot(request Request) Verdict { return s.ask(System.Reboot, request) }

// Repair implements System.
func (s Systems) Repair(request Request) Verdict { return s.ask(System.Repair, request) }

// Absence implements System.
func (s Systems) Absence(request Request) (all Absence) {
	for _, system := range s {
		one := system.Absence(request)
		all = Absence{
			AtRisk: prose.JoinNonEmpty(". ", all.AtRisk, one.AtRisk), Failure: cmp.Or(all.Failure, one.Failure),
			HasReplica: all.HasReplica || one.HasReplica, HasOSD: all.HasOSD || one.HasOSD,
		}
	}

	return all
}

// Delete implements System. It permits a machine that is gone: waiting would save no data, and block its replacement.
func (s Systems) Delete(request Request) Verdict {
	if !request.Gone {
		return s.ask(System.Delete, request)
	}

	verdict := Permit(request.Node)
	verdict.Detail = "The machine and its disks no longer exist"

	return verdict
}

// Erase implements System.
func (s Systems) Erase(request Request) Verdict { return s.ask(System.Erase, request) }

func (s Systems) ask(question func(System, Request) Verdict, request Request) Verdict {
	verdict := Permit(request.Node)
	for _, system := range s {
		verdict = verdict.And(question(system, request))
	}

	return verdict
}

// And combines two verdicts on one node. Unknown takes precedence over blocked, and the causes of both are kept.
func (v Verdict) And(other Verdict) Verdict {
	both := v

	switch {
	case v.OK() == other.OK():
		both.Reasons = slices.Compact(slices.Sorted(slices.Values(slices.Concat(v.Reasons, other.Reasons))))
		both.Detail = prose.JoinNonEmpty(". ", v.Detail, other.Detail)

		if other.Result == ResultUnknown {
			both.Result = ResultUnknown
		}

		// Eviction is feasible only if it resolves both.
		if v.Eviction != other.Eviction {
			both.Eviction = EvictionInfeasible
		}
	case v.OK():
		both = other
	}

	both.Volumes = slices.Concat(v.Volumes, other.Volumes)
	both.StrandedOSDs = slices.Concat(v.StrandedOSDs, other.StrandedOSDs)
	both.Warnings = slices.Concat(v.Warnings, other.Warnings)
	both.KeepsPods = v.KeepsPods || other.KeepsPods

	return both
}
