// SPDX-License-Identifier: Apache-2.0

package assess

import (
	"cmp"
	"slices"
	"strings"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Forecast is what all operations together will do to a node, whereas an Assessment has only the next one.
type Forecast struct {
	// Target is the desired image, or the current one if the node needs no upgrade.
	Target nodeops.System

	// Changes are the differences to the desired config.
	Changes configchange.Changes

	// Effect is the strongest effect of the changes and the upgrade. It is Impossible if there are Problems.
	Effect configchange.Effect
	Reboot bool

	// InterruptsAPIServer is true if a control-plane node stops serving for a while.
	InterruptsAPIServer bool

	// Problems are the differences that no operation can remove.
	Problems []nodeops.Blocker

	// Remarks report side effects, and what is known about the releases ahead.
	Remarks []string
}

// ForecastOf predicts, for a preview, the combined effect of the node's pending config change and Talos upgrade.
func ForecastOf(subject Subject) Forecast {
	a := newAssessor(subject)
	if a.Problem.Blocks() {
		return Forecast{Target: a.Current, Effect: configchange.Impossible, Problems: []nodeops.Blocker{a.Problem}}
	}

	config, configProblem := a.config()
	if config.Pending() {
		a.KubeletVersion = a.Input.Machine.KubernetesVersion // the config change runs first, and upgrades the kubelet
	}

	upgrade, upgradeProblem := a.upgrade()

	// A config that the running Talos rejects may be valid after the upgrade, which then goes first.
	if upgrade.Pending() && configProblem.Reason == controlplanev1.ConfigInvalidReason {
		a.running, _ = version.ParseTalos(a.Target.Version) // the upgrade has checked it
		config, configProblem = a.config()
	}

	f := Forecast{Target: a.Current, Changes: a.changes, Effect: a.changes.Effect(), Remarks: a.remarks}
	f.Reboot = upgrade.Pending() || (config.Pending() && f.Effect >= configchange.Reboot)
	f.InterruptsAPIServer = a.Input.Machine.ControlPlane && (f.Reboot || health.RestartsAPIServer(f.Changes, a.running))
	f.Problems = slices.DeleteFunc([]nodeops.Blocker{upgradeProblem, configProblem, a.checkStops()}, func(b nodeops.Blocker) bool { return !b.Blocks() })

	if a.Outdated() {
		f.Target = a.Target
		f.Effect = configchange.Reinstall
	}

	f.Remarks = append(f.Remarks, unlessIn(f.Problems, a.Warnings)...)
	f.Remarks = append(f.Remarks, a.reassurances(f.Target)...)
	f.Remarks = append(f.Remarks, a.timeRemarks(f.Target)...)

	if config.Pending() {
		f.Remarks = append(f.Remarks, a.volumeRemarks()...)
	}

	if a.Input.Machine.ControlPlane && health.RestartsAPIServerToo(f.Changes, a.running) {
		f.Remarks = append(f.Remarks, "Talos also restarts the API server, which interrupts the Kubernetes API if this is the only control-plane node")
	}

	if len(f.Problems) > 0 {
		f.Effect = configchange.Impossible
	}

	return f
}

// unlessIn returns the warnings that no problem repeats.
func unlessIn(problems []nodeops.Blocker, warnings []string) []string {
	return slices.DeleteFunc(slices.Clone(warnings), func(warning string) bool {
		return slices.ContainsFunc(problems, func(problem nodeops.Blocker) bool { return strings.Contains(problem.Message, warning) })
	})
}

// checkStops returns the first problem that the node's config or installer would have along its upgrade path. A stop is
// the pair of Talos and Kubernetes versions after one hop. The last stop is the target, which the caller checks.
func (a *assessor) checkStops() nodeops.Blocker {
	if a.InputErr != nil || len(a.Stops) == 0 {
		return nodeops.Blocker{}
	}

	settings, _ := machineconfig.TalosFor(a.Input.ClusterConfig, a.Input.Machine.Labels) // the upgrade reports invalid settings

	for _, stop := range a.Stops[:len(a.Stops)-1] {
		// Assess a copy with the stop's versions. One that the stop leaves empty stays that of the Machine or the node.
		atStop := *a
		atStop.running, _ = version.ParseTalos(a.Current.Version)
		atStop.Input.Machine.KubernetesVersion = cmp.Or(stop.Kubernetes.String(), a.Input.Machine.KubernetesVersion)

		rendered, err := atStop.render(stop.Talos)
		if err == nil && a.Outdated() {
			_, err = atStop.installer(rendered.Bytes, &nodeops.System{Version: cmp.Or(stop.Talos.String(), a.Node.Version), Schematic: a.Target.Schematic})
		}

		if err != nil {
			return nodeops.Blocked(controlplanev1.ConfigInvalidReason, "the upgrade path stops before Talos %s with Kubernetes %s: %v", stop.Talos, stop.Kubernetes, err)
		}

		// Several stops can have the target's Talos version, whose defects assessor.upgrade already reports.
		if harm := atStop.checkKnownDefects(settings, stop.Talos); harm.Blocks() && stop.Talos.String() != a.Target.Version {
			return harm
		}
	}

	return nodeops.Blocker{}
}

// timeRemarks warns if the upgrade makes the default time server use NTS, which needs another port and which the
// running Talos cannot test.
func (a *assessor) timeRemarks(target nodeops.System) []string {
	from, _ := version.ParseTalos(a.Current.Version)
	to, _ := version.ParseTalos(target.Version)

	if version.DefaultsToNTS(from) || !version.DefaultsToNTS(to) {
		return nil
	}

	if needs, _ := machineconfig.BootNeedsOf(a.Node.Active, nil); !needs.DefaultTimeServer {
		return nil
	}

	return []string{"the default time server of the new Talos version also needs outbound TCP port 4460 for NTS: open it, or configure a time server"}
}
