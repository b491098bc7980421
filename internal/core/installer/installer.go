// SPDX-License-Identifier: Apache-2.0

// Package installer reads what the name of a Talos installer image shows about its content. It is pure.
package installer

import (
	"cmp"
	"regexp"
	"strings"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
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

// Stock returns the spec.talos settings that select an official installer image. For a custom image, it returns false,
// and a version if the tag has one.
func Stock(image string) (bootstrapv1.TalosSpec, bool) {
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

	registry := match[1]
	platform := match[2]
	secureBoot := match[3] != ""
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

// Content is like Stock, but ignores a digest after the tag, which spec.talos cannot express.
func Content(image string) (bootstrapv1.TalosSpec, bool) {
	tagged, _, _ := strings.Cut(image, "@")

	return Stock(tagged)
}
