// SPDX-License-Identifier: Apache-2.0

package up

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// blockingReasons are those that up does not wait for, besides those of a stopped rollout.
var blockingReasons = []string{
	controlplanev1.OutsideWindowReason,

	infrastructurev1.AlreadyConfiguredReason, infrastructurev1.IdentityMismatchReason, infrastructurev1.DuplicateAddressReason,
	infrastructurev1.InvalidRecordReason, infrastructurev1.ConfigUnsuitableReason, infrastructurev1.ConfigRejectedReason,
	infrastructurev1.ConfigLostReason, infrastructurev1.NoHostAvailableReason, infrastructurev1.HostLostReason,
}

// waitingReasons are those that follow from the state of another node.
var waitingReasons = []string{
	controlplanev1.OperationQueuedReason, controlplanev1.NodesUnavailableReason, controlplanev1.NodesUnknownReason,
	controlplanev1.EndpointDownReason, controlplanev1.PlanInPlaceReason, controlplanev1.PlanMachineUnhealthyReason,
	controlplanev1.PlanWaitingForMachineReason, controlplanev1.PlanEtcdUnknownReason, controlplanev1.CARotationInProgressReason,
	controlplanev1.PlanMachineDeletingReason, infrastructurev1.UnreachableReason, infrastructurev1.WaitingForBootstrapDataReason,
}

// replaceableReasons are those whose messages may advise deleting a Machine.
var replaceableReasons = []string{
	controlplanev1.OperationStuckReason, controlplanev1.UpgradeUnsupportedReason, controlplanev1.PlanInPlaceImpossibleReason,
	controlplanev1.PlanOnDeleteReason, controlplanev1.PlanCannotBeRemediatedReason, controlplanev1.PlanBootstrapUnprovenReason,
	controlplanev1.PlanWaitingForAPIServerReason,

	infrastructurev1.ConfigUnsuitableReason, infrastructurev1.ConfigRejectedReason, infrastructurev1.ConfigLostReason,
	infrastructurev1.HostLostReason, infrastructurev1.IdentityMismatchReason, infrastructurev1.ProvisioningReason,
}

// manualReasons are those whose messages may advise changing a label or an annotation, for which there is no command.
var manualReasons = []string{
	controlplanev1.MachineLockedReason, controlplanev1.StorageUnsafeReason, controlplanev1.PlanPausedReason,
	controlplanev1.PlanControlPlaneLostReason, controlplanev1.PlanBootstrapMachineGoneReason, controlplanev1.PlanBootstrapRecordInvalidReason,
	controlplanev1.PlanServedElsewhereReason, controlplanev1.PlanRecordInvalidReason, controlplanev1.PlanWaitingForRestoreReason,
	controlplanev1.PlanEtcdUnaccountedReason, controlplanev1.CARotationBlockedReason, infrastructurev1.InvalidRecordReason,
}

// lineFor returns the line for a controller's reason and message. m is nil for a pool.
func lineFor(step, reason, message string, m *clusterv1.Machine) line {
	l := line{step: step, detail: message, manual: slices.Contains(manualReasons, reason), activity: activityOf(reason)}

	switch {
	case !slices.Contains(replaceableReasons, reason):
	case m == nil:
		l.detail += ". As a last resort, to delete and replace a Machine, run " + prose.Command("replace", "HOST")
	case metav1.GetControllerOf(m) != nil:
		l.detail += ". As a last resort, to delete and replace the Machine, run " + prose.Command("replace", m.Name)
	}

	return l
}

func activityOf(reason string) activity {
	switch {
	case controlplane.Stopped(reason), slices.Contains(blockingReasons, reason):
		return blocked
	case slices.Contains(waitingReasons, reason):
		return waiting
	default:
		return working
	}
}
