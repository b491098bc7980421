// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

var machineConditions = []string{
	controlplanev1.MachineUpToDateCondition,
	controlplanev1.MachineAPIServerPodHealthyCondition,
	controlplanev1.MachineControllerManagerPodHealthyCondition,
	controlplanev1.MachineSchedulerPodHealthyCondition,
	controlplanev1.MachineEtcdMemberHealthyCondition,
	controlplanev1.MachineTalosHealthyCondition,
}

// readinessGates are the conditions that every Machine of a control plane needs to be ready.
var readinessGates = []clusterv1.MachineReadinessGate{
	{ConditionType: controlplanev1.MachineAPIServerPodHealthyCondition},
	{ConditionType: controlplanev1.MachineControllerManagerPodHealthyCondition},
	{ConditionType: controlplanev1.MachineSchedulerPodHealthyCondition},
	{ConditionType: controlplanev1.MachineEtcdMemberHealthyCondition},
	{ConditionType: controlplanev1.MachineTalosHealthyCondition},
}

// components are the static pods of a control-plane machine, by the condition that reports on each.
var components = map[string]string{
	controlplanev1.MachineAPIServerPodHealthyCondition:         "kube-apiserver",
	controlplanev1.MachineControllerManagerPodHealthyCondition: "kube-controller-manager",
	controlplanev1.MachineSchedulerPodHealthyCondition:         "kube-scheduler",
}

// evaluateHealth derives the Machines' conditions, for status and for the planner, from the probes.
func (o *observation) evaluateHealth(gracePeriod time.Duration) {
	if !o.etcdMatters() {
		return
	}

	members := controlplane.EtcdOf(o.snapshot)
	disconnectedFor := o.disconnectedFor()
	ready := o.readyNodes()

	for i, m := range o.machines {
		out := &o.snapshot.Machines[i]
		if !out.Ours {
			continue
		}

		setCondition(m.object, o.withUpgradePath(m.object, upToDate(m.object, out.Differences)), maxMachineMessage)

		last, probed := o.plane.views[m.object.UID]
		probed = probed && o.nodes != nil
		node := o.lastObservation(last, probed)
		othersReady := ready > 1 || (ready == 1 && !node.KubernetesReady())
		current := health(out.Name, node, members, othersReady)
		out.Steady = node.Steady()
		out.ComponentsStarting = node.ComponentsStarting()
		out.ServiceError = node.ServiceError()

		if m.config != nil {
			appendToTalosHealthy(current, hostnameMismatch(&m.config.Spec, out.Name, node))
		}

		unreachableFor := disconnectedFor
		if probed {
			unreachableFor = last.unreachableFor(o.snapshot.Now)
		}

		for _, each := range current {
			setCondition(m.object, withGracePeriod(gracePeriod, each, conditions.Get(m.stored, each.Type), unreachableFor), maxMachineMessage)
		}

		// The planner gets the conditions without the grace period: a briefly unreachable node is not reported as
		// unhealthy, but it blocks disrupting other nodes.
		out.Conditions = slices.Clone(m.object.Status.Conditions)

		for _, each := range current {
			if existing := meta.FindStatusCondition(out.Conditions, each.Type); existing != nil {
				*existing = each
			}
		}
	}
}

// disconnectedFor returns how long there has been no connection to the nodes, or zero, and records when that began.
func (o *observation) disconnectedFor() time.Duration {
	switch {
	case o.nodes != nil:
		o.plane.disconnectedSince = time.Time{}

		return 0
	case o.plane.disconnectedSince.IsZero():
		o.plane.disconnectedSince = o.snapshot.Now
	}

	return o.snapshot.Now.Sub(o.plane.disconnectedSince)
}

// lastObservation returns the node from its last probe or, if probed is false, a node whose Err explains why.
func (o *observation) lastObservation(last view, probed bool) talos.Node {
	switch {
	case probed:
		return last.node
	case o.disconnected != "":
		return talos.Node{Err: fmt.Errorf("cannot query the nodes: %s", o.disconnected)}
	case o.nodes == nil && o.secretsErr != nil:
		return talos.Node{Err: fmt.Errorf("cannot query the nodes: see the condition %s of the TalosControlPlane", controlplanev1.CertificatesAvailableCondition)}
	default:
		return talos.Node{Err: errors.New("the node has not been probed yet")}
	}
}

// withGracePeriod returns the condition to report. If current only says that the node cannot be inspected, the previous
// condition stays during the grace period, and afterward the reason becomes ConnectionDown.
func withGracePeriod(gracePeriod time.Duration, current metav1.Condition, before *metav1.Condition, unreachableFor time.Duration) metav1.Condition {
	neverInspected := before == nil || before.Reason == controlplanev1.MachineNotInspectedReason

	switch {
	case current.Reason != controlplanev1.MachineNotInspectedReason, neverInspected:
		return current
	case unreachableFor <= gracePeriod:
		return *before
	default:
		current.Reason = controlplanev1.MachineConnectionDownReason

		return current
	}
}

// health derives conditions from a node's observation. othersReady is true if another Machine's Node is ready.
func health(name string, node talos.Node, members etcd.Cluster, othersReady bool) []metav1.Condition {
	if node.Err != nil {
		message := capitalize(prose.Shorten(node.Err.Error()))

		return xslices.Map(readinessGates, func(gate clusterv1.MachineReadinessGate) metav1.Condition {
			return unknownCondition(gate.ConditionType, controlplanev1.MachineNotInspectedReason, message)
		})
	}

	return []metav1.Condition{
		podHealth(controlplanev1.MachineAPIServerPodHealthyCondition, node),
		podHealth(controlplanev1.MachineControllerManagerPodHealthyCondition, node),
		podHealth(controlplanev1.MachineSchedulerPodHealthyCondition, node),
		memberHealth(name, node, members),
		talosHealth(node, othersReady),
	}
}

func podHealth(condition string, node talos.Node) metav1.Condition {
	component := components[condition]
	pod, exists := node.StaticPod(component)

	switch {
	case exists && pod.Ready:
		return trueCondition(condition, controlplanev1.MachineComponentRunningReason, "")
	case exists:
		return falseCondition(condition, controlplanev1.MachineComponentNotReadyReason, prose.WithCause(component+" is not ready", pod.Problem))
	case node.KubeletCSRPending:
		return unknownCondition(condition, controlplanev1.MachineInspectionFailedReason,
			"Talos cannot read static pod status until the kubelet's serving certificate is approved (rotate-server-certificates): "+
				"approve the pending CertificateSigningRequest in the workload cluster, or install an approver")
	case node.KubeletCertificateExpired:
		return unknownCondition(condition, controlplanev1.MachineInspectionFailedReason,
			"Talos cannot read static pod status, because the kubelet's serving certificate has expired: to renew it, run "+prose.Command("reboot", node.Machine))
	case !node.PodsKnown:
		return unknownCondition(condition, controlplanev1.MachineInspectionFailedReason, "The node did not report its static pods")
	default:
		return falseCondition(condition, controlplanev1.MachineComponentMissingReason, "The node is not running "+component)
	}
}

// memberHealth returns the EtcdMemberHealthy condition of the named Machine.
func memberHealth(name string, node talos.Node, members etcd.Cluster) metav1.Condition {
	condition := controlplanev1.MachineEtcdMemberHealthyCondition
	hosted := members.MembersOf(name)

	// The member that the node itself reports takes precedence.
	at := max(slices.IndexFunc(hosted, func(m etcd.MemberState) bool { return m.Evidence == etcd.BySelf }), 0)

	switch {
	case node.Etcd.Self == 0 && len(node.Services) == 0:
		return unknownCondition(condition, controlplanev1.MachineInspectionFailedReason, "The node did not report the state of etcd")
	case members.Agreement == etcd.Divided, members.Agreement == etcd.NoQuorum && !followsVotingLeader(node, members):
		return falseCondition(condition, controlplanev1.MachineNotHealthyReason, capitalize(members.Problem))
	case len(hosted) == 0:
		return falseCondition(condition, controlplanev1.MachineEtcdMemberMissingReason, prose.WithCause("The machine has no etcd member", node.Etcd.Problem))
	case hosted[at].Name == "": // added, but never started
		return falseCondition(condition, controlplanev1.MachineNotHealthyReason, fmt.Sprintf("Etcd member %s %s. %s", hosted[at].ID, hosted[at].Problem, stuckMemberAdvice(node)))
	case hosted[at].Learner:
		return falseCondition(condition, controlplanev1.MachineNotHealthyReason,
			fmt.Sprintf("Etcd member %s is a learner and cannot vote until it catches up. %s", hosted[at].ID, stuckMemberAdvice(node)))
	case !hosted[at].Healthy():
		return falseCondition(condition, controlplanev1.MachineNotHealthyReason, fmt.Sprintf("Etcd member %s %s", hosted[at].ID, hosted[at].Problem))
	default:
		return trueCondition(condition, controlplanev1.MachineHealthyReason, "")
	}
}

// followsVotingLeader reports whether the node is a voter with a leader. A leader without quorum would step down.
func followsVotingLeader(node talos.Node, members etcd.Cluster) bool {
	leader, leaderListed := members.Member(node.Etcd.Leader)
	self, selfListed := members.Member(node.Etcd.Self)

	return node.Etcd.Answered && leaderListed && selfListed && !leader.Learner && !self.Learner
}

// stuckMemberAdvice is the advice for a member that is not promoted.
func stuckMemberAdvice(node talos.Node) string {
	return "If this persists, check the etcd logs with " + prose.Talosctl(node.Host, "logs", "etcd") + ", or delete the Machine to replace it"
}

// upToDate builds the UpToDate condition, with one difference per line as Cluster API expects.
func upToDate(machine *clusterv1.Machine, differences []controlplane.Difference) metav1.Condition {
	condition := controlplanev1.MachineUpToDateCondition

	if len(differences) > 0 {
		lines := xslices.Map(differences, func(d controlplane.Difference) string { return "* " + d.Message })

		return falseCondition(condition, controlplanev1.MachineNotUpToDateReason, strings.Join(lines, "\n"))
	}

	if info := machine.Status.NodeInfo; info != nil && info.KubeletVersion != "" && info.KubeletVersion != machine.Spec.Version {
		return falseCondition(condition, controlplanev1.MachineUpToDateUpdatingReason,
			fmt.Sprintf("* Kubelet has version %s, %s required", info.KubeletVersion, machine.Spec.Version))
	}

	return trueCondition(condition, controlplanev1.MachineUpToDateReason, "")
}

func trueCondition(condition, reason, message string) metav1.Condition {
	return metav1.Condition{Type: condition, Status: metav1.ConditionTrue, Reason: reason, Message: message}
}

func falseCondition(condition, reason, message string) metav1.Condition {
	return metav1.Condition{Type: condition, Status: metav1.ConditionFalse, Reason: reason, Message: message}
}

func unknownCondition(condition, reason, message string) metav1.Condition {
	return metav1.Condition{Type: condition, Status: metav1.ConditionUnknown, Reason: reason, Message: message}
}

func capitalize(text string) string {
	if text == "" {
		return text
	}

	return strings.ToUpper(text[:1]) + text[1:]
}

func talosHealth(node talos.Node, othersReady bool) metav1.Condition {
	problems, notes := node.Problems(othersReady)
	if len(problems) == 0 && node.ServiceError() == "" {
		return trueCondition(controlplanev1.MachineTalosHealthyCondition, controlplanev1.MachineHealthyReason, capitalize(prose.Named(notes)))
	}

	// A failing service causes the other problems, so report only that.
	cause := cmp.Or(node.ServiceError(), prose.Named(problems))

	return falseCondition(controlplanev1.MachineTalosHealthyCondition, controlplanev1.MachineNotHealthyReason, capitalize(cause))
}

func (o *observation) readyNodes() int {
	ready := 0

	for i, m := range o.machines {
		if last, probed := o.plane.views[m.object.UID]; probed && o.nodes != nil && o.snapshot.Machines[i].Ours && last.node.KubernetesReady() {
			ready++
		}
	}

	return ready
}

// hostnameMismatch describes a hostname that differs from hostname.source, or returns "". It is informational: a patch
// may set the name, and members and Nodes are matched by ID.
func hostnameMismatch(spec *bootstrapv1.TalosConfigSpec, machine string, node talos.Node) string {
	// What follows a dot in the name is the domain.
	wanted, _, _ := strings.Cut(machine, ".")
	if spec.Hostname.Source != bootstrapv1.HostnameSourceMachineName || node.Hostname == "" || strings.EqualFold(node.Hostname, wanted) {
		return ""
	}

	return fmt.Sprintf("The hostname is %s, but hostname.source in the TalosConfig expects the Machine name: check whether a patch or the "+
		"platform overrides it. This does not block any operation", node.Hostname)
}

func appendToTalosHealthy(all []metav1.Condition, note string) {
	if healthy := meta.FindStatusCondition(all, controlplanev1.MachineTalosHealthyCondition); healthy != nil && note != "" {
		healthy.Message = strings.TrimPrefix(healthy.Message+". "+note, ". ")
	}
}
