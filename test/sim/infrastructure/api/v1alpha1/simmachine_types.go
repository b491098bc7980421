// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// MachineFinalizer keeps a SimMachine until its machine is off and wiped.
const MachineFinalizer = "simmachine.infrastructure.ichor.maesh.dev"

// Platform is the type of platform that Talos detects.
// +kubebuilder:validation:Enum=Cloud;Metal
type Platform string

const (
	// PlatformCloud is a machine whose platform provides its hostname, and its config as user data.
	PlatformCloud Platform = "Cloud"

	// PlatformMetal is a machine whose config must specify the install disk.
	PlatformMetal Platform = "Metal"
)

// FirstBoot is how a machine gets its config.
// +kubebuilder:validation:Enum=UserData;Maintenance
type FirstBoot string

const (
	// FirstBootUserData passes the config as the platform's user data, before the machine boots.
	FirstBootUserData FirstBoot = "UserData"

	// FirstBootMaintenance boots the machine without a config; the provider then applies it through the Talos API of
	// maintenance mode, once.
	FirstBootMaintenance FirstBoot = "Maintenance"
)

// ProvisionedWhen is the point at which a machine counts as provisioned.
// +kubebuilder:validation:Enum=Booted;NodeRegistered
type ProvisionedWhen string

const (
	// ProvisionedWhenBooted is the behavior of most providers.
	ProvisionedWhenBooted ProvisionedWhen = "Booted"

	// ProvisionedWhenNodeRegistered waits for the Node, as Metal3 does. Until then only the SimMachine has addresses, not
	// the Machine.
	ProvisionedWhenNodeRegistered ProvisionedWhen = "NodeRegistered"
)

// AddressSource is how the provider learns a machine's addresses.
// +kubebuilder:validation:Enum=GuestAgent;Creation
type AddressSource string

const (
	// AddressSourceGuestAgent reports the machine's name and, from a while after each boot, what is on its link, including
	// a virtual IP. The machine is not provisioned before that. Source: cluster-api-provider-vsphere, GetNetworkStatus and
	// both reconcileNetwork.
	AddressSourceGuestAgent AddressSource = "GuestAgent"

	// AddressSourceCreation writes the addresses only while it provisions the machine, so a move loses them for good.
	// Source: cluster-api-provider-proxmox v0.9.0, reconcileMachineAddresses and reconcileVirtualMachineConfig.
	AddressSourceCreation AddressSource = "Creation"
)

// ProviderIDSource is how a Node gets its provider ID.
// +kubebuilder:validation:Enum=Placeholder;Deployment
type ProviderIDSource string

const (
	// ProviderIDSourcePlaceholder replaces PROVIDER_ID in the bootstrap data with tinkerbell://NAMESPACE/ID. No cloud
	// controller runs. Source: cluster-api-provider-tinkerbell, ensureHardware and ensureHardwareUserData.
	ProviderIDSourcePlaceholder ProviderIDSource = "Placeholder"

	// ProviderIDSourceDeployment is a cloud controller that needs the pod network. Until Flannel's ConfigMap exists, the
	// Node is not ready and has no provider ID. Source: talos-cloud-controller-manager,
	// docs/deploy/cloud-controller-manager.yml, which has no hostNetwork.
	ProviderIDSourceDeployment ProviderIDSource = "Deployment"
)

// HypervisorLabel is set on a running Machine. Source: cluster-api-provider-vsphere, patchMachineLabelsWithHostInfo.
const HypervisorLabel = "node.cluster.x-k8s.io/esxi-host"

// Disk is the initial content of a machine's disk.
// +kubebuilder:validation:Enum=Image;Blank
type Disk string

const (
	// DiskImage is a disk with Talos on it.
	DiskImage Disk = "Image"

	// DiskBlank is an empty disk. The machine boots from a medium, installs the configured image, and reboots.
	DiskBlank Disk = "Blank"
)

// Power is a machine's power state.
// +kubebuilder:validation:Enum=On;Off
type Power string

const (
	// PowerOn is a machine that has power.
	PowerOn Power = "On"

	// PowerOff is a machine whose power is cut.
	PowerOff Power = "Off"
)

// SimMachineSpec describes a simulated machine. Unless noted otherwise, its fields are read only when the machine is created.
type SimMachineSpec struct {
	// providerID is sim:///NAMESPACE/NAME/ID by default, set by the provider. It is unique even among machines with the same name.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	ProviderID string `json:"providerID,omitempty"`

	// image is the installer image of the machine's initial Talos. Its tag is the version, v1.12.0 to v1.14.x, and a
	// schematic ID in it selects the extensions. Default: ghcr.io/siderolabs/installer:v1.14.1.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	Image string `json:"image,omitempty"`

	// platform is the type of platform that Talos detects. Default: Cloud.
	// +optional
	Platform Platform `json:"platform,omitempty"`

	// disk is the initial content of the disk. Default: Image.
	// +optional
	Disk Disk `json:"disk,omitempty"`

	// firstBoot is how the machine gets its config. Unset: UserData.
	// +optional
	FirstBoot FirstBoot `json:"firstBoot,omitempty"`

	// provisionedWhen selects when a SimMachine reports its provider ID and that it is provisioned. Unset: Booted.
	// +optional
	ProvisionedWhen ProvisionedWhen `json:"provisionedWhen,omitempty"`

	// addressSource is how the provider learns the addresses. Unset: it always knows them.
	// +optional
	AddressSource AddressSource `json:"addressSource,omitempty"`

	// providerIDSource is how the Node gets its provider ID. Unset: from a cloud controller, as soon as it registers.
	// +optional
	ProviderIDSource ProviderIDSource `json:"providerIDSource,omitempty"`

	// maxUserDataBytes is the most bootstrap data with which a machine is created. Source: cluster-api-provider-hetzner,
	// createServer, which passes the data to an API that accepts 32 KiB.
	// +optional
	// +kubebuilder:validation:Minimum=1
	MaxUserDataBytes int32 `json:"maxUserDataBytes,omitempty"`

	// hypervisor is copied to a label of the Machine. It can change at any time, as in a live migration.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Hypervisor string `json:"hypervisor,omitempty"`

	// power is the desired power state, and can change at any time: Off cuts the power, and On boots the machine from its
	// disk. If it is unset, the machine is powered on once, and stays off after a shutdown.
	// +optional
	Power Power `json:"power,omitempty"`

	// faults are the faults to inject into the machine. They can change at any time.
	// +optional
	Faults Faults `json:"faults,omitempty,omitzero"`
}

// Faults are the faults injected into a machine, starting before it boots.
// +kubebuilder:validation:MinProperties=1
type Faults struct {
	// unreachable makes the Talos API refuse new connections and close existing ones.
	// +optional
	Unreachable bool `json:"unreachable,omitempty"`

	// blackHole makes the Talos API accept connections and never respond.
	// +optional
	BlackHole bool `json:"blackHole,omitempty"`

	// delayMilliseconds delays each call of the Talos API.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=600000
	DelayMilliseconds int32 `json:"delayMilliseconds,omitempty"`

	// wrongCA makes the node present a certificate from an unknown CA.
	// +optional
	WrongCA bool `json:"wrongCA,omitempty"`

	// clockSkewSeconds are added to the node's time.
	// +optional
	ClockSkewSeconds int32 `json:"clockSkewSeconds,omitempty"`

	// hostname overrides the hostname in the node's config.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Hostname string `json:"hostname,omitempty"`

	// noAddress keeps the platform from reporting the machine's address, like a platform that needs a guest agent.
	// +optional
	NoAddress bool `json:"noAddress,omitempty"`

	// virtualAddress is reported before the machine's own address. Several machines may share it, and any or none of them
	// may respond at it.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	VirtualAddress string `json:"virtualAddress,omitempty"`

	// timeUnsynced prevents the node's time synchronization.
	// +optional
	TimeUnsynced bool `json:"timeUnsynced,omitempty"`

	// leaveFails is the message with which leaving the etcd cluster fails.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	LeaveFails string `json:"leaveFails,omitempty"`

	// etcdNeverStarts leaves the node's etcd member added and not started.
	// +optional
	EtcdNeverStarts bool `json:"etcdNeverStarts,omitempty"`

	// etcdNeverCatchesUp leaves the node's etcd member a learner.
	// +optional
	EtcdNeverCatchesUp bool `json:"etcdNeverCatchesUp,omitempty"`

	// bootFails is the suffix of an image reference that fails to boot, for example :v1.14.1.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	BootFails string `json:"bootFails,omitempty"`

	// neverReady is the suffix of an image reference with which the node never becomes ready.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	NeverReady string `json:"neverReady,omitempty"`

	// serviceWaits names an extension whose service waits forever for missing hardware, for example qemu-guest-agent.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	ServiceWaits string `json:"serviceWaits,omitempty"`

	// nodeNotReady makes the kubelet report its Node as not ready, as without a network plugin.
	// +optional
	NodeNotReady bool `json:"nodeNotReady,omitempty"`
}

// SimMachineStatus is the observed state of a SimMachine.
// +kubebuilder:validation:MinProperties=1
type SimMachineStatus struct {
	// conditions of the SimMachine: Ready, Paused.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=32
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// initialization reports the initial provisioning, as the Cluster API contract requires.
	// +optional
	Initialization InitializationStatus `json:"initialization,omitempty,omitzero"`

	// addresses are a Hostname and one InternalIP, at which the Talos API listens on port 50000. The spec can change them.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Addresses []clusterv1.MachineAddress `json:"addresses,omitempty"`

	// failureDomain is copied from the Machine.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	FailureDomain string `json:"failureDomain,omitempty"`
}

// SimMachine is a simulated machine that runs Talos.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=simmachines,scope=Namespaced,categories=cluster-api
// +kubebuilder:storageversion
// +kubebuilder:subresource:status
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1alpha1","clusterctl.cluster.x-k8s.io/move="}
// +kubebuilder:printcolumn:name="Cluster",type="string",JSONPath=".metadata.labels['cluster\\.x-k8s\\.io/cluster-name']",description="Cluster"
// +kubebuilder:printcolumn:name="Address",type="string",JSONPath=".status.addresses[?(@.type=='InternalIP')].address",description="Address of the machine"
// +kubebuilder:printcolumn:name="Ready",type="string",JSONPath=".status.conditions[?(@.type=='Ready')].status",description="Whether the machine runs"
// +kubebuilder:printcolumn:name="Reason",type="string",JSONPath=".status.conditions[?(@.type=='Ready')].reason",description="Why"
// +kubebuilder:printcolumn:name="Message",type="string",priority=1,JSONPath=".status.conditions[?(@.type=='Ready')].message",description="What is missing"
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp",description="Time since creation"
type SimMachine struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired machine.
	// +optional
	Spec SimMachineSpec `json:"spec,omitempty,omitzero"`

	// status is the observed state.
	// +optional
	Status SimMachineStatus `json:"status,omitempty,omitzero"`
}

// GetConditions returns the conditions of the SimMachine.
func (m *SimMachine) GetConditions() []metav1.Condition { return m.Status.Conditions }

// SetConditions sets the conditions of the SimMachine.
func (m *SimMachine) SetConditions(conditions []metav1.Condition) { m.Status.Conditions = conditions }

// SimMachineList is a list of SimMachines.
//
// +kubebuilder:object:root=true
type SimMachineList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []SimMachine `json:"items"`
}

// SimMachineTemplateSpec is the immutable spec of a SimMachineTemplate.
type SimMachineTemplateSpec struct {
	// template of the SimMachine.
	// +required
	Template SimMachineTemplateResource `json:"template,omitempty,omitzero"`
}

// SimMachineTemplateResource is the metadata and spec of a SimMachine created from a template.
type SimMachineTemplateResource struct {
	// metadata is the labels and annotations of the SimMachine.
	// +optional
	ObjectMeta clusterv1.ObjectMeta `json:"metadata,omitempty,omitzero"`

	// spec of the SimMachine.
	// +optional
	Spec SimMachineSpec `json:"spec"`
}

// SimMachineTemplate is the template from which MachineDeployments and control planes create SimMachines.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=simmachinetemplates,scope=Namespaced,categories=cluster-api
// +kubebuilder:storageversion
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1alpha1","clusterctl.cluster.x-k8s.io/move="}
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp",description="Time since creation"
type SimMachineTemplate struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec holds the template for SimMachines.
	// +required
	Spec SimMachineTemplateSpec `json:"spec,omitempty,omitzero"`
}

// SimMachineTemplateList is a list of SimMachineTemplates.
//
// +kubebuilder:object:root=true
type SimMachineTemplateList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []SimMachineTemplate `json:"items"`
}
