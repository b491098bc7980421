// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
)

// admit asks the admission, and returns the wait or nil. The preconditions that follow check etcd and the volumes.
func (p *planner) admit(running *admission.Cluster, request admission.Request) *Decision {
	request.ControlPlane = true
	request.Safety = admission.CheckedNext

	decision := running.Admit(&request)
	if !decision.Blocks() {
		return nil
	}

	switch other := p.machine(decision.Awaits); {
	case other == nil:
		return wait(decision.Reason, "%s", decision.Message)
	case other.Deletion != nil:
		return wait(controlplanev1.PlanMachineDeletingReason, "Machine %s is being deleted: %s", other.Name, other.stage())
	default:
		return wait(controlplanev1.PlanOperationRunningReason, "An operation is running on Machine %s: %s", other.Name, other.Operation)
	}
}

// awaitOperations asks the admission beside the node operations and storage evacuations of the control plane.
func (p *planner) awaitOperations(request admission.Request) *Decision {
	var running admission.Cluster

	for _, m := range p.ours {
		if m.Operation != "" {
			running.Add(p.disruptionOf(m))
		}
	}

	return p.admit(&running, request)
}

// awaitDeletions asks the admission beside the deletions of the control plane. waits, which may be nil, selects those
// that an urgent request passes.
func (p *planner) awaitDeletions(request admission.Request, waits func(*Machine) bool) *Decision {
	var running admission.Cluster

	for _, m := range p.leaving {
		deletion := p.disruptionOf(m)
		if deletion.State == admission.Active && waits != nil && waits(m) {
			deletion.State = admission.Waiting
		}

		running.Add(deletion)
	}

	return p.admit(&running, request)
}

func (p *planner) disruptionOf(m *Machine) admission.Disruption {
	disruption := admission.Disruption{Machine: m.Name, ControlPlane: true}
	if p.heldOutsideEtcd(m) {
		disruption.State = admission.HeldForData
	}

	return disruption
}

// otherOperation returns a wait if a Machine other than m has an in-place operation or a storage evacuation.
func otherOperation(p *planner, m *Machine) *Decision {
	return p.awaitOperations(admission.Request{Machine: m.Name})
}
