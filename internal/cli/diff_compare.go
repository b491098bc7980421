// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"errors"
	"fmt"
	"slices"

	"github.com/maesh-dev/ichor/internal/cli/inventory"
	"github.com/maesh-dev/ichor/internal/cli/manifest"
	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/nodeops"
)

// diffSide is the desired state of a machine in one set of manifests.
type diffSide struct {
	input       machineconfig.Input
	fingerprint string
	talos       machineconfig.Talos
	pinned      nodeops.PinnedInstaller

	// renderErr is set if the config does not render. input then has only what determines the target version.
	renderErr error

	// config holds secrets, and masked does not.
	config []byte
	masked configchange.Config

	notes []string
}

func renderSide(renderer *inventory.Renderer, subject *inventory.Subject) (diffSide, error) {
	rendered, err := renderer.Render(subject, false)
	if err != nil {
		return diffSide{input: machineconfig.Input{ClusterConfig: rendered.ClusterConfig, Machine: subject.Machine}, renderErr: err}, err
	}

	masked, maskErr := rendered.Masked()
	fingerprint, fingerprintErr := machineconfig.Fingerprint(rendered.Input)
	settings, settingsErr := machineconfig.TalosFor(rendered.ClusterConfig, subject.Machine.Labels)
	side := diffSide{input: rendered.Input, fingerprint: fingerprint, talos: settings, config: rendered.Bytes}

	for _, missing := range rendered.StandIns {
		if missing.Ref.Kind != machineconfig.KindCluster {
			side.notes = append(side.notes, fmt.Sprintf("%s %s %s", missing.Ref, missing.Field, missing.Message))
		}
	}

	side.masked, err = configchange.Parse(masked)
	side.pinned = nodeops.PinnedInstallerOf(side.masked, settings)

	return side, errors.Join(maskErr, fingerprintErr, settingsErr, err)
}

// diffFrom reports what the controller would do to bring a node to this state. previous supplies the old values to print.
func (s diffSide) diffFrom(object manifest.Ref, running nodeops.Subject, previous configchange.Config) machineDiff {
	running.Input, running.InputErr, running.Fingerprint = s.input, s.renderErr, s.fingerprint

	forecast := nodeops.ForecastOf(running)
	diff := machineDiff{
		Object: object, Effect: unchanged, Reboot: forecast.Reboot, Current: running.Node.System, Target: forecast.Target,
		Notes: slices.Concat(s.notes, forecast.Changes.Notes()),
	}

	if forecast.Effect != configchange.None {
		diff.Effect = forecast.Effect.String()
	}

	for _, problem := range forecast.Problems {
		diff.Notes = append(diff.Notes, problem.Message)
	}

	// A rejected upgrade already names the image, if that is the cause.
	if len(forecast.Problems) == 0 {
		diff.Notes = append(diff.Notes, installerConflicts(s.pinned, s.talos)...)
	}

	for _, change := range forecast.Changes {
		field := fieldDiff{change.String(), change.Type, change.Effect.String(), previous.Value(change), s.masked.Value(change)}

		if s.neverInstalled(configchange.Changes{change}, forecast) {
			field.Effect = newMachinesOnly
			diff.Notes = append(diff.Notes, fmt.Sprintf("no running node installs image %s, because only spec.talos starts an upgrade; "+
				"to upgrade the nodes, set the image's version and schematicID in spec.talos of the TalosClusterConfig", s.pinned.Image))
		}

		diff.Changes = append(diff.Changes, field)
	}

	if s.neverInstalled(forecast.Changes, forecast) {
		diff.Effect = newMachinesOnly
	}

	return diff
}

// neverInstalled reports whether the changes only set a pinned installer image, and no operation runs that installer.
func (s diffSide) neverInstalled(changes configchange.Changes, forecast nodeops.Forecast) bool {
	onlyImage := changes.Effect() != configchange.None && changes.OnlyInstallerImage()

	return onlyImage && s.pinned.Image != "" && forecast.Effect < configchange.Reinstall
}
