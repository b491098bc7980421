// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// checkVersions warns of a pinned installer, an impossible upgrade or version skew. rendered must have provenance.
func (fs *Findings) checkVersions(subject *inventory.Subject, rendered inventory.Result, parser configchange.Parser) {
	settings, settingsErr := machineconfig.TalosFor(rendered.ClusterConfig, subject.Machine.Labels)
	config, configErr := parser.Parse(rendered.Bytes)

	if err := cmp.Or(settingsErr, configErr); err != nil {
		fs.AddRender(subject, err)

		return
	}

	for _, conflict := range installerConflicts(assess.PinnedInstallerOf(config, settings), settings) {
		ref, path := installerOrigin(subject, rendered.Provenance.Leaves)
		fs.warnByRule(subject, rendered, rules.InstallerImage, ref, path, conflict)
	}

	if err := checkTalosStep(fs.set, subject, settings); err != nil {
		ref := manifest.Ref{Kind: machineconfig.KindTalosClusterConfig, Namespace: subject.Ref.Namespace, Name: rendered.ClusterConfig.Name}
		fs.warn(ref, "spec.talos", subject.Machine.Name, "cannot upgrade Talos: %v", err)
	}

	if subject.ControlPlane == nil {
		return
	}

	if err := checkWorkerSkew(subject, subject.ControlPlane.Spec.Version); err != nil {
		ref, path := subject.Object(machineconfig.Source{Kind: subject.Machine.Kind, Name: subject.Machine.Name, Path: "spec.version"})
		fs.warnByRule(subject, rendered, rules.KubernetesVersion, ref, path, err.Error())
	}
}

// installerConflicts describes where a pinned installer image contradicts spec.talos.
func installerConflicts(pinned assess.PinnedInstaller, settings machineconfig.Talos) []string {
	if pinned.Image == "" {
		return nil
	}

	var conflicts []string

	if err := pinned.CheckVersion(settings.Version); err != nil && settings.Version != "" {
		conflicts = append(conflicts, fmt.Sprintf("Talos upgrades are rejected, and new Machines do not install the target version: %v", err))
	}

	hasSchematic := pinned.Installs.Meets(nodeops.System{Version: pinned.Installs.Version, Schematic: settings.SchematicID})
	if !hasSchematic {
		conflicts = append(conflicts, fmt.Sprintf("the config sets installer image %s, which overrides schematic %s of spec.talos; update or remove that image",
			pinned.Image, settings.SchematicID))
	}

	return conflicts
}

// installerOrigin returns the object and the field that set the installer image.
func installerOrigin(subject *inventory.Subject, leaves []machineconfig.Leaf) (ref manifest.Ref, path string) {
	i := slices.IndexFunc(leaves, func(leaf machineconfig.Leaf) bool {
		return leaf.Path == "/machine/install/image" || leaf.Path == "/installer/image"
	})
	if i < 0 {
		return subject.Ref, ""
	}

	return subject.Object(leaves[i].SetBy)
}

// checkTalosStep checks the upgrade from the version in a Machine's status. It accepts a machine without one.
func checkTalosStep(set *manifest.Set, subject *inventory.Subject, settings machineconfig.Talos) error {
	machine := machineOf(set, subject)
	if machine == nil || machine.Status.NodeInfo == nil {
		return nil
	}

	running := upgradepath.ReportedVersions(machine).Talos
	target, _ := version.ParseTalos(settings.Version)

	followsPath := HasUpgradePath(subject) && target.Compare(running) > 0
	if running.IsZero() || target.IsZero() || followsPath {
		return nil
	}

	if err := version.CheckEtcdUpgrade(running, target); err != nil && subject.Machine.ControlPlane {
		return err
	}

	return version.CheckTalosChange(running, target, settings.AllowDowngradeTo)
}

// checkWorkerSkew checks a worker's kubelet against an API server version. Invalid versions are reported elsewhere.
func checkWorkerSkew(subject *inventory.Subject, apiServer string) error {
	server, _ := version.ParseKubernetes(apiServer)
	kubelet, _ := version.ParseKubernetes(subject.Machine.KubernetesVersion)

	if subject.Machine.ControlPlane || server.IsZero() || kubelet.IsZero() {
		return nil
	}

	return version.CheckSkew(server, kubelet)
}
