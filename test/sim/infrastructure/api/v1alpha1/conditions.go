// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

// ReadyCondition reports whether the simulated infrastructure exists and works. Cluster API mirrors it to the Cluster
// or the Machine as InfrastructureReady.
const ReadyCondition = clusterv1.ReadyCondition

// Reasons for a SimCluster's Ready condition.
const (
	// ServingReason: the load balancer listens at the control-plane endpoint.
	ServingReason = "Serving"

	// EndpointUnavailableReason: the load balancer cannot listen at the endpoint that the spec names.
	EndpointUnavailableReason = "EndpointUnavailable"

	// DeletingReason: the SimCluster or SimMachine is being deleted.
	DeletingReason = clusterv1.DeletingReason
)

// Reasons for a SimMachine's Ready condition.
const (
	// RunningReason: the machine is powered on and its node has accepted its config.
	RunningReason = "Running"

	// WaitingForClusterInfrastructureReason: the Cluster's infrastructure is not provisioned yet.
	WaitingForClusterInfrastructureReason = clusterv1.WaitingForClusterInfrastructureReadyReason

	// WaitingForBootstrapDataReason: Cluster API has not set the Machine's bootstrap data Secret yet.
	WaitingForBootstrapDataReason = clusterv1.WaitingForBootstrapDataReason

	// BootstrapDataUnusableReason: the Secret with the machine config has no value, or one that is too large.
	BootstrapDataUnusableReason = "BootstrapDataUnusable"

	// WaitingForHostReason means that all hosts of the SimCluster are in use.
	WaitingForHostReason = "WaitingForHost"

	// InvalidSpecReason: the machine cannot be created from the spec.
	InvalidSpecReason = "InvalidSpec"

	// ConfigNotAppliedReason: the node in maintenance mode is unreachable, and the provider retries.
	ConfigNotAppliedReason = "ConfigNotApplied"

	// ConfigRefusedReason: the node rejects the machine config, and stays in maintenance mode.
	ConfigRefusedReason = "ConfigRefused"

	// BootFailedReason: the machine does not boot.
	BootFailedReason = "BootFailed"

	// ComponentFailedReason: a real component of the node, such as etcd, did not start.
	ComponentFailedReason = "ComponentFailed"

	// PoweredOffReason: the machine is off, because of spec.power or a shutdown.
	PoweredOffReason = "PoweredOff"

	// MachineLostReason: the provider process that ran the machine exited without storing it, so the machine and its data are gone.
	// Source: Cluster API Provider AWS, InstanceTerminatedReason.
	MachineLostReason = "InstanceTerminated"

	// MachinesNotRunningReason: some machines of a SimMachinePool are off, or have not accepted their config.
	MachinesNotRunningReason = "MachinesNotRunning"
)
