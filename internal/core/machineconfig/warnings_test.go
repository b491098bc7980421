// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// suspiciousValues are probably mistakes, but the node still boots and joins.
var suspiciousValues = map[string]struct{ contract, document, want string }{
	"missing volume": {
		"v1.14", document("ContainerConfig", "name: c, "+agentImage+", mounts: [{userVolume: {name: data, destination: /data}}]"),
		`ContainerConfig/c: /mounts/0/userVolume/name: the machine has no volume "data"`,
	},
	"device by a name":             {"v1.14", document("PCIDriverRebindConfig", "name: nvidia, targetDriver: vfio-pci"), "PCIDriverRebindConfig/nvidia: /name: is not a PCI address"},
	"event sink with a named port": {"v1.14", document("EventSinkConfig", "endpoint: 'sink.example.com:https'"), `EventSinkConfig: /endpoint: has the port "https"`},
	"kernel defaults off":          {"v1.13", "{machine: {kubelet: {extraArgs: {protect-kernel-defaults: 'false'}}}}", "Config: /machine/kubelet/extraArgs/protect-kernel-defaults: overrides a value that Talos manages"},
	"legacy alias":                 {"v1.13", "{machine: {network: {extraHostEntries: [{ip: 10.0.0.5, aliases: [a, 'https://b']}]}}}", "Config: /machine/network/extraHostEntries/0/aliases/1: is not a valid hostname"},
	"legacy login of a path":       {"v1.13", "{machine: {registries: {config: {ghcr.io/org: {tls: {insecureSkipVerify: true}}}}}}", "Config: /machine/registries/config/ghcr.io~1org: is not a registry host"},
	"legacy mirror of a URL":       {"v1.13", "{machine: {registries: {mirrors: {'https://docker.io': {endpoints: ['https://m.example.com']}}}}}", "Config: /machine/registries/mirrors/https:~1~1docker.io: is not a registry host"},
	"legacy module as a file":      {"v1.12", "{machine: {kernel: {modules: [{name: drbd}, {name: drbd.ko}]}}}", "Config: /machine/kernel/modules/1/name: is not a valid"},
	"legacy sysfs":                 {"v1.13", "{machine: {sysfs: {/sys/kernel/mm: '1'}}}", "Config: /machine/sysfs/~1sys~1kernel~1mm: is not a valid"},
	"legacy two kinds of key":      {"v1.13", "{machine: {systemDiskEncryption: {ephemeral: {provider: luks2, keys: [{slot: 0, nodeID: {}, kms: {endpoint: 'https://kms.example.com'}}]}}}}", "Config: /machine/systemDiskEncryption/ephemeral/keys/0: has nodeID and kms"},
	"legacy udev rules":            {"v1.12", "{machine: {udev: {rules: [KERNEL==\"a\", \"KERNEL==\\\"a\\\" \\\\\\n MODE=\\\"0660\\\"\"]}}}", "Config: /machine/udev/rules/1: has several lines"},
	"log without a port":           {"v1.13", "{machine: {logging: {destinations: [{endpoint: 'udp://10.0.0.1', format: json_lines}]}}}", "Config: /machine/logging/destinations/0/endpoint: must be a host and port"},
	"manifests of one name in both layouts": {
		"v1.14", "{apiVersion: v1alpha1, kind: KubeInlineManifestConfig, name: cni, manifest: ''}\n---\ncluster: {inlineManifests: [{name: cni, contents: ''}]}",
		"Config: /cluster/inlineManifests/0/name: is the name of KubeInlineManifestConfig/cni too",
	},
	"mirror of a URL":               {"v1.14", document("RegistryMirrorConfig", "name: 'https://docker.io', endpoints: [{url: 'https://m.example.com'}]"), "RegistryMirrorConfig/https://docker.io: /name: is not a registry host"},
	"module with parameters":        {"v1.14", "{apiVersion: v1alpha1, kind: KernelModuleConfig, name: loop max_loop=8}", "KernelModuleConfig/loop max_loop=8: /name: is not a valid kernel module name"},
	"name of the Node":              {"v1.14", document("KubeletConfig", "extraArgs: {hostname-override: other}"), "KubeletConfig: /extraArgs/hostname-override: overrides a value that Talos manages"},
	"invalid namespace":             {"v1.14", document("KubeTalosAPIAccessConfig", "allowedRoles: ['os:reader'], allowedKubernetesNamespaces: [Kube_System]"), "KubeTalosAPIAccessConfig: /allowedKubernetesNamespaces/0: is not a valid"},
	"network behind two peers":      {"v1.14", document("WireguardConfig", wireguard+", peers: [{publicKey: "+peerKey+", allowedIPs: [10.1.0.0/24]}, {publicKey: "+peerKey2+", allowedIPs: [10.1.0.7/24]}]"), "WireguardConfig/wg0: /peers/1/allowedIPs/0: 10.1.0.7/24 is also assigned to peer 0"},
	"peer twice":                    {"v1.14", document("WireguardConfig", wireguard+", peers: [{publicKey: "+peerKey+"}, {publicKey: "+peerKey+"}]"), "WireguardConfig/wg0: /peers/1/publicKey: is the key of peer 0 too"},
	"port out of range":             {"v1.14", document("KmsgLogConfig", "name: a, url: 'tcp://logs.example.com:70000/'"), `KmsgLogConfig/a: /url: has the port "70000"`},
	"invalid roots":                 {"v1.14", document("TrustedRootsConfig", "name: a, certificates: none"), "TrustedRootsConfig/a: /certificates: has no certificate"},
	"search domain":                 {"v1.14", document("ResolverConfig", "searchDomains: {domains: ['example.com example.org']}"), "ResolverConfig: /searchDomains/domains/0: is not a valid domain"},
	"selector in quotes":            {"v1.14", document("RawVolumeConfig", "name: a, provisioning: {diskSelector: {match: '\"disk.transport\" == \"nvme\"'}, maxSize: 1GiB}"), "RawVolumeConfig/a: /provisioning/diskSelector/match: is always false"},
	"selector that matches nothing": {"v1.14", document("UserVolumeConfig", "name: a, provisioning: {diskSelector: {match: 'system_disk && false'}, maxSize: 1GiB}"), "UserVolumeConfig/a: /provisioning/diskSelector/match: is always false"},
	"size of a container's tmpfs":   {"v1.14", document("ContainerConfig", "name: c, "+agentImage+", mounts: [{tmpfs: {destination: /tmp, size: lots}}]"), "ContainerConfig/c: /mounts/0/tmpfs/size: is not a valid size"},
	"sysctl as an assignment":       {"v1.12", "{machine: {sysctls: {'vm.swappiness = 1': ''}}}", "Config: /machine/sysctls/vm.swappiness = 1: is not a valid"},
	"sysctl in two spellings":       {"v1.14", "{apiVersion: v1alpha1, kind: SysctlConfig, params: {net/ipv4/ip_forward: '1', net.ipv4.ip_forward: '0'}}", "SysctlConfig: /params/net~1ipv4~1ip_forward: is the same parameter as net.ipv4.ip_forward"},
	"sysctl that leaves /proc":      {"v1.14", "{apiVersion: v1alpha1, kind: SysctlConfig, params: {../../etc/x: '1'}}", "SysctlConfig: /params/..~1..~1etc~1x: is not a valid"},
	"sysctl with a space":           {"v1.14", "{apiVersion: v1alpha1, kind: SysctlConfig, params: {'vm.swappiness ': '1'}}", "SysctlConfig: /params/vm.swappiness : is not a valid sysctl name"},
	"sysfs with an empty part":      {"v1.14", "{apiVersion: v1alpha1, kind: SysfsConfig, params: {kernel..mm: '1'}}", "SysfsConfig: /params/kernel..mm: is not a valid sysfs name"},
	"tiny encrypted volume":         {"v1.14", document("UserVolumeConfig", "name: a, provisioning: {diskSelector: {match: system_disk}, maxSize: 20MiB}, encryption: {"+luks2+"}"), "UserVolumeConfig/a: /provisioning/maxSize: is 20 MiB, and XFS needs at least 32 MiB"},
	"tiny volume":                   {"v1.14", document("UserVolumeConfig", "name: a, provisioning: {diskSelector: {match: system_disk}, maxSize: 10MiB}"), "UserVolumeConfig/a: /provisioning/maxSize: is 10 MiB, and XFS needs at least 16 MiB"},
	"trust in a path":               {"v1.14", document("RegistryTLSConfig", "name: docker.io/library, insecureSkipVerify: true"), "RegistryTLSConfig/docker.io/library: /name: is not a registry host"},
	"two hosts in one":              {"v1.14", document("StaticHostConfig", "name: 10.0.0.5, hostnames: [a, b c]"), "StaticHostConfig/10.0.0.5: /hostnames/1: is not a valid hostname"},
	"two kinds of key":              {"v1.14", document("UserVolumeConfig", "name: a, provisioning: {diskSelector: {match: system_disk}, minSize: 1GiB}, encryption: {provider: luks2, keys: [{slot: 0, nodeID: {}, tpm: {}}]}"), "UserVolumeConfig/a: /encryption/keys/0: has nodeID and tpm, but Talos uses only one"},
	"udev rules in one entry":       {"v1.14", "{apiVersion: v1alpha1, kind: UdevRulesConfig, rules: [\"KERNEL==\\\"a\\\", MODE=\\\"0660\\\"\\nKERNEL==\\\"b\\\"\"]}", "UdevRulesConfig: /rules/0: has several lines"},
	"variable of one":               {"v1.14", document("ExtensionServiceConfig", "name: nut, environment: [NAME]"), "ExtensionServiceConfig/nut: /environment/0: is not a valid environment variable"},
	"watchdog by a name":            {"v1.14", document("WatchdogTimerConfig", "device: watchdog0"), "WatchdogTimerConfig: /device: is not a device path"},
}

// The documents in suspiciousValues are probably mistakes, but may be intended. They must pass admission and even a
// strict render, with a warning that names the patch (the prefix bad), continues with want, and quotes no secret.
func TestSuspiciousValuesOnlyWarn(t *testing.T) {
	t.Parallel()

	for name, tc := range suspiciousValues {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := NewWithT(t)
			in := input(t, tc.contract, asControlPlane)

			in.Strict = true
			in.Patches = []*machineconfig.Patch{talosPatch(t, "bad", bootstrapv1.PatchLayerCluster, tc.document)}
			g.Expect(in.Patches[0].Check()).To(Succeed())
			g.Expect(renderWarnings(t, in)).To(And(HavePrefix(bad+"spec.documents[0]: "+tc.want), Not(ContainSubstring("hunter2"))))
		})
	}
}

// renderWarnings renders a config that must be valid, and returns one line per warning.
func renderWarnings(t *testing.T, in machineconfig.Input) string {
	t.Helper()

	rendered, err := machineconfig.Render(in)
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	return strings.Join(rendered.Warnings, "\n")
}
