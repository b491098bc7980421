// SPDX-License-Identifier: Apache-2.0

package inventory

import (
	"cmp"

	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// linkPeers gives each subject the other machines of its cluster.
func linkPeers(subjects []*Subject) {
	controlPlanes := map[*clusterv1.Cluster][]machineconfig.Peer{}
	machines := map[*clusterv1.Cluster][]machineconfig.Peer{}

	for _, subject := range subjects {
		if subject.Machine.ControlPlane {
			controlPlanes[subject.Cluster] = append(controlPlanes[subject.Cluster], subject.peer())
		}

		if !subject.IsTemplate() {
			machines[subject.Cluster] = append(machines[subject.Cluster], subject.peer())
		}
	}

	for _, subject := range subjects {
		subject.controlPlanes = controlPlanes[subject.Cluster]
		subject.completeClusterStatus()

		// A template would conflict with the Machines that it has already created, so its only peer is its own replica.
		if !subject.IsTemplate() {
			subject.Machines = machines[subject.Cluster]
		} else if subject.Replicas > 1 {
			replica := subject.peer()
			replica.Machine.Name = "the other replicas of " + subject.Ref.Name
			subject.Machines = []machineconfig.Peer{replica}
		}
	}
}

// completeClusterStatus fills in the status of a Cluster from a file: the control plane's replicas, and whether there
// is a worker. It writes only what is missing, because the web view shares a Cluster between requests.
func (s *Subject) completeClusterStatus() {
	if s.ControlPlane == nil {
		return
	}

	status := &s.Cluster.Status
	replicas := cmp.Or(s.ControlPlane.Spec.Replicas, new(int32(1)))

	if status.ControlPlane == nil || !ptr.Equal(status.ControlPlane.DesiredReplicas, replicas) {
		status.ControlPlane = &clusterv1.ClusterControlPlaneStatus{DesiredReplicas: replicas}
	}

	hasWorkers := status.Workers != nil && ptr.Deref(status.Workers.DesiredReplicas, 0) > 0

	if !hasWorkers && !s.Machine.ControlPlane && s.Replicas != 0 {
		status.Workers = &clusterv1.WorkersStatus{DesiredReplicas: new(int32(1))}
	}
}

func (s *Subject) peer() machineconfig.Peer {
	return machineconfig.Peer{Machine: s.Machine, TalosConfig: s.TalosConfig}
}

// IsTemplate reports whether the subject stands for any number of machines.
func (s *Subject) IsTemplate() bool {
	return s.Ref == s.owner && s.Ref.Kind != machineconfig.KindMachine
}

func membersOf(set *manifest.Set, cluster *clusterv1.Cluster) []inputs.Member {
	var members []inputs.Member

	for _, machine := range set.Machines {
		if machine.Namespace == cluster.Namespace && machine.Spec.ClusterName == cluster.Name {
			config := manifest.Find(set.TalosConfigs, machine.Namespace, machine.Spec.Bootstrap.ConfigRef.Name)
			members = append(members, inputs.Member{Machine: machine, TalosConfig: cmp.Or(config, &bootstrapv1.TalosConfig{})})
		}
	}

	return members
}
