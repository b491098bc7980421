// SPDX-License-Identifier: Apache-2.0

package model

import (
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// syncBudgets maintains the disruption budgets. Source: controller/instance_manager_controller.go, syncInstanceManagerPDB.
func (s *State) syncBudgets() {
	for _, im := range sorted(s.InstanceManagers) {
		kube := s.KubeNodes[im.Spec.NodeID]
		if im.Status.CurrentState != lh.ManagerRunning || kube == nil {
			continue
		}

		// For the cluster autoscaler, a schedulable node keeps its budget only while a volume depends on it.
		dispensable := kube.Spec.Unschedulable || s.on(SettingClusterAutoscaler)

		switch {
		case dispensable && s.mayDeleteBudget(im):
			delete(s.Budgets, im.Name)
		case !kube.Spec.Unschedulable && s.Budgets[im.Name] == nil:
			s.Budgets[im.Name] = &policyv1.PodDisruptionBudget{
				ObjectMeta: metav1.ObjectMeta{Name: im.Name, Namespace: s.Namespace, Labels: map[string]string{LabelManagedBy: ManagerApp}},
				Spec:       policyv1.PodDisruptionBudgetSpec{MinAvailable: new(intstr.FromInt32(1)), Selector: &metav1.LabelSelector{MatchLabels: im.Labels}},
			}
		}
	}
}

// mayDeleteBudget reports whether an instance manager's pod may be evicted: no engine runs on the node, and the
// replicas satisfy the drain policy. Source: canDeleteInstanceManagerPDB.
func (s *State) mayDeleteBudget(im *lh.InstanceManager) bool {
	node := im.Spec.NodeID

	for _, other := range s.InstanceManagers {
		if other.Spec.NodeID == node && len(other.Status.InstanceEngines) > 0 {
			return false
		}
	}

	policy := s.setting(SettingNodeDrainPolicy)
	if policy == DrainAlwaysAllow {
		return true
	}

	for _, r := range sorted(s.Replicas) {
		if r.Spec.NodeID != node {
			continue
		}

		if policy == DrainEvict {
			return false
		}

		stopped := r.Spec.DesireState == lh.InstanceStopped && r.Status.CurrentState == lh.InstanceStopped
		unused := r.Spec.HealthyAt == "" && r.Spec.FailedAt == ""

		if policy == DrainAllowIfStopped && stopped {
			continue
		}

		// If looking up the volume's other replicas fails, Longhorn keeps the instance manager's PodDisruptionBudget, even if
		// the replica on this node is unused.
		if elsewhere, known := s.protectedElsewhere(r.Spec.VolumeName, node); !known || (!elsewhere && !unused) {
			return false
		}
	}

	return true
}

// protectedElsewhere reports whether a volume has a healthy replica on another uncordoned node whose instance manager
// runs and has a disruption budget. The result is unknown if a healthy replica's Kubernetes Node is missing: Longhorn
// then returns an error, and the caller stops (longhorn#10833). Source: datastore/longhorn.go,
// ListVolumePDBProtectedHealthyReplicasRO.
func (s *State) protectedElsewhere(volume, node string) (elsewhere, known bool) {
	for _, r := range s.replicasOf(volume) {
		if r.Spec.HealthyAt == "" || r.Spec.FailedAt != "" {
			continue
		}

		kube := s.KubeNodes[r.Spec.NodeID]
		if kube == nil {
			return false, false
		}

		im := s.instanceManager(r.Spec.NodeID, r.Spec.DataEngine)
		if kube.Spec.Unschedulable || im == nil || im.Status.CurrentState != lh.ManagerRunning || s.Budgets[im.Name] == nil {
			continue
		}

		if r.Spec.NodeID != node {
			elsewhere = true
		}
	}

	return elsewhere, true
}
