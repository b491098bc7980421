// SPDX-License-Identifier: Apache-2.0

package configchange_test

import (
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// The order is: changes that can cut off the network, other settings, the API server, the other Kubernetes components,
// and changes that need a reinstall. A tag such as "old" or "new" counts as another minor version.
func TestChangesAreSplitIntoOrderedStages(t *testing.T) {
	const (
		encryption = "{provider: luks2, keys: [{slot: 0, nodeID: {}}]}"
		legacy     = "systemDiskEncryption: {state: " + encryption + "}"
		moved      = "---{kind: VolumeConfig, name: STATE, encryption: " + encryption + "}"
	)

	type stage struct{ Upgrades, Paths string } // the first component whose image changes, if any, and the applied locations

	for name, test := range map[string]struct {
		edit
		want []stage
	}{
		"one change for each stage": {edit: edit{
			from: "machine: {kubelet: {image: old}}\ncluster: {apiServer: {image: old}, proxy: {image: old}}---{kind: KernelModuleConfig, name: x}",
			to: `machine: {kubelet: {image: new, extraArgs: {a: b}}, sysctls: {a: "010"}, install: {extraKernelArgs: [x]}}
cluster: {apiServer: {image: new}, proxy: {image: new}}---{kind: LinkConfig, name: eth0}---{kind: EnvironmentConfig, variables: {a: b}}`,
		}, want: []stage{
			{Paths: "LinkConfig/eth0"},
			{Paths: "Config:/machine/sysctls/a EnvironmentConfig KernelModuleConfig/x"},
			{Upgrades: "kube-apiserver", Paths: "Config:/cluster/apiServer/image"},
			{Upgrades: "kube-proxy", Paths: "Config:/cluster/proxy/image Config:/machine/kubelet/extraArgs/a Config:/machine/kubelet/image"},
			{Paths: "Config:/machine/install/extraKernelArgs"},
		}},
		// A fix for an already upgraded API server must not wait for the other nodes' API servers to be upgraded, because
		// those upgrades wait for this node to become healthy.
		"repair of an upgraded component": {
			edit: edit{from: "cluster: {apiServer: {image: new, extraArgs: {removed: x}}, scheduler: {image: old}}", to: "cluster: {apiServer: {image: new}, scheduler: {image: new}}"},
			want: []stage{{Paths: "Config:/cluster/apiServer/extraArgs/removed"}, {Upgrades: "kube-scheduler", Paths: "Config:/cluster/scheduler/image"}},
		},
		"a patch release needs only one stage": {
			edit: changeValue("machine: {kubelet: {image: %[1]s}}\ncluster: {apiServer: {image: %[1]s}}", "'i:v1.35.1'", "'i:v1.35.2'"),
			want: []stage{{Upgrades: "kube-apiserver", Paths: "Config:/cluster/apiServer/image Config:/machine/kubelet/image"}},
		},
		"a new patch release in the middle of a minor upgrade": {
			edit: edit{
				from: "cluster: {apiServer: {image: 'i:v1.36.1'}, scheduler: {image: 'i:v1.35.1'}}",
				to:   "cluster: {apiServer: {image: 'i:v1.36.2'}, scheduler: {image: 'i:v1.36.2'}}",
			},
			want: []stage{{Upgrades: "kube-apiserver", Paths: "Config:/cluster/apiServer/image"}, {Upgrades: "kube-scheduler", Paths: "Config:/cluster/scheduler/image"}},
		},
		"a setting of the API server splits a patch release": {
			edit: changeValue("machine: {kubelet: {image: %[1]s}}\ncluster: {apiServer: {image: %[1]s, extraArgs: {a: %[1]s}}}", "'i:v1.35.1'", "'i:v1.35.2'"),
			want: []stage{{Upgrades: "kube-apiserver", Paths: "Config:/cluster/apiServer/extraArgs/a Config:/cluster/apiServer/image"}, {Upgrades: "kubelet", Paths: "Config:/machine/kubelet/image"}},
		},
		"a network change precedes a restart": {
			edit: edit{to: "machine: {certSANs: [a], kubelet: {extraArgs: {v: '2'}}}\ncluster: {apiServer: {certSANs: [a]}}"},
			want: []stage{{Paths: "Config:/machine/certSANs"}, {Paths: "Config:/cluster/apiServer/certSANs Config:/machine/kubelet/extraArgs/v"}},
		},
		"a network change shares a stage with a harmless one": {
			edit: edit{to: "machine: {certSANs: [a], sysctls: {a: b}}"},
			want: []stage{{Paths: "Config:/machine/certSANs Config:/machine/sysctls/a"}},
		},
		"a move stays in one stage": {
			edit: edit{
				from: "machine: {network: {nameservers: [192.0.2.1], disableSearchDomain: true}}",
				to:   "machine: {kubelet: {extraArgs: {v: '2'}}}---{kind: ResolverConfig, nameservers: [{address: 192.0.2.2}], searchDomains: {disableDefault: true}}",
			},
			want: []stage{{Paths: "Config:/machine/network/disableSearchDomain Config:/machine/network/nameservers ResolverConfig"}, {Paths: "Config:/machine/kubelet/extraArgs/v"}},
		},
		"disabled legacy components join the first upgrade": {
			edit: changeValue(`machine: {kubelet: {image: %[1]s}, controlPlane: {scheduler: {disabled: true}, controllerManager: {disabled: true}}}
cluster: {apiServer: {image: %[1]s}, controllerManager: {image: %[1]s}, scheduler: {image: %[1]s}, proxy: {image: %[1]s, disabled: true}}`, "old", "new"),
			want: []stage{
				{Upgrades: "kube-apiserver", Paths: "Config:/cluster/apiServer/image Config:/cluster/controllerManager/image Config:/cluster/proxy/image Config:/cluster/scheduler/image"},
				{Upgrades: "kubelet", Paths: "Config:/machine/kubelet/image"},
			},
		},
		"a disabled component joins the first upgrade": {
			edit: changeValue("---{kind: KubeSchedulerConfig, image: %[1]s}---{kind: KubeProxyConfig, image: %[1]s, enabled: false}", "old", "new"),
			want: []stage{{Upgrades: "kube-scheduler", Paths: "KubeSchedulerConfig:/image KubeProxyConfig:/image"}},
		},
		"a disabled component alone is no upgrade": {
			edit: changeValue("---{kind: KubeProxyConfig, image: %s, enabled: false}", "old", "new"), want: []stage{{Paths: "KubeProxyConfig:/image"}},
		},
		"a worker upgrades only its kubelet": {
			edit: changeValue("machine: {type: worker, kubelet: {image: %[1]s}}\ncluster: {proxy: {image: %[1]s}}", "old", "new"),
			want: []stage{{Upgrades: "kubelet", Paths: "Config:/cluster/proxy/image Config:/machine/kubelet/image"}},
		},
		"Talos 1.13 needs a reboot for moved encryption, so it is left out": {
			edit: edit{from: "machine: {" + legacy + "}", to: "machine: {sysctls: {a: b}}" + moved}.onTalos113(),
			want: []stage{{Paths: "Config:/machine/sysctls/a"}},
		},
		"moved encryption joins a stage that reboots anyway": {
			edit: edit{from: "machine: {" + legacy + "}", to: "machine: {env: {a: b}}" + moved}.onTalos113(),
			want: []stage{{Paths: "Config:/machine/env/a Config:/machine/systemDiskEncryption/state/keys Config:/machine/systemDiskEncryption/state/provider VolumeConfig/STATE"}},
		},
		"Talos 1.14 accepts moved encryption without a reboot": {
			edit: edit{from: "machine: {" + legacy + "}", to: "machine: {sysctls: {a: b}}" + moved},
			want: []stage{{Paths: "Config:/machine/sysctls/a Config:/machine/systemDiskEncryption/state/keys Config:/machine/systemDiskEncryption/state/provider VolumeConfig/STATE"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			if test.talos.IsZero() {
				test.talos = talos114
			}

			var got []stage

			running := parse(test.from)
			desired := parse(test.to)
			changes := test.diff(t)

			for changes.Effect() != configchange.None && len(got) <= len(test.want) {
				now, config, err := configchange.NextStage(running, desired, changes)
				staged := must(configchange.Parse(must(config, err)))
				applied := configchange.Diff(running, staged, test.talos, test.node)

				check.EqualIn(t, name, now.Paths(), applied.Effective().Paths())

				got = append(got, stage{Upgrades: now.NextComponent().String(), Paths: strings.Join(applied.Paths(), " ")})
				running = staged
				changes = configchange.Diff(staged, desired, test.talos, test.node)
			}

			check.EqualIn(t, name, test.want, got)
		})
	}
}
