// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// TalosSpec specifies which Talos the nodes of a cluster run.
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="has(self.version) || !has(self.pools) || !self.pools.exists(pool, has(pool.version))",message="a pool version requires spec.talos.version, which determines the config contract"
// +kubebuilder:validation:XValidation:rule="!has(self.schematic) || !has(self.schematicID)",message="schematic and schematicID exclude each other"
type TalosSpec struct {
	// version is the Talos version that every node of the cluster should run, for example "v1.14.7".
	// +optional
	// +kubebuilder:validation:Pattern=`^v1\.[0-9]{1,3}\.[0-9]{1,3}(-[0-9A-Za-z.-]+)?$`
	// +kubebuilder:validation:MinLength=6
	// +kubebuilder:validation:MaxLength=64
	Version string `json:"version,omitempty"`

	// allowDowngradeTo lets nodes go back to this earlier patch release of their minor version, if it is also their
	// version here or in a pool. Any other downgrade is only reported.
	// +optional
	// +kubebuilder:validation:Pattern=`^v1\.[0-9]{1,3}\.[0-9]{1,3}$`
	// +kubebuilder:validation:MinLength=6
	// +kubebuilder:validation:MaxLength=10
	AllowDowngradeTo string `json:"allowDowngradeTo,omitempty"`

	// allowUnknownMinor lets nodes run this minor version, for example "v1.16", if it is the one after the newest that
	// Ichor knows. Ichor has no facts about it, and reports what it cannot check.
	// +optional
	// +kubebuilder:validation:Pattern=`^v1\.[0-9]{1,3}$`
	// +kubebuilder:validation:MinLength=4
	// +kubebuilder:validation:MaxLength=6
	AllowUnknownMinor string `json:"allowUnknownMinor,omitempty"`

	// acceptedDefects lets upgrades proceed to a release with these known defects. The plan and diff name the ID of each.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=63
	AcceptedDefects []string `json:"acceptedDefects,omitempty"`

	// bootVersion is the Talos version of the image that new Machines boot, if it is older than version. Their bootstrap
	// data is validated for it, and they are upgraded after they join. Defaults to version.
	// +optional
	// +kubebuilder:validation:Pattern=`^v1\.[0-9]{1,3}\.[0-9]{1,3}(-[0-9A-Za-z.-]+)?$`
	// +kubebuilder:validation:MinLength=6
	// +kubebuilder:validation:MaxLength=64
	BootVersion string `json:"bootVersion,omitempty"`

	// configContract is the config format of new machines, for example "v1.13". By default it is pinned to the minor of
	// version at the cluster's first render. Upgrades do not change it.
	// +optional
	// +kubebuilder:validation:Pattern=`^v1\.[0-9]{1,3}$`
	// +kubebuilder:validation:MinLength=4
	// +kubebuilder:validation:MaxLength=6
	ConfigContract string `json:"configContract,omitempty"`

	// configDocuments makes machines of an older config contract use the documents of this one, on running nodes too. They
	// keep their contract's defaults, and each legacy section that a patch sets. Nodes need at least this Talos version.
	// +optional
	// +kubebuilder:validation:Enum=v1.14
	ConfigDocuments string `json:"configDocuments,omitempty"`

	// schematicID is the Image Factory schematic of the nodes: 64 hex digits.
	// +optional
	// +kubebuilder:validation:Pattern=`^[0-9a-f]{64}$`
	// +kubebuilder:validation:MinLength=64
	// +kubebuilder:validation:MaxLength=64
	SchematicID string `json:"schematicID,omitempty"`

	// schematic lists the system extensions and other contents of the nodes' image, as an alternative to schematicID. Any
	// change, including one of order, upgrades the nodes.
	// +optional
	Schematic Schematic `json:"schematic,omitempty,omitzero"`

	// imageFactory specifies the Image Factory that builds the installer images.
	// +optional
	ImageFactory ImageFactorySpec `json:"imageFactory,omitempty,omitzero"`

	// installer specifies where installer images come from.
	// +optional
	Installer InstallerSpec `json:"installer,omitempty,omitzero"`

	// cloudProvider External turns on Talos' external cloud provider setting: the kubelet waits for a cloud controller
	// manager to set the Node's provider ID. Defaults to None.
	// +optional
	CloudProvider CloudProvider `json:"cloudProvider,omitempty"`

	// pools override these settings for selected machines. The first match wins.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	Pools []TalosPool `json:"pools,omitempty"`
}

// CloudProvider selects the cloud provider integration.
// +kubebuilder:validation:Enum=None;External
type CloudProvider string

const (
	// CloudProviderNone disables it.
	CloudProviderNone CloudProvider = "None"

	// CloudProviderExternal uses an external cloud controller manager.
	CloudProviderExternal CloudProvider = "External"
)

// InstallerSpec specifies where installer images come from:
// <registry>/<platform>-installer[-secureboot]/<schematic>:<version>.
// +kubebuilder:validation:MinProperties=1
type InstallerSpec struct {
	// registry of the installer images, with an optional path. Defaults to the host of spec.talos.imageFactory.url.
	// +optional
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9.-]+(:[0-9]{1,5})?(/[A-Za-z0-9._-]+)*$`
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Registry string `json:"registry,omitempty"`

	// platform of the installer image, for example metal, vmware or nocloud. Required for new machines with an install
	// section. Running nodes keep their platform.
	// +optional
	// +kubebuilder:validation:Pattern=`^[a-z0-9-]+$`
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Platform string `json:"platform,omitempty"`

	// secureBoot selects the installer for machines that boot with Secure Boot. Defaults to Disabled.
	// +optional
	SecureBoot EnabledState `json:"secureBoot,omitempty"`
}

// TalosPool overrides the cluster's Talos settings for selected machines.
// +kubebuilder:validation:XValidation:rule="!has(self.schematic) || !has(self.schematicID)",message="schematic and schematicID exclude each other"
type TalosPool struct {
	// name of the pool.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name,omitempty"`

	// machineSelector selects the machines of the pool by labels of the CAPI Machine.
	// +required
	MachineSelector *metav1.LabelSelector `json:"machineSelector,omitempty"`

	// version is the Talos version of the pool.
	// +optional
	// +kubebuilder:validation:Pattern=`^v1\.[0-9]{1,3}\.[0-9]{1,3}(-[0-9A-Za-z.-]+)?$`
	// +kubebuilder:validation:MinLength=6
	// +kubebuilder:validation:MaxLength=64
	Version string `json:"version,omitempty"`

	// bootVersion overrides spec.talos.bootVersion for the pool.
	// +optional
	// +kubebuilder:validation:Pattern=`^v1\.[0-9]{1,3}\.[0-9]{1,3}(-[0-9A-Za-z.-]+)?$`
	// +kubebuilder:validation:MinLength=6
	// +kubebuilder:validation:MaxLength=64
	BootVersion string `json:"bootVersion,omitempty"`

	// schematicID is the Image Factory schematic of the pool.
	// +optional
	// +kubebuilder:validation:Pattern=`^[0-9a-f]{64}$`
	// +kubebuilder:validation:MinLength=64
	// +kubebuilder:validation:MaxLength=64
	SchematicID string `json:"schematicID,omitempty"`

	// schematic replaces the cluster's schematic or schematicID as a whole.
	// +optional
	Schematic Schematic `json:"schematic,omitempty,omitzero"`

	// installer overrides individual fields of the cluster's installer.
	// +optional
	Installer InstallerSpec `json:"installer,omitempty,omitzero"`
}
