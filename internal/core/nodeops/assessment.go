// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"bytes"
	"time"

	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
)

// Node is what a Talos node reports about itself.
type Node struct {
	System

	// Platform is Talos' platform name, such as metal or nocloud.
	Platform   string
	SecureBoot bool

	// UKI is true if the node booted a unified kernel image.
	UKI bool

	// SchematicYAML is the content of the image's schematic, if the image has it.
	SchematicYAML string

	// FailedKeySyncs holds the volumes on which Talos failed to enroll or remove a key, each with the slot that opened it.
	FailedKeySyncs map[string]int

	// Volumes are the node's user, raw and swap volumes. VolumesUnknown is true for a node that was not read.
	Volumes        volumes.Statuses
	VolumesUnknown bool

	// Extensions are the names of the image's system extensions, such as iscsi-tools.
	Extensions []string

	BootID string

	// NodeName is the name under which the kubelet registers.
	NodeName string

	// Address is the node's address, which messages put into the commands that they suggest.
	Address string

	// KubeletCertificateExpires is set only if the kubelet's self-signed serving certificate is close to its expiry, or past it.
	KubeletCertificateExpires time.Time

	// GoingDown is true during a reboot, shutdown, reset or legacy upgrade.
	GoingDown bool

	// NotReady is why Talos does not consider the node ready, or empty. AwaitsComponents is true if the static
	// pods of the control plane are the only reason.
	NotReady         string
	AwaitsComponents bool

	// Active is the running config, and Persistent the one that the next boot reads. They hold secrets. After a boot from
	// disk, Persistent is nil until a config is persisted. It then equals Active, except in try mode.
	Active, Persistent []byte
}

// HasStagedConfig reports whether the next boot reads another config than the running one.
func (n Node) HasStagedConfig() bool {
	return n.Persistent != nil && !bytes.Equal(n.Active, n.Persistent)
}

// Facts returns the properties of the node that decide which effect a config change has on it.
func (n Node) Facts() configchange.Node {
	return configchange.Node{UKI: n.UKI, FailedKeySyncs: n.FailedKeySyncs, Volumes: n.Volumes, Settled: n.NotReady == "" && !n.VolumesUnknown}
}

// Assessment is the comparison of one node with its desired state.
type Assessment struct {
	// Current is empty if the node could not be polled.
	Current, Target System

	// Work is the next operation.
	Work Work

	// Problem reports a difference that no operation can remove. Other work may still be pending.
	Problem Blocker

	// Goals hold an ID of the desired state for each kind of work. A kind is missing if its desired state could not be determined.
	Goals map[Kind]Goal

	// Component is the next Kubernetes component that the node needs.
	Component configchange.Component

	// InSync is true if the node runs the desired config. Drifted is true if it runs neither that nor the last applied one.
	InSync, Drifted bool

	// Endpoint is the URL in the running config, and KubeSpan is true if that enables it.
	Endpoint string
	KubeSpan bool

	// InContainer is true if the node cannot reboot for that reason.
	InContainer bool

	// TakenBack is true if a failed change was reverted as far as possible. Irreversible names what remains.
	TakenBack    bool
	Irreversible string

	// Warnings report the defects of the Talos releases ahead, what Ichor cannot check for them, and unsafe volumes.
	Warnings []string

	// Placement is what all remaining stages do to the labels and taints of the Node.
	Placement configchange.PlacementChange

	// Inputs are the objects that the desired config is rendered from.
	Inputs []machineconfig.Source

	// Config is the config that Work applies. It holds secrets.
	Config []byte
}

// Outdated reports whether the node needs a Talos upgrade.
func (a Assessment) Outdated() bool { return !a.Current.Meets(a.Target) }

// Supersedes reports whether the desired state for a kind of work is known, and differs from goal.
func (a Assessment) Supersedes(kind Kind, goal Goal) bool {
	current, known := a.Goals[kind]

	return known && current != goal
}
