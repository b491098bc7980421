// SPDX-License-Identifier: Apache-2.0

package assess_test

import (
	"strings"
	"testing"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/nodeops/assess"
)

func TestPinnedInstallerImageDeterminesWhatAnUpgradeInstalls(t *testing.T) {
	schematic := strings.Repeat("a", 64)
	settings := machineconfig.Talos{Version: "v1.13.9", Installer: bootstrapv1.InstallerSpec{Platform: "metal"}}

	for image, want := range map[string]struct {
		pinned, upgrades bool
		installs         nodeops.System
	}{
		"":                              {},
		must(settings.InstallerImage()): {},
		"example.com/installer:latest":  {pinned: true},
		"example.com/installer:v1.13.4": {pinned: true, installs: nodeops.System{Version: "v1.13.4"}},
		"example.com/installer/" + schematic + ":v1.13.9@sha256:" + schematic: {
			pinned: true, upgrades: true, installs: nodeops.System{Version: "v1.13.9", Schematic: schematic},
		},
	} {
		config := must(configchange.Parse([]byte("machine: {install: {image: '" + image + "'}}")))
		got := assess.PinnedInstallerOf(config, settings)

		if (got.Image != "") != want.pinned || got.Installs != want.installs {
			t.Errorf("%q: got %+v, want %+v", image, got, want)
		}

		if err := got.CheckVersion(settings.Version); (err == nil) != want.upgrades {
			t.Errorf("%q: CheckVersion returned %v", image, err)
		}
	}
}
