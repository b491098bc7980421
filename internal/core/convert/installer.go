// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"fmt"
	"path"

	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/installer"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// installerPointers locate the installer image in each kind that has one.
var installerPointers = map[string]string{
	merge.LegacyKind:                    "/machine/install/image",
	runtime.UnattendedInstallConfigKind: "/installer/image",
}

// extractInstaller moves a stock installer image out of a document, with notes about what replaces it. In a patch, it
// would override spec.talos and block every upgrade.
func (c *converter) extractInstaller(s *source) {
	pointer, ok := installerPointers[s.id.Kind]
	if !ok {
		return
	}

	node := yamlsyntax.Find(s.root, pointer)
	place := s.at(pointer)
	if node == nil || node.Value == "" || yamlsyntax.IsNull(node) {
		return
	}

	talos, stock := installer.Stock(node.Value)
	if !stock {
		c.note(place, "is not a stock installer with a release tag, so it stays in the patch and overrides spec.talos of the TalosClusterConfig: "+
			"an upgrade waits until its tag equals spec.talos.version")

		return
	}

	advice := "talosctl upgrade does not update this image, so check that the nodes run this version"

	if _, err := version.ParseKnownTalos(talos.Version); err != nil {
		advice = fmt.Sprintf("Ichor supports Talos %s to %s, not %s: set version to the supported release that the nodes run, and upgrade older nodes with talosctl first",
			version.Supported()[0], version.NewestKnown(), talos.Version)
		talos.Version = ""
	}

	c.note(place, "left out of the patch, where it would block upgrades: set spec.talos of the TalosClusterConfig to %s; %s", asJSON(talos), advice)
	c.note(place, "new machines get the installer image only if they have a TalosHost or spec.install in their TalosConfig%s", installExample(s, pointer))
	s.drop(pointer)
}

// installExample returns advice with the spec.install that selects the document's disk, or "" if it has none.
func installExample(s *source, image string) string {
	var install bootstrapv1.InstallSpec

	if disk := yamlsyntax.Find(s.root, path.Join(image, "../disk")); disk != nil {
		install.Disk = disk.Value
	}

	if match := yamlsyntax.Find(s.root, "/provisioning/diskSelector/match"); match != nil {
		install.DiskSelector = match.Value
	}

	if install.Disk == "" && install.DiskSelector == "" {
		return ""
	}

	return ": set it to " + asJSON(install)
}
