// SPDX-License-Identifier: Apache-2.0

package up

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/conditions"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// deletionStatus is the line of a deleted Machine. Its host may be nil.
func (s snapshot) deletionStatus(m *clusterv1.Machine, host *infrastructurev1.TalosHost) line {
	hold := storage.Hold(m)
	if hold == nil {
		return s.removalStatus(m, host)
	}

	status := line{step: "Evacuating its volumes", detail: hold.Message, factual: true, manual: true, activity: activityOf(hold.Reason)}

	switch {
	case status.activity == blocked:
		status.step = "Waiting to be removed"
	case hold.Status == metav1.ConditionUnknown:
		status.step = "Checking its storage"
	}

	return status
}

// removalStatus returns the line of a deleted Machine, with the deletion stage that Cluster API has reached.
func (s snapshot) removalStatus(m *clusterv1.Machine, host *infrastructurev1.TalosHost) line {
	message := conditions.GetMessage(m, clusterv1.MachineDeletingCondition)

	switch reason := conditions.GetReason(m, clusterv1.MachineDeletingCondition); {
	case reason == clusterv1.MachineDeletingDrainingNodeReason:
		return removal("its Node to be drained", message)
	case reason == clusterv1.MachineDeletingWaitingForVolumeDetachReason:
		return removal("its volumes to detach", message)
	case reason == clusterv1.MachineDeletingWaitingForPreTerminateHookReason && util.IsControlPlaneMachine(m):
		return removal("its member to leave etcd", s.controlPlane.Status.Plan.Message)
	case reason == clusterv1.MachineDeletingWaitingForPreTerminateHookReason, reason == clusterv1.MachineDeletingWaitingForPreDrainHookReason:
		return removal("its deletion hooks", message)
	case reason == clusterv1.MachineDeletingWaitingForInfrastructureDeletionReason && host != nil:
		return releaseStatus(host)
	default:
		status := removal("Cluster API", message)
		status.factual = false // Its errors usually pass by themselves.

		return status
	}
}

func releaseStatus(host *infrastructurev1.TalosHost) line {
	return removal("its host to be released", conditions.GetMessage(host, infrastructurev1.ReadyCondition))
}

func removal(awaited, detail string) line {
	return line{step: "Removing, waiting for " + awaited, detail: detail, removing: true, factual: true, manual: true, activity: working}
}
