// SPDX-License-Identifier: Apache-2.0

package configchange_test

import (
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestChangesAreSplitIntoOrderedStages(t *testing.T) {
	const (
		encryption = "{provider: luks2, keys: [{slot: 0, nodeID: {}}]}"
		legacy     = "systemDiskEncryption: {state: " + encryption + "}"
		moved      = "---{kind: VolumeConfig, name: STATE, encryption: " + encryption + "}"
	)

	// want has one string per stage: the component that the stage upgrades, if any, followed by every config location that it changes.
	tests := map[string]struct {
		edit
		want []string
	}{
		"everything": {edit{
			from: "machine: {kubelet: {image: old}}\ncluster: {apiServer: {image: old}, proxy: {image: old}}---{kind: KernelModuleConfig, name: x}",
			to: `machine: {kubelet: {image: new, extraArgs: {a: b}}, sysctls: {a: "010"}, install: {extraKernelArgs: [x]}}
cluster: {apiServer: {image: new}, proxy: {image: new}}---{kind: LinkConfig, name: eth0}---{kind: EnvironmentConfig, variables: {a: b}}`,
		}, []string{
			"LinkConfig/eth0",
			"Config:/machine/sysctls/a EnvironmentConfig KernelModuleConfig/x",
			"kube-apiserver Config:/cluster/apiServer/image",
			"kube-proxy Config:/cluster/proxy/image Config:/machine/kubelet/extraArgs/a Config:/machine/kubelet/image",
			"Config:/machine/install/extraKernelArgs",
		}},
		// A fix for an already upgraded API server must not wait for the other nodes' API servers to be upgraded, because those upgrades
		// wait for this node to become healthy.
		"repair of an upgraded component": {
			edit{from: "cluster: {apiServer: {image: new, extraArgs: {removed: x}}, scheduler: {image: old}}", to: "cluster: {apiServer: {image: new}, scheduler: {image: new}}"},
			[]string{"Config:/cluster/apiServer/extraArgs/removed", "kube-scheduler Config:/cluster/scheduler/image"},
		},
		"a patch release": {
			vary("machine: {kubelet: {image: %[1]s}}\ncluster: {apiServer: {image: %[1]s}}", "'i:v1.35.1'", "'i:v1.35.2'"),
			[]string{"kube-apiserver Config:/cluster/apiServer/image Config:/machine/kubelet/image"},
		},
		"a new patch release in the middle of a minor upgrade": {
			edit{
				from: "cluster: {apiServer: {image: 'i:v1.36.1'}, scheduler: {image: 'i:v1.35.1'}}",
				to:   "cluster: {apiServer: {image: 'i:v1.36.2'}, scheduler: {image: 'i:v1.36.2'}}",
			},
			[]string{"kube-apiserver Config:/cluster/apiServer/image", "kube-scheduler Config:/cluster/scheduler/image"},
		},
		"a patch release with a setting of the API server": {
			vary("machine: {kubelet: {image: %[1]s}}\ncluster: {apiServer: {image: %[1]s, extraArgs: {a: %[1]s}}}", "'i:v1.35.1'", "'i:v1.35.2'"),
			[]string{"kube-apiserver Config:/cluster/apiServer/extraArgs/a Config:/cluster/apiServer/image", "kubelet Config:/machine/kubelet/image"},
		},
		"try and restart": {
			edit{to: "machine: {certSANs: [a], kubelet: {extraArgs: {v: '2'}}}\ncluster: {apiServer: {certSANs: [a]}}"},
			[]string{"Config:/machine/certSANs", "Config:/cluster/apiServer/certSANs Config:/machine/kubelet/extraArgs/v"},
		},
		"try and immediate": {
			edit{to: "machine: {certSANs: [a], sysctls: {a: b}}"},
			[]string{"Config:/machine/certSANs Config:/machine/sysctls/a"},
		},
		"a move stays in one stage": {
			edit{
				from: "machine: {network: {nameservers: [192.0.2.1], disableSearchDomain: true}}",
				to:   "machine: {kubelet: {extraArgs: {v: '2'}}}---{kind: ResolverConfig, nameservers: [{address: 192.0.2.2}], searchDomains: {disableDefault: true}}",
			},
			[]string{"Config:/machine/network/disableSearchDomain Config:/machine/network/nameservers ResolverConfig", "Config:/machine/kubelet/extraArgs/v"},
		},
		"disabled legacy components": {
			vary(`machine: {kubelet: {image: %[1]s}, controlPlane: {scheduler: {disabled: true}, controllerManager: {disabled: true}}}
cluster: {apiServer: {image: %[1]s}, controllerManager: {image: %[1]s}, scheduler: {image: %[1]s}, proxy: {image: %[1]s, disabled: true}}`, "old", "new"),
			[]string{
				"kube-apiserver Config:/cluster/apiServer/image Config:/cluster/controllerManager/image Config:/cluster/proxy/image Config:/cluster/scheduler/image",
				"kubelet Config:/machine/kubelet/image",
			},
		},
		"disabled document": {
			vary("---{kind: KubeSchedulerConfig, image: %[1]s}---{kind: KubeProxyConfig, image: %[1]s, enabled: false}", "old", "new"),
			[]string{"kube-scheduler KubeSchedulerConfig:/image KubeProxyConfig:/image"},
		},
		"only a disabled component": {
			vary("---{kind: KubeProxyConfig, image: %s, enabled: false}", "old", "new"), []string{"KubeProxyConfig:/image"},
		},
		"worker": {
			vary("machine: {type: worker, kubelet: {image: %[1]s}}\ncluster: {proxy: {image: %[1]s}}", "old", "new"),
			[]string{"kubelet Config:/cluster/proxy/image Config:/machine/kubelet/image"},
		},
		"spelling that Talos 1.13 rejects without a reboot": {
			edit{from: "machine: {" + legacy + "}", to: "machine: {sysctls: {a: b}}" + moved}.on113(),
			[]string{"Config:/machine/sysctls/a"},
		},
		"spelling with a reboot": {
			edit{from: "machine: {" + legacy + "}", to: "machine: {env: {a: b}}" + moved}.on113(),
			[]string{"Config:/machine/env/a Config:/machine/systemDiskEncryption/state/keys Config:/machine/systemDiskEncryption/state/provider VolumeConfig/STATE"},
		},
		"spelling on Talos 1.14": {
			edit{from: "machine: {" + legacy + "}", to: "machine: {sysctls: {a: b}}" + moved},
			[]string{"Config:/machine/sysctls/a Config:/machine/systemDiskEncryption/state/keys Config:/machine/systemDiskEncryption/state/provider VolumeConfig/STATE"},
		},
	}

	for name, test := range tests {
		if test.talos.IsZero() {
			test.talos = talos114
		}

		var got []string

		running, desired, changes := parse(test.from), parse(test.to), test.diff(t)

		for changes.Effect() != configchange.None && len(got) <= len(test.want) {
			now, config, err := configchange.NextStage(running, desired, changes)
			staged := must(configchange.Parse(must(config, err)))
			applied := configchange.Diff(running, staged, test.talos, test.node)

			check.EqualIn(t, name, now.Paths(), applied.Effective().Paths())

			got = append(got, strings.TrimSpace(now.NextComponent().String()+" "+strings.Join(applied.Paths(), " ")))
			running, changes = staged, configchange.Diff(staged, desired, test.talos, test.node)
		}

		check.EqualIn(t, name, test.want, got)
	}
}
