// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/etcd"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// gate is a thing that must hold before an action. m is the machine that goes, nil for a creation.
type gate struct {
	// why says what the gate keeps from happening.
	why   string
	check func(p *planner, m *Machine) *Decision
}

// creation must hold before a machine is made.
var creation = []gate{
	{"A cluster that is being deleted gets no new machine.", clusterStays},
	{"A machine needs the cluster's network and load balancer.", infrastructureThere},
	{"The machine config contains the endpoint.", endpointThere},
	{"The machine config contains the cluster's secrets.", secretsThere},
	{"The infrastructure machine is cloned from the template.", templateThere},
	{"A pending topology version change would make the new Machine outdated immediately.", topologySettled},
	{"No Machine is created during a deletion, except to replace the last one.", nobodyLeaves},
	{"All Machines must be healthy first; remediation only needs one with a complete Kubernetes control plane.", othersWell},
	{"A new Machine needs a cluster to join; with no Machines, etcd is lost or a move is incomplete.", somebodyThere},
	{"A member that never starts must not break quorum, and etcd only adds members when all voters are healthy.", memberMayJoin},
}

// first is what must hold before the first machine is made: there is nothing to be well yet.
var first = creation[:5]

// removal must hold before a machine is deleted because there are too many or it is not as the spec wants it.
var removal = []gate{
	{"Cluster deletion takes precedence.", clusterStays},
	{"A pending topology version change would cause a needless replacement.", topologySettled},
	{"One machine at a time.", nobodyLeaves},
	{"An in-place operation already disrupts one node.", (*planner).operates},
	{"A Machine is deleted only if its replacement can be created.", replaceable},
	{"Each remaining Machine must have a Node and true health conditions; Unknown does not count.", othersWell},
	{"The remaining members must form a quorum.", memberMayLeave},
	{"A deletion cannot be undone, so it starts only if the node's volumes can be evacuated.", storageAllows},
}

// Gates are the gates in their order, for documentation: what they are for, and a line of reason each.
func Gates() map[string][]string {
	reasons := func(gates []gate) []string {
		out := make([]string, 0, len(gates))
		for _, each := range gates {
			out = append(out, each.why)
		}

		return out
	}

	order := make([]string, 0, len(steps))
	for _, each := range steps {
		order = append(order, each.why)
	}

	repair := make([]string, 0, len(remediation))
	for _, each := range remediation {
		repair = append(repair, each.why)
	}

	return map[string][]string{
		"steps": order, "first machine": reasons(first), "creation": reasons(creation), "removal": reasons(removal), "remediation": repair,
	}
}

// pass is the first gate's no, or nil.
func (p *planner) pass(gates []gate, m *Machine) *Decision {
	for _, each := range gates {
		if d := each.check(p, m); d != nil {
			return d
		}
	}

	return nil
}

func clusterStays(p *planner, _ *Machine) *Decision {
	if p.Cluster.Deleting {
		return wait(controlplanev1.PlanClusterDeletingReason, "Cluster %s is being deleted", p.Cluster.Name)
	}

	return nil
}

func infrastructureThere(p *planner, _ *Machine) *Decision {
	if !p.Cluster.InfrastructureProvisioned {
		return wait(controlplanev1.PlanWaitingForInfrastructureReason, "The infrastructure of Cluster %s is not provisioned yet", p.Cluster.Name)
	}

	return nil
}

func endpointThere(p *planner, _ *Machine) *Decision {
	if !p.Cluster.Endpoint {
		return wait(controlplanev1.PlanWaitingForEndpointReason, "Cluster %s has no control-plane endpoint yet (spec.controlPlaneEndpoint)", p.Cluster.Name)
	}

	return nil
}

func secretsThere(p *planner, _ *Machine) *Decision {
	if problem := p.ControlPlane.SecretsProblem; problem != "" {
		return wait(controlplanev1.PlanWaitingForSecretsReason, "The cluster's secrets cannot be used: %s", problem)
	}

	return nil
}

func templateThere(p *planner, _ *Machine) *Decision {
	if problem := cmp.Or(p.ControlPlane.TemplateProblem, p.ControlPlane.JoinProblem); problem != "" {
		return wait(controlplanev1.PlanWaitingForTemplateReason, "Cannot create a Machine: %s", problem)
	}

	return nil
}

// replaceable asks for what the first machine needs, unless there are too many machines: then none takes the place of the one that goes.
func replaceable(p *planner, _ *Machine) *Decision {
	if len(p.live) > p.replicas() {
		return nil
	}

	return p.pass(first, nil)
}

func topologySettled(p *planner, _ *Machine) *Decision {
	topology, step, own := p.Cluster.TopologyVersion, p.Cluster.UpgradeStep, p.ControlPlane.Spec.Version
	if topology == "" || topology == own || step == own {
		return nil
	}

	if step != "" {
		topology = step
	}

	return wait(controlplanev1.PlanWaitingForTopologyReason, "The topology of Cluster %s is about to set version %s", p.Cluster.Name, topology)
}

func nobodyLeaves(p *planner, m *Machine) *Decision {
	if len(p.leaving) == 0 || (m == nil && (p.lastLeaves() || p.needsSurge())) {
		return nil
	}

	return wait(controlplanev1.PlanMachineDeletingReason, "Machine %s is being deleted: %s", p.leaving[0].Name, p.leaving[0].stage())
}

// lastLeaves is true when the only machine there is goes: another has to take its place in etcd, and what its drain evicts a place to run.
func (p *planner) lastLeaves() bool {
	if len(p.ours) != 1 || len(p.leaving) != 1 || !p.leaving[0].Deletion.beforeInfrastructure() {
		return false
	}

	members := p.etcd.MembersOf(p.leaving[0].Name)

	return len(members) == 1 && p.etcd.MayRemove(members[0].ID).Reason == etcd.LastMember
}

// operates is when an operation in place is running on a machine beside one.
func (p *planner) operates(beside *Machine) *Decision {
	for _, m := range p.ours {
		if m != beside && m.Operation != "" {
			return wait(controlplanev1.PlanOperationRunningReason, "An in-place operation is running on Machine %s: %s", m.Name, m.Operation)
		}
	}

	return nil
}

// othersWell wants every machine well but the one that goes. While an unhealthy machine is being replaced, one that has a whole Kubernetes
// control plane is enough, as it was for the deletion of that machine: otherwise two faults at a time could never be mended. Whether a member
// may join is for etcd to say.
func othersWell(p *planner, m *Machine) *Decision {
	var unwell []string

	serve, reason := false, controlplanev1.PlanWaitingForMachineReason

	// The last whole Kubernetes control plane stays until there is another, also when all are to be replaced.
	last := m != nil && m.componentsWell() && !slices.ContainsFunc(p.ours, func(other *Machine) bool { return other != m && other.componentsWell() })

	for _, other := range p.ours {
		if other == m {
			continue
		}

		serve = serve || other.componentsWell()

		needs := other.needs()
		if last {
			needs = required
		}

		if complaint := p.complaint(other, needs); complaint != "" {
			unwell = append(unwell, complaint)

			if other.NodeName != "" && !p.comesUp(other) {
				reason = controlplanev1.PlanMachineUnhealthyReason
			}
		}
	}

	if len(unwell) == 0 || (m == nil && p.replaces() != nil && serve) {
		return nil
	}

	return wait(reason, "%s", prose.InOrder(unwell))
}

func somebodyThere(p *planner, _ *Machine) *Decision {
	if len(p.Machines) > 0 {
		return nil
	}

	return wait(controlplanev1.PlanControlPlaneLostReason,
		"Etcd was bootstrapped, but Cluster %s has no control-plane Machines. If the nodes still run, move or restore their Machines. If all etcd data is lost, %s", p.Cluster.Name, p.beginAnew())
}

func memberMayJoin(p *planner, _ *Machine) *Decision {
	if verdict := p.etcd.MayAdd(); !verdict.OK {
		return blockedByEtcd(verdict, "Cannot create a Machine")
	}

	return nil
}

// mayHave are the members of a machine, or those that may be its own.
func (p *planner) mayHave(m *Machine) []etcd.MemberState {
	members := p.etcd.MembersOf(m.Name)
	if len(members) == 0 && !p.etcd.Accounted(m.Name) {
		members = p.etcd.Unowned()
	}

	return members
}

// memberMayLeave asks about each member that may be the machine's.
func memberMayLeave(p *planner, m *Machine) *Decision {
	members := p.mayHave(m)

	for _, member := range members {
		if verdict := p.etcd.MayRemove(member.ID); !verdict.OK {
			return blockedByEtcd(verdict, "Machine "+m.Name+" stays")
		}
	}

	if len(members) == 0 {
		if verdict := p.etcd.HasQuorum(); !verdict.OK {
			return blockedByEtcd(verdict, "Machine "+m.Name+" stays")
		}
	}

	return nil
}

// well is true for a machine that has a Node and everything that is required.
func (m *Machine) well() bool {
	return m.NodeName != "" && !slices.ContainsFunc(required, func(name string) bool { return !m.says(name) })
}

// needs are the conditions that must be true of a machine while another is made or goes. Of one that goes, or that is not as the spec wants it,
// only those that others need to join: what ails its Talos, its scheduler or its controller manager is what those in its place may be without,
// and if they had to wait for that, a fault of a spec that is mended could never be mended on machines. A node on its way down is another
// matter: it takes its etcd member with it.
func (m *Machine) needs() []string {
	if m.Steady && (m.Deletion != nil || len(m.Differences) > 0) {
		return forOthers
	}

	return required
}

// complaint says which of some conditions are not true of a machine; empty when all are, and it has a Node. Conditions of which the same is
// said, as of all when a node does not answer, are named together.
func (p *planner) complaint(m *Machine, needs []string) string {
	if m.NodeName == "" {
		return joined(fmt.Sprintf("Machine %s has no Node yet", m.Name), p.notJoined(m))
	}

	if p.comesUp(m) {
		return joined(fmt.Sprintf("Machine %s is not running the Kubernetes control plane yet", m.Name), p.notJoined(m))
	}

	type saying struct {
		conditions []string
		what       string
	}

	var all []saying

	for _, name := range needs {
		what := ""

		switch c := meta.FindStatusCondition(m.Conditions, name); {
		case c == nil:
			what = "" // it says nothing
		case c.Status != metav1.ConditionTrue:
			what = joined(string(c.Status), c.Message)
		default:
			continue
		}

		at := slices.IndexFunc(all, func(s saying) bool { return s.what == what })
		if at < 0 {
			at = len(all)
			all = append(all, saying{what: what})
		}

		all[at].conditions = append(all[at].conditions, name)
	}

	if len(all) == 0 {
		return ""
	}

	out := make([]string, 0, len(all))
	for _, each := range all {
		verb := "reports "
		if each.what == "" {
			verb = "does not report "
		}

		out = append(out, strings.TrimSpace(verb+strings.Join(each.conditions, ", ")+" "+each.what))
	}

	return fmt.Sprintf("Machine %s %s", m.Name, strings.Join(out, ", "))
}

// StartWait is how old a Machine is whose node has joined etcd and Kubernetes if it runs at all: a server may take that long to be installed and to start.
const StartWait = 10 * time.Minute

// young is true for a Machine that is not that old. One that was deleted before it was made, by a clock that was ahead then, is as old as its deletion.
func (p *planner) young(m *Machine) bool {
	made := m.Created
	if m.Deletion != nil && m.Deletion.Since.Before(made) {
		made = m.Deletion.Since
	}

	return p.Now.Before(made.Add(StartWait))
}

// comesUp is true for a young machine whose node answers and runs nothing of a Kubernetes control plane: that is no fault as long as it is young. What
// it runs and is not well may be one, and says why.
func (p *planner) comesUp(m *Machine) bool {
	return p.young(m) && !slices.ContainsFunc(ofKubernetes, func(name string) bool {
		c := meta.FindStatusCondition(m.Conditions, name)

		return c == nil || c.Reason != controlplanev1.MachineComponentMissingReason
	})
}

// notJoined says what is known of why a machine has no Node, or no control plane: what its node says, or its etcd member.
func (p *planner) notJoined(m *Machine) string {
	for _, member := range p.etcd.MembersOf(m.Name) {
		switch {
		case member.Name == "":
			return fmt.Sprintf("its etcd member %s %s", member.ID, member.Problem)
		case member.Learner:
			return fmt.Sprintf("its etcd member %s is a learner and cannot vote until it catches up", member.ID)
		}
	}

	if !m.Etcd.Answered && m.Etcd.Problem == "" && len(m.Addresses) > 0 {
		return "" // it was not asked
	}

	if !m.Etcd.Answered || m.Etcd.Problem != "" {
		return m.notUp()
	}

	return ""
}

func joined(what, why string) string {
	if why == "" {
		return what
	}

	return what + ": " + why
}

// says is the status of a condition of the machine.
func (m *Machine) says(condition string) bool {
	return meta.IsStatusConditionTrue(m.Conditions, condition)
}

// componentsWell is true when the machine has a whole Kubernetes control plane.
func (m *Machine) componentsWell() bool {
	return m.NodeName != "" && !slices.ContainsFunc(ofKubernetes, func(name string) bool { return !m.says(name) })
}
