// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/utils/ptr"

	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
)

// diffSide is the desired state of a machine in one set of manifests.
type diffSide struct {
	input  machineconfig.Input
	talos  machineconfig.Talos
	pinned assess.PinnedInstaller

	// renderErr is set if the config does not render. input then has only what determines the target version.
	renderErr error

	// config and parsed hold secrets, and masked does not.
	config         []byte
	parsed, masked configchange.Config

	// stops are the machine's versions after each hop of its upgrade path.
	stops []upgradepath.Versions

	// storage is that of the machine's node, or nil if only the files are known.
	storage *nodeStorage

	// system is the image that the machine's node runs, or the zero value if only the files are known.
	system nodeops.System

	// prunes is spec.nodeOperations.pruneManifests of the control plane.
	prunes bool

	// rebootWaits are the settings that would hold a reboot up.
	rebootWaits []string

	// rolledOut is the effect of every field if only new Machines get this state, or "".
	rolledOut string

	result inventory.Result
	parser configchange.Parser
	notes  []string
}

// renderSide renders and parses a machine's config.
func renderSide(renderer *inventory.Renderer, parser configchange.Parser, subject *inventory.Subject) (diffSide, error) {
	rendered, err := renderer.Render(subject, true)
	if err != nil {
		return diffSide{input: machineconfig.Input{ClusterConfig: rendered.ClusterConfig, Machine: subject.Machine}, renderErr: err}, err
	}

	masked, maskErr := rendered.Masked()
	settings, settingsErr := machineconfig.TalosFor(rendered.ClusterConfig, subject.Machine.Labels)
	side := diffSide{input: rendered.Input, talos: settings, config: rendered.Bytes, result: rendered, parser: parser, rebootWaits: rebootWaits(subject)}
	side.prunes = subject.ControlPlane != nil && ptr.Deref(subject.ControlPlane.Spec.NodeOperations.PruneManifests, false)

	for _, missing := range rendered.Missing {
		side.notes = append(side.notes, fmt.Sprintf("%s %s %s", missing.Ref, missing.Field, missing.Message))
	}

	side.parsed, _ = parser.Parse(side.config) // It parses if the masked one does.
	side.masked, err = parser.Parse(masked)
	side.pinned = assess.PinnedInstallerOf(side.masked, settings)

	return side, errors.Join(maskErr, settingsErr, err)
}

// diffFrom returns what the controller would do to bring the running node to s. previous supplies the old values.
func (s diffSide) diffFrom(object manifest.Ref, running assess.Subject, previous configchange.Config) MachineDiff {
	running.Input = s.input
	running.InputErr = s.renderErr
	running.Rendered = s.result.Config
	running.Parser = s.parser
	running.Stops = s.stops
	running.Input.Running = running.Node.Active

	if s.renderErr == nil {
		running.Fingerprint, running.InputErr = machineconfig.Fingerprint(running.Input)
	}

	forecast := assess.ForecastOf(running)
	if s.rolledOut != "" && s.renderErr == nil {
		forecast = forNewMachine(forecast, running)
	}

	diff := MachineDiff{
		Object: object, Effect: EffectUnchanged, Reboot: forecast.Reboot, Current: running.Node.System, Target: forecast.Target,
		InterruptsAPIServer: forecast.InterruptsAPIServer,
		Notes:               slices.Concat(s.notes, forecast.Changes.Notes(), s.manifestNotes(running.Node), forecast.Remarks), NotReady: running.Node.NotReady != "",
	}

	if forecast.Effect != configchange.None {
		diff.Effect = forecast.Effect.String()
	}

	if forecast.Reboot {
		diff.Notes = append(diff.Notes, s.rebootWaits...)
	}

	diff.Notes = append(diff.Notes, xslices.Map(forecast.Problems, func(problem nodeops.Blocker) string { return problem.Message })...)

	// A rejected upgrade already names the image, if that is the cause.
	if len(forecast.Problems) == 0 {
		diff.Notes = append(diff.Notes, installerConflicts(s.pinned, s.talos)...)
		diff.noteChangedDefaults(s.config)
	}

	for _, change := range forecast.Changes {
		field := FieldDiff{
			Path: change.String(), Type: change.Type, Effect: change.Effect.String(), From: previous.Value(change), To: s.masked.Value(change),
			desired: s.parsed.Value(change), holdsManifests: change.HoldsInlineManifests(),
		}

		if s.rolledOut != "" && len(forecast.Problems) == 0 {
			field.Effect = s.rolledOut
		} else if s.neverInstalled(configchange.Changes{change}, running.Node, forecast) {
			field.Effect = EffectNewMachinesOnly
			diff.Notes = append(diff.Notes, s.whyNotInstalled())
		}

		diff.Changes = append(diff.Changes, field)
	}

	if forecast.Effect < configchange.Reinstall && s.neverInstalled(forecast.Changes, running.Node, forecast) {
		diff.Effect = EffectNewMachinesOnly
	}

	return diff
}

// neverInstalled reports whether the changes only set an installer image, and no upgrade would install that image.
func (s diffSide) neverInstalled(changes configchange.Changes, node nodeops.Node, forecast assess.Forecast) bool {
	onlyImage := changes.Effect() != configchange.None && changes.OnlyInstallerImage()

	// An upgrade keeps the node's platform and, unless another is specified, its schematic.
	keepsSchematic := s.talos.SchematicID == "" && node.Schematic != "" && node.Schematic != machineconfig.VanillaSchematic
	keepsPlatform := cmp.Or(s.talos.Installer.Platform, node.Platform) != node.Platform
	upgradesToAnother := forecast.Effect == configchange.Reinstall && s.pinned.Image == "" && (keepsSchematic || keepsPlatform)

	return onlyImage && (forecast.Effect < configchange.Reinstall || upgradesToAnother)
}

func (s diffSide) whyNotInstalled() string {
	if s.pinned.Image == "" {
		return "no running node installs this image: nodes keep their platform and Secure Boot state, and their schematic unless spec.talos specifies another; " +
			"to remove all extensions, set schematicID to " + machineconfig.VanillaSchematic
	}

	return fmt.Sprintf("no running node installs image %s, because only spec.talos starts an upgrade; "+
		"to upgrade the nodes, set the image's version and schematicID in spec.talos of the TalosClusterConfig", s.pinned.Image)
}
