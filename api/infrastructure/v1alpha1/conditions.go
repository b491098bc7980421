// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

// Kinds of this package.
const (
	TalosHostKind                = "TalosHost"
	TalosHostClusterKind         = "TalosHostCluster"
	TalosHostMachineKind         = "TalosHostMachine"
	TalosHostMachineTemplateKind = "TalosHostMachineTemplate"
)

// The Ready condition of a TalosHost is true if the host can be claimed, or runs as the node of its Machine. A
// TalosHostMachine repeats the condition of its host. That of a TalosHostCluster is always true, with
// ProvisionedReason.
const (
	// ReadyCondition is the condition's type.
	ReadyCondition = clusterv1.ReadyCondition

	// AvailableReason means that the host is in maintenance mode and can be claimed.
	AvailableReason = "Available"

	// ProvisionedReason means that the host has responded as a node of its cluster.
	ProvisionedReason = "Provisioned"

	// UnreachableReason means that no Talos API responds at the host's address.
	UnreachableReason = "Unreachable"

	// AlreadyConfiguredReason means that the host has a config that is not from its Machine, such as that of another cluster.
	AlreadyConfiguredReason = "AlreadyConfigured"

	// IdentityMismatchReason means that the system UUID or the certificate fingerprint is not the expected one.
	IdentityMismatchReason = "IdentityMismatch"

	// DuplicateAddressReason means that another TalosHost has one of the host's addresses.
	DuplicateAddressReason = "DuplicateAddress"

	// InvalidRecordReason means that the record annotation cannot be read.
	InvalidRecordReason = "InvalidRecord"

	// WaitingForBootstrapDataReason means that the host is claimed, and that its Machine has no config yet.
	WaitingForBootstrapDataReason = "WaitingForBootstrapData"

	// ConfigUnsuitableReason means that the host gets no config, because it would be erased and then not work with it.
	ConfigUnsuitableReason = "ConfigUnsuitable"

	// TalosTooNewReason means that the host gets no config, because it runs a Talos minor that this release of Ichor does not know.
	TalosTooNewReason = "TalosTooNew"

	// WaitingForSchematicReason means that the host gets no config until the Image Factory has accepted the Cluster's schematics.
	WaitingForSchematicReason = "WaitingForSchematic"

	// ProvisioningReason means that the host has been sent its config, and has not started with it yet.
	ProvisioningReason = "Provisioning"

	// ConfigRejectedReason means that the host rejected its config.
	ConfigRejectedReason = "ConfigRejected"

	// InstallFailedReason means that the host returned to maintenance mode instead of starting with its config.
	InstallFailedReason = "InstallFailed"

	// ConfigLostReason means that a provisioned host is in maintenance mode again.
	ConfigLostReason = "ConfigLost"

	// WaitingForMachineDeletionReason means that the TalosHostMachine was deleted before its Machine was ready for that.
	WaitingForMachineDeletionReason = "WaitingForMachineDeletion"

	// ReleasingReason means that the host is being reset.
	ReleasingReason = "Releasing"

	// RetainedReason means that the host was released without a completed reset.
	RetainedReason = "Retained"

	// WaitingForOwnerReason means that no Machine owns the TalosHostMachine yet.
	WaitingForOwnerReason = "WaitingForOwner"

	// NoHostAvailableReason means that the TalosHostMachine has no host, and that none can be claimed.
	NoHostAvailableReason = "NoHostAvailable"

	// HostLostReason means that the host of a TalosHostMachine was deleted or belongs to another Machine.
	HostLostReason = "HostLost"
)

// The NodeLinked condition of a TalosHostMachine is true if its Node has the provider ID by which Cluster API finds it.
const (
	// NodeLinkedCondition is the condition's type.
	NodeLinkedCondition = "NodeLinked"

	// NodeLinkedReason means that the Node has the provider ID.
	NodeLinkedReason = "Linked"

	// WaitingForNodeReason means that the Node has not registered, or that the Kubernetes API is unreachable.
	WaitingForNodeReason = "WaitingForNode"

	// NodeConflictReason means that the Node with the host's name belongs to another machine.
	NodeConflictReason = "NodeConflict"
)
