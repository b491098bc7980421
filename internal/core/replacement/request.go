// SPDX-License-Identifier: Apache-2.0

package replacement

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// requestFor describes why a MachineSet deletes a Machine. A scale-down waits for no window: the user or the autoscaler
// has asked for it now. A node that is down is no repair until a health check asks for one, because it may be rebooting,
// or part of an outage.
func (p *planner) requestFor(set *clusterv1.MachineSet, m *clusterv1.Machine) admission.Request {
	switch {
	case awaitsRemediation(m) && set.DeletionTimestamp.IsZero():
		return admission.Request{Purpose: admission.Repair, Permission: admission.AfterOutage(p.HealthChecks, m, p.Now)}
	case p.hasNeverJoined(m):
		return admission.Request{Purpose: admission.Repair}
	}

	deployment, successor := p.rolloutOf(set)
	if successor == nil || p.exceedsSurge(set) {
		return admission.Request{}
	}

	request := admission.Request{Window: schedule.CheckWindows(nodeops.SettingsFor(p.ControlPlane, m).Windows, p.Now)}
	if successor.Spec.Template.Spec.InfrastructureRef != set.Spec.Template.Spec.InfrastructureRef {
		request.Window = cmp.Or(p.HeldImages, request.Window)
	}

	if reverted := successor.CreationTimestamp.Before(&set.CreationTimestamp); reverted {
		request.Purpose = admission.WayBack
	} else if p.awaitsControlPlane(successor) {
		request.Order = admission.Blocked(controlplanev1.OperationQueuedReason, "Cluster API creates no replacement until the control plane is upgraded")
	}

	if erasesHostForInPlaceFields(deployment, set, successor) && p.RunsInPlace(m, successor) {
		request.Permission = admission.Blocked(controlplanev1.PlanInPlaceImpossibleReason,
			"the change of MachineDeployment %s needs no reset of the host, but Cluster API does not update it in place. Revert the change, or register "+
				"Ichor's runtime extension as docs/how-to/upgrade-kubernetes.md describes. To erase the host anyway, run '%s'",
			deployment.Name, prose.ShellWords("kubectl", "delete", "machine", "-n", m.Namespace, m.Name))
	}

	return request
}

// exceedsSurge reports whether a MachineSet's deployment has more Machines than a rollout explains, as after a scale-down.
func (p *planner) exceedsSurge(set *clusterv1.MachineSet) bool {
	limit, err := strconv.Atoi(set.Annotations[clusterv1.MaxReplicasAnnotation])

	return err == nil && p.staying[set.Labels[clusterv1.MachineDeploymentNameLabel]] > limit
}

// awaitsControlPlane reports whether Cluster API's preflight checks keep a MachineSet from creating Machines.
func (p *planner) awaitsControlPlane(set *clusterv1.MachineSet) bool {
	running, runningErr := version.ParseKubernetes(p.ControlPlane.Status.Version)
	wanted, wantedErr := version.ParseKubernetes(p.ControlPlane.Spec.Version)
	upgrades := runningErr == nil && wantedErr == nil && running.Compare(wanted) < 0

	return upgrades && !metav1.HasAnnotation(set.ObjectMeta, clusterv1.MachineSetSkipPreflightChecksAnnotation)
}

// linkTime is how long Cluster API may take to link a Machine to its Node again, after a move has dropped its status.
const linkTime = time.Minute

// hasNeverJoined reports whether a Machine has no Node, although Cluster API can see the cluster's Nodes.
func (p *planner) hasNeverJoined(m *clusterv1.Machine) bool {
	hasNode := func(m clusterv1.Machine) bool { return m.Status.NodeRef.IsDefined() }

	return !hasNode(*m) && p.Now.Sub(m.CreationTimestamp.Time) > linkTime && slices.ContainsFunc(p.Machines, hasNode)
}

// rolloutOf returns the MachineDeployment that replaces a MachineSet's Machines in rolling updates, or nil. successor is
// the MachineSet that has taken its place, or nil.
func (p *planner) rolloutOf(set *clusterv1.MachineSet) (deployment *clusterv1.MachineDeployment, successor *clusterv1.MachineSet) {
	i := slices.IndexFunc(p.Deployments, func(d clusterv1.MachineDeployment) bool { return metav1.IsControlledBy(set, &d) })
	if i < 0 {
		return nil, nil
	}

	deployment = &p.Deployments[i]
	rolls := deployment.Spec.Rollout.Strategy.Type != clusterv1.OnDeleteMachineDeploymentStrategyType && ptr.Deref(deployment.Spec.Replicas, 1) > 0

	if !rolls || !deployment.DeletionTimestamp.IsZero() || !set.DeletionTimestamp.IsZero() {
		return nil, nil
	}

	newest := revisionOf(set)

	for i := range p.Sets {
		if other := &p.Sets[i]; metav1.IsControlledBy(other, deployment) && revisionOf(other) > newest {
			successor = other
			newest = revisionOf(other)
		}
	}

	return deployment, successor
}

func revisionOf(set *clusterv1.MachineSet) int {
	revision, _ := strconv.Atoi(set.Annotations[clusterv1.RevisionAnnotation])

	return revision
}

// erasesHostForInPlaceFields reports whether a rollout resets TalosHosts although only their version or config differs.
// A surplus host does not count: Cluster API also deletes one after an update in place that began with a surge.
func erasesHostForInPlaceFields(deployment *clusterv1.MachineDeployment, set, successor *clusterv1.MachineSet) bool {
	from := &set.Spec.Template.Spec
	to := &successor.Spec.Template.Spec

	onHosts := from.InfrastructureRef.Kind == infrastructurev1.TalosHostMachineTemplateKind
	sameMachine := from.InfrastructureRef == to.InfrastructureRef && from.FailureDomain == to.FailureDomain
	restarted := set.CreationTimestamp.Before(&deployment.Spec.Rollout.After) && !successor.CreationTimestamp.Before(&deployment.Spec.Rollout.After)
	surplus := ptr.Deref(successor.Spec.Replicas, 0) >= ptr.Deref(deployment.Spec.Replicas, 1)

	return onHosts && sameMachine && !restarted && !surplus
}

// admit asks the admission for a Machine's deletion, and counts its node as leaving if that may begin.
func (p *planner) admit(m *clusterv1.Machine, request admission.Request) admission.Blocker {
	request.Machine = m.Name
	request.Permission = cmp.Or(p.absentOnRequest(m), request.Permission)
	request.Safety = func() admission.Blocker { return p.checkStorage(m) }

	// The hooks order the deletions that have begun.
	decision := new(admission.Cluster).Admit(&request)
	if !decision.Blocks() {
		p.leaving = append(p.leaving, m.Status.NodeRef.Name)
	}

	return decision.Blocker
}

// absentOnRequest blocks the deletion of a Machine that the user has taken out of service, alone or with its cluster.
// Cluster API would choose it first, because its Node is not ready.
func (p *planner) absentOnRequest(m *clusterv1.Machine) admission.Blocker {
	if power.Suspends(p.ControlPlane) {
		return admission.Blocked(controlplanev1.ShutDownReason, "the cluster is shut down")
	}

	if state, _ := nodeops.StateOf(m); state.Requests.Maintenance.Wanted() || state.Record.Work.Kind == nodeops.KindMaintenance {
		return admission.Blocked(controlplanev1.InMaintenanceReason, "its node is in maintenance")
	}

	return admission.Blocker{}
}

// checkStorage blocks a deletion that the Machine's storage hooks would not let finish.
func (p *planner) checkStorage(m *clusterv1.Machine) admission.Blocker {
	if !metav1.HasAnnotation(m.ObjectMeta, controlplanev1.StoragePreDrainHookAnnotation) {
		return admission.Blocker{}
	}

	// A cluster in which no data has been seen can be repaired while its API server is down.
	mayHaveData := metav1.HasAnnotation(m.ObjectMeta, controlplanev1.StoragePreTerminateHookAnnotation) || isReady(m)

	switch alone := p.Storage(m, nil); {
	case alone.Result == storage.ResultUnknown && !mayHaveData:
		return admission.Blocker{}
	case !alone.MayStart():
		return admission.Blocker{Reason: alone.DeletionReason(), Message: alone.Message()}
	case len(p.leaving) > 0 && !p.Storage(m, p.leaving).MayStart():
		return admission.Blocked(controlplanev1.StorageWaitingForLeaseReason, "its volumes need a node that is being deleted")
	default:
		return admission.Blocker{}
	}
}
