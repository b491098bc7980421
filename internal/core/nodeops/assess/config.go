// SPDX-License-Identifier: Apache-2.0

package assess

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// config returns the node's next config change, or what blocks it. It also sets InSync and the related fields.
func (a *assessor) config() (nodeops.Work, nodeops.Blocker) {
	rendered, err := a.render(a.running)
	if err != nil {
		// Assume that the node still needs the first component of a Kubernetes upgrade, so that no other gets ahead.
		a.Component = configchange.APIServer

		return nodeops.Work{}, nodeops.Blocked(controlplanev1.ConfigInvalidReason, "failed to render the config for Talos %s: %v", a.running, err)
	}

	a.Goals[nodeops.KindConfig] = nodeops.Goal(nodeops.Digest(rendered.Hash))
	a.Inputs = rendered.Inputs

	sameInputs := a.Annotations[bootstrapv1.RunningFingerprintAnnotation] == a.Fingerprint
	runsRecordedConfig := a.Annotations[bootstrapv1.RunningHashAnnotation] == string(nodeops.Hash(a.Node.Active))

	// A node also counts as in sync if a new Ichor release merely renders the same inputs differently.
	unchanged := sameInputs && runsRecordedConfig
	runsDesired := unchanged || bytes.Equal(a.Node.Active, rendered.Bytes)

	a.InSync = runsDesired && !a.Node.HasStagedConfig()
	if a.InSync {
		return nodeops.Work{}, nodeops.Blocker{}
	}

	desired, err := a.compare(rendered.Bytes)
	if err != nil {
		return nodeops.Work{}, nodeops.Blocked(controlplanev1.ConfigInvalidReason, "failed to parse the desired machine config, or the one that the node has stored, to compare the two: %v", err)
	}

	a.InSync = a.changes.Effect() == configchange.None || a.keepsAdoptedConfig()
	a.Component = a.changes.NextComponent()

	// A node has drifted if its config differs although no input has changed. But when the user reverts a change, the
	// inputs are the recorded ones again, while the node still runs a config that Ichor sent. That is no drift.
	runsLaterOwnConfig := a.History.AppliedConfig == nodeops.Hash(a.Node.Active) && !runsRecordedConfig
	a.Drifted = sameInputs && !a.InSync && !runsLaterOwnConfig

	switch obstacle := a.changes.Obstacle(); {
	case a.InSync:
		return nodeops.Work{}, nodeops.Blocker{}
	case obstacle != "":
		return nodeops.Work{}, nodeops.Blocked(controlplanev1.ConfigNotApplicableReason, "no config change is applied, because %s",
			prose.JoinNonEmpty(". ", obstacle, a.volumesOf(a.changes.With(configchange.Impossible)).HowToMove(a.Input.Machine.Name)))
	case a.ReportConfig:
		return nodeops.Work{}, nodeops.Blocked(controlplanev1.PlanOnlyReason, "would %s, but configChanges is Report in spec.nodeOperations of the TalosControlPlane; set it to Apply", a.summary(a.changes))
	}

	work, err := a.nextStageWork(desired)
	if err != nil {
		return nodeops.Work{}, nodeops.Blocked(controlplanev1.ConfigNotApplicableReason, "cannot %s: %v", a.summary(a.changes), err)
	}

	return work, nodeops.Blocker{}
}

// keepsAdoptedConfig reports whether an adopted node that Ichor has never configured differs only in its installer
// image. It then counts as in sync: talosctl upgrade leaves that field outdated, and no running node reads it.
func (a *assessor) keepsAdoptedConfig() bool {
	status := &a.Input.TalosConfig.Status
	foreignBootstrapData := status.DataSecretName != "" && status.RenderedHash == ""

	return foreignBootstrapData && a.History.AppliedConfig == "" && a.changes.OnlyInstallerImage()
}

// compare parses the desired config, and sets a.changes to its differences from the active config.
func (a *assessor) compare(rendered []byte) (configchange.Config, error) {
	desired, err := a.Parser.Parse(rendered)
	if err != nil {
		return desired, err
	}

	a.desired = rendered
	a.changes = configchange.Diff(a.active, desired, a.running, a.facts())
	if a.changes.Effect() != configchange.None || !a.Node.HasStagedConfig() {
		return desired, nil
	}

	// Only the config that is staged for the next boot may differ. Overwriting that interrupts nothing (Immediate).
	persistent, err := a.Parser.Parse(a.Node.Persistent)
	if err != nil {
		return desired, err
	}

	for _, change := range configchange.Diff(persistent, desired, a.running, a.facts()).Effective() {
		a.changes = append(a.changes, configchange.Change{Kind: change.Kind, Name: change.Name, Path: change.Path, Effect: configchange.Immediate})
	}

	return desired, nil
}

// nextStageWork returns the work for the next batch (stage) of the changes, and sets a.Config. If a disk key must be
// enrolled first, it returns that reboot.
func (a *assessor) nextStageWork(desired configchange.Config) (nodeops.Work, error) {
	stage, config, err := a.nextStage(desired)
	if err != nil {
		return nodeops.Work{}, err
	}

	if reboot := a.keyEnrollmentReboot(stage, desired); reboot.Pending() {
		a.Config = a.Node.Active

		return reboot, nil
	}

	a.Config = config
	if a.onlyRotates(stage) {
		return a.rotationWork(stage, config), nil
	}

	effect := stage.Effect()
	work := a.configWork(stage, config)
	risk := health.RiskOf(stage, a.Input.Machine.ControlPlane)
	work.LowRisk = risk.LowRisk
	work.Probes = health.ProbesOfStage(risk.Probes, stage, a.changes)
	work.LeaderElected = risk.LeaderElected
	work.Volumes = stage.Volumes()
	work.CorrectsVolume = len(work.Volumes) > 0 && a.Node.Volumes.Failed()
	work.Erases = a.volumesOf(stage.Erasing())
	work.Change = nodeops.Change{Revision: a.Revision, Paths: nodeops.Digest(a.changes.Effective().Paths()...)}

	if health.RiskOf(a.changes, a.Input.Machine.ControlPlane).Placement {
		a.Placement = configchange.DiffPlacement(a.active, desired)
	}

	// A revert may skip the preconditions and the drain. So a reinstall, an erasure and a Kubernetes upgrade, which need
	// those, never count as one.
	mayCountAsRevert := effect < configchange.Reinstall && len(work.Erases) == 0 && stage.NextComponent() == configchange.NoComponent

	switch {
	case mayCountAsRevert && a.reverts(stage, desired):
		work.Purpose = nodeops.PurposeRevert
	case work.Light() && stage.OnlyInstallerImage():
		work.Purpose = nodeops.PurposeInstallerImage
	}

	if stage.NextComponent() != configchange.NoComponent {
		a.setKubernetesUpgrade(&work, stage, desired)
	} else if !work.Light() && !work.Reverts() {
		a.setIntroducedImages(&work, config)
	}

	if effect == configchange.Reinstall { // the installer runs again, as an upgrade to the running version
		work.Impact = nodeops.ImpactLegacyUpgrade
		work.Target = a.Current
		work.Installer, err = a.installer(config, &work.Target)
	}

	return work, err
}

// setKubernetesUpgrade describes a stage that changes the images of Kubernetes components. work.Images also has the
// images of the later stages, so that all are pulled before the first component changes.
func (a *assessor) setKubernetesUpgrade(work *nodeops.Work, stage configchange.Changes, desired configchange.Config) {
	names := xslices.Map(slices.Sorted(maps.Keys(stage.Images(desired))), configchange.Component.String)
	work.Component = names[0]
	work.OtherComponents = append([]string(nil), names[1:]...)
	work.Summary = fmt.Sprintf("upgrade %s for Kubernetes %s", strings.Join(names, ", "), a.Input.Machine.KubernetesVersion) + notes(stage)
	work.Images = map[string]string{}

	for each, image := range a.changes.Images(desired) {
		work.Images[each.String()] = image
	}
}

// setIntroducedImages records the images that the new config needs and the active one does not, such as another pause
// image. If the change fails, those images may be the cause, so the summary names them.
func (a *assessor) setIntroducedImages(work *nodeops.Work, config []byte) {
	defaults := version.ImagesOf(a.Node.Version)
	before, beforeErr := machineconfig.BootNeedsOf(a.Node.Active, defaults)
	after, afterErr := machineconfig.BootNeedsOf(config, defaults)
	images := nodeops.Images{System: nodeops.Without(after.SystemImages, before.SystemImages), Pod: nodeops.Without(after.PodImages, before.PodImages)}

	if beforeErr == nil && afterErr == nil && images.Any() {
		work.IntroducedImages = images
		work.Summary += " (introduces image " + prose.Names(slices.Concat(images.System, images.Pod)) + ")"
	}
}

// configWork returns the work that applies one stage. Its Key is unique to the resulting config, whereas its Signature
// is equal on all nodes that change the same paths for the same inputs.
func (a *assessor) configWork(stage configchange.Changes, config []byte) nodeops.Work {
	effect := stage.Effect()
	hash := nodeops.Hash(config)
	work := nodeops.Work{
		Kind: nodeops.KindConfig, Goal: a.Goals[nodeops.KindConfig], ConfigHash: hash, Summary: a.summary(stage), Impact: impactOf(effect),
		Key:       nodeops.WorkKey(nodeops.Digest(string(hash), effect.String())),
		Signature: nodeops.Signature(nodeops.Digest(append(stage.Paths(), string(a.Revision))...)),
		Formats:   slices.ContainsFunc(stage.Effective(), func(c configchange.Change) bool { return WritesDisk(c.Type, c.String()) }),
	}

	if a.Input.Machine.ControlPlane {
		work.Manifests = stage.Manifests()
		work.ExtraManifests = a.changedManifests(config)
		work.SparesAPIServer = effect == configchange.Restart && health.SparesAPIServer(stage)
	}

	return work
}

// changedManifests returns the IDs of the inline and extra manifests that differ between the running config and another.
func (a *assessor) changedManifests(config []byte) []string {
	running, _ := a.Parser.Parse(a.Node.Active) // both configs have been compared, so they parse
	next, _ := a.Parser.Parse(config)

	return xslices.Map(configchange.ChangedManifests(running, next, a.running), func(m configchange.ManifestChange) string { return m.ID })
}

// impactOf maps how Talos applies a config change (its effect) to what the operation interrupts on the node.
func impactOf(effect configchange.Effect) nodeops.Impact {
	switch {
	case effect >= configchange.Reboot:
		return nodeops.ImpactReboot
	case effect == configchange.Try:
		return nodeops.ImpactNetwork
	case effect == configchange.Immediate:
		return nodeops.ImpactLight
	default:
		return nodeops.ImpactRestart
	}
}

// diskPaths are the beginnings of the config paths that make Talos write to a disk.
var diskPaths = []string{"UserVolumeConfig", "RawVolumeConfig", "SwapVolumeConfig", "LVM", "RAIDArrayConfig", "Config:/machine/disks"}

// WritesDisk reports whether a change at a config path can make Talos format a disk.
func WritesDisk(change configchange.Type, path string) bool {
	return change != configchange.Removed && slices.ContainsFunc(diskPaths, func(prefix string) bool { return strings.HasPrefix(path, prefix) })
}

func (a *assessor) summary(changes configchange.Changes) string {
	summary := "apply config changes at "
	if a.Drifted {
		summary = "repair config drift at "
	}

	summary += prose.Names(changes.Effective().Paths())

	if changes.Effect() >= configchange.Reboot {
		summary += " with a reboot"
	}

	return summary + notes(changes)
}

func notes(changes configchange.Changes) string {
	if all := changes.Notes(); len(all) > 0 {
		return " (" + prose.InOrder(all) + ")"
	}

	return ""
}

// stateVolume is the ID of the volume that holds the machine config.
const stateVolume = "STATE"

// keyEnrollmentReboot returns a reboot with the active config if the stage removes a disk encryption key while the
// remaining keys may not be enrolled, and otherwise no work. Talos enrolls keys only when it opens a volume at boot.
func (a *assessor) keyEnrollmentReboot(stage configchange.Changes, desired configchange.Config) nodeops.Work {
	hash := nodeops.Hash(a.Node.Active)
	id := nodeops.WorkKey(nodeops.Digest("enroll", string(hash)))

	if done := a.History.LastConfigReboot == id; done || stage.Effect() != configchange.Reboot {
		return nodeops.Work{}
	}

	// Talos opens STATE with the keys of the previous boot, so a key reaches it one boot later than other volumes.
	bootedWithConfig := a.Node.Persistent == nil // no config has been persisted since the boot
	enrolled := func(volume string) bool { return bootedWithConfig && volume != stateVolume }

	volumes := slices.DeleteFunc(configchange.VolumesLosingKeys(a.active, desired, a.running), enrolled)
	if len(volumes) == 0 {
		return nodeops.Work{}
	}

	return nodeops.Work{
		Kind: nodeops.KindConfig, Goal: a.Goals[nodeops.KindConfig], Key: id, Signature: nodeops.Signature(id), ConfigHash: hash, Impact: nodeops.ImpactReboot,
		Summary: "reboot to enroll the keys of " + prose.Names(volumes) + " before one is removed",
	}
}
