// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// LockLabel on a Machine keeps node operations off it, whatever its value.
const LockLabel = "ichor.maesh.dev/lock"

// InPlaceUpdatesLabel on a Namespace, with the value Enabled, lets Cluster API update its workers in place. The
// ExtensionConfig that Ichor ships selects it.
const InPlaceUpdatesLabel = "controlplane.ichor.maesh.dev/in-place-updates"

// NodeOperationsSpec specifies how the nodes of a Cluster may be disrupted: upgrades, config changes and reboots.
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="!has(self.order) || !has(self.order.pools) || self.order.pools.all(name, has(self.pools) && self.pools.exists(pool, pool.name == name))",fieldPath=".order.pools",message="order.pools names a pool that is not in pools: add it there, or take it out of order.pools"
type NodeOperationsSpec struct {
	// mode is Automatic (default), which runs pending operations, or PlanOnly, which only reports them.
	// +optional
	Mode NodeOperationsMode `json:"mode,omitempty"`

	// maxUnavailableWorkers limits how many workers may be unavailable at once, for any reason: a number, or a percentage
	// of all workers (rounded down, at least 1). Defaults to 1. Control-plane nodes are always handled one at a time.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=4
	// +kubebuilder:validation:XValidation:rule="type(self) == int ? self >= 1 : self.matches('^([1-9]|[1-9][0-9]|100)%$')",message="maxUnavailableWorkers must be at least 1, or a percentage from 1% to 100%"
	MaxUnavailableWorkers *intstr.IntOrString `json:"maxUnavailableWorkers,omitempty"`

	// windows restrict when an operation, or the replacement of an outdated control-plane Machine, may start. Running
	// operations are never interrupted. By default there is no restriction.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	Windows []MaintenanceWindow `json:"windows,omitempty"`

	// after makes a new Talos release, a new Kubernetes version and an edit of a shared patch wait until other Clusters
	// have run it. By default, nothing waits.
	// +optional
	After EarlierStage `json:"after,omitempty,omitzero"`

	// upgradePath lets one edit cross several minor versions of Talos and Kubernetes. Disabled by default.
	// +optional
	UpgradePath UpgradePathSpec `json:"upgradePath,omitempty,omitzero"`

	// order specifies which nodes come first.
	// +optional
	Order NodeOrder `json:"order,omitempty,omitzero"`

	// gates must all hold before an operation begins.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	Gates []Gate `json:"gates,omitempty"`

	// hooks are Jobs that run in the workload cluster around each reboot.
	// +optional
	Hooks RebootHooks `json:"hooks,omitempty,omitzero"`

	// canaryPod configures the pod that tests the first node of each pool before and after a change. It is enabled by default.
	// +optional
	CanaryPod CanaryPodSpec `json:"canaryPod,omitempty,omitzero"`

	// drain configures the drain before a reboot.
	// +optional
	Drain DrainSpec `json:"drain,omitempty,omitzero"`

	// readyTimeoutSeconds is how long a node may take to become ready after a reboot before the operation counts as
	// failed. Defaults to 1200.
	// +optional
	// +kubebuilder:validation:Minimum=60
	ReadyTimeoutSeconds int32 `json:"readyTimeoutSeconds,omitempty"`

	// rebootMode is Default, which uses kexec where possible, or PowerCycle, which boots through the firmware. Defaults to Default.
	// +optional
	RebootMode RebootMode `json:"rebootMode,omitempty"`

	// allowDowntime permits rebooting the only etcd member, the only node that can run the manager, or the only node of a
	// cluster with its sole replicas. It also permits defragmenting an etcd that needs every member. It never covers the
	// reboot of two-member etcd, or a deletion. Defaults to false.
	// +optional
	AllowDowntime *bool `json:"allowDowntime,omitempty"`

	// acceptRemovedAPIsOf lets the control plane go to this Kubernetes minor version, for example "v1.38", although it
	// removes APIs that clients have used.
	// +optional
	// +kubebuilder:validation:Pattern=`^v1\.[0-9]{1,3}$`
	// +kubebuilder:validation:MinLength=4
	// +kubebuilder:validation:MaxLength=6
	AcceptRemovedAPIsOf string `json:"acceptRemovedAPIsOf,omitempty"`

	// configChanges is Apply (default), which applies config changes to running nodes, or Report, which only reports them.
	// +optional
	ConfigChanges ConfigChanges `json:"configChanges,omitempty"`

	// pruneManifests deletes the objects that a config change removes from inline and extra manifests. Namespaces, CRDs,
	// volumes and objects that another tool has taken over always stay. Defaults to false.
	// +optional
	PruneManifests *bool `json:"pruneManifests,omitempty"`

	// storageSafety is Auto (default), which blocks disruptions that would endanger a volume, or Off, which skips storage
	// checks.
	// +optional
	StorageSafety StorageSafety `json:"storageSafety,omitempty"`

	// storageChecks relaxes the protection of other storage than Longhorn. By default, every check is enforced.
	// +optional
	StorageChecks StorageChecks `json:"storageChecks,omitempty,omitzero"`

	// pools override these settings for selected machines. The first match wins, and unset fields are inherited.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	Pools []NodeOperationsPool `json:"pools,omitempty"`

	// etcdSnapshot configures an etcd snapshot before control-plane upgrades. Disabled by default.
	// +optional
	EtcdSnapshot EtcdSnapshotSpec `json:"etcdSnapshot,omitempty,omitzero"`

	// etcdDefragmentation is Automatic (default), which defragments etcd's members when their databases near the quota or
	// have reached it, or Off.
	// +optional
	EtcdDefragmentation EtcdDefragmentation `json:"etcdDefragmentation,omitempty"`
}

// EtcdDefragmentation specifies whether Ichor defragments etcd.
// +kubebuilder:validation:Enum=Automatic;Off
type EtcdDefragmentation string

const (
	// AutomaticDefragmentation frees the unused space of a database that is nearly full.
	AutomaticDefragmentation EtcdDefragmentation = "Automatic"

	// DefragmentationOff leaves that to the user.
	DefragmentationOff EtcdDefragmentation = "Off"
)

// NodeOperationsMode specifies whether node operations are carried out.
// +kubebuilder:validation:Enum=Automatic;PlanOnly
type NodeOperationsMode string

const (
	// AutomaticMode runs pending operations.
	AutomaticMode NodeOperationsMode = "Automatic"

	// PlanOnlyMode only reports pending operations.
	PlanOnlyMode NodeOperationsMode = "PlanOnly"
)

// RebootMode selects how a node reboots.
// +kubebuilder:validation:Enum=Default;PowerCycle
type RebootMode string

const (
	// DefaultReboot uses kexec where possible.
	DefaultReboot RebootMode = "Default"

	// PowerCycleReboot boots through the firmware.
	PowerCycleReboot RebootMode = "PowerCycle"
)

// ConfigChanges specifies what happens when a node's config differs from what is rendered for it.
// +kubebuilder:validation:Enum=Apply;Report
type ConfigChanges string

const (
	// ApplyConfigChanges applies the rendered config.
	ApplyConfigChanges ConfigChanges = "Apply"

	// ReportConfigChanges only reports differences.
	ReportConfigChanges ConfigChanges = "Report"
)

// StorageSafety specifies whether volumes are protected while nodes are disrupted.
// +kubebuilder:validation:Enum=Auto;Off
type StorageSafety string

const (
	// StorageSafetyAuto protects them.
	StorageSafetyAuto StorageSafety = "Auto"

	// StorageSafetyOff does not.
	StorageSafetyOff StorageSafety = "Off"
)

// StorageChecks configures the protection of local volumes and of Ceph.
// +kubebuilder:validation:MinProperties=1
type StorageChecks struct {
	// localVolumes is Enforce (default), which blocks deleting or resetting a node that may store a PersistentVolume,
	// Warn, which only names the claims in the plan, or Ignore.
	// +optional
	LocalVolumes StorageCheckMode `json:"localVolumes,omitempty"`

	// disposableStorageClasses names the StorageClasses whose local volumes may be lost with their node.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=253
	DisposableStorageClasses []string `json:"disposableStorageClasses,omitempty"`

	// pooledReboots applies to storage whose replicas Ichor cannot see, such as Mayastor and LINSTOR. It is Block
	// (default), which holds reboots until a gate or a hook is set, or Allow.
	// +optional
	PooledReboots PooledReboots `json:"pooledReboots,omitempty"`

	// ceph is Enforce (default), which blocks reboots, deletions and resets until Rook's Ceph clusters can spare the node,
	// Warn, which only names the claims in the plan, or Ignore.
	// +optional
	Ceph StorageCheckMode `json:"ceph,omitempty"`
}

// PooledReboots specifies whether nodes reboot while nothing waits for the rebuild of pooled volumes.
// +kubebuilder:validation:Enum=Block;Allow
type PooledReboots string

const (
	// BlockPooledReboots holds such reboots.
	BlockPooledReboots PooledReboots = "Block"

	// AllowPooledReboots accepts the risk.
	AllowPooledReboots PooledReboots = "Allow"
)

// StorageCheckMode specifies the effect of a storage check.
// +kubebuilder:validation:Enum=Enforce;Warn;Ignore
type StorageCheckMode string

const (
	// StorageCheckEnforce blocks a disruption that would endanger data.
	StorageCheckEnforce StorageCheckMode = "Enforce"

	// StorageCheckWarn reports unprotected data, and blocks nothing.
	StorageCheckWarn StorageCheckMode = "Warn"

	// StorageCheckIgnore skips the check.
	StorageCheckIgnore StorageCheckMode = "Ignore"
)

// MaintenanceWindow is a recurring time in which operations may begin.
type MaintenanceWindow struct {
	// name of the window.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name,omitempty"`

	// cron is when the window opens, in the five fields of cron: "0 2 * * 6" is Saturday at two in the morning.
	// +required
	// +kubebuilder:validation:XValidation:rule="self.matches('^([^ ]+ ){4}[^ ]+$')",message="cron must have five fields: minute, hour, day of the month, month, day of the week"
	// +kubebuilder:validation:MinLength=9
	// +kubebuilder:validation:MaxLength=128
	Cron string `json:"cron,omitempty"`

	// durationMinutes is how long it stays open.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=10080
	DurationMinutes int32 `json:"durationMinutes,omitempty"`

	// timeZone of cron, for example "Europe/Berlin". Defaults to UTC.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	TimeZone string `json:"timeZone,omitempty"`
}

// NodeOrder specifies which nodes come first. Control-plane nodes come before workers always.
// +kubebuilder:validation:MinProperties=1
type NodeOrder struct {
	// pools lists names from nodeOperations.pools in processing order. Unlisted pools come last.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=63
	Pools []string `json:"pools,omitempty"`

	// canary set to OnePerPool updates one node of each pool before the rest. Defaults to None.
	// +optional
	Canary Canary `json:"canary,omitempty"`
}

// Canary specifies which nodes are tried first.
// +kubebuilder:validation:Enum=None;OnePerPool
type Canary string

const (
	// NoCanary tries none.
	NoCanary Canary = "None"

	// CanaryPerPool tries one node of each pool.
	CanaryPerPool Canary = "OnePerPool"
)

// Gate is a condition that an object of the workload cluster must meet before an operation begins.
type Gate struct {
	// name of the gate.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name,omitempty"`

	// object in the workload cluster. The gate stays closed if it is missing or unreadable.
	// +required
	Object GateObject `json:"object,omitempty,omitzero"`

	// expression is CEL over the object, as the variable "object": `object.status.phase == "Healthy"`. It must be true.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=2048
	Expression string `json:"expression,omitempty"`

	// message is reported when the expression is not true.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Message string `json:"message,omitempty"`

	// deletions set to Hold also holds the drain of deleted Machines while the gate is closed. Defaults to Ignore.
	// +optional
	Deletions GateDeletions `json:"deletions,omitempty"`
}

// GateDeletions selects whether a gate applies to Machine deletions.
// +kubebuilder:validation:Enum=Ignore;Hold
type GateDeletions string

const (
	// IgnoreDeletions applies the gate to in-place operations only.
	IgnoreDeletions GateDeletions = "Ignore"

	// HoldDeletions also applies it to Machine deletions.
	HoldDeletions GateDeletions = "Hold"
)

// GateObject selects objects of the workload cluster.
// +kubebuilder:validation:XValidation:rule="has(self.name) != has(self.selector)",message="set exactly one of name and selector"
type GateObject struct {
	// apiVersion of the object, for example "apps/v1".
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	APIVersion string `json:"apiVersion,omitempty"`

	// kind of the object.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Kind string `json:"kind,omitempty"`

	// namespace of the object. Unset for cluster-scoped kinds, or to apply selector to all namespaces.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Namespace string `json:"namespace,omitempty"`

	// name of the object.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name,omitempty"`

	// selector selects objects by label. At least one must match, and the expression must be true for all of them.
	// +optional
	Selector *metav1.LabelSelector `json:"selector,omitempty"`
}

// DrainSpec specifies how a node is emptied before it is rebooted.
// +kubebuilder:validation:MinProperties=1
type DrainSpec struct {
	// timeoutSeconds limits the drain. On timeout the node returns to service and the remaining pods are reported.
	// Eviction is never forced. Defaults to 1800.
	// +optional
	// +kubebuilder:validation:Minimum=1
	TimeoutSeconds int32 `json:"timeoutSeconds,omitempty"`

	// workloadsTimeoutSeconds is how long the next node waits until a node's workloads are as available as before its
	// operation. The rollout then stops, unless they fail only on other nodes. 0 does not wait. Defaults to 300.
	// +optional
	// +kubebuilder:validation:Minimum=0
	WorkloadsTimeoutSeconds *int32 `json:"workloadsTimeoutSeconds,omitempty"`

	// skipSelectors select pods that stay on the node, by their labels.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	SkipSelectors []metav1.LabelSelector `json:"skipSelectors,omitempty"`
}

// NodeOperationsPool overrides settings for selected machines. Order, gates, storage safety and etcd snapshots are
// cluster-wide.
type NodeOperationsPool struct {
	// name of the pool.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name,omitempty"`

	// machineSelector matches labels of the Machines of the pool.
	// +required
	MachineSelector *metav1.LabelSelector `json:"machineSelector,omitempty"`

	// strategy is InPlace (default), which updates existing nodes, or Replace, which leaves them unchanged until you roll
	// their MachineDeployment.
	// +optional
	Strategy PoolStrategy `json:"strategy,omitempty"`

	// mode of the pool. Automatic does not override a nodeOperations.mode of PlanOnly.
	// +optional
	Mode NodeOperationsMode `json:"mode,omitempty"`

	// maxUnavailableWorkers limits how many of the pool's workers may be unavailable at once: a number, or a percentage of
	// the pool (rounded down, at least 1). The cluster-wide limit always applies too.
	// ---
	// Kubernetes 1.33 ignores MaxLength when it estimates the cost of a rule on this type. In a list, == and matches
	// exceed its budget.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=4
	// +kubebuilder:validation:Pattern=`^([1-9]|[1-9][0-9]|100)%$`
	// +kubebuilder:validation:XValidation:rule="type(self) in [string] || self >= 1",message="maxUnavailableWorkers must be at least 1, or a percentage from 1% to 100%"
	MaxUnavailableWorkers *intstr.IntOrString `json:"maxUnavailableWorkers,omitempty"`

	// windows overrides nodeOperations.windows.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	Windows []MaintenanceWindow `json:"windows,omitempty"`

	// drain overrides nodeOperations.drain.
	// +optional
	Drain DrainSpec `json:"drain,omitempty,omitzero"`

	// readyTimeoutSeconds overrides nodeOperations.readyTimeoutSeconds.
	// +optional
	// +kubebuilder:validation:Minimum=60
	ReadyTimeoutSeconds int32 `json:"readyTimeoutSeconds,omitempty"`

	// rebootMode overrides nodeOperations.rebootMode for the pool.
	// +optional
	RebootMode RebootMode `json:"rebootMode,omitempty"`

	// configChanges overrides nodeOperations.configChanges.
	// +optional
	ConfigChanges ConfigChanges `json:"configChanges,omitempty"`
}

// PoolStrategy specifies how the nodes of a pool are brought up to date.
// +kubebuilder:validation:Enum=InPlace;Replace
type PoolStrategy string

const (
	// InPlacePool changes the nodes that exist.
	InPlacePool PoolStrategy = "InPlace"

	// ReplacePool leaves them alone until they are replaced.
	ReplacePool PoolStrategy = "Replace"
)
