// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// precondition must hold before an action. m is the Machine to delete, or nil for a creation.
type precondition struct {
	// why documents the precondition's purpose.
	why   string
	check func(p *planner, m *Machine) *Decision
}

// creation guards the creation of a Machine.
var creation = []precondition{
	{"A cluster that is being deleted gets no new machine.", clusterNotDeleting},
	{"A machine needs the cluster's network and load balancer.", infrastructureProvisioned},
	{"The machine config contains the endpoint.", endpointSet},
	{"The machine config contains the cluster's secrets.", secretsUsable},
	{"The machine config contains the settings of the cluster's TalosClusterConfig, if it has had one.", clusterConfigPresent},
	{"The infrastructure machine is cloned from the template.", templateUsable},
	{"A pending topology version change would make the new Machine outdated immediately.", topologySettled},
	{"No Machine is created during a deletion, except to replace the last one or one that storage holds.", noMachineDeleting},
	{"All Machines must be healthy first. A scale-up only needs a starting one in etcd, and remediation one with a complete Kubernetes control plane.", othersHealthy},
	{"A new Machine needs a cluster to join; with no Machines, etcd is lost or a move is incomplete.", anyMachineExists},
	{"A member that never starts must not break quorum, and etcd only adds members when all voters are healthy.", memberMayJoin},
}

// firstMachine guards the first Machine, when there is no health to check.
var firstMachine = creation[:6]

// removal guards deletions for scale-down and rollouts.
var removal = []precondition{
	{"Cluster deletion takes precedence.", clusterNotDeleting},
	{"A pending topology version change would cause a needless replacement.", topologySettled},
	{"One machine at a time.", noMachineDeleting},
	{"An in-place operation already disrupts one node.", otherOperation},
	{"A node that the user repairs is expected back.", notInMaintenance},
	{"A Machine is deleted only if its replacement can be created.", replaceable},
	{"Each remaining Machine must have a Node and true health conditions; Unknown does not count.", othersHealthy},
	{"The remaining members must form a quorum.", memberMayLeave},
	{"A deletion cannot be undone, so it starts only if the node's volumes can be evacuated.", storageAllows},
}

// firstUnmet returns the decision of the first precondition that blocks, or nil.
func firstUnmet(p *planner, preconditions []precondition, m *Machine) *Decision {
	for _, each := range preconditions {
		if d := each.check(p, m); d != nil {
			return d
		}
	}

	return nil
}

func clusterNotDeleting(p *planner, _ *Machine) *Decision {
	if p.Cluster.Deleting {
		return wait(controlplanev1.PlanClusterDeletingReason, "Cluster %s is being deleted", p.Cluster.Name)
	}

	return nil
}

func infrastructureProvisioned(p *planner, _ *Machine) *Decision {
	if !p.Cluster.InfrastructureProvisioned {
		return wait(controlplanev1.PlanWaitingForInfrastructureReason, "The infrastructure of Cluster %s is not provisioned yet", p.Cluster.Name)
	}

	return nil
}

func endpointSet(p *planner, _ *Machine) *Decision {
	if !p.Cluster.Endpoint {
		return wait(controlplanev1.PlanWaitingForEndpointReason, "Cluster %s has no control-plane endpoint yet (spec.controlPlaneEndpoint)", p.Cluster.Name)
	}

	return nil
}

func secretsUsable(p *planner, _ *Machine) *Decision {
	if problem := p.ControlPlane.SecretsProblem; problem != "" {
		return wait(controlplanev1.PlanWaitingForSecretsReason, "The cluster's secrets cannot be used: %s", problem)
	}

	return nil
}

func clusterConfigPresent(p *planner, _ *Machine) *Decision {
	if problem := p.ControlPlane.ClusterConfigProblem; problem != "" {
		return wait(bootstrapv1.TalosConfigMissingClusterConfigReason, "Cannot create a Machine: %s", problem)
	}

	return nil
}

func templateUsable(p *planner, _ *Machine) *Decision {
	if problem := cmp.Or(p.ControlPlane.TemplateProblem, p.ControlPlane.JoinProblem); problem != "" {
		return wait(controlplanev1.PlanWaitingForTemplateReason, "Cannot create a Machine: %s", problem)
	}

	return nil
}

// replaceable checks that a replacement can be created, unless none is needed.
func replaceable(p *planner, _ *Machine) *Decision {
	if len(p.live) > p.replicas() {
		return nil
	}

	return firstUnmet(p, firstMachine, nil)
}

// topologySettled waits while the Cluster's topology is about to change the control plane's version.
func topologySettled(p *planner, _ *Machine) *Decision {
	topology := p.Cluster.TopologyVersion
	step := p.Cluster.UpgradeStep
	current := p.ControlPlane.Spec.Version
	if topology == "" || topology == current || step == current {
		return nil
	}

	return wait(controlplanev1.PlanWaitingForTopologyReason, "The topology of Cluster %s is about to set version %s", p.Cluster.Name, cmp.Or(step, topology))
}

// noMachineDeleting waits while a Machine is being deleted. A creation (m is nil) goes ahead if that deletion needs it.
func noMachineDeleting(p *planner, m *Machine) *Decision {
	if m == nil && (p.lastMachineDeleting() || p.needsSurge()) {
		return nil
	}

	request := admission.Request{Purpose: admission.Planned}
	if m == nil && len(p.live) < p.replicas() {
		request.Purpose = admission.Repair
	}

	return p.awaitDeletions(request, nil)
}

// lastMachineDeleting is true when the only Machine is being deleted. Its etcd data and pods need a new Machine first.
func (p *planner) lastMachineDeleting() bool {
	if len(p.ours) != 1 || len(p.leaving) != 1 || !p.leaving[0].Deletion.beforeInfrastructure() {
		return false
	}

	members := p.etcd.MembersOf(p.leaving[0].Name)

	return len(members) == 1 && p.etcd.MayRemove(members[0].ID).Reason == etcd.LastMember
}

// othersHealthy requires all Machines but m, the one to delete, to be healthy. m is nil for a creation. To create a
// remediation's replacement, one Machine with healthy components is enough, or two simultaneous failures could never be
// repaired. A separate precondition checks etcd.
func othersHealthy(p *planner, m *Machine) *Decision {
	// The message names one cause. An unhealthy Machine takes precedence over one that is starting.
	var unhealthy, starting string

	anotherServes := false

	// Keep the last Machine with healthy control-plane components until there is another, even if all are outdated.
	isLastServing := m != nil && m.componentsHealthy() && !slices.ContainsFunc(p.ours, func(other *Machine) bool { return other != m && other.componentsHealthy() })

	for _, other := range p.ours {
		if other == m || p.heldOutsideEtcd(other) {
			continue
		}

		anotherServes = anotherServes || other.componentsHealthy()

		needs := other.requiredConditions()
		if isLastServing {
			needs = required
		}

		if other.NodeName == "" || p.isStarting(other) {
			starting = cmp.Or(starting, p.startProblem(other, needs, m == nil))
		} else {
			unhealthy = cmp.Or(unhealthy, p.healthProblem(other, needs))
		}
	}

	switch {
	case m == nil && anotherServes && p.owesReplacement(starting != ""):
		return nil
	case unhealthy != "":
		return wait(controlplanev1.PlanMachineUnhealthyReason, "%s", unhealthy)
	case starting != "":
		return wait(controlplanev1.PlanWaitingForMachineReason, "%s", starting)
	default:
		return nil
	}
}

// startProblem returns why a creation or a deletion must wait for a Machine that is starting, or "".
func (p *planner) startProblem(m *Machine, needs []string, creates bool) string {
	if creates && p.allowsNextMember(m) {
		return ""
	}

	return p.healthProblem(m, needs)
}

// allowsNextMember reports whether a scale-up may go on while a Machine starts its Kubernetes components, which takes
// most of its time. It must have a Node and a voting member. No Machine may be outdated, because a new spec may be
// broken, and each of two broken Machines would block the deletion of the other.
func (p *planner) allowsNextMember(m *Machine) bool {
	scalesUp := len(p.live) < p.replicas() && len(p.leaving) == 0 && p.pendingReplacement() == nil
	newSpec := slices.ContainsFunc(p.live, func(other *Machine) bool { return len(other.Differences) > 0 })
	votes := slices.ContainsFunc(p.etcd.MembersOf(m.Name), func(member etcd.MemberState) bool { return member.Healthy() && !member.Learner })

	return scalesUp && !newSpec && votes && m.NodeName != ""
}

// owesReplacement reports whether a Machine has been remediated, or has left etcd while storage holds it. For the latter,
// a Machine that is starting may be the replacement.
func (p *planner) owesReplacement(anyStarting bool) bool {
	return p.pendingReplacement() != nil || (!anyStarting && slices.ContainsFunc(p.leaving, p.heldOutsideEtcd))
}

func anyMachineExists(p *planner, _ *Machine) *Decision {
	if len(p.Machines) > 0 {
		return nil
	}

	return wait(controlplanev1.PlanControlPlaneLostReason,
		"Etcd was bootstrapped, but Cluster %s has no control-plane Machines. If the nodes still run, move or restore their Machines. "+
			"Otherwise, restore a snapshot with %s. If there is no snapshot, %s",
		p.Cluster.Name, prose.Command("etcd", "restore", "--cluster", p.Cluster.Name, "FILE"), etcdLostAdvice(p))
}

func memberMayJoin(p *planner, _ *Machine) *Decision {
	if verdict := p.etcd.MayAdd(); !verdict.OK {
		return blockedByEtcd(verdict, "Cannot create a Machine")
	}

	return nil
}

// possibleMembers returns the members that belong, or may belong, to a Machine.
func (p *planner) possibleMembers(m *Machine) []etcd.MemberState {
	members := p.etcd.MembersOf(m.Name)
	if len(members) == 0 && !p.etcd.Accounted(m.Name) {
		members = p.etcd.Unowned()
	}

	return members
}

// memberMayLeave checks every member that may belong to the Machine.
func memberMayLeave(p *planner, m *Machine) *Decision {
	members := p.possibleMembers(m)

	for _, member := range members {
		if verdict := p.etcd.MayRemove(member.ID); !verdict.OK {
			return blockedByEtcd(verdict, "Cannot delete Machine "+m.Name)
		}
	}

	if len(members) == 0 {
		if verdict := p.etcd.HasQuorum(); !verdict.OK {
			return blockedByEtcd(verdict, "Cannot delete Machine "+m.Name)
		}
	}

	return nil
}

// isHealthy reports whether the Machine has a Node and meets all required conditions.
func (m *Machine) isHealthy() bool {
	return m.NodeName != "" && !slices.ContainsFunc(required, func(name string) bool { return !m.isConditionTrue(name) })
}

// requiredConditions returns the conditions that a Machine must meet while another is created or deleted. Deleted and
// outdated Machines need only those that let others join; otherwise a fix to a broken spec could never roll out. A node
// that is shutting down gets no exception, because its etcd member is about to stop.
func (m *Machine) requiredConditions() []string {
	if m.Steady && (m.Deletion != nil || len(m.Differences) > 0) {
		return joinConditions
	}

	return required
}

// healthProblem describes a missing Node, or the condition that most likely causes the others. It is "" if healthy.
func (p *planner) healthProblem(m *Machine, needs []string) string {
	if m.NodeName == "" {
		return prose.WithCause(fmt.Sprintf("Machine %s has no Node yet", m.Name), p.notJoined(m))
	}

	failing := slices.DeleteFunc(slices.Clone(needs), m.isConditionTrue)

	switch {
	case p.isStarting(m) && !m.ComponentsStarting:
		return prose.WithCause(fmt.Sprintf("Machine %s is not running the Kubernetes control plane yet", m.Name), p.notJoined(m))
	case len(failing) == 0:
		return ""
	case p.isStarting(m):
		return fmt.Sprintf("Machine %s is starting the Kubernetes control plane", m.Name)
	}

	name := slices.MinFunc(failing, func(a, b string) int { return cmp.Compare(m.causeRank(a), m.causeRank(b)) })

	c := meta.FindStatusCondition(m.Conditions, name)
	if c == nil {
		return fmt.Sprintf("Machine %s does not report %s", m.Name, name)
	}

	return prose.WithCause(fmt.Sprintf("Machine %s reports %s %s", m.Name, name, c.Status), c.Message)
}

// causeRank orders conditions that are not true, causes before symptoms. Pods are missing if a service is down, and
// Talos is not ready if a pod is not.
func (m *Machine) causeRank(condition string) int {
	c := meta.FindStatusCondition(m.Conditions, condition)

	switch {
	case condition == controlplanev1.MachineTalosHealthyCondition && m.ServiceError != "":
		return 0
	case condition == controlplanev1.MachineEtcdMemberHealthyCondition:
		return 1
	case c != nil && c.Reason == controlplanev1.MachineComponentNotReadyReason:
		return 2
	case condition == controlplanev1.MachineTalosHealthyCondition:
		return 3
	default:
		return 4
	}
}

// StartWait is the time allowed for a server to install, boot, and join etcd and Kubernetes.
const StartWait = 10 * time.Minute

// isNew reports whether m is younger than StartWait. Its age counts from its deletion if clock skew dates that earlier.
func (p *planner) isNew(m *Machine) bool {
	start := m.Created
	if m.Deletion != nil && m.Deletion.Since.Before(start) {
		start = m.Deletion.Since
	}

	return p.Now.Before(start.Add(StartWait))
}

// isStarting reports whether m is new and has no service error, and its components are starting or all still absent.
func (p *planner) isStarting(m *Machine) bool {
	anyComponent := slices.ContainsFunc(componentConditions, func(name string) bool {
		c := meta.FindStatusCondition(m.Conditions, name)

		return c == nil || c.Reason != controlplanev1.MachineComponentMissingReason
	})

	return p.isNew(m) && m.ServiceError == "" && (m.ComponentsStarting || !anyComponent)
}

// failingService reports the error of a service, with the remedy, or returns "".
func (m *Machine) failingService() string {
	if m.ServiceError == "" {
		return ""
	}

	return m.ServiceError + ". Correct the machine config"
}

// notJoined returns why a Machine has no Node or runs no control-plane components, or "" if no cause is known.
func (p *planner) notJoined(m *Machine) string {
	if m.ServiceError != "" {
		return m.failingService()
	}

	for _, member := range p.etcd.MembersOf(m.Name) {
		switch {
		case member.Name == "":
			return fmt.Sprintf("its etcd member %s %s", member.ID, member.Problem)
		case member.Learner:
			return fmt.Sprintf("its etcd member %s is a learner and cannot vote until it catches up", member.ID)
		}
	}

	lacksAddress := !m.Etcd.Answered && len(m.Addresses) == 0
	if m.Etcd.Problem != "" || lacksAddress {
		return m.notStartedReason()
	}

	return "" // It has responded without a problem, or was not probed.
}

func (m *Machine) isConditionTrue(condition string) bool {
	return meta.IsStatusConditionTrue(m.Conditions, condition)
}

// componentsHealthy reports whether the Machine has a Node and a healthy API server, controller manager and scheduler.
func (m *Machine) componentsHealthy() bool {
	return m.NodeName != "" && !slices.ContainsFunc(componentConditions, func(name string) bool { return !m.isConditionTrue(name) })
}
