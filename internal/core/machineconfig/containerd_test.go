// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"testing"
)

// A containerd customization that cannot take effect gets an error or a warning of the rule containerd-config: a file
// written twice, a setting under a table that containerd has moved, or mirrors that belong in spec.registries. The
// patches are named p0, p1 and so on. want has part of the message, and a case without it must render silently.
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

		"file created twice":   {contract: "v1.13", patches: []string{file("create", layers), file("create", metrics)}, want: verdict{err: first}},
		"file appended to":     {contract: "v1.12", patches: []string{file("create", layers), file("append", metrics)}, want: verdict{err: "TalosConfigPatch p1 spec.documents[0]"}},
		"file twice from 1.14": {contract: "v1.14", patches: []string{file("create", layers), file("create", metrics)}, want: verdict{warning: "own CRICustomizationConfig; " + first}},
		"old table in a file":  {contract: "v1.13", patches: []string{file("create", oldTable)}, want: verdict{warning: "sets containerd under"}},
		"old table in a document": {
			contract: "v1.14", patches: []string{customization("a", "[plugins.'io.containerd.grpc.v1.cri']\nsandbox_image = 'r.example/pause:1'")}, want: verdict{warning: "sets sandbox_image under"},
		},
		"containerd's own mirrors": {
			contract: "v1.14",
			patches:  []string{customization("a", "[plugins.'io.containerd.cri.v1.images'.registry.mirrors.'docker.io']\nendpoint = ['https://m.example']")},
			want:     verdict{err: "use spec.registries"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			in := input(t, tc.contract, asWorker)
			for i, spec := range tc.patches {
				in.Patches = append(in.Patches, allowing(t, fmt.Sprintf("p%d", i), allowNoRule, spec))
			}

			checkVerdict(t, in, "containerd-config", tc.want)
		})
	}
}
