// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

// Reasons of TalosControlPlane's conditions.
const (
	// AvailableReason means the control plane serves.
	AvailableReason = clusterv1.AvailableReason

	// NotAvailableReason means the control plane is unavailable; the message gives the cause.
	NotAvailableReason = clusterv1.NotAvailableReason

	// AvailableUnknownReason means machines that are unreachable may or may not serve.
	AvailableUnknownReason = clusterv1.AvailableUnknownReason

	// InitializedReason means the Kubernetes API server has responded at least once.
	InitializedReason = "Initialized"

	// NotInitializedReason means it has never responded.
	NotInitializedReason = "NotInitialized"

	// ServedElsewhereReason means an API server of the cluster responds at its endpoint that no Machine runs.
	ServedElsewhereReason = PlanServedElsewhereReason

	// CertificatesAvailableReason means the cluster's secrets can be used.
	CertificatesAvailableReason = clusterv1.AvailableReason

	// CertificatesNotCreatedReason is before the cluster's first machine config is rendered, with which its secrets are
	// created.
	CertificatesNotCreatedReason = "NotCreated"

	// KubeconfigNotAvailableReason means the Secret <cluster>-kubeconfig cannot be generated.
	KubeconfigNotAvailableReason = "KubeconfigNotAvailable"

	// EtcdClusterHealthyReason means the members agree, each is healthy and each belongs to a Machine.
	EtcdClusterHealthyReason = "Healthy"

	// EtcdClusterNotHealthyReason means a member is not healthy, does not start, or belongs to no Machine.
	EtcdClusterNotHealthyReason = "NotHealthy"

	// EtcdClusterHealthUnknownReason means the members agree and none is known to be unhealthy, but one node reports no
	// status.
	EtcdClusterHealthUnknownReason = "HealthUnknown"

	// EtcdClusterUnknownReason means no member list can be trusted.
	EtcdClusterUnknownReason = clusterv1.InspectionFailedReason

	// ControlPlaneComponentsHealthyReason means API server, controller manager and scheduler are healthy on every machine.
	ControlPlaneComponentsHealthyReason = "Healthy"

	// ControlPlaneComponentsNotHealthyReason means one of them is not.
	ControlPlaneComponentsNotHealthyReason = "NotHealthy"

	// ControlPlaneComponentsUnknownReason means no component is known to be unhealthy, but a machine reports no status.
	ControlPlaneComponentsUnknownReason = "HealthUnknown"

	// MachinesReadyReason means every machine is ready.
	MachinesReadyReason = clusterv1.ReadyReason

	// MachinesNotReadyReason means a machine is not ready.
	MachinesNotReadyReason = clusterv1.NotReadyReason

	// MachinesReadyUnknownReason means a machine does not report whether it is ready.
	MachinesReadyUnknownReason = clusterv1.ReadyUnknownReason

	// MachinesUpToDateReason means every machine is up to date.
	MachinesUpToDateReason = clusterv1.UpToDateReason

	// MachinesNotUpToDateReason means a machine is not up to date.
	MachinesNotUpToDateReason = clusterv1.NotUpToDateReason

	// MachinesUpToDateUnknownReason means it is not known of a machine.
	MachinesUpToDateUnknownReason = clusterv1.UpToDateUnknownReason

	// NoReplicasReason means there are no machines.
	NoReplicasReason = clusterv1.NoReplicasReason

	// RollingOutReason means machines are not up to date.
	RollingOutReason = clusterv1.RollingOutReason

	// NotRollingOutReason is used otherwise.
	NotRollingOutReason = clusterv1.NotRollingOutReason

	// ScalingUpReason means there are fewer machines than replicas.
	ScalingUpReason = clusterv1.ScalingUpReason

	// NotScalingUpReason is used otherwise.
	NotScalingUpReason = clusterv1.NotScalingUpReason

	// ScalingDownReason means there are more machines than replicas.
	ScalingDownReason = clusterv1.ScalingDownReason

	// NotScalingDownReason is used otherwise.
	NotScalingDownReason = clusterv1.NotScalingDownReason

	// RemediatingReason means an unhealthy machine waits for its replacement.
	RemediatingReason = clusterv1.RemediatingReason

	// NotRemediatingReason is used otherwise.
	NotRemediatingReason = clusterv1.NotRemediatingReason

	// DeletingReason means the control plane is deleted; the message reports what is waited for.
	DeletingReason = clusterv1.DeletingReason

	// NotDeletingReason is used otherwise.
	NotDeletingReason = clusterv1.NotDeletingReason
)

// Reasons of the conditions of a control-plane Machine.
const (
	// MachineComponentRunningReason means the static pod of a component runs and is ready.
	MachineComponentRunningReason = "Running"

	// MachineComponentNotReadyReason means it is there and not ready.
	MachineComponentNotReadyReason = "NotReady"

	// MachineComponentMissingReason means the node has no such static pod.
	MachineComponentMissingReason = "DoesNotExist"

	// MachineHealthyReason means the etcd member, or Talos, is healthy.
	MachineHealthyReason = "Healthy"

	// MachineNotHealthyReason means it is not.
	MachineNotHealthyReason = "NotHealthy"

	// MachineEtcdMemberMissingReason means the machine has no etcd member.
	MachineEtcdMemberMissingReason = "NoMember"

	// MachineInspectionFailedReason means the node responds but does not report this status.
	MachineInspectionFailedReason = clusterv1.InspectionFailedReason

	// MachineNotInspectedReason is before the node has responded for the first time.
	MachineNotInspectedReason = "NotInspected"

	// MachineConnectionDownReason means the node has not responded for longer than the grace period.
	MachineConnectionDownReason = clusterv1.ConnectionDownReason

	// MachineUpToDateReason means the machine is up to date.
	MachineUpToDateReason = clusterv1.MachineUpToDateReason

	// MachineNotUpToDateReason means it is not; each line of the message is a difference.
	MachineNotUpToDateReason = clusterv1.MachineNotUpToDateReason

	// MachineUpToDateUpdatingReason means the Machine is up to date and its kubelet is not yet.
	MachineUpToDateUpdatingReason = clusterv1.MachineUpToDateUpdatingReason
)

// PlanRecordInvalidReason means one of Ichor's annotations is invalid and must be corrected manually.
const PlanRecordInvalidReason = "RecordInvalid"

// PlanWaitingForTemplateReason means the infrastructure template for a new Machine does not exist.
const PlanWaitingForTemplateReason = "WaitingForInfrastructureTemplate"
