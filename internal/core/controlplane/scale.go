// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"cmp"
	"strings"

	"github.com/siderolabs/gen/xslices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// planRollout replaces machines that are not up to date, as far as the strategy allows.
func planRollout(p *planner) *Decision {
	if !p.initialized {
		return nil
	}

	outdated := p.outdated()
	// While the rollout is held, planScaling refills a control plane that lacks Machines.
	lacksMachines := len(p.live) < p.replicas()
	if len(outdated) == 0 || p.awaitsWindow() || (lacksMachines && p.upgradeHeld()) {
		return nil
	}

	d := nextRolloutStep(p, outdated)
	if _, creates := d.Action.(CreateMachine); !Acts(d.Action) || (creates && lacksMachines) {
		return d
	}

	return cmp.Or(p.admit(&admission.Cluster{}, admission.Request{RemovedAPIs: p.removedAPIs(), Snapshot: p.snapshot()}), d)
}

// nextRolloutStep creates a replacement, or deletes an outdated Machine.
func nextRolloutStep(p *planner, outdated []*Machine) *Decision {
	m := p.nextToDelete(outdated)
	message := "Machine " + m.Name + " is being replaced: " + m.describeDifferences()

	if len(p.live) >= p.replicas()+p.surge() {
		if d := firstUnmet(p, removal, m); d != nil {
			return d
		}

		return do(DeleteMachine{m.Name}, controlplanev1.PlanRollingOutReason, "%s", message)
	}

	d := firstUnmet(p, creation, nil)
	if d == nil {
		return do(p.create(), controlplanev1.PlanRollingOutReason, "%s", message+"; creating its replacement first")
	}

	// Delete an unhealthy outdated Machine first, so that it cannot block its replacement.
	if !m.isHealthy() && len(p.live) > 1 && firstUnmet(p, removal, m) == nil {
		return do(DeleteMachine{m.Name}, controlplanev1.PlanRollingOutReason, "%s", message+"; deleting it first because it is unhealthy")
	}

	return d
}

// outdated returns the Machines to replace. It also records a wait for outdated Machines that are not to be replaced.
func (p *planner) outdated() []*Machine {
	var replace, inPlace, stuck []*Machine

	for _, m := range p.live {
		switch TreatmentOf(&p.ControlPlane.Spec, m.Differences) {
		case UpToDate:
		case Replace:
			replace = append(replace, m)
		case InPlace:
			inPlace = append(inPlace, m)
		case OnDelete, Stuck:
			stuck = append(stuck, m)
		}
	}

	switch {
	case len(stuck) > 0 && StrategyOf(&p.ControlPlane.Spec) == controlplanev1.OnDeleteRollout:
		p.hold(wait(controlplanev1.PlanOnDeleteReason, "Machines are replaced when they are deleted (spec.rollout.strategy.type OnDelete): %s", describeOutdated(stuck)))
	case len(stuck) > 0:
		p.hold(wait(controlplanev1.PlanInPlaceImpossibleReason,
			"Some changes cannot be applied in place: delete the Machines one by one, or set spec.rollout.strategy.inPlace.fallback to Replace: %s", describeOutdated(stuck)))
	case len(inPlace) > 0:
		p.hold(wait(controlplanev1.PlanInPlaceReason, "Waiting for node operations to update Machines in place: %s", describeOutdated(inPlace)))
	}

	return replace
}

// surge is how many machines there may be above replicas during a rollout.
func (p *planner) surge() int {
	spec := &p.ControlPlane.Spec
	if n := spec.Rollout.Strategy.RollingUpdate.MaxSurge; StrategyOf(spec) == controlplanev1.RollingUpdateRollout && n != nil {
		return int(*n)
	}

	return 1
}

func planScaling(p *planner) *Decision {
	have := len(p.live)
	want := p.replicas()

	switch foreign := foreignMachines(p); {
	case have < want && len(foreign) > 0:
		return wait(controlplanev1.PlanAdoptionIncompleteReason, "Not creating a Machine beside control-plane Machines that the TalosControlPlane does "+
			"not own. Migrate or delete them: %s", prose.Names(foreign))
	case have == 0 && !p.initialized && len(p.leaving) == 0:
		if d := cmp.Or(firstUnmet(p, firstMachine, nil), servedElsewhere(p)); d != nil {
			return d
		}

		return do(p.create(), controlplanev1.PlanInitializingReason, "Creating the first Machine")
	case !p.initialized:
		return nil
	case have < want:
		if d := firstUnmet(p, creation, nil); d != nil {
			return d
		}

		if record := p.pendingReplacement(); record != nil {
			return do(p.create(), controlplanev1.PlanRemediatingReason, "Creating a replacement for unhealthy Machine %s", record.Machine)
		}

		return do(p.create(), controlplanev1.PlanScalingUpReason, "Scaling up: %d of %d Machines exist", have, want)
	case have > want:
		m := p.nextToDelete(p.live)
		if d := firstUnmet(p, removal, m); d != nil {
			return d
		}

		return do(DeleteMachine{m.Name}, controlplanev1.PlanScalingDownReason, "Scaling down from %d to %d Machines: deleting %s", have, want, m.Name)
	default:
		return nil
	}
}

func (p *planner) create() CreateMachine {
	return CreateMachine{FailureDomain: p.emptiestFailureDomain(), Remediation: p.pendingReplacement(), Version: p.versionWhileHeld()}
}

// nextToDelete picks by priority: requested by a user, marked for remediation, failing health conditions, outdated, in
// the fullest failure domain, oldest. An unhealthy Machine would block any other choice.
func (p *planner) nextToDelete(among []*Machine) *Machine {
	outdated := func(m *Machine) bool { return len(m.Differences) > 0 }

	for _, class := range []func(*Machine) bool{
		func(m *Machine) bool { return m.DeleteRequested && outdated(m) },
		func(m *Machine) bool { return m.DeleteRequested },
		(*Machine).unhealthy,
		func(m *Machine) bool { return outdated(m) && !m.isHealthy() },
		func(m *Machine) bool { return !m.isHealthy() },
		outdated,
	} {
		if some := xslices.Filter(among, class); len(some) > 0 {
			return p.oldestInFullestDomain(some)
		}
	}

	return p.oldestInFullestDomain(among)
}

func (m *Machine) describeDifferences() string {
	return strings.Join(xslices.Map(m.Differences, func(d Difference) string { return d.Message }), ", ")
}

func describeOutdated(machines []*Machine) string {
	return prose.InOrder(xslices.Map(machines, func(m *Machine) string { return "Machine " + m.Name + " (" + m.describeDifferences() + ")" }))
}
