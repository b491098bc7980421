// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// HostLabel is set on a Machine to the name of its TalosHost, before its config is rendered. Select it in a patch to
	// configure one host.
	HostLabel = "infrastructure.ichor.maesh.dev/host"

	// HostValuesAnnotation on a Machine holds the address and the values of its TalosHost as a JSON object, for rendering
	// its config.
	HostValuesAnnotation = "infrastructure.ichor.maesh.dev/host-values"

	// RecordAnnotation holds a TalosHost's claim and progress as JSON. Status cannot hold them, because clusterctl move drops it.
	RecordAnnotation = "infrastructure.ichor.maesh.dev/record"

	// SurvivorAnnotation names the Cluster of which a free TalosHost still runs a worker. The next worker Machine of that
	// Cluster that selects the host adopts it. The etcd restore command sets it, and any claim removes it.
	SurvivorAnnotation = "infrastructure.ichor.maesh.dev/survivor"

	// Finalizer keeps a TalosHost and its TalosHostMachine until the host is released.
	Finalizer = "infrastructure.ichor.maesh.dev/release"
)

// TalosHostSpec identifies a machine that boots Talos.
type TalosHostSpec struct {
	// address is the IP address of the host once it is configured. It must be static, or reserved in DHCP.
	// +required
	// +kubebuilder:validation:MinLength=2
	// +kubebuilder:validation:MaxLength=45
	// +kubebuilder:validation:XValidation:rule="isIP(self) && ip.isCanonical(self)",message="must be an IP address in canonical form, such as 192.0.2.10 or 2001:db8::10"
	Address string `json:"address,omitempty"`

	// maintenanceAddress is the IP address of the host in maintenance mode, if a patch changes it. Defaults to address.
	// +optional
	// +kubebuilder:validation:MinLength=2
	// +kubebuilder:validation:MaxLength=45
	// +kubebuilder:validation:XValidation:rule="isIP(self) && ip.isCanonical(self)",message="must be an IP address in canonical form, such as 192.0.2.10 or 2001:db8::10"
	MaintenanceAddress string `json:"maintenanceAddress,omitempty"`

	// systemUUID is the SMBIOS UUID that the host must report to receive a config or a reset. Defaults to the first UUID
	// that was seen at the address.
	// +optional
	// +kubebuilder:validation:Pattern=`^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$`
	// +kubebuilder:validation:MinLength=36
	// +kubebuilder:validation:MaxLength=36
	SystemUUID string `json:"systemUUID,omitempty"`

	// certificateFingerprint is the fingerprint that the host prints on its console in maintenance mode. If it is set, no
	// other server receives the host's config. It changes at every boot, every 12 hours, and with the host's time or
	// address, so set it shortly before the host is claimed.
	// +optional
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9+/]{43}=$`
	// +kubebuilder:validation:MinLength=44
	// +kubebuilder:validation:MaxLength=44
	CertificateFingerprint string `json:"certificateFingerprint,omitempty"`

	// failureDomain is reported for the host's Machine. A Machine that specifies a failure domain claims only hosts in it.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	FailureDomain string `json:"failureDomain,omitempty"`

	// values are settings of this host, such as a MAC address or a disk, that patches use as $(host.values.KEY). They are
	// not secret.
	// +optional
	// +kubebuilder:validation:MinProperties=1
	// +kubebuilder:validation:MaxProperties=64
	// +kubebuilder:validation:XValidation:rule="self.all(key, key.matches('^[a-zA-Z][a-zA-Z0-9]{0,62}$'))",message="each key must be a letter followed by at most 62 letters and digits, such as installDisk"
	// +kubebuilder:validation:XValidation:rule="self.all(key, size(self[key]) >= 1 && size(self[key]) <= 1024)",message="each value must have 1 to 1024 characters"
	Values map[string]string `json:"values,omitempty"`

	// release specifies what happens to the host when its Machine is deleted.
	// +optional
	Release ReleaseSpec `json:"release,omitempty,omitzero"`
}

// AddressInMaintenance returns the address at which the host is expected in maintenance mode.
func (s *TalosHostSpec) AddressInMaintenance() string { return cmp.Or(s.MaintenanceAddress, s.Address) }

// ReleasePolicy specifies whether a released host is reset.
// +kubebuilder:validation:Enum=Reset;Retain
type ReleasePolicy string

const (
	// ReleaseReset wipes Talos' state and ephemeral data, and reboots the host into maintenance mode.
	ReleaseReset ReleasePolicy = "Reset"

	// ReleaseRetain leaves the host running, with its config and data.
	ReleaseRetain ReleasePolicy = "Retain"
)

// ReleaseSpec specifies what happens to a host when its Machine is deleted.
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="!has(self.wipeDisks) || !has(self.policy) || self.policy != 'Retain'",message="wipeDisks has no effect with policy Retain"
type ReleaseSpec struct {
	// policy is Reset or Retain. By default a host is reset, unless it was adopted, or its whole Cluster or control plane
	// is being deleted.
	// +optional
	Policy ReleasePolicy `json:"policy,omitempty"`

	// wipeDisks are disks other than the system disk that a reset also wipes, each as a device path or a link below
	// /dev/disk. Prefer a link in /dev/disk/by-id, because device paths can change at boot.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:Pattern=`^/dev/[A-Za-z0-9._/:+-]+$`
	// +kubebuilder:validation:items:MinLength=6
	// +kubebuilder:validation:items:MaxLength=256
	WipeDisks []string `json:"wipeDisks,omitempty"`
}

// HostPhase is the stage of a host's life cycle.
// +kubebuilder:validation:Enum=Available;Claimed;Provisioning;Provisioned;Releasing;Retained
type HostPhase string

const (
	// HostAvailable means that no Machine holds the host. It can be claimed while its Ready condition is true.
	HostAvailable HostPhase = "Available"

	// HostClaimed means that a Machine holds the host, which has received nothing yet.
	HostClaimed HostPhase = "Claimed"

	// HostProvisioning means that the host may have received its config.
	HostProvisioning HostPhase = "Provisioning"

	// HostProvisioned means that the host has responded as a node of its cluster.
	HostProvisioned HostPhase = "Provisioned"

	// HostReleasing means that the host is being reset.
	HostReleasing HostPhase = "Releasing"

	// HostRetained means that the host's Machine was deleted, and that it may still hold secrets and data. It becomes
	// Available once it is seen in maintenance mode.
	HostRetained HostPhase = "Retained"
)

// TalosHostStatus is the observed state of a TalosHost.
// +kubebuilder:validation:MinProperties=1
type TalosHostStatus struct {
	// conditions of the TalosHost: Ready, Paused.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=32
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// observedGeneration is the generation that the status was computed from.
	// +optional
	// +kubebuilder:validation:Minimum=1
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// phase is the stage of the host's life cycle.
	// +optional
	Phase HostPhase `json:"phase,omitempty"`

	// claim names the Machine that holds the host, or that last held a retained host.
	// +optional
	Claim HostClaim `json:"claim,omitempty,omitzero"`

	// talosVersion is the version that the host last reported.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	TalosVersion string `json:"talosVersion,omitempty"`

	// systemUUID is the SMBIOS UUID that the host last reported.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	SystemUUID string `json:"systemUUID,omitempty"`

	// disks are those that the host last reported in maintenance mode.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=256
	Disks []HostDisk `json:"disks,omitempty"`

	// links are the network links that the host last reported in maintenance mode.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=256
	Links []HostLink `json:"links,omitempty"`
}

// HostClaim names the objects that hold a host. They are in the host's namespace.
type HostClaim struct {
	// clusterName is the name of the Cluster.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	ClusterName string `json:"clusterName,omitempty"`

	// machineName is the name of the Machine.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	MachineName string `json:"machineName,omitempty"`

	// hostMachineName is the name of the TalosHostMachine.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	HostMachineName string `json:"hostMachineName,omitempty"`
}

// DiskUse is what a disk is known to hold.
// +kubebuilder:validation:Enum=System;BootMedium;Data
type DiskUse string

const (
	// DiskSystem is the disk that Talos is installed on.
	DiskSystem DiskUse = "System"

	// DiskBootMedium is an optical drive, a read-only disk, or a disk that holds an ISO image.
	DiskBootMedium DiskUse = "BootMedium"

	// DiskData is any other disk with partitions or a file system.
	DiskData DiskUse = "Data"
)

// HostDisk is a disk of a host.
type HostDisk struct {
	// path is the device path, for example "/dev/sda".
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Path string `json:"path,omitempty"`

	// sizeBytes is the disk's capacity.
	// +required
	// +kubebuilder:validation:Minimum=1
	SizeBytes int64 `json:"sizeBytes,omitempty"`

	// transport is, for example, "nvme", "sata" or "usb".
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Transport string `json:"transport,omitempty"`

	// model is the disk's model name.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Model string `json:"model,omitempty"`

	// serial is the disk's serial number.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Serial string `json:"serial,omitempty"`

	// wwid is the disk's World Wide Identifier.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	WWID string `json:"wwid,omitempty"`

	// use is what the disk holds. It is unset for a disk without a partition or a known file system.
	// +optional
	Use DiskUse `json:"use,omitempty"`
}

// HostLink is a network link of a host.
type HostLink struct {
	// name of the link, for example "enp1s0".
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Name string `json:"name,omitempty"`

	// hardwareAddress is the link's MAC address.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	HardwareAddress string `json:"hardwareAddress,omitempty"`

	// addresses are the link's IP addresses, with their prefix lengths.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=49
	Addresses []string `json:"addresses,omitempty"`
}

// TalosHost is a physical or virtual machine that boots Talos into maintenance mode, and that a Machine can claim.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=taloshosts,scope=Namespaced,categories=cluster-api
// +kubebuilder:storageversion
// +kubebuilder:subresource:status
// +kubebuilder:metadata:labels={"clusterctl.cluster.x-k8s.io/move=","clusterctl.cluster.x-k8s.io/move-hierarchy="}
// +kubebuilder:validation:XValidation:rule="self.metadata.name.size() <= 63",message="metadata.name may have at most 63 characters, because it becomes a label value"
// +kubebuilder:printcolumn:name="Address",type="string",JSONPath=".spec.address",description="IP address of the host"
// +kubebuilder:printcolumn:name="Phase",type="string",JSONPath=".status.phase",description="Stage of the life cycle"
// +kubebuilder:printcolumn:name="Ready",type="string",JSONPath=".status.conditions[?(@.type=='Ready')].status",description="Whether the host is in the state that its phase expects"
// +kubebuilder:printcolumn:name="Version",type="string",JSONPath=".status.talosVersion",description="Talos version"
// +kubebuilder:printcolumn:name="Machine",type="string",JSONPath=".status.claim.machineName",description="Machine that holds the host"
// +kubebuilder:printcolumn:name="Message",type="string",priority=1,JSONPath=".status.conditions[?(@.type=='Ready')].message",description="What is wrong"
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=".metadata.creationTimestamp",description="Time since creation"
type TalosHost struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec identifies the host.
	// +required
	Spec TalosHostSpec `json:"spec,omitempty,omitzero"`

	// status is the observed state.
	// +optional
	Status TalosHostStatus `json:"status,omitempty,omitzero"`
}

// GetConditions returns the conditions of the TalosHost.
func (h *TalosHost) GetConditions() []metav1.Condition { return h.Status.Conditions }

// SetConditions sets the conditions of the TalosHost.
func (h *TalosHost) SetConditions(conditions []metav1.Condition) { h.Status.Conditions = conditions }

// TalosHostList is a list of TalosHosts.
//
// +kubebuilder:object:root=true
type TalosHostList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []TalosHost `json:"items"`
}

func init() {
	objectTypes = append(objectTypes, &TalosHost{}, &TalosHostList{})
}
