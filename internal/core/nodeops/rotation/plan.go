// SPDX-License-Identifier: Apache-2.0

package rotation

import (
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// phaseWords describe each phase, for a noun such as "CA".
var phaseWords = map[phases.Phase]string{
	phases.Accept: "is in phase 1 of 3 (accept the new %s)",
	phases.Issue:  "is in phase 2 of 3 (issue from the new %s)",
	phases.Drop:   "is in phase 3 of 3 (drop the old %s)",
}

func describePhase(phase phases.Phase, noun string) string {
	if phase == "" {
		return "has not started"
	}

	return fmt.Sprintf(phaseWords[phase], noun)
}

func nameOf(subjects []secrets.Subject) string {
	words := xslices.Map(subjects, secrets.Subject.String)
	if last := len(words) - 1; last > 0 {
		return "The rotation of the " + prose.JoinNonEmpty(", ", words[:last]...) + " and " + words[last]
	}

	return "The rotation of the " + words[0]
}

// Phases lists those of a move of the endpoint, for a preview.
func Phases(from, to string) string {
	return fmt.Sprintf("the endpoint moves in three phases, each of which restarts the API servers one at a time: "+
		"1. they also accept %[2]s, which Ichor then tests; 2. nodes and kubeconfigs switch to it; 3. once you accept that, %[1]s is dropped. "+
		"Keep both working until then", from, to)
}

// describe names the rotation and its phase.
func (r *Rotation) describe() string {
	switch move := &r.Move; {
	case slices.Contains(secrets.CAs(), r.Subjects[0]):
		return nameOf(r.Subjects) + " " + describePhase(r.State.Phase, "CA")
	case !r.Has(secrets.Endpoint):
		return nameOf(r.Subjects) + " " + describePhase(r.State.Phase, "secrets")
	case move.Phase == phases.Issue:
		return "The move of the endpoint to " + move.InUse + " is in phase 2 of 3 (switch nodes and kubeconfigs)"
	case move.Phase == phases.Drop:
		return "The move of the endpoint to " + move.InUse + " is in phase 3 of 3 (drop " + move.Other + ")"
	case move.Phase == phases.Accept:
		return "The move of the endpoint to " + move.Other + " is in phase 1 of 3 (accept both)"
	default:
		return "The move of the endpoint to " + apiendpoint.URL(r.Wanted) + " has not started"
	}
}

// DescribeMove reports the phase of a stored move.
func DescribeMove(move apiendpoint.Record) string {
	if !move.Running() {
		return "The move of the endpoint to " + move.InUse + " has finished"
	}

	return (&Rotation{Subjects: []secrets.Subject{secrets.Endpoint}, Move: move}).describe()
}

// Describe reports the phase of a stored rotation.
func Describe(state secrets.Rotation) string {
	const finished = "%s has finished. Download the %s, and back up the secrets bundle again"

	r := &Rotation{State: state, Subjects: state.Subjects()}

	switch {
	case state.Rotates(secrets.KubernetesCA) && state.Phase == phases.Issue && !state.AwaitsSwitch(): // all API servers use the new CA
		return r.describe() + ", and restarts the pods in kube-system"
	case state.Running():
		return r.describe()
	case state.Subject == secrets.KubernetesCA:
		return prose.JoinNonEmpty(". ", fmt.Sprintf(finished, nameOf(r.Subjects), "kubeconfig"), stalePodsWarning(state))
	case state.Subject == secrets.TalosCA:
		return fmt.Sprintf(finished, nameOf(r.Subjects), "talosconfig")
	default:
		return nameOf(r.Subjects) + " has finished. Back up the secrets bundle again"
	}
}

// AddToPlan adds a rotation, or a mismatch of CAs, to the plan. The rotation sets the reason only if the nodes are
// all up to date.
func AddToPlan(p schedule.Plan, c *schedule.Input, decision Decision) schedule.Plan {
	p.CARotation = decision.Phase

	if decision.Warning != "" {
		p.Warnings = append(p.Warnings, decision.Warning)
	}

	switch {
	case hasOtherCA(c):
		p.Reason = controlplanev1.TalosCAMismatchReason
		p.Message = "All control-plane nodes have certificates from a different Talos CA than the one in the cluster's secrets bundle, as after " +
			"talosctl rotate-ca. Do not delete any Machine: put the CA of the nodes into the bundle, as docs/secrets.md describes"
	case !decision.Blocks(): // no rotation is pending
	case p.Reason == controlplanev1.PlanUpToDateReason:
		p.Reason = decision.Reason
		p.Message = decision.Message
	default:
		p.Message += ". " + decision.Message
	}

	return p
}

// hasOtherCA reports whether all joined control-plane nodes have a certificate from another CA than the cluster's.
func hasOtherCA(c *schedule.Input) bool {
	joined := func(m nodeops.Machine) bool { return m.ControlPlane && !m.Unjoined && !m.Deleting }
	hasClusterCA := func(m nodeops.Machine) bool { return joined(m) && !m.OtherCA }

	return slices.ContainsFunc(c.Machines, joined) && !slices.ContainsFunc(c.Machines, hasClusterCA)
}
