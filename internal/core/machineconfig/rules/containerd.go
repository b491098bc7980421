// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/cri"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// The tables of containerd's CRI plugins. Version 3 of its config moved most settings from the first to the other two.
const (
	criServer  = "io.containerd.grpc.v1.cri"
	criImages  = "io.containerd.cri.v1.images"
	criRuntime = "io.containerd.cri.v1.runtime"
)

// criServerSettings are those that have not moved. Source: containerd, ServerConfig in internal/cri/config.
var criServerSettings = []string{
	"disable_tcp_service", "enable_tls_streaming", "stream_idle_timeout", "stream_server_address", "stream_server_port", "x509_key_pair_streaming",
}

type containerdPart struct {
	address

	content string
}

// badContainerdParts finds what makes parts of containerd's config ineffective. Invalid TOML is reported elsewhere.
func (m *Machine) badContainerdParts(documents []config.Document) []Finding {
	var parts []containerdPart

	machine, _ := merge.Legacy(documents)

	for i, file := range machine.MachineFiles {
		if file.FilePath == criCustomization {
			parts = append(parts, containerdPart{address{legacyID, fmt.Sprintf("/machine/files/%d/content", i)}, file.FileContent})
		}
	}

	findings := m.repeatedCustomization(parts)

	for _, document := range merge.FindAll[*cri.CRICustomizationConfigV1Alpha1](documents) {
		parts = append(parts, containerdPart{address{merge.IDOf(document), "/content"}, document.CustomizationContent})
	}

	return append(findings, xslices.FlatMap(parts, containerdPart.findings)...)
}

// repeatedCustomization reports each machine.files entry for the CRI customization after the first. Ichor does not
// merge them instead, because that would change the config of running Talos 1.14 nodes.
func (m *Machine) repeatedCustomization(files []containerdPart) []Finding {
	if len(files) < 2 {
		return nil
	}

	bootFails := !m.Talos.Contract().AtLeast(14)

	consequence := "Talos reads only the first: give each patch its own CRICustomizationConfig"
	if bootFails {
		consequence = "Talos does not finish booting: write all settings in one entry, or use a CRICustomizationConfig for each from Talos 1.14 on"
	}

	return xslices.Map(files[1:], func(file containerdPart) Finding {
		found := file.findingf("is a second entry for %s, and %s", criCustomization, consequence)
		found.twin = files[0].address

		return found.enforcedIf(bootFails)
	})
}

func (p containerdPart) findings() []Finding {
	var parsed struct {
		Version int                       `toml:"version"`
		Plugins map[string]map[string]any `toml:"plugins"`
	}

	// containerd migrates a config that declares an older version.
	if err := toml.Unmarshal([]byte(p.content), &parsed); err != nil || parsed.Version == 1 || parsed.Version == 2 {
		return nil
	}

	var findings []Finding

	moved := slices.DeleteFunc(slices.Sorted(maps.Keys(parsed.Plugins[criServer])), func(key string) bool { return slices.Contains(criServerSettings, key) })
	if len(moved) > 0 {
		findings = append(findings, p.findingf("sets %s under plugins.%q, where containerd 2 ignores it: move it to plugins.%q or plugins.%q",
			strings.Join(moved, ", "), criServer, criImages, criRuntime))
	}

	registry, _ := parsed.Plugins[criImages]["registry"].(map[string]any)
	mirrors, _ := registry["mirrors"].(map[string]any)

	if len(mirrors) > 0 {
		found := p.findingf("sets registry.mirrors, which containerd rejects next to the config_path of Talos, so no pod starts: " +
			"use spec.registries of the TalosClusterConfig")
		findings = append(findings, found.enforcedIf(registry["config_path"] != "")) // An explicit "" clears Talos' path.
	}

	return findings
}
