// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/version"
)

const (
	publicFactory = "factory.talos.dev"

	// defaultPlatform is the platform of an installer whose name has none.
	defaultPlatform = "metal"

	releaseTag = `:(v1\.\d{1,3}\.\d{1,3}(?:-(?:alpha|beta|rc)\.\d{1,3})?)$`
)

var (
	releasedInstaller = regexp.MustCompile(`^ghcr\.io/siderolabs/installer` + releaseTag)

	// customInstaller matches any image whose tag starts with a release.
	customInstaller = regexp.MustCompile(strings.TrimSuffix(releaseTag, "$") + `(?:[-_@][^/]*)?$`)

	// factoryInstaller matches <registry>/[<platform>-]installer[-secureboot]/<schematic>:<version>.
	factoryInstaller = regexp.MustCompile(`^([\w.:/-]+)/(?:([a-z0-9-]+)-)?installer(-secureboot)?/([0-9a-f]{64})` + releaseTag)
)

// installerPointers locate the installer image in each kind that has one.
var installerPointers = map[string]string{
	merge.LegacyKind:                    "/machine/install/image",
	runtime.UnattendedInstallConfigKind: "/installer/image",
}

// StockInstaller returns the settings from which Ichor derives an equivalent image. For a custom image, it returns false and at most
// the version.
func StockInstaller(image string) (bootstrapv1.TalosSpec, bool) {
	talos := bootstrapv1.TalosSpec{Installer: bootstrapv1.InstallerSpec{Platform: defaultPlatform}}

	if match := releasedInstaller.FindStringSubmatch(image); match != nil {
		talos.Version = match[1]

		return talos, true
	}

	match := factoryInstaller.FindStringSubmatch(image)
	if match == nil {
		if tag := customInstaller.FindStringSubmatch(image); tag != nil {
			talos.Version = tag[1]
		}

		return talos, false
	}

	registry, platform, secureBoot := match[1], match[2], match[3] != ""
	talos.SchematicID, talos.Version = match[4], match[5]
	talos.Installer.Platform = cmp.Or(platform, defaultPlatform)

	if registry != publicFactory {
		talos.Installer.Registry = registry
	}

	if secureBoot {
		talos.Installer.SecureBoot = bootstrapv1.Enabled
	}

	return talos, true
}

// extractInstaller moves a stock installer image out of a document, with notes about what replaces it. In a patch, it would override
// spec.talos and block every upgrade.
func (c *converter) extractInstaller(s *source) {
	pointer, ok := installerPointers[s.id.Kind]
	if !ok {
		return
	}

	node, place := find(s.root, pointer), s.at(pointer)
	if node == nil || node.Value == "" || isNull(node) {
		return
	}

	talos, stock := StockInstaller(node.Value)
	if !stock {
		c.note(place, "is not a stock installer with a release tag, so it stays in the patch and overrides spec.talos of the TalosClusterConfig: "+
			"an upgrade waits until its tag equals spec.talos.version")

		return
	}

	advice := "talosctl upgrade does not update this image, so check that the nodes run this version"

	if _, err := version.ParseTalos(talos.Version); err != nil {
		advice = fmt.Sprintf("Ichor supports Talos %s to %s, not %s: set version to the supported release that the nodes run, and upgrade older nodes with talosctl first",
			version.Supported()[0], version.Newest(), talos.Version)
		talos.Version = ""
	}

	c.note(place, "left out of the patch, where it would block upgrades: set spec.talos of the TalosClusterConfig to %s; %s", asJSON(talos), advice)
	c.note(place, "new machines get the installer image only if they have a TalosHost or spec.install in their TalosConfig%s", installExample(s, pointer))
	s.drop(pointer)
}

// installExample returns advice with the spec.install that selects the document's disk, or "" if it has none.
func installExample(s *source, image string) string {
	var install bootstrapv1.InstallSpec

	if disk := find(s.root, path.Join(image, "../disk")); disk != nil {
		install.Disk = disk.Value
	}

	if match := find(s.root, "/provisioning/diskSelector/match"); match != nil {
		install.DiskSelector = match.Value
	}

	if install.Disk == "" && install.DiskSelector == "" {
		return ""
	}

	return ": set it to " + asJSON(install)
}
