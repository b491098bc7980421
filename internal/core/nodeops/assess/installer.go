// SPDX-License-Identifier: Apache-2.0

package assess

import (
	"fmt"
	"regexp"

	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// installerReference extracts the schematic, if there is one, and the Talos version from an installer image.
var installerReference = regexp.MustCompile(`(?:/([0-9a-f]{64}))?:(v\d+\.\d+\.\d+(?:-(?:alpha|beta|rc)\.\d+)?)[^/]*$`)

// PinnedInstaller is an installer image that the user put into a config. It overrides the image that spec.talos implies.
type PinnedInstaller struct {
	Image string

	// Installs is empty if the image is not tagged with a Talos version.
	Installs nodeops.System
}

// PinnedInstallerOf returns the zero value if the config has no installer image, or the one that the settings imply.
func PinnedInstallerOf(config configchange.Config, settings machineconfig.Talos) PinnedInstaller {
	derived, _ := settings.InstallerImage() // empty if the settings are incomplete

	pinned := PinnedInstaller{Image: config.InstallerImage()}
	if pinned.Image == derived {
		return PinnedInstaller{}
	}

	if parts := installerReference.FindStringSubmatch(pinned.Image); parts != nil {
		pinned.Installs = nodeops.System{Version: parts[2], Schematic: parts[1]}
	}

	return pinned
}

// CheckVersion returns an error if the image cannot upgrade a node to a Talos version.
func (p PinnedInstaller) CheckVersion(target string) error {
	if p.Installs.Version != target {
		return fmt.Errorf("the config sets installer image %s, which is not tagged %s; update or remove that image", p.Image, target)
	}

	return nil
}
