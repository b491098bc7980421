// SPDX-License-Identifier: Apache-2.0

package convert_test

import (
	"testing"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/config/configpatcher"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// plainPatches are patches that Talos' own patcher applies without loss, each with its oldest config contract; 0 means any.
var plainPatches = map[string]struct {
	patch         string
	since, before int
}{
	"sysctls and labels": {patch: "machine:\n  sysctls: {vm.max_map_count: 262144}\n  kernel: {modules: [{name: nvme_tcp, parameters: [a=1]}]}\n", before: 14},
	"a whole network": {before: 14, patch: `machine:
  network:
    interfaces:
      - interface: bond0
        bond: {mode: 802.3ad, interfaces: [eth0, eth1], lacpRate: fast, miimon: 100}
        vlans: [{vlanId: 10, addresses: [10.0.0.5/24], routes: [{network: 0.0.0.0/0, gateway: 10.0.0.1}]}]
      - {deviceSelector: {driver: virtio*, hardwareAddr: '00:11:*'}, dhcp: true, dhcpOptions: {routeMetric: 100}}
    extraHostEntries: [{ip: 10.0.0.1, aliases: [a, b]}]
`},
	"control plane of older formats": {before: 14, patch: `cluster:
  network: {cni: {name: none}}
  proxy: {disabled: true}
  apiServer: {extraArgs: {oidc-issuer-url: 'https://login.example.com', audit-log-maxage: 7}, certSANs: [a.example.com]}
  controllerManager: {extraArgs: {bind-address: 0.0.0.0}}
  etcd: {advertisedSubnets: [10.0.0.0/8]}
  discovery: {enabled: false}
`},
	"files": {patch: "machine:\n  files:\n  - {path: /var/etc/a, permissions: 0644, op: create, content: \"a\\nb\\n\"}\n"},
	"documents of their own": {patch: `apiVersion: v1alpha1
kind: UserVolumeConfig
name: data
provisioning: {diskSelector: {match: disk.size > 100u * GiB}, minSize: 10GiB, maxSize: 50%, grow: true}
filesystem: {type: ext4}
---
apiVersion: v1alpha1
kind: NetworkRuleConfig
name: kubelet
portSelector: {ports: [10250, 30000-32767], protocol: tcp}
ingress: [{subnet: 10.0.0.0/8, except: 10.1.0.0/16}]
---
apiVersion: v1alpha1
kind: WatchdogTimerConfig
device: /dev/watchdog0
timeout: 3m
`},
	"documents of 1.14, one in two parts": {since: 14, patch: `apiVersion: v1alpha1
kind: KubeNodeConfig
labels: {rack: a, zone: }
taints: {dedicated: storage:NoSchedule}
---
apiVersion: v1alpha1
kind: KubeletConfig
extraArgs: {v: 2, feature-gates: [A=true, B=false]}
---
apiVersion: v1alpha1
kind: KubeNodeConfig
labels: {rack: b}
`},
	"a credential": {patch: `apiVersion: v1alpha1
kind: WireguardConfig
name: wg0
privateKey: 4MG8VQdTXVs4wvwSZxdsdPdRLRYGxtVjp5XAq28GF3E=
peers: [{publicKey: 2aT8S6iJ8AV0HPoJcoYMP8fqqpXr1qgBZ2hRMe3GM2E=, presharedKey: 4MG8VQdTXVs4wvwSZxdsdPdRLRYGxtVjp5XAq28GF3E=, allowedIPs: [10.1.0.0/24]}]
`},
	"deletions": {since: 14, patch: `apiVersion: v1alpha1
kind: KubeProxyConfig
$patch: delete
---
apiVersion: v1alpha1
kind: KubePrismConfig
port: {$patch: delete}
`},
	"deletions of older formats": {before: 14, patch: "machine:\n  features: {kubePrism: {$patch: delete}}\ncluster:\n  apiServer: {admissionControl: [{name: PodSecurity, $patch: delete}]}\n"},
}

// A converted patch, applied by the renderer's merge, gives the same result as machinery's patcher does with the file.
func TestConvertedPatchMergesLikeMachinery(t *testing.T) {
	t.Parallel()

	for name, tc := range plainPatches {
		for _, contract := range version.Supported() {
			if !contract.AtLeast(tc.since) || (tc.before > 0 && contract.AtLeast(tc.before)) {
				continue
			}

			t.Run(name+" "+contract.String(), func(t *testing.T) {
				t.Parallel()

				loaded, err := configpatcher.LoadPatch([]byte(tc.patch))
				check.NoError(t, err)

				want, err := configpatcher.Apply(configpatcher.WithConfig(generated(t, contract, machine.TypeControlPlane, "/dev/sda")), []configpatcher.Patch{loaded})
				check.NoError(t, err)

				provider, err := want.Config()
				check.NoError(t, err)

				result := mustConvert(t, tc.patch)

				merged := merge.New(generated(t, contract, machine.TypeControlPlane, "/dev/sda"))
				apply(t, merged, result)

				got, err := merged.Encode()
				check.NoError(t, err)

				encoded, err := provider.EncodeBytes(encoder.WithComments(encoder.CommentsDisabled))
				check.NoError(t, err)

				check.Equal(t, string(encoded), string(got))
			})
		}
	}
}

// apply merges the patch into a config as the renderer does.
func apply(t *testing.T, merged *merge.Config, result *convert.Result) {
	t.Helper()

	for i := range result.Patch.Spec.Documents {
		data, err := result.Patch.Spec.Documents[i].TalosJSON(valuesOf(result))
		check.NoError(t, err)

		patch, err := merge.Load(data)
		check.NoError(t, err)
		check.NoError(t, merged.Apply(patch, nil))
	}

	for _, deletion := range result.Patch.Spec.Deletions {
		_, err := merged.Delete(merge.ID{Kind: deletion.Kind, Name: deletion.Name}, deletion.Path, nil)
		check.NoError(t, err)
	}
}

func valuesOf(result *convert.Result) machineconfigv1alpha1.Values {
	return func(source machineconfigv1alpha1.Source) (string, bool) {
		if result.Secret == nil || source.Kind != machineconfigv1alpha1.SourceSecret || source.Name != result.Secret.Name {
			return "", false
		}

		value, ok := result.Secret.StringData[source.Key]

		return value, ok
	}
}

var bundle = func() *secrets.Bundle {
	bundle, err := secrets.NewBundle(secrets.NewFixedClock(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)), version.Newest().Machinery(), secrets.WithECDSAServiceAccountKey())
	if err != nil {
		panic(err)
	}

	return bundle
}()
