// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"slices"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// setConditions sets the control plane's conditions. They are derived from those of the Machines, which have a grace
// period, so a briefly unreachable node changes none.
func setConditions(ctx context.Context, seen *observation, decision controlplane.Decision) {
	tcp := seen.controlPlane
	machines := seen.ownedMachines()
	members := controlplane.EtcdOf(seen.snapshot)
	withUpToDateCondition := xslices.Filter(machines, func(m *clusterv1.Machine) bool { return conditions.Has(m, controlplanev1.MachineUpToDateCondition) })

	for _, condition := range []metav1.Condition{
		initializedCondition(seen, decision),
		certificatesCondition(seen),
		etcdCondition(seen, members),
		componentsCondition(machines),
		withNodeOperations(rollingOutCondition(machines), seen),
		scalingUpCondition(seen, decision),
		scalingDownCondition(seen, decision),
		remediatingCondition(machines, decision),
		deletingCondition(tcp, decision),
		aggregate(ctx, machines, clusterv1.MachineReadyCondition, controlplanev1.MachinesReadyCondition,
			controlplanev1.MachinesNotReadyReason, controlplanev1.MachinesReadyUnknownReason, controlplanev1.MachinesReadyReason),
		aggregate(ctx, withUpToDateCondition, clusterv1.MachineUpToDateCondition, controlplanev1.MachinesUpToDateCondition,
			controlplanev1.MachinesNotUpToDateReason, controlplanev1.MachinesUpToDateUnknownReason, controlplanev1.MachinesUpToDateReason),
	} {
		setCondition(tcp, condition, maxMessage)
	}

	setCondition(tcp, withRollout(availableCondition(seen, members), seen), maxMessage)
}

// Message limits in bytes. Cluster API joins messages, and one over 32768 characters fails the whole status.
const (
	maxMessage        = 8192
	maxMachineMessage = 2048
)

// conditioned is a TalosControlPlane or a Machine.
type conditioned interface {
	conditions.Setter
	metav1.Object
}

// forClusterOf adds the object's namespace and Cluster to the clusterctl commands that a message suggests.
func forClusterOf(object metav1.Object, message string) string {
	return prose.ForCluster(message, object.GetNamespace(), object.GetLabels()[clusterv1.ClusterNameLabel])
}

func setCondition(object conditioned, condition metav1.Condition, maxBytes int) {
	condition.Message = prose.ShortenTo(forClusterOf(object, condition.Message), maxBytes)
	conditions.Set(object, condition)
}

func initializedCondition(seen *observation, decision controlplane.Decision) metav1.Condition {
	switch {
	case seen.initialized():
		return trueCondition(controlplanev1.InitializedCondition, controlplanev1.InitializedReason, "")
	case decision.Reason == controlplanev1.PlanServedElsewhereReason:
		return falseCondition(controlplanev1.InitializedCondition, controlplanev1.ServedElsewhereReason, decision.Message)
	default:
		return falseCondition(controlplanev1.InitializedCondition, controlplanev1.NotInitializedReason, "The Kubernetes API server has not responded yet")
	}
}

func certificatesCondition(seen *observation) metav1.Condition {
	condition := controlplanev1.CertificatesAvailableCondition

	switch {
	case seen.secretsErr != nil:
		return falseCondition(condition, seen.secretsErr.Reason, capitalize(prose.Shorten(seen.secretsErr.Error())))
	case seen.bundle == nil:
		return falseCondition(condition, controlplanev1.CertificatesNotCreatedReason, "The cluster's secrets will be created with its first machine config")
	// This reconcile has not checked the kubeconfig, so keep the result of the last check.
	case !seen.kubeconfigChecked && slices.Contains(kubeconfigReasons, conditions.GetReason(seen.controlPlane, condition)):
		return *conditions.Get(seen.controlPlane, condition)
	case seen.kubeconfigErr != nil:
		return falseCondition(condition, controlplanev1.KubeconfigNotAvailableReason, capitalize(prose.Shorten(seen.kubeconfigErr.Error())))
	default:
		return trueCondition(condition, controlplanev1.CertificatesAvailableReason, "")
	}
}

// kubeconfigReasons lists the CertificatesAvailable reasons that reflect a kubeconfig check.
var kubeconfigReasons = []string{controlplanev1.KubeconfigNotAvailableReason, controlplanev1.CertificatesAvailableReason}

func deletingCondition(tcp *controlplanev1.TalosControlPlane, decision controlplane.Decision) metav1.Condition {
	if tcp.DeletionTimestamp.IsZero() {
		return falseCondition(controlplanev1.DeletingCondition, controlplanev1.NotDeletingReason, "")
	}

	return trueCondition(controlplanev1.DeletingCondition, controlplanev1.DeletingReason, decision.Message)
}

// aggregate merges a condition across Machines, as Cluster API does.
func aggregate(ctx context.Context, machines []*clusterv1.Machine, sourceType, targetType, falseReason, unknownReason, trueReason string) metav1.Condition {
	if len(machines) == 0 {
		return trueCondition(targetType, controlplanev1.NoReplicasReason, "")
	}

	merged, err := conditions.NewAggregateCondition(machines, sourceType, conditions.TargetConditionType(targetType), conditions.CustomMergeStrategy{
		MergeStrategy: conditions.DefaultMergeStrategy(conditions.ComputeReasonFunc(conditions.GetDefaultComputeMergeReasonFunc(falseReason, unknownReason, trueReason))),
	})
	if err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Failed to aggregate a Machine condition", "condition", sourceType)

		return unknownCondition(targetType, unknownReason, "Failed to aggregate the Machines' conditions")
	}

	return *merged
}
