// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

// TalosControlPlane's conditions. Cluster API mirrors Available to the Cluster, and aggregates RollingOut, ScalingUp
// and ScalingDown.
const (
	// AvailableCondition is true when etcd has a quorum, a machine has all control-plane components healthy, and the
	// certificates exist.
	AvailableCondition = clusterv1.AvailableCondition

	// InitializedCondition is true once the Kubernetes API server has responded.
	InitializedCondition = "Initialized"

	// CertificatesAvailableCondition is true when the cluster's secrets bundle and CAs can be used.
	CertificatesAvailableCondition = "CertificatesAvailable"

	// EtcdClusterHealthyCondition is true when the members agree, each is healthy and each belongs to a Machine.
	EtcdClusterHealthyCondition = "EtcdClusterHealthy"

	// ControlPlaneComponentsHealthyCondition is true when API server, controller manager and scheduler are healthy on every machine.
	ControlPlaneComponentsHealthyCondition = "ControlPlaneComponentsHealthy"

	// MachinesReadyCondition is true when every machine is ready.
	MachinesReadyCondition = clusterv1.MachinesReadyCondition

	// MachinesUpToDateCondition is true when every machine is up to date.
	MachinesUpToDateCondition = clusterv1.MachinesUpToDateCondition

	// RollingOutCondition is true while control-plane Machines are not up to date, or any node lacks its Talos version or config.
	RollingOutCondition = clusterv1.RollingOutCondition

	// ScalingUpCondition is true while there are fewer machines than replicas.
	ScalingUpCondition = clusterv1.ScalingUpCondition

	// ScalingDownCondition is true while there are more machines than replicas.
	ScalingDownCondition = clusterv1.ScalingDownCondition

	// RemediatingCondition is true while a machine waits for its replacement, or for the permission to be replaced.
	RemediatingCondition = clusterv1.RemediatingCondition

	// DeletingCondition is true while the control plane is being deleted.
	DeletingCondition = clusterv1.DeletingCondition

	// NodeOperationsCondition reports on upgrades, config changes and reboots. A Machine has it, as false, while its
	// operation is running, blocked or failed.
	NodeOperationsCondition = "NodeOperations"
)

// The RolledOut condition and its reasons, for tools that wait for a change. The control-plane provider also sets it on
// TalosClusterConfigs, TalosConfigPatches and TalosStorages, where it stays true until their spec changes.
const (
	// RolledOutCondition is true when the control plane has nothing left to do, and every node runs its desired version and config.
	RolledOutCondition = "RolledOut"

	// RolledOutReason is the reason when RolledOut is true.
	RolledOutReason = "RolledOut"

	// RolloutPendingReason means that the status of a TalosControlPlane does not reflect the change yet.
	RolloutPendingReason = "RolloutPending"

	// RolloutInProgressReason means that the rollout runs, or waits for something that can pass by itself.
	RolloutInProgressReason = "RolloutInProgress"

	// RolloutStoppedReason means that the rollout has failed, or continues only once the user acts.
	RolloutStoppedReason = "RolloutStopped"
)

// Conditions that the control-plane provider keeps on each control-plane Machine. They can be used as readiness gates
// and in MachineHealthChecks. A node that has been unreachable for a short time is not unhealthy.
const (
	// MachineAPIServerPodHealthyCondition reports on the machine's kube-apiserver.
	MachineAPIServerPodHealthyCondition = "APIServerPodHealthy"

	// MachineControllerManagerPodHealthyCondition reports on the machine's kube-controller-manager.
	MachineControllerManagerPodHealthyCondition = "ControllerManagerPodHealthy"

	// MachineSchedulerPodHealthyCondition reports on the machine's kube-scheduler.
	MachineSchedulerPodHealthyCondition = "SchedulerPodHealthy"

	// MachineEtcdMemberHealthyCondition reports on the machine's etcd member.
	MachineEtcdMemberHealthyCondition = "EtcdMemberHealthy"

	// MachineTalosHealthyCondition reports on Talos itself: its stage and its services.
	MachineTalosHealthyCondition = "TalosHealthy"

	// MachineUpToDateCondition is true when the machine is up to date.
	MachineUpToDateCondition = clusterv1.MachineUpToDateCondition

	// MachineOwnerRemediatedCondition is set to false by a MachineHealthCheck to request replacement. The control plane
	// reports its progress there.
	MachineOwnerRemediatedCondition = clusterv1.MachineOwnerRemediatedCondition
)

// Reasons of a Machine's OwnerRemediated condition that the control plane sets.
const (
	// MachineRemediationDeferredReason means the machine will be replaced as soon as something else is over.
	MachineRemediationDeferredReason = "RemediationDeferred"

	// MachineCannotBeRemediatedReason means replacing the machine would break the control plane, or has failed too often.
	MachineCannotBeRemediatedReason = "CannotBeRemediated"

	// MachineRemediationMachineDeletingReason means the machine is being deleted.
	MachineRemediationMachineDeletingReason = "MachineDeleting"
)
