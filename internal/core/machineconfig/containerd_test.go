// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"testing"
)

func TestContainerdSettingsThatTakeNoEffectAreReported(t *testing.T) {
	t.Parallel()

	file := func(op, content string) string {
		return legacySpec(fmt.Sprintf("machine: {files: [{op: %s, path: /etc/cri/conf.d/20-customization.part, content: %q}]}", op, content))
	}
	customization := func(name, content string) string {
		return fmt.Sprintf("documents: [{kind: CRICustomizationConfig, criCustomizationConfig: {name: %s, content: %q}}]", name, content)
	}

	const (
		metrics  = "[metrics]\naddress = '127.0.0.1:11234'"
		layers   = "[plugins.'io.containerd.cri.v1.images']\ndiscard_unpacked_layers = false"
		oldTable = "[plugins.'io.containerd.grpc.v1.cri'.containerd]\ndiscard_unpacked_layers = false"
		first    = "the other one is set in the Cluster layer: TalosConfigPatch p0"
	)

	for name, tc := range map[string]struct {
		contract string
		patches  []string
		want     verdict
	}{
		"one file":            {contract: "v1.13", patches: []string{file("create", layers)}},
		"file and documents":  {contract: "v1.14", patches: []string{file("create", layers), customization("a", metrics), customization("b", layers)}},
		"setting that stayed": {contract: "v1.13", patches: []string{file("create", "[plugins.'io.containerd.grpc.v1.cri']\nstream_idle_timeout = '1h'")}},
		"declared version 2":  {contract: "v1.13", patches: []string{file("create", "version = 2\n"+oldTable)}},

		"file created twice":   {"v1.13", []string{file("create", layers), file("create", metrics)}, verdict{err: first}},
		"file appended to":     {"v1.12", []string{file("create", layers), file("append", metrics)}, verdict{err: "TalosConfigPatch p1 spec.documents[0]"}},
		"file twice from 1.14": {"v1.14", []string{file("create", layers), file("create", metrics)}, verdict{warning: "own CRICustomizationConfig; " + first}},
		"old table in a file":  {"v1.13", []string{file("create", oldTable)}, verdict{warning: "sets containerd under"}},
		"old table in a document": {
			"v1.14", []string{customization("a", "[plugins.'io.containerd.grpc.v1.cri']\nsandbox_image = 'r.example/pause:1'")}, verdict{warning: "sets sandbox_image under"},
		},
		"containerd's own mirrors": {
			"v1.14",
			[]string{customization("a", "[plugins.'io.containerd.cri.v1.images'.registry.mirrors.'docker.io']\nendpoint = ['https://m.example']")},
			verdict{err: "use spec.registries"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			in := input(t, tc.contract, false)
			for i, spec := range tc.patches {
				in.Patches = append(in.Patches, allowing(t, fmt.Sprintf("p%d", i), "", spec))
			}

			checkVerdict(t, in, "containerd-config", tc.want)
		})
	}
}
