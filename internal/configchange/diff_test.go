// SPDX-License-Identifier: Apache-2.0

package configchange_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/version"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}

	return value
}

func parse(text string) configchange.Config {
	return must(configchange.Parse([]byte("version: v1alpha1\n" + strings.ReplaceAll(text, "---", "\n---\n"))))
}

var talos113, talos114 = must(version.ParseTalos("v1.13.9")), must(version.ParseTalos("v1.14.1"))

func TestDiff(t *testing.T) {
	const auth, volume = "---{kind: RegistryAuthConfig, name: r, password: %s}", "---{kind: UserVolumeConfig, name: v, provisioning: {maxSize: %s}}"

	tests := map[string]struct {
		running, desired, want string
		before114              bool
	}{
		"formatting":       {running: "machine: {network: {}, type: worker} # comment", desired: "machine:\n  type: 'worker'"},
		"sysctl":           {desired: "machine: {sysctls: {a/b: x}}", want: "Added Config:/machine/sysctls/a~1b Immediate"},
		"kubelet":          {running: "machine: {kubelet: {extraArgs: {v: '2'}}}", want: "Removed Config:/machine/kubelet/extraArgs/v Restart"},
		"file":             {desired: "machine: {files: [{path: /var/x}]}", want: "Added Config:/machine/files Reboot"},
		"etcd":             {desired: "cluster: {etcd: {extraArgs: {a: b}}}", want: "Added Config:/cluster/etcd/extraArgs/a Reboot"},
		"firewall":         {desired: "---{kind: NetworkRuleConfig, name: x}", want: "Added NetworkRuleConfig/x Try"},
		"module added":     {desired: "---{kind: KernelModuleConfig, name: x}", want: "Added KernelModuleConfig/x Immediate"},
		"module removed":   {running: "---{kind: KernelModuleConfig, name: x}", want: "Removed KernelModuleConfig/x Reboot"},
		"password on 1.13": {fmt.Sprintf(auth, "a"), fmt.Sprintf(auth, "b"), "Modified RegistryAuthConfig/r:/password Reboot", true},
		"password on 1.14": {fmt.Sprintf(auth, "a"), fmt.Sprintf(auth, "b"), "Modified RegistryAuthConfig/r:/password Restart", false},
		"volume added":     {desired: fmt.Sprintf(volume, "1G"), want: "Added UserVolumeConfig/v Immediate"},
		"volume removed":   {running: fmt.Sprintf(volume, "1G"), want: "Removed UserVolumeConfig/v Impossible"},
		"volume resized":   {fmt.Sprintf(volume, "1G"), fmt.Sprintf(volume, "2G"), "Modified UserVolumeConfig/v:/provisioning/maxSize Impossible", false},
		"install disk":     {desired: "machine: {install: {disk: x}}", want: "Added Config:/machine/install/disk Impossible"},
		"installer image":  {desired: "machine: {install: {image: x}}", want: "Added Config:/machine/install/image Immediate"},
		"kernel arguments": {desired: "machine: {install: {extraKernelArgs: [x]}}", want: "Added Config:/machine/install/extraKernelArgs Reinstall"},
		"hostname":         {desired: "machine: {network: {hostname: x}}", want: "Added Config:/machine/network/hostname Impossible"},
		"authorizer order": {
			running: "---{kind: KubeAuthorizerConfig, name: a}---{kind: KubeAuthorizerConfig, name: b}",
			desired: "---{kind: KubeAuthorizerConfig, name: b}---{kind: KubeAuthorizerConfig, name: a}", want: "Reordered KubeAuthorizerConfig/a Restart",
		},
	}

	for name, test := range tests {
		talos := talos114
		if test.before114 {
			talos = talos113
		}

		var got []string
		for _, change := range configchange.Diff(parse(test.running), parse(test.desired), talos) {
			got = append(got, fmt.Sprintf("%s %s %s", change.Type, change, change.Effect))
		}

		if diff := cmp.Diff(test.want, strings.Join(got, "\n")); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestStages(t *testing.T) {
	running := parse("machine: {kubelet: {image: old}}\ncluster: {apiServer: {image: old}, proxy: {image: old}}---{kind: KernelModuleConfig, name: x}")
	desired := parse(`machine: {kubelet: {image: new, extraArgs: {a: b}}, sysctls: {a: "010"}, install: {extraKernelArgs: [x]}}
cluster: {apiServer: {image: new}, proxy: {image: new}}---{kind: LinkConfig, name: eth0}---{kind: EnvironmentConfig}`)

	for _, want := range [][]string{
		{"LinkConfig/eth0"},
		{"Config:/machine/sysctls/a", "EnvironmentConfig", "KernelModuleConfig/x"},
		{"Config:/cluster/apiServer/image"},
		{"Config:/cluster/proxy/image"},
		{"Config:/machine/kubelet/extraArgs/a", "Config:/machine/kubelet/image"},
		{"Config:/machine/install/extraKernelArgs"},
		{},
	} {
		now, config, err := configchange.NextStage(running, desired, configchange.Diff(running, desired, talos114))
		staged := must(configchange.Parse(must(config, err)))

		if diff := cmp.Diff(want, now.Paths()) + cmp.Diff(want, configchange.Diff(running, staged, talos114).Paths()); diff != "" {
			t.Fatalf("stage (-want +got):\n%s", diff)
		}

		running = staged
	}
}

// The correction must not wait for the other nodes' API servers, which wait for this node to become healthy.
func TestRepairOfAnUpgradedComponentGoesAlone(t *testing.T) {
	running := parse("cluster: {apiServer: {image: new, extraArgs: {removed: x}}, scheduler: {image: old}}")
	desired := parse("cluster: {apiServer: {image: new}, scheduler: {image: new}}")

	now, _, err := configchange.NextStage(running, desired, configchange.Diff(running, desired, talos114))
	if diff := cmp.Diff([]string{"Config:/cluster/apiServer/extraArgs/removed"}, must(now, err).Paths()); diff != "" {
		t.Error(diff)
	}
}

func TestParseQuotesNothing(t *testing.T) {
	if _, err := configchange.Parse([]byte("hunter2")); err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("got %v", err)
	}
}
