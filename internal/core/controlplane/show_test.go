// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// decide takes a snapshot of the model and returns the planner's decision.
func (w *world) decide() controlplane.Decision {
	s := w.snapshot()
	s.ControlPlane.ServedElsewhere = w.servingRecorded
	s.ControlPlane.Serving = controlplane.NeedsEndpointProbe(s) && w.serves()

	return controlplane.PlanRecordingOrphans(s, w.recordOrphans)
}

// snapshot returns what a controller sees. It is valid until the next call.
func (w *world) snapshot() controlplane.Snapshot {
	s := controlplane.Snapshot{
		Now: w.now,
		ControlPlane: controlplane.ControlPlane{
			Name: "demo", Deleting: w.deleting, Paused: w.paused, Spec: w.spec, Initialized: w.initialized,
			Bootstrap: w.controlPlaneRecord, BundleBootstrap: w.secretRecord, Remediation: w.remediation,
		},
		Workers: w.workers,
		Orphans: w.orphans,
	}

	if !w.clusterGone {
		s.Cluster = &w.cluster
	}

	w.observed = w.observed[:0]
	w.observedNodes = w.observedNodes[:0]

	for _, n := range w.nodes {
		if !n.foreign {
			w.observed = append(w.observed, w.observe(n))
		}

		if n.joined {
			w.observedNodes = append(w.observedNodes, controlplane.Node{Name: w.hostname(n.Name), Addresses: n.Addresses, Ready: n.up})
		}
	}

	s.Machines = w.observed
	s.Nodes = controlplane.Nodes{Known: w.quorum(0), Items: w.observedNodes}
	s.LoseEtcd(w.etcdLostOn)

	return s
}

func (w *world) observe(n *node) controlplane.Machine {
	if inputs := [4]string{n.version, w.spec.Version, n.template, w.template}; n.differenceInputs != inputs {
		n.differenceInputs = inputs
		n.Differences = differences(inputs)
	}

	m := n.Machine
	m.Version = n.version
	m.HadAddress = m.AddressRecorded || len(m.RecordedMembers) > 0 || len(m.Addresses) > 0 || m.NodeName != "" || n.provisioned // it has a provider ID

	m.Deletion = nil
	if n.stage > 0 {
		m.Deletion = &controlplane.Deletion{Since: n.Deletion.Since, Stage: stages[n.stage], AtHook: n.stage == atHook}
	}

	m.Conditions = w.conditions(n)
	m.Steady = n.up && n.reachable && n.shutdownTicks == 0

	switch {
	case len(n.Addresses) == 0:
		m.Etcd = etcd.View{}
	case n.staleView != nil && w.rng.IntN(2) == 0:
		m.Etcd = *n.staleView
	default:
		m.Etcd = w.view(n)
	}

	return m
}

func differences(inputs [4]string) []controlplane.Difference {
	var out []controlplane.Difference

	if have, want := inputs[0], inputs[1]; have != want {
		out = append(out, controlplane.Difference{Field: "version", Message: "Version " + have + ", " + want + " required", InPlace: true})
	}

	if have, want := inputs[2], inputs[3]; have != want {
		out = append(out, controlplane.Difference{Field: "infrastructureRef", Message: "Created from " + have + ", " + want + " required"})
	}

	return out
}

// view returns what probing a node reveals about etcd. The result includes the member list only if the node is a voter
// and etcd has quorum.
func (w *world) view(n *node) etcd.View {
	switch {
	case !n.provisioned:
		return etcd.View{}
	case !n.up || !n.reachable:
		return etcd.View{Problem: "no response from its Talos API"}
	case w.rng != nil && n.pullTicks > 3:
		return etcd.View{Answered: true, Problem: "its disk is not there yet"}
	}

	v := etcd.View{Answered: true, Data: etcd.DataAbsent}
	m := w.memberBy(n.member)
	if n.data && (m == nil || m.started) {
		v.Data = etcd.DataPresent
	}

	if m == nil || !m.started {
		return v // etcd lists the member before the node has data
	}

	v.Self = n.member
	v.Applied = 100

	if !w.quorum(0) {
		v.Errors = []string{"etcdserver: no leader"}

		return v
	}

	v.Leader = w.leader

	if !m.learner {
		v.Members = w.listed()
	}

	return v
}

// listed returns the member list. It is rebuilt after each change, so that earlier views keep their own copy.
func (w *world) listed() []etcd.Member {
	if w.list == nil {
		w.list = make([]etcd.Member, 0, len(w.members))

		for _, m := range w.members {
			name := ""
			if m.started {
				name = w.hostname(m.host)
			}

			w.list = append(w.list, etcd.Member{ID: m.id, Name: name, Learner: m.learner, PeerURLs: m.peers})
		}
	}

	return w.list
}

// conditionsOf returns machine conditions that all have the same status.
func conditionsOf(status metav1.ConditionStatus, message string) []metav1.Condition {
	var out []metav1.Condition

	for _, name := range []string{
		controlplanev1.MachineAPIServerPodHealthyCondition, controlplanev1.MachineControllerManagerPodHealthyCondition,
		controlplanev1.MachineSchedulerPodHealthyCondition, controlplanev1.MachineEtcdMemberHealthyCondition, controlplanev1.MachineTalosHealthyCondition,
	} {
		out = append(out, metav1.Condition{Type: name, Status: status, Reason: "Model", Message: message})
	}

	return out
}

var (
	allHealthy = conditionsOf(metav1.ConditionTrue, "")
	allUnknown = conditionsOf(metav1.ConditionUnknown, "Node is unreachable")

	// onlyTalosUnhealthy are the conditions of a machine whose etcd and Kubernetes control plane are healthy, but another
	// part of Talos is not.
	onlyTalosUnhealthy = append(conditionsOf(metav1.ConditionTrue, "")[:4:4], metav1.Condition{
		Type: controlplanev1.MachineTalosHealthyCondition, Status: metav1.ConditionFalse, Reason: "Model", Message: "It waits for what it does not have",
	})

	// unhealthyTimedOut are the conditions of a machine whose Talos is unhealthy and whose MachineHealthCheck has timed out.
	unhealthyTimedOut = append(slices.Clone(onlyTalosUnhealthy), unreachableTimedOut[5:]...)

	// unreachableTimedOut are the conditions of an unreachable machine whose MachineHealthCheck has timed out.
	unreachableTimedOut = append(conditionsOf(metav1.ConditionUnknown, "Node is unreachable"),
		metav1.Condition{Type: clusterv1.MachineHealthCheckSucceededCondition, Status: metav1.ConditionFalse},
		metav1.Condition{Type: clusterv1.MachineOwnerRemediatedCondition, Status: metav1.ConditionFalse})
)

func (w *world) conditions(n *node) []metav1.Condition {
	switch {
	case n.noStatusTicks > 0:
		return nil
	case n.dead && n.unhealthyTicks > 12: // six minutes
		return unreachableTimedOut
	case !n.up || !n.reachable || n.NodeName == "" || w.memberBy(n.member) == nil:
		return allUnknown
	case n.talosUnhealthy && n.healthChecked:
		return unhealthyTimedOut
	case n.talosUnhealthy:
		return onlyTalosUnhealthy
	default:
		return allHealthy
	}
}
