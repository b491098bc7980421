// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
)

// Kind is the kind of an operation.
type Kind string

// Kinds of operations. A Kubernetes upgrade is a series of config changes.
const (
	KindUpgrade Kind = "Upgrade"
	KindConfig  Kind = "Config"
	KindReboot  Kind = "Reboot"

	// KindMaintenance keeps the drained node out of service where the others reboot it.
	KindMaintenance Kind = "Maintenance"
)

// OnRequest reports whether a user asks for the operation on one node, so that it is part of no rollout.
func (k Kind) OnRequest() bool { return k == KindReboot || k == KindMaintenance }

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

// RemovesImages reports whether this Talos version has an API call that removes a container image. Talos 1.12 has none.
func (s System) RemovesImages() bool { return !strings.HasPrefix(s.Version, "v1.12.") }

// Meets reports whether s has the version and the schematic of target. A target without a schematic accepts any schematic.
func (s System) Meets(target System) bool {
	return s.Version == target.Version && (target.Schematic == "" || target.Schematic == cmp.Or(s.Schematic, machineconfig.VanillaSchematic))
}

// Impact is what work interrupts on the node.
type Impact int

const (
	// ImpactRestart is a live change that may restart services or static pods.
	ImpactRestart Impact = iota

	// ImpactLight is a live change that interrupts nothing.
	ImpactLight

	// ImpactNetwork is a live change that may cut the node off the network.
	ImpactNetwork

	// ImpactReboot drains and reboots the node.
	ImpactReboot

	// ImpactLegacyUpgrade is ImpactReboot through Talos' Upgrade call, which installs and reboots in one step.
	ImpactLegacyUpgrade
)

// Purpose is why a node gets work.
type Purpose int

const (
	// PurposeUpdate brings the node to a new desired state.
	PurposeUpdate Purpose = iota

	// PurposeInstallerImage changes only the installer image, which no running node reads. It is never taken back.
	PurposeInstallerImage

	// PurposeRotateCA only brings the CAs to the phase of a rotation. It has no Trial either.
	PurposeRotateCA

	// PurposeRotate does that for the other secrets, or for the endpoint.
	PurposeRotate

	// PurposeRevert applies a desired config that only puts back earlier values, as after a patch is deleted.
	PurposeRevert

	// PurposeTakeBack applies the last good config instead of the desired one, because the rollout of the desired one has failed.
	PurposeTakeBack

	// PurposeUrgentRevert needs only the Talos API. It skips the usual preconditions, the drain and the VIP handover.
	PurposeUrgentRevert

	// PurposeUrgentTakeBack is a take-back that skips the same steps as PurposeUrgentRevert.
	PurposeUrgentTakeBack

	// PurposeRepair is an update with a reboot that skips those too, because the node took the Kubernetes API down.
	PurposeRepair
)

// Images are those of Talos' services, and those that the CRI runs.
type Images struct {
	System []string `json:"system,omitempty"`
	Pod    []string `json:"pod,omitempty"`
}

// Any reports whether there is an image.
func (i Images) Any() bool { return len(i.System)+len(i.Pod) > 0 }

// Work is what one operation does. It holds no config values.
type Work struct {
	Kind Kind `json:"kind"`

	Goal      Goal      `json:"goal"`
	Key       WorkKey   `json:"key"`
	Signature Signature `json:"signature"`

	// Summary describes the work: "upgrade Talos from v1.13.9 to v1.14.1".
	Summary string `json:"summary"`

	// Impact and Purpose are stored as flags. See MarshalJSON.
	Impact  Impact  `json:"-"`
	Purpose Purpose `json:"-"`

	// JoinToken identifies the rotation whose join token the work gives the node.
	JoinToken string `json:"joinToken,omitempty"`

	// PowersOff is true for a maintenance that shuts the node down.
	PowersOff bool `json:"powersOff,omitempty"`

	// Formats is true if the config adds or changes a volume, which Talos may create on a disk.
	Formats bool `json:"formats,omitempty"`

	// Volumes are the IDs of the data volumes that the config adds or edits, which must become ready. CorrectsVolume is
	// true if a volume of the node had failed before.
	Volumes        []string `json:"volumes,omitempty"`
	CorrectsVolume bool     `json:"correctsVolume,omitempty"`

	// Erases are the volumes that the reboot erases, so that Talos creates them from their new settings.
	Erases volumes.Known `json:"erases,omitempty"`

	// Installer is the image that installs Target.
	Installer string `json:"installer,omitempty"`
	Target    System `json:"target,omitzero"`

	// ConfigHash is that of the config to apply.
	ConfigHash ConfigHash `json:"configHash,omitempty"`

	// Component is the first Kubernetes component to upgrade, and OtherComponents the rest. Images are those of all
	// that remain to be upgraded, by name.
	Component       string            `json:"component,omitempty"`
	OtherComponents []string          `json:"along,omitempty"`
	Images          map[string]string `json:"images,omitempty"`

	// IntroducedImages are the images that any other config change names for the first time. The node pulls them itself once it
	// has the config, which may bring the mirror or the credentials for them.
	IntroducedImages Images `json:"introduces,omitzero"`

	// Change identifies the inputs and the paths of a config change.
	Change Change `json:"change,omitzero"`

	// LowRisk is true if the change needs neither the canary pod, nor the check of workloads, nor the watch. See health.Risk.
	LowRisk bool `json:"contained,omitempty"`

	// SparesAPIServer is true if the change restarts only something other than the API server and the kubelet.
	SparesAPIServer bool `json:"sparesAPIServer,omitempty"`

	// Probes name the checks that test what the change may break while every process stays healthy.
	Probes []string `json:"probes,omitempty"`

	// LeaderElected names the components that the change concerns, and that work only on the control-plane node that leads them.
	LeaderElected []string `json:"elected,omitempty"`

	// Manifests are the IDs of the Talos manifests to apply afterwards.
	Manifests []string `json:"manifests,omitempty"`

	// ExtraManifests are the IDs of the inline and extra manifests that the config adds, changes or removes.
	ExtraManifests []string `json:"extraManifests,omitempty"`
}

// Pending reports whether there is any work.
func (w Work) Pending() bool { return w.Kind != "" }

// SyncsManifests reports whether the work changes objects in the cluster.
func (w Work) SyncsManifests() bool { return len(w.Manifests)+len(w.ExtraManifests) > 0 }

// Light reports whether the work interrupts nothing.
func (w Work) Light() bool { return w.Impact == ImpactLight }

// InterruptsAPIServer reports whether the work may keep a control-plane node from serving its virtual IP.
func (w Work) InterruptsAPIServer() bool { return !w.Light() && !w.SparesAPIServer }

// FollowsAPIServers reports whether the work is a part of a Kubernetes upgrade that comes after the API servers.
func (w Work) FollowsAPIServers() bool {
	return w.Component != "" && w.Component != health.CheckAPIServer
}

// UpgradedImages returns the images of the components that the work upgrades, by name.
func (w Work) UpgradedImages() map[string]string {
	images := maps.Clone(w.Images)
	maps.DeleteFunc(images, func(name, _ string) bool { return name != w.Component && !slices.Contains(w.OtherComponents, name) })

	return images
}

// Reboots reports whether the work reboots the node. A maintenance counts, because it drains and may stop the node.
func (w Work) Reboots() bool { return w.Impact == ImpactReboot || w.Impact == ImpactLegacyUpgrade }

// Rotates reports whether the work is a phase of a rotation, or of a move of the endpoint.
func (w Work) Rotates() bool { return w.Purpose == PurposeRotateCA || w.Purpose == PurposeRotate }

// RotatesKubernetesCA reports whether the work is a phase of a Kubernetes CA rotation. Those of the Talos CA are light.
func (w Work) RotatesKubernetesCA() bool { return w.Purpose == PurposeRotateCA && !w.Light() }

// Reverts reports whether the work applies a desired config that puts back earlier values, urgently or not.
func (w Work) Reverts() bool { return w.Purpose == PurposeRevert || w.Purpose == PurposeUrgentRevert }

// TakesBack reports whether the work returns the node to its last good config after a failed rollout, urgently or not.
func (w Work) TakesBack() bool {
	return w.Purpose == PurposeTakeBack || w.Purpose == PurposeUrgentTakeBack
}

// Urgent reports whether the work skips the ordinary preconditions and the drain, and so needs only the node's Talos API.
func (w Work) Urgent() bool {
	return w.Purpose == PurposeUrgentRevert || w.Purpose == PurposeUrgentTakeBack || w.Purpose == PurposeRepair
}

// CanRepair reports whether the work may run as an urgent repair of a stuck node: a reboot, on request or for a config.
func (w Work) CanRepair() bool {
	update := w.Purpose == PurposeUpdate || w.Purpose == PurposeRepair

	return update && w.Impact == ImpactReboot && (w.Kind == KindConfig || w.Kind == KindReboot) && w.Component == ""
}

// GoesBack reports whether the work leads to a config that the node has run before.
func (w Work) GoesBack() bool { return w.Reverts() || w.TakesBack() }

// SetUrgent switches Purpose between its urgent and its ordinary form. It does nothing to work that has no urgent form.
func (w *Work) SetUrgent(urgent bool) {
	switch {
	case w.TakesBack() && urgent:
		w.Purpose = PurposeUrgentTakeBack
	case w.TakesBack():
		w.Purpose = PurposeTakeBack
	case w.Reverts() && urgent:
		w.Purpose = PurposeUrgentRevert
	case w.Reverts():
		w.Purpose = PurposeRevert
	case w.CanRepair() && urgent:
		w.Purpose = PurposeRepair
	case w.CanRepair():
		w.Purpose = PurposeUpdate
	}
}
