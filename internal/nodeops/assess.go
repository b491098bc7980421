// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"bytes"
	"cmp"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/version"
)

// Node is what a Talos node reports about itself.
type Node struct {
	System

	// Platform is Talos' platform name, such as metal or nocloud.
	Platform   string
	SecureBoot bool

	// UKI is true if the node booted a unified kernel image.
	UKI bool

	// FailedKeySyncs holds the volumes on which Talos failed to enroll or remove a key, each with the slot that opened it.
	FailedKeySyncs map[string]int

	// HasExtensions is true if the image has system extensions.
	HasExtensions bool

	// HasISCSI is true if ISCSIExtension is among them.
	HasISCSI bool

	BootID string

	// NodeName is the name under which the kubelet registers.
	NodeName string

	// GoingDown is true during a reboot, shutdown, reset or legacy upgrade.
	GoingDown bool

	// NotReady is why Talos does not consider the node ready, or empty.
	NotReady string

	// Active is the running config, and Persistent the one that the next boot reads. They hold secrets. After a boot from
	// disk, Persistent is nil until a config is persisted. It then equals Active, except in try mode.
	Active, Persistent []byte
}

// hasStagedConfig reports whether the next boot reads another config than the running one.
func (n Node) hasStagedConfig() bool {
	return n.Persistent != nil && !bytes.Equal(n.Active, n.Persistent)
}

// Facts returns what the effect of a config change on the node depends on.
func (n Node) Facts() configchange.Node {
	return configchange.Node{UKI: n.UKI, FailedKeySyncs: n.FailedKeySyncs}
}

// Subject is one node with everything that determines its desired state.
type Subject struct {
	Node    Node
	History History

	// Input renders the desired config. InputErr is set if it could not be resolved.
	Input    machineconfig.Input
	InputErr error

	// Fingerprint is that of Input. Revision identifies the inputs of the whole cluster.
	Fingerprint, Revision string

	// Annotations are those of the Machine.
	Annotations map[string]string

	// KubeletVersion is the version that the Node reports.
	KubeletVersion string

	// Path limits the Talos version that the node may get now. Stops replaces it in a forecast, which covers all hops.
	Path  Path
	Stops []Versions

	// ReportConfig is true under configChanges: Report.
	ReportConfig bool

	// Kept are the configs that the node ran before its last changes. They hold secrets.
	Kept [][]byte

	// TakeBack is true if the node must return to its last good config.
	TakeBack bool
}

// assessor is a Subject with its parsed state.
type assessor struct {
	Subject
	Assessment

	running version.Talos
	active  configchange.Config
	changes configchange.Changes
}

// newAssessor sets the Problem if the node's version or config cannot be parsed.
func newAssessor(subject Subject) *assessor {
	a := &assessor{Subject: subject, Assessment: Assessment{Current: subject.Node.System, Target: subject.Node.System, Goals: map[Kind]string{}}}

	var err error

	a.running, err = version.ParseTalos(a.Node.Version)
	if err != nil {
		a.Problem = Blocked(controlplanev1.UpgradeUnsupportedReason, "the node runs an unsupported release; replace the Machine: %v", err)

		return a
	}

	a.active, err = configchange.Parse(a.Node.Active)
	if err != nil {
		a.Problem = Blocked(controlplanev1.ConfigInvalidReason, "failed to read the node's config: %v", err)
	}

	return a
}

// Assess compares a node with its desired state. A config change goes before an upgrade, which may depend on it, for example on a
// registry mirror. If the config is valid only for the new Talos version, the upgrade goes first.
func Assess(subject Subject) Assessment {
	a := newAssessor(subject)
	if a.Problem.Blocks() {
		return a.Assessment
	}

	upgrade, upgradeProblem := a.upgrade()
	config, configProblem := a.config()
	reboot := a.reboot()
	a.Problem = cmp.Or(upgradeProblem, configProblem)

	armed := a.History.Armed
	nextBootArmed := armed != nil && armed.BootID == a.Node.BootID
	liveConfigPending := config.Pending() && !config.Reboot

	switch {
	case nextBootArmed && (!liveConfigPending || a.changes.OnlyInstallerImage()):
		a.Work = armed.Work
	case config.Pending() && (!a.Outdated() || !a.changes.OnlyInstallerImage()):
		a.Work = config
	case upgrade.Pending():
		a.Work = upgrade
	default:
		a.Work = reboot
	}

	if a.TakeBack && !a.ReportConfig && !a.Supersedes(KindConfig, a.History.Trial.Goal) {
		a.takeBack()
	}

	if a.Work.Kind != KindConfig {
		a.Config = nil
	}

	return a.Assessment
}

func (a *assessor) reboot() Work {
	request, requested := a.Annotations[controlplanev1.RebootAnnotation]
	if !requested {
		a.Goals[KindReboot] = ""

		return Work{}
	}

	goal := Digest(request)
	a.Goals[KindReboot] = goal

	if goal == a.History.Rebooted {
		return Work{}
	}

	return Work{Kind: KindReboot, Goal: goal, Key: goal, Signature: goal, Summary: "reboot on request", Reboot: true}
}

// render returns the desired config, validated for a Talos version.
func (a *assessor) render(talos version.Talos) (machineconfig.Config, error) {
	if a.InputErr != nil {
		return machineconfig.Config{}, a.InputErr
	}

	input := a.Input
	input.Talos = talos
	input.Running = a.Node.Active

	return machineconfig.Render(input)
}
