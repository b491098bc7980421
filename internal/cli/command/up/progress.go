// SPDX-License-Identifier: Apache-2.0

package up

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// activity tells whether a node or pool gets further without the user.
type activity int

const (
	done activity = iota

	// waiting depends on something else.
	waiting

	// working is expected to get further.
	working

	// down is a node that should run, and is unreachable.
	down

	// blocked needs the user.
	blocked
)

type line struct {
	name, step string

	// detail comes from a controller. It may give advice that is wrong while the state can still pass by itself.
	detail string

	// cause is why the operation failed. It is printed when it appears and at the end, and is not part of the text.
	cause string

	// removing is true if the line disappears once its step is over.
	removing bool

	// pool is true unless the line is that of a node.
	pool bool

	// factual is true if the detail describes an operation or a failure, and can be shown at once.
	factual bool

	// crashing is true if the detail is the error of a service, whose text may change with each restart.
	crashing bool

	// queued is true if the node only waits for its turn, and operating if it has that.
	queued, operating bool

	// manual is true if the detail may advise an edit for which there is no command.
	manual bool

	activity activity
}

// sameState reports whether two lines show the same state. It ignores the changing error of a crashing service.
func (l line) sameState(other line) bool {
	if l.crashing || other.crashing {
		return l.name == other.name && l.step == other.step
	}

	return l == other
}

func byName(a, b line) int { return cmp.Compare(a.name, b.name) }

func (l line) text() string {
	return prose.JoinNonEmpty(": ", l.step, l.detail)
}

// progress has a line for each node, each retained host, and each pool that is not complete.
type progress []line

func (p progress) with(wanted activity) progress {
	return xslices.Filter(p, func(l line) bool { return l.activity == wanted })
}

func (p progress) pending() progress {
	return xslices.Filter(p, func(l line) bool { return l.activity != done })
}

// blockers returns the blocked and down lines, or nil while any line is working, which may unblock them.
func (p progress) blockers() progress {
	if len(p.with(working)) > 0 {
		return nil
	}

	return append(p.with(blocked), p.with(down)...)
}

func (p progress) String() string {
	var text strings.Builder
	for _, l := range p {
		if l.text() != "" {
			fmt.Fprintf(&text, "\n  %s: %s", l.name, l.text())
		}
	}

	return text.String()
}

// assessProgress returns a line for each node, then for retained hosts and unfinished pools. The snapshot must have a
// Cluster. The lines name each Machine by its host.
func assessProgress(s snapshot) progress {
	if power.RecordOf(&s.controlPlane).Active() && !s.deleting() {
		return s.powerProgress()
	}

	var lines progress

	add := func(name string, l line) {
		l.name = cmp.Or(l.name, name)
		lines = append(lines, l)
	}

	for i := range s.machines {
		add(consent.HostOf(&s.machines[i]), s.machineStatus(&s.machines[i]))
	}

	for i := range s.hosts {
		if host := &s.hosts[i]; !host.DeletionTimestamp.IsZero() && s.machineOn(host.Name) == nil {
			add(host.Name, releaseStatus(host))
		}
	}

	slices.SortFunc(lines, byName)
	nodes := len(lines)

	for i := range s.hosts {
		if host := &s.hosts[i]; isRetained(host) && host.DeletionTimestamp.IsZero() && s.machineOn(host.Name) == nil {
			add(host.Name, line{step: "Retained: " + conditions.GetMessage(host, infrastructurev1.ReadyCondition)})
		}
	}

	for i := range s.deployments {
		if status := s.deploymentStatus(&s.deployments[i]); status.activity != done {
			add(s.deployments[i].Name, status)
		}
	}

	if s.lostQuorum() != "" {
		lines = lines.withoutConsequences()
	}

	if status := s.controlPlaneStatus(); status.activity != done {
		add(s.controlPlane.Name, status)
	}

	for i := range lines {
		lines[i].pool = i >= nodes
	}

	return s.withHostNames(lines)
}

func (s snapshot) machineStatus(m *clusterv1.Machine) line {
	row := s.row(m)
	host := s.host(m.Labels[infrastructurev1.HostLabel])
	_, leased := s.lease[m.Name]

	switch {
	case !m.DeletionTimestamp.IsZero():
		return s.deletionStatus(m, host)
	case row.Step == nodeops.StepOutOfService:
		return s.maintenanceStatus(row)
	case row.Reason == controlplanev1.OperationStuckReason:
		stuck := lineFor("Stuck at step "+string(row.Step), row.Reason, row.Message+". To end the operation, run "+prose.Command("abort", m.Name), m)
		stuck.factual = true

		return stuck
	case leased, row.Step != "": // Deferred cleanup runs without a lease entry.
		return operationStatus(row)
	case host == nil:
		return claimStatus(m)
	case !conditions.IsTrue(host, infrastructurev1.ReadyCondition):
		return s.withReplacement(hostStatus(host, m), m)
	case hosts.HasOldValuesOf(m, host):
		return line{step: "Reading the host's values", activity: waiting}
	default:
		return nodeStatus(host, m, row)
	}
}

// claimStatus returns the line of a Machine without a host. It is hidden (has no step) unless the claim is blocked,
// because the user would otherwise see one node under two names.
func claimStatus(m *clusterv1.Machine) line {
	const infrastructure = clusterv1.MachineInfrastructureReadyCondition

	status := lineFor("", conditions.GetReason(m, infrastructure), conditions.GetMessage(m, infrastructure), m)
	if status.activity == blocked {
		status.step = "Waiting for a host"
	}

	return status
}

func failureStatus(step string, activity activity, row schedule.Row) line {
	return line{step: step, cause: row.Failure, detail: row.Recovery, factual: true, activity: activity}
}

func operationStatus(row schedule.Row) line {
	stepKnown := row.Step != "" && row.Description != ""

	switch {
	case row.Reason == controlplanev1.OperationFailedReason:
		return failureStatus("Recovering", working, row)
	case !stepKnown:
		return line{step: "Starting or finishing an operation", activity: working}
	default:
		step := fmt.Sprintf("%s%s (%s)", strings.ToUpper(row.Description[:1]), row.Description[1:], row.Step)

		return line{step: step, detail: row.Wait(time.Local), factual: true, operating: true, activity: working}
	}
}

// hostStatus returns the line of a Machine whose TalosHost is not ready.
func hostStatus(host *infrastructurev1.TalosHost, m *clusterv1.Machine) line {
	reason := conditions.GetReason(host, infrastructurev1.ReadyCondition)
	status := lineFor("Preparing its config", reason, conditions.GetMessage(host, infrastructurev1.ReadyCondition), m)

	adopting := isAdopting(host, m)
	unreachable := reason == infrastructurev1.UnreachableReason

	switch {
	case adopting && reason == infrastructurev1.AlreadyConfiguredReason:
		return line{step: "Adopting", activity: working} // The condition was set before the Machine claimed the host.
	case adopting && unreachable:
		status.step = "Adopting"
		status.activity = down // Not yet blocked: the first probes may lack the cluster's credentials.
	case adopting:
		status.step = "Adopting"
	case unreachable:
		status.step = "Unreachable"
		status.factual = true
		status.activity = down
	case reason == infrastructurev1.ProvisioningReason:
		status.step = "Starting Talos"
	case reason == infrastructurev1.WaitingForBootstrapDataReason:
		status.detail = cmp.Or(conditions.GetMessage(m, clusterv1.MachineBootstrapConfigReadyCondition), status.detail)
	case status.activity == blocked:
		status.step = "Waiting for its host"
	}

	return status
}

// withReplacement adds the advice to replace an unreachable node, but only while most control-plane hosts respond.
// Otherwise, no new node could join, and etcd may need the member.
func (s snapshot) withReplacement(l line, m *clusterv1.Machine) line {
	members := s.machinesOf(manifest.Ref{Kind: kindControlPlane})
	responding := lists.Count(members, func(member *clusterv1.Machine) bool {
		host := s.host(member.Labels[infrastructurev1.HostLabel])

		return host != nil && conditions.IsTrue(host, infrastructurev1.ReadyCondition)
	})

	if l.activity == down && m.Status.NodeRef.IsDefined() && metav1.GetControllerOf(m) != nil && 2*responding > len(members) {
		l.detail += ". If it is lost for good, run " + prose.Command("replace", m.Name)
	}

	return l
}

// isRetained reports whether a host, which may be nil, has left the cluster without a reset.
func isRetained(host *infrastructurev1.TalosHost) bool {
	return host != nil && conditions.GetReason(host, infrastructurev1.ReadyCondition) == infrastructurev1.RetainedReason
}

// isAdopting reports whether a Machine without a Node is being linked to a host that already runs one. The host then
// has an adoption on record, or is still unclaimed, since only an adopting Machine names its host before the claim.
func isAdopting(host *infrastructurev1.TalosHost, m *clusterv1.Machine) bool {
	record, _ := hosts.RecordOf(host) // The condition reports an invalid one.
	hasNode := m.Status.NodeRef.IsDefined()
	unclaimed := record.Phase == infrastructurev1.HostAvailable

	return !hasNode && (record.Adopted || unclaimed)
}

// nodeStatus returns the line of a Machine whose host is ready and that runs no operation. row is from the plan.
func nodeStatus(host *infrastructurev1.TalosHost, m *clusterv1.Machine, row schedule.Row) line {
	hasNode := m.Status.NodeRef.IsDefined()
	assessed := row.Reason != "" && row.Reason != controlplanev1.NodesUnknownReason
	pending := assessed && row.Reason != controlplanev1.PlanUpToDateReason
	needsUser := activityOf(row.Reason) == blocked
	unhealthy := row.Message != "" // Without pending work, a row has no other message.

	switch {
	case row.Reason == controlplanev1.OperationFailedReason:
		return failureStatus("Failed", blocked, row)
	case pending && (hasNode || needsUser):
		return queuedStatus(m, row)
	case isAdopting(host, m):
		return line{step: "Adopting", activity: waiting}
	case !hasNode:
		return joiningStatus(row)
	case !assessed:
		return line{step: "Checking the node", detail: row.Message, activity: waiting}
	case unhealthy:
		return line{step: "Waiting for the node to be healthy", detail: row.Message, factual: true, activity: waiting}
	case !conditions.IsTrue(m, clusterv1.MachineNodeReadyCondition):
		return line{step: "Waiting for its Node to be ready", detail: conditions.GetMessage(m, clusterv1.MachineNodeReadyCondition), activity: waiting}
	case awaitsUpdate(m):
		return line{step: "Waiting for its update", queued: true, activity: waiting}
	default:
		return line{step: "Up to date, with Talos " + row.Current.Version}
	}
}

// joiningStatus returns the line of a node that has no Node yet, with the error of a failing service, if any.
func joiningStatus(row schedule.Row) line {
	status := line{step: "Joining the cluster", activity: waiting}
	if problem, found := strings.CutPrefix(row.Message, nodeops.NoNodeYet+": "); found {
		status.detail = problem
		status.factual = true
		status.crashing = true
	}

	return status
}

// queuedStatus returns the line of a node whose operation has not started. The cause of a wait that ends by itself is
// marked as factual, so that it is shown at once, unlike advice to the user.
func queuedStatus(m *clusterv1.Machine, row schedule.Row) line {
	status := lineFor("Waiting to "+cmp.Or(row.Description, "be updated"), row.Reason, row.Message, m)
	status.queued = row.Reason == controlplanev1.OperationQueuedReason
	status.factual = status.activity == working || status.queued

	switch row.Reason {
	case controlplanev1.NodesUnavailableReason:
		status.step += ", once the other nodes are available"
	case controlplanev1.VolumeFailedReason, controlplanev1.VolumePendingReason:
		status.step = "Waiting for a volume" // The node has its config, so no update is to come.
	}

	return status
}

// awaitsUpdate reports whether Cluster API is updating the Machine in place, or considers it outdated.
func awaitsUpdate(m *clusterv1.Machine) bool {
	_, updating := m.Annotations[clusterv1.UpdateInProgressAnnotation]

	return updating || conditions.IsFalse(m, clusterv1.MachineUpToDateCondition)
}

// deploymentStatus returns a MachineDeployment's line. It counts the Machines itself, because the status lags.
func (s snapshot) deploymentStatus(d *clusterv1.MachineDeployment) line {
	machines := s.machinesOf(manifest.Ref{Kind: kindDeployment, Name: d.Name})
	version := cmp.Or(d.Spec.Template.Spec.Version, s.controlPlane.Spec.Version)
	current := lists.Count(machines, func(m *clusterv1.Machine) bool {
		return m.Spec.Version == version && conditions.IsTrue(m, clusterv1.MachineUpToDateCondition)
	})
	replicas := int(ptr.Deref(d.Spec.Replicas, 1))
	statusStale := d.Status.ObservedGeneration != d.Generation

	switch {
	case !d.DeletionTimestamp.IsZero():
		return line{step: "Deleting the MachineDeployment", activity: waiting}
	case current < replicas:
		return line{step: fmt.Sprintf("%d of %d Machines have the current template", current, replicas), activity: waiting}
	case len(machines) > replicas:
		return line{step: fmt.Sprintf("Scaling down from %d to %d Machines", len(machines), replicas), activity: waiting}
	case statusStale:
		return line{activity: waiting}
	default:
		return line{}
	}
}

// rolloutName names the line about a failed change, which concerns all pools. No object can have that name.
const rolloutName = "Rollout"

// controlPlaneStatus returns the line for what the nodes' lines do not show. It is the zero line if nothing is pending.
func (s snapshot) controlPlaneStatus() line {
	tcp := &s.controlPlane
	tcpPlan := tcp.Status.Plan
	aftermath := prose.JoinNonEmpty("; ", s.plan.Aftermath, s.plan.EndpointDown)

	statusStale := tcp.Status.ObservedGeneration != tcp.Generation
	upToDate := tcpPlan.Reason == controlplanev1.PlanUpToDateReason
	repeatsNodes := tcpPlan.Reason == s.plan.Reason || tcpPlan.Reason == controlplanev1.PlanOperationRunningReason
	replicasReady := ptr.Deref(tcp.Status.ReadyReplicas, 0) == ptr.Deref(tcp.Spec.Replicas, 1)

	switch {
	case s.lostQuorum() != "":
		return line{detail: s.lostQuorum(), factual: true, activity: blocked}
	case tcpPlan.Reason == controlplanev1.PlanSecondClusterReason:
		return line{step: "Found a second cluster", detail: tcpPlan.Message, factual: true, activity: blocked}
	case s.plan.TakingBack:
		return line{name: rolloutName, step: "Taking a change back", detail: aftermath, factual: true, activity: working}
	case s.plan.Reason == controlplanev1.OperationFailedReason:
		return line{name: rolloutName, step: "Stopped", detail: aftermath, activity: blocked}
	case statusStale:
		return line{activity: waiting}
	case s.clusterNeedsUser():
		return lineFor("", s.plan.Reason, s.plan.Message, nil)
	case !upToDate && !repeatsNodes:
		return controlPlaneLine(tcp, s.machinesOf(manifest.Ref{Kind: kindControlPlane}))
	case s.plan.EndpointDown != "":
		return line{detail: s.plan.EndpointDown, factual: true, activity: waiting}
	case s.plan.Reason == controlplanev1.CARotationInProgressReason, s.plan.Reason == controlplanev1.MovingEndpointReason:
		return line{detail: s.plan.Message, factual: true, activity: waiting}
	case tcpPlan.Reason == controlplanev1.InMaintenanceReason:
		return line{}
	case s.onlyPlanExplainsWait():
		return line{detail: s.plan.Message, activity: waiting}
	case !upToDate || !replicasReady:
		return line{activity: waiting} // The lines of the nodes have the cause.
	default:
		return line{}
	}
}

// clusterNeedsUser reports whether the plan is blocked for a reason that belongs to no single node.
func (s snapshot) clusterNeedsUser() bool {
	return activityOf(s.plan.Reason) == blocked && !slices.ContainsFunc(s.plan.Nodes, func(row schedule.Row) bool { return row.Reason == s.plan.Reason })
}

// onlyPlanExplainsWait reports whether the plan is incomplete for a reason that the line of no node shows.
func (s snapshot) onlyPlanExplainsWait() bool {
	noNodes := s.plan.Total == 0
	nodesUpToDate := s.plan.UpToDate == s.plan.Total
	planComplete := s.plan.Reason == controlplanev1.PlanUpToDateReason

	return noNodes || (nodesUpToDate && !planComplete)
}
