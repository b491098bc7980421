// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"cmp"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// VanillaSchematic is the ID of the Image Factory schematic without customizations.
const VanillaSchematic = vanillaSchematic

// Talos is the part of a TalosClusterConfig's spec.talos that applies to one machine. Unset fields are empty.
type Talos struct {
	Version, BootVersion, SchematicID string
	Installer                         bootstrapv1.InstallerSpec

	// Schematic is nil unless SchematicID was computed from it.
	Schematic *bootstrapv1.Schematic
}

// TalosFor returns the settings for a machine with the given labels. The config may be nil.
func TalosFor(config *bootstrapv1.TalosClusterConfig, machineLabels map[string]string) (Talos, error) {
	s, err := settingsFor(config, machineLabels)

	return Talos{Version: s.version, BootVersion: s.bootVersion, SchematicID: s.schematicID, Installer: s.installer, Schematic: s.schematic}, err
}

// InstallerImage returns the Image Factory installer for the settings. It fails without a version or a platform.
func (t Talos) InstallerImage() (string, error) {
	return installerImage(bootstrapv1.InstallSpec{}, talosSettings{version: t.Version, schematicID: t.SchematicID, installer: t.Installer})
}

// talosVersion is the Talos version that the config is validated for, or empty if none is specified.
func (r *render) talosVersion() string {
	return cmp.Or(r.in.Talos.String(), r.settings.bootVersion, r.settings.version)
}
