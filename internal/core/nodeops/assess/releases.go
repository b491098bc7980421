// SPDX-License-Identifier: Apache-2.0

package assess

import (
	"fmt"
	"slices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/defects"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// exposure describes the node, with a config, for the checks of known defects.
func (a *assessor) exposure(settings machineconfig.Talos, config []byte) *defects.Machine {
	kubernetes, _ := version.ParseKubernetes(a.Input.Machine.KubernetesVersion) // rendering reports an invalid version

	return &defects.Machine{
		Config: config, Settings: settings, Kubernetes: kubernetes,
		Node: defects.Node{
			Extensions: a.Node.Extensions, SchematicID: a.Node.Schematic, SchematicYAML: a.Node.SchematicYAML, SecureBoot: a.Node.SecureBoot, Disks: a.Disks,
		},
	}
}

// introduced returns the known defects that an upgrade to a release would bring to the node. It checks the desired
// config, because the node gets that before the upgrade, unless it is invalid or changes are only reported.
func (a *assessor) introduced(settings machineconfig.Talos, release version.Talos) []defects.Finding {
	if !slices.ContainsFunc(release.Defects(), func(id version.Defect) bool { return !a.running.Has(id) }) {
		return nil // This saves a render.
	}

	config := a.Node.Active
	if desired, err := a.render(release); err == nil && !a.ReportConfig {
		config = desired.Bytes
	}

	return a.exposure(settings, config).Introduced(a.running, release)
}

// knownHarm blocks the upgrade to a release that breaks something that the node uses.
func (a *assessor) knownHarm(settings machineconfig.Talos, target version.Talos) nodeops.Blocker {
	for _, defect := range a.introduced(settings, target) {
		if defect.Blocks() {
			return nodeops.Blocked(controlplanev1.KnownDefectReason, "%s", defect.WithOverride())
		}
	}

	return nodeops.Blocker{}
}

// releaseWarnings reports on every release that the node has yet to be upgraded to, so that a later hop holds no surprise.
func (a *assessor) releaseWarnings(settings machineconfig.Talos) []string {
	stops := a.Stops
	if len(stops) == 0 {
		stops = a.Path.Stops(a.Input.Machine.Name)
	}

	var warnings []string

	for _, release := range upgradepath.ReleasesAhead(a.Current, nodeops.System{Version: settings.Version}, stops) {
		for _, defect := range a.introduced(settings, release) {
			warnings = append(warnings, defect.Message)
		}

		if release.UnknownMinor() {
			warnings = append(warnings, defects.Unchecked(release))
		}

		if a.lacksImagesOf(release) {
			warnings = append(warnings, fmt.Sprintf("Ichor does not know which etcd and pause images Talos %s uses, so it cannot check them before "+
				"a node runs that release; if one is missing from a mirror, that node is rolled back", release))
		}
	}

	return warnings
}

func (a *assessor) lacksImagesOf(release version.Talos) bool {
	images := version.ImagesOf(release.String())
	if images[version.EtcdImage] != "" && images[version.PauseImage] != "" {
		return false
	}

	needs, _ := machineconfig.BootNeedsOf(a.Node.Active, images) // newAssessor has parsed the config

	return len(needs.Unknown) > 0
}

// reassurances returns remarks that a known defect does not affect the node's upgrade, although others warn of it. Only
// a preview shows them, because the plan would list them as warnings.
func (a *assessor) reassurances(target nodeops.System) []string {
	settings, _ := machineconfig.TalosFor(a.Input.ClusterConfig, a.Input.Machine.Labels) // the upgrade reports invalid settings

	var remarks []string

	for _, release := range upgradepath.ReleasesAhead(a.Current, target, a.Stops) {
		if remark := a.exposure(settings, a.Node.Active).Reassurance(release); remark != "" {
			remarks = append(remarks, remark)
		}
	}

	return remarks
}
