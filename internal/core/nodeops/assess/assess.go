// SPDX-License-Identifier: Apache-2.0

package assess

import (
	"cmp"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Subject is one node with everything that determines its desired state.
type Subject struct {
	Node    nodeops.Node
	History nodeops.History

	// RebootGoal identifies the last requested reboot. It is empty if there is none.
	RebootGoal nodeops.Goal

	// Maintenance is the last requested one. StaysOn is why the machine cannot be switched off for it, if so.
	Maintenance nodeops.Maintenance
	StaysOn     nodeops.Blocker

	// FromFiles is true if Node is what earlier manifests specify, so that its boot loader is unknown.
	FromFiles bool

	// Input renders the desired config. InputErr is set if it could not be resolved.
	Input    machineconfig.Input
	InputErr error

	// Rendered is the result of Input if the caller has it, which may save a render.
	Rendered machineconfig.Config

	// Parser, which is optional, saves parsing the documents that configs have in common. It never changes the result.
	Parser configchange.Parser

	// Fingerprint is that of Input. Revision identifies the inputs of the whole cluster.
	Fingerprint string
	Revision    nodeops.Revision

	// Annotations and ProviderID are those of the Machine.
	Annotations map[string]string
	ProviderID  string

	// KubeletVersion is the version that the Node reports.
	KubeletVersion string

	// Path limits the Talos version that the node may get now. Stops replaces it in a forecast, which covers all hops.
	Path  upgradepath.Path
	Stops []upgradepath.Versions

	// ReportConfig is true under configChanges: Report.
	ReportConfig bool

	// EarlierConfigs returns the configs that the node ran before its last changes. They hold secrets. It is nil if there are
	// none, and called only if the node is to get another config.
	EarlierConfigs func() [][]byte

	// Disks reads the node's disks. It is nil if they are unknown, and called only for a change of volumes, or a
	// whole-disk volume.
	Disks func() []volumes.Disk

	// Layout is Disks for a warning, which need not follow each change of the disks.
	Layout func() []volumes.Disk

	// KnownVolumes are those that the node has had ready.
	KnownVolumes volumes.Known

	// TakeBack is true if the node must return to its last good config.
	TakeBack bool

	// Interrupted is the result of State.Interrupted.
	Interrupted bool
}

// assessor is a Subject with its parsed state.
type assessor struct {
	Subject
	nodeops.Assessment

	running version.Talos
	active  configchange.Config
	changes configchange.Changes
	remarks []string

	// desired is the config that the changes lead to.
	desired []byte
}

// newAssessor parses the node's Talos version and config. If Ichor cannot handle either, the assessor has a Problem.
func newAssessor(subject Subject) *assessor {
	a := &assessor{Subject: subject, Assessment: nodeops.Assessment{Current: subject.Node.System, Target: subject.Node.System, Goals: map[nodeops.Kind]nodeops.Goal{}}}

	settings, _ := machineconfig.TalosFor(a.Input.ClusterConfig, a.Input.Machine.Labels) // the upgrade reports invalid settings

	if version.TooNew(a.Node.Version, settings.AllowUnknownMinor) {
		a.Problem = nodeops.Blocked(controlplanev1.UpgradeUnsupportedReason, "the node runs Talos %s, but this release of Ichor knows only versions up to %s; "+
			"%s, and until then, boot new machines from an image of %[2]s or older", a.Node.Version, version.NewestKnown(), version.TooNewRemedy(a.Node.Version))

		return a
	}

	var err error

	a.running, err = version.ParseTalos(a.Node.Version)
	if err != nil {
		a.Problem = nodeops.Blocked(controlplanev1.UpgradeUnsupportedReason, "the node runs an unsupported release; replace the Machine: %v", err)

		return a
	}

	a.active, err = a.Parser.Parse(a.Node.Active)
	if err != nil {
		a.Problem = nodeops.Blocked(controlplanev1.ConfigInvalidReason, "failed to read the node's config: %v", err)
	}

	a.Endpoint = a.active.Endpoint()
	a.KubeSpan = a.active.UsesKubeSpan()
	a.InContainer = a.Node.Platform == "container"

	return a
}

// Assess compares a node with its desired state. A config change goes before an upgrade, which may depend on it, for
// example on a registry mirror. If the config is valid only for the new Talos version, the upgrade goes first.
func Assess(subject Subject) nodeops.Assessment {
	a := newAssessor(subject)
	if a.Problem.Blocks() {
		return a.Assessment
	}

	upgrade, upgradeProblem := a.upgrade()
	config, configProblem := a.config()
	reboot := a.reboot()
	a.Problem = cmp.Or(upgradeProblem, configProblem)

	lost := a.lostVolumes()
	if lost.Blocks() {
		a.Work = a.workDespiteLoss(config, reboot)
	} else {
		a.Work = a.nextWork(config, upgrade, reboot)
	}

	if a.mustTakeBack() {
		a.takeBack()
	}

	a.placeVolumes()
	a.warnOfUnsafeVolumes()
	a.Problem = cmp.Or(a.endangeredVolumes(), a.volumeThatStopsKubelet(reboot), lost, a.Problem, a.unreadyVolumes())
	a.preferMaintenance()

	if a.Work.Kind != nodeops.KindConfig {
		a.Config = nil
	}

	return a.Assessment
}

// nextWork chooses among a config change, an upgrade and a requested reboot, normally in that order.
func (a *assessor) nextWork(config, upgrade, reboot nodeops.Work) nodeops.Work {
	onlyInstallerChanges := a.changes.OnlyInstallerImage()
	configWaitsForUpgrade := a.Outdated() && onlyInstallerChanges
	rebootMayRepair := reboot.Pending() && a.Interrupted // an operation may have left the node broken

	work := reboot

	switch {
	case config.Pending() && !onlyInstallerChanges && !config.Reboots():
		return config // without a reboot, it does not start an installed upgrade
	case config.Pending() && !configWaitsForUpgrade:
		work = config
	case upgrade.Pending() && !rebootMayRepair:
		work = upgrade
	}

	// An upgrade that is already installed goes first, because the next boot starts it anyway. If its install has failed,
	// that is uncertain, so it replaces only work that would reboot.
	if installed := a.History.InstalledUpgrade; installed.AwaitsReboot(a.Node.BootID) && (work.Reboots() || !installed.Failed) {
		return installed.Work
	}

	return work
}

// preferMaintenance lets a requested maintenance go before other work. Only a take-back goes first, and an installed
// upgrade, which the node's next boot would start unchecked.
func (a *assessor) preferMaintenance() {
	a.Goals[nodeops.KindMaintenance] = a.Maintenance.Goal

	startsInstalled := a.Work.Kind == nodeops.KindUpgrade && a.History.InstalledUpgrade.AwaitsReboot(a.Node.BootID)

	switch {
	case !a.Maintenance.Wanted(), a.Work.TakesBack(), startsInstalled:
	case a.Maintenance.PowersOff() && a.StaysOn.Blocks():
		a.Work = nodeops.Work{}
		a.Problem = a.StaysOn
		a.Problem.Message += ". End the maintenance, and start it without powering off"
	default:
		a.Work = a.Maintenance.Work()
	}
}

// mustTakeBack reports whether the node must return to its last good config: its change has failed, the user has not
// edited that change since, and config changes are not only reported.
func (a *assessor) mustTakeBack() bool {
	mayChangeConfig := !a.ReportConfig
	superseded := a.Supersedes(nodeops.KindConfig, a.History.Trial.Goal)

	return a.TakeBack && mayChangeConfig && !superseded
}

// reboot returns the requested reboot, or no work if there is no request or it is handled.
func (a *assessor) reboot() nodeops.Work {
	goal := a.RebootGoal
	a.Goals[nodeops.KindReboot] = goal

	if goal == "" || goal == a.History.HandledRebootRequest {
		return nodeops.Work{}
	}

	return nodeops.Work{
		Kind: nodeops.KindReboot, Summary: "reboot on request", Impact: nodeops.ImpactReboot,
		Goal: goal, Key: nodeops.WorkKey(goal), Signature: nodeops.Signature(goal),
	}
}

// render returns the desired config, validated for a Talos version.
func (a *assessor) render(talos version.Talos) (machineconfig.Config, error) {
	if a.InputErr != nil {
		return machineconfig.Config{}, a.InputErr
	}

	var err error

	config := a.Rendered
	if !config.IsFor(talos, a.Input.Machine.KubernetesVersion, a.Node.Active) {
		input := a.Input
		input.Talos = talos
		input.Running = a.Node.Active
		config, err = machineconfig.Render(input)
	}

	// Add the provider ID to the bytes only. config.Hash identifies the desired state, and must not change with that ID.
	config.Bytes = machineconfig.WithProviderID(config.Bytes, a.Node.Active, a.ProviderID)

	return config, err
}
