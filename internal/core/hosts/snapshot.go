// SPDX-License-Identifier: Apache-2.0

package hosts

import (
	"time"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
)

// Snapshot is everything that the next step of a host depends on.
type Snapshot struct {
	Now    time.Time
	Timing Timing

	Name   string
	Spec   infrastructurev1.TalosHostSpec
	Record Record

	// Duplicate describes a Rival with one of this host's addresses, or is empty.
	Duplicate string

	Claimant Claimant
	Node     Node

	// Install is set while a claimed host's Machine has bootstrap data.
	Install Install

	// HasSpare is true if another host is available to the claim's pool. It is read only for a releasing host that is unreachable.
	HasSpare bool

	// DataAtRisk is why a reset could destroy the last copy of a volume, or empty. It is read only when the host would be reset.
	DataAtRisk string
}

// Timing holds the delays of the life cycle.
type Timing struct {
	// Retry is how long a call is given to take effect. Until then, it is not repeated, and maintenance mode proves nothing.
	Retry time.Duration

	// ReleaseTimeout is how long a Machine's deletion waits for the reset of its host. After it, the host is retained.
	ReleaseTimeout time.Duration
}

// DefaultTiming suits physical servers.
func DefaultTiming() Timing { return Timing{Retry: 30 * time.Second, ReleaseTimeout: 5 * time.Minute} }

// Claimant is the state of the objects that a record's claim names.
type Claimant struct {
	HostMachine, Machine Presence

	// Host is the value of the Machine's host label. A Machine that raced for two hosts keeps this one.
	Host string

	HasBootstrapData bool

	// Drained is true once Cluster API is past the Machine's drain and all its deletion hooks. Those hooks evacuate the
	// volumes and remove the etcd member.
	Drained bool

	// DrainSkipped is true if the Machine has a Node that was neither drained before the deletion of the TalosHostMachine
	// nor excluded from draining, or if it is deleted in the foreground.
	DrainSkipped bool

	// Teardown is true if the Cluster, or the control plane of a control-plane Machine, is being deleted or is gone.
	// Nothing is then evacuated, and the host may hold the only copy of the data.
	Teardown bool

	// FormerMember is true if the control plane shuts the host down whenever it responds. It is read only for a retained host.
	FormerMember bool
}

// Presence is the state of an object.
type Presence int

// The states of an object.
const (
	Missing Presence = iota
	Present
	Deleting
)

// wantsHost reports whether neither the Machine nor its TalosHostMachine is being deleted or gone.
func (c Claimant) wantsHost() bool { return c.HostMachine == Present && c.Machine == Present }

// Mode is how a host responded.
type Mode int

const (
	// Unreachable means that no Talos API responded.
	Unreachable Mode = iota

	// Maintenance means that the host has no config.
	Maintenance

	// Member means that the host responded as the node of its Machine.
	Member

	// Foreign means that the host has a config, but did not respond as the node of its Machine.
	Foreign
)

// Node is what a host reports about itself.
type Node struct {
	Mode Mode

	// Problem explains the modes Unreachable and Foreign, and why a member is not installed.
	Problem string

	Version, Platform, SystemUUID string

	// Architecture is set in maintenance mode, from Talos 1.13 on.
	Architecture string

	// Boot identifies the current boot: by the certificate fingerprint in maintenance mode, and by the boot ID otherwise.
	// A call is made only to the boot that it was decided for.
	Boot string

	// The schematic and extensions that the host booted, its Secure Boot state, and its disks and links are set in
	// maintenance mode. The disks are also set for a member that is being released.
	SchematicID, SchematicYAML string
	Extensions                 []string
	SecureBoot                 bool
	Disks                      []infrastructurev1.HostDisk
	DiskDetails                map[string]DiskDetails // by device path
	Links                      []infrastructurev1.HostLink

	// The rest is set for a member. Installed is false until Talos is on a disk. Busy is true while it installs, reboots or resets.
	NodeName        string
	Installed, Busy bool
}

// DiskDetails are the facts about a disk that only the choice of disks needs.
type DiskDetails struct {
	// BusPath names the port that the disk is attached to.
	BusPath string

	// Links are its paths below /dev/disk.
	Links []string

	// Unprobed is true until Talos has read the disk. Nothing is then known about its content.
	Unprobed bool

	// Format is the partition table or file system that Talos recognizes. It recognizes neither MBR, NTFS nor exFAT.
	Format string

	// Partitions are the names of those that the kernel sees.
	Partitions []string

	// Table has those that Talos sees.
	Table []volumes.Partition

	// Spec is Talos' own description, as an encoded DiskSpec. Disk selectors are evaluated against it.
	Spec []byte
}

// InContainer reports whether Talos runs in a container, which has no disks.
func (n Node) InContainer() bool { return n.Platform == "container" }
