// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// etcdCondition combines the member list with the Machines' conditions. A member that is unreachable past the grace
// period is unknown rather than unhealthy, because it may still vote.
//
//nolint:gocyclo // One case for each member state.
func etcdCondition(seen *observation, members etcd.Cluster) metav1.Condition {
	condition := controlplanev1.EtcdClusterHealthyCondition

	if members.Agreement != etcd.Agreed {
		// While all Machines still count as healthy, the nodes are only briefly unreachable.
		if conditions.IsTrue(seen.controlPlane, condition) && seen.allTrue(controlplanev1.MachineEtcdMemberHealthyCondition) {
			return *conditions.Get(seen.controlPlane, condition)
		}

		if members.Agreement == etcd.NoMembers || members.Agreement == etcd.NoQuorum {
			return unknownCondition(condition, controlplanev1.EtcdClusterUnknownReason, capitalize(cmp.Or(members.Problem, "no node reports etcd members")))
		}

		return falseCondition(condition, controlplanev1.EtcdClusterNotHealthyReason, capitalize(members.Problem))
	}

	var problems, unreachable []string

	// Report each alarm once, with its member.
	reportedAlarms := map[etcd.MemberID]bool{}

	for _, member := range members.Members {
		alarmed := slices.ContainsFunc(members.Alarms, func(alarm etcd.Alarm) bool { return alarm.Member == member.ID })

		switch {
		case member.Evidence < etcd.ByNameAndAddress:
			problems = append(problems, fmt.Sprintf("member %s matches no Machine", member))
		case member.Name == "": // added, but never started
			problems = append(problems, fmt.Sprintf("member %s %s", member, member.Problem))
			reportedAlarms[member.ID] = true
		case member.Learner:
			problems = append(problems, fmt.Sprintf("member %s is a learner and cannot vote until it catches up", member))
		case member.Healthy():
		case seen.etcdMemberStatus(member.Host) == metav1.ConditionTrue: // unreachable within the grace period
		case seen.etcdMemberStatus(member.Host) == metav1.ConditionUnknown && !alarmed:
			unreachable = append(unreachable, fmt.Sprintf("member %s %s", member, member.Problem))
		default:
			problems = append(problems, fmt.Sprintf("member %s %s", member, member.Problem))
			reportedAlarms[member.ID] = true
		}
	}

	for _, alarm := range members.Alarms {
		if !reportedAlarms[alarm.Member] {
			problems = append(problems, fmt.Sprintf("%s has the alarm %s", alarm.Of(), members.Explain(alarm)))
		}
	}

	switch {
	case len(problems) > 0:
		return falseCondition(condition, controlplanev1.EtcdClusterNotHealthyReason, capitalize(prose.Named(slices.Concat(problems, unreachable))))
	case len(unreachable) > 0:
		return unknownCondition(condition, controlplanev1.EtcdClusterHealthUnknownReason, capitalize(prose.Named(unreachable)))
	default:
		return trueCondition(condition, controlplanev1.EtcdClusterHealthyReason, "")
	}
}

// etcdMemberStatus returns the status of a Machine's EtcdMemberHealthy condition, or "" if it has none.
func (o *observation) etcdMemberStatus(name string) metav1.ConditionStatus {
	m := o.machine(name)
	if m == nil {
		return ""
	}

	return ptr.Deref(conditions.Get(m.object, controlplanev1.MachineEtcdMemberHealthyCondition), metav1.Condition{}).Status
}

// allTrue is true when there are Machines and a condition is true of each.
func (o *observation) allTrue(condition string) bool {
	machines := o.ownedMachines()

	return len(machines) > 0 && !slices.ContainsFunc(machines, func(m *clusterv1.Machine) bool { return !conditions.IsTrue(m, condition) })
}

// componentsCondition ignores Machines that are not provisioned yet.
func componentsCondition(machines []*clusterv1.Machine) metav1.Condition {
	condition := controlplanev1.ControlPlaneComponentsHealthyCondition

	var unhealthy, unknown []string

	for _, machine := range machines {
		if machine.Spec.ProviderID == "" {
			continue
		}

		for name := range components {
			switch c := conditions.Get(machine, name); {
			case c == nil || c.Status == metav1.ConditionUnknown:
				unknown = append(unknown, "Machine "+machine.Name)
			case c.Status == metav1.ConditionFalse:
				unhealthy = append(unhealthy, prose.WithCause("Machine "+machine.Name, c.Message))
			}
		}
	}

	switch {
	case len(unhealthy) > 0:
		return falseCondition(condition, controlplanev1.ControlPlaneComponentsNotHealthyReason, prose.Named(unhealthy))
	case len(unknown) > 0:
		return unknownCondition(condition, controlplanev1.ControlPlaneComponentsUnknownReason, "Component health is unknown on "+prose.Names(unknown))
	case !slices.ContainsFunc(machines, func(m *clusterv1.Machine) bool { return m.Spec.ProviderID != "" }):
		return unknownCondition(condition, controlplanev1.ControlPlaneComponentsUnknownReason, "No machine is provisioned")
	default:
		return trueCondition(condition, controlplanev1.ControlPlaneComponentsHealthyReason, "")
	}
}

// availableCondition is true when etcd has a quorum and a machine runs all components, unless the endpoint is down.
func availableCondition(seen *observation, members etcd.Cluster) metav1.Condition {
	condition := controlplanev1.AvailableCondition

	switch {
	case seen.snapshot.ControlPlane.Deleting:
		return falseCondition(condition, controlplanev1.NotAvailableReason, "The control plane is being deleted")
	case seen.snapshot.ControlPlane.Shutdown == controlplanev1.ShutDownReason:
		return falseCondition(condition, controlplanev1.ShutDownReason, "The cluster is shut down")
	case seen.snapshot.ControlPlane.SecondCluster != "":
		return falseCondition(condition, controlplanev1.PlanSecondClusterReason, seen.snapshot.ControlPlane.SecondCluster)
	case !seen.initialized():
		return falseCondition(condition, controlplanev1.NotAvailableReason, "The Kubernetes API server has not responded yet")
	case seen.secretsErr != nil:
		return falseCondition(condition, controlplanev1.NotAvailableReason, "See the condition "+controlplanev1.CertificatesAvailableCondition)
	}

	serving, maybeServing := countByStatus(seen.ownedMachines(), slices.Collect(maps.Keys(components))...)
	healthy, maybeHealthy := countByStatus(seen.ownedMachines(), controlplanev1.MachineEtcdMemberHealthyCondition)

	voters := members.Voters()
	if members.Agreement < etcd.Unsettled { // no usable member list, so assume one voter per Machine
		voters = len(seen.ownedMachines())
	}

	quorum := etcd.Quorum(max(voters, 1))

	var problems []string

	if healthy < quorum {
		problems = append(problems, fmt.Sprintf("%d of %d etcd members are healthy, and %d are needed", healthy, voters, quorum))
	}

	if serving == 0 {
		problems = append(problems, "no machine has a healthy API server, controller manager and scheduler")
	}

	switch message := capitalize(strings.Join(problems, "; ")); {
	case len(problems) == 0 && seen.operations.EndpointDown != "":
		return falseCondition(condition, controlplanev1.NotAvailableReason, capitalize(seen.operations.EndpointDown))
	case len(problems) == 0:
		return trueCondition(condition, controlplanev1.AvailableReason, "")
	case healthy+maybeHealthy >= quorum && serving+maybeServing > 0:
		return unknownCondition(condition, controlplanev1.AvailableUnknownReason, message)
	default:
		return falseCondition(condition, controlplanev1.NotAvailableReason, message)
	}
}

// countByStatus counts the Machines on which all of the conditions are true, and the others on which none is false.
func countByStatus(machines []*clusterv1.Machine, conditionTypes ...string) (healthy, undecided int) {
	for _, machine := range machines {
		isFalse := func(conditionType string) bool { return conditions.IsFalse(machine, conditionType) }
		isNotTrue := func(conditionType string) bool { return !conditions.IsTrue(machine, conditionType) }

		if !slices.ContainsFunc(conditionTypes, isNotTrue) {
			healthy++
		} else if !slices.ContainsFunc(conditionTypes, isFalse) {
			undecided++
		}
	}

	return healthy, undecided
}
