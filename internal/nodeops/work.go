// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/machineconfig"
)

// Kind is the kind of an operation.
type Kind string

// Kinds of operations. A Kubernetes upgrade is a series of config changes.
const (
	KindUpgrade Kind = "Upgrade"
	KindConfig  Kind = "Config"
	KindReboot  Kind = "Reboot"
)

// System identifies an installed Talos image.
type System struct {
	Version string `json:"version"`

	// Schematic is empty for an image that no Image Factory built.
	Schematic string `json:"schematic,omitempty"`
}

func (s System) String() string {
	if s.Schematic == "" || s.Schematic == machineconfig.VanillaSchematic {
		return s.Version
	}

	return fmt.Sprintf("%s (schematic %.8s)", s.Version, s.Schematic)
}

// Meets reports whether the system is the target. A target without a schematic accepts any.
func (s System) Meets(target System) bool {
	return s.Version == target.Version && (target.Schematic == "" || target.Schematic == cmp.Or(s.Schematic, machineconfig.VanillaSchematic))
}

// Work is what one operation does. It holds no config values.
type Work struct {
	Kind Kind `json:"kind"`

	// Goal identifies the desired state, and Key the part of it that this operation achieves.
	Goal string `json:"goal"`
	Key  string `json:"key"`

	// Signature is equal on all nodes that get the same change.
	Signature string `json:"signature"`

	// Summary describes the work: "upgrade Talos from v1.13.9 to v1.14.1".
	Summary string `json:"summary"`

	// Reboot is true if the node is drained and rebooted, Try if the config is applied in try mode first, and Light if nothing on the
	// node is interrupted.
	Reboot bool `json:"reboot,omitempty"`
	Try    bool `json:"try,omitempty"`
	Light  bool `json:"light,omitempty"`

	// Formats is true if the config adds or changes a volume, which Talos may create on a disk.
	Formats bool `json:"formats,omitempty"`

	// Installer is the image that installs Target. Legacy selects Talos' Upgrade call, which installs and reboots in one step.
	Installer string `json:"installer,omitempty"`
	Target    System `json:"target,omitzero"`
	Legacy    bool   `json:"legacy,omitempty"`

	// ConfigHash is the SHA-256 of the config to apply.
	ConfigHash string `json:"configHash,omitempty"`

	// Component is the Kubernetes component to upgrade. Images are those of all components that remain to be upgraded, by name.
	Component string            `json:"component,omitempty"`
	Images    map[string]string `json:"images,omitempty"`

	// Change identifies the inputs and the paths of a config change.
	Change Change `json:"change,omitzero"`

	// Returns is true if the desired config only puts back values of a kept one, as it does after a patch is deleted. TakesBack is true
	// if the work leaves the desired config for the last good one, because its rollout has failed.
	Returns   bool `json:"returns,omitempty"`
	TakesBack bool `json:"takesBack,omitempty"`

	// Urgent is true if work that goes back needs only the node's Talos API: it skips the ordinary gates, the drain and the handover.
	Urgent bool `json:"urgent,omitempty"`

	// RotatesCA is true if the work only brings the Talos CAs to the phase of a rotation. It has no Trial, so Watch never blames it or takes
	// it back.
	RotatesCA bool `json:"rotatesCA,omitempty"`

	// InstallerOnly is true if only the installer image changes, which no running node reads. Such work has no Trial either.
	InstallerOnly bool `json:"installerOnly,omitempty"`

	// Probes name the checks that test what the change may break while every process stays healthy.
	Probes []string `json:"probes,omitempty"`

	// Manifests are the IDs of the Talos manifests to apply afterwards.
	Manifests []string `json:"manifests,omitempty"`
}

// Pending reports whether there is any work.
func (w Work) Pending() bool { return w.Kind != "" }

// GoesBack reports whether the work leads to a config that the node has run before.
func (w Work) GoesBack() bool { return w.Returns || w.TakesBack }

// Blocker is a reason why something waits. The zero value means that nothing does.
type Blocker struct {
	// Reason is a reason of the NodeOperations condition.
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
}

// Blocked returns a Blocker.
func Blocked(reason, format string, args ...any) Blocker {
	return Blocker{reason, fmt.Sprintf(format, args...)}
}

// Blocks reports whether the Blocker is set.
func (b Blocker) Blocks() bool { return b.Reason != "" }

// Assessment is the comparison of one node with its desired state.
type Assessment struct {
	// Current is empty if the node could not be probed.
	Current, Target System

	// Work is the next operation.
	Work Work

	// Problem reports a difference that no operation can remove. Other work may still be pending.
	Problem Blocker

	// Goals identify the desired state for each kind of work. A goal that could not be determined is missing.
	Goals map[Kind]string

	// Component is the next Kubernetes component that the node needs.
	Component configchange.Component

	// InSync is true if the node runs the desired config. Drifted is true if it runs neither that nor the last applied one.
	InSync, Drifted bool

	// TakenBack is true if the node was to be taken back, and has gone back as far as it can. Irreversible names what stays.
	TakenBack    bool
	Irreversible string

	// UsesISCSI is true if the node has, or is to get, an iSCSI initiator.
	UsesISCSI bool

	// Inputs are the objects that the desired config is rendered from.
	Inputs []machineconfig.Source

	// Config is the config that Work applies. It holds secrets.
	Config []byte
}

// Outdated reports whether the node needs a Talos upgrade.
func (a Assessment) Outdated() bool { return !a.Current.Meets(a.Target) }

// Supersedes reports whether a goal is known to be no longer desired.
func (a Assessment) Supersedes(kind Kind, goal string) bool {
	current, known := a.Goals[kind]

	return known && current != goal
}

// Hash returns the SHA-256 of a config in hex.
func Hash(config []byte) string {
	sum := sha256.Sum256(config)

	return hex.EncodeToString(sum[:])
}

// Digest returns a short identifier for a list of strings.
func Digest(parts ...string) string { return Hash([]byte(strings.Join(parts, "\x00")))[:16] }
