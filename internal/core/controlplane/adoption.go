// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"fmt"
	"slices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

func (p *planner) adopting() bool {
	return p.ControlPlane.Spec.Origin == controlplanev1.OriginAdopted && !p.ControlPlane.Adopted
}

// adoptionHold blocks planning until the Machines match the adopted control plane, and then records the adoption.
func adoptionHold(p *planner) *Decision {
	if !p.adopting() {
		return nil
	}

	if gap := adoptionGap(p); gap != "" {
		return wait(controlplanev1.PlanAdoptionIncompleteReason, "Waiting to adopt the control plane, and changing nothing: %s", gap)
	}

	return do(RecordAdoption{}, controlplanev1.PlanRecordingReason, "Recording that every etcd member has a Machine")
}

// adoptionGap returns why the adoption cannot end yet, or "". Ending it earlier would let Ichor change the cluster.
func adoptionGap(p *planner) string {
	switch foreign := foreignMachines(p); {
	case p.ControlPlane.SecretsProblem != "":
		return p.ControlPlane.SecretsProblem
	case len(foreign) > 0:
		return "it does not own control-plane Machine " + prose.Names(foreign)
	case len(p.leaving) > 0:
		return fmt.Sprintf("Machine %s is being deleted", p.leaving[0].Name)
	case len(p.live) == 0:
		return "it has no Machine; create one for each etcd member"
	}

	for _, m := range p.live {
		if gap := whyNotAdoptable(p, m); gap != "" {
			return "Machine " + m.Name + " " + gap
		}
	}

	switch unowned := p.etcd.Unowned(); {
	case p.etcd.Agreement != etcd.Agreed:
		return "the etcd members are unknown: " + p.etcd.Problem
	case len(unowned) > 0:
		return fmt.Sprintf("etcd member %s has no Machine; create one for it, or remove the member with talosctl", unowned[0])
	case len(p.live) != p.replicas():
		return fmt.Sprintf("spec.replicas is %d, and there are %d etcd members; make them equal", p.replicas(), len(p.live))
	default:
		return ""
	}
}

func whyNotAdoptable(p *planner, m *Machine) string {
	switch {
	case !m.Etcd.Answered:
		return "has not responded: " + m.notStartedReason()
	case len(p.etcd.MembersOf(m.Name)) == 0:
		return "has no etcd member"
	case m.NodeName == "":
		return "has no Node yet"
	case len(m.Differences) > 0:
		return "does not match the TalosControlPlane: " + m.describeDifferences()
	default:
		return ""
	}
}

// foreignMachines names the control-plane Machines that belong to another controller or bootstrap provider.
func foreignMachines(p *planner) []string {
	return slices.Sorted(slices.Values(p.namesWhere(func(m *Machine) bool { return !m.Ours && m.Deletion == nil })))
}
