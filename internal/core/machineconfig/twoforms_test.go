// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// Setting the same value both in a dedicated document kind and in the legacy v1alpha1 document is reported as a
// conflict, because Talos would combine the two on the node. The two come from a cluster-wide patch and a pool's patch.
func TestConflictingModernAndLegacyFormsAreReported(t *testing.T) {
	t.Parallel()

	const (
		document = "{apiVersion: v1alpha1, kind: "
		mirror   = document + "RegistryMirrorConfig, name: docker.io, endpoints: [{url: 'https://mirror.example.com'}], skipFallback: true}"
		pod      = "{apiVersion: v1, kind: Pod, metadata: {name: probe}, spec: {containers: [{name: c, image: a}]}}"
	)

	for name, tc := range map[string]struct {
		modern, legacy string // documents in Talos' format
		at, other      string // the legacy field, and the conflicting document and field; empty if valid
		write          string // the form that the warning advises
	}{
		"sysctl":          {modern: document + "SysctlConfig, params: {vm.swappiness: '1'}}", legacy: "{machine: {sysctls: {vm.swappiness: '60'}}}", at: "/machine/sysctls/vm.swappiness", other: "SysctlConfig /params/vm.swappiness", write: "SysctlConfig (params)"},
		"sysctl, slashes": {modern: document + "SysctlConfig, params: {net/ipv4/ip_forward: '1'}}", legacy: "{machine: {sysctls: {net.ipv4.ip_forward: '0'}}}", at: "/machine/sysctls/net.ipv4.ip_forward", other: "SysctlConfig /params/net~1ipv4~1ip_forward", write: "SysctlConfig (params)"},
		"same sysctl":     {modern: document + "SysctlConfig, params: {vm.swappiness: '1'}}", legacy: "{machine: {sysctls: {vm.swappiness: '1', vm.max_map_count: '262144'}}}"},
		"sysfs":           {modern: document + "SysfsConfig, params: {kernel.mm.ksm.run: '1'}}", legacy: "{machine: {sysfs: {kernel.mm.ksm.run: '0'}}}", at: "/machine/sysfs/kernel.mm.ksm.run", other: "SysfsConfig /params/kernel.mm.ksm.run", write: "SysfsConfig (params)"},
		"environment":     {modern: document + "EnvironmentConfig, variables: {http_proxy: 'http://a'}}", legacy: "{machine: {env: {http_proxy: 'http://b'}}}", at: "/machine/env/http_proxy", other: "EnvironmentConfig /variables/http_proxy", write: "EnvironmentConfig (variables)"},
		"module":          {modern: document + "KernelModuleConfig, name: loop, parameters: [max_loop=8]}", legacy: "{machine: {kernel: {modules: [{name: btrfs}, {name: loop}]}}}", at: "/machine/kernel/modules/1", other: "KernelModuleConfig/loop", write: "KernelModuleConfig"},
		"same module":     {modern: document + "KernelModuleConfig, name: loop}", legacy: "{machine: {kernel: {modules: [{name: loop}]}}}"},
		"udev rule":       {modern: document + "UdevRulesConfig, rules: [KERNEL==\"a\"]}", legacy: "{machine: {udev: {rules: [KERNEL==\"a\", KERNEL==\"b\"]}}}", at: "/machine/udev/rules/1", other: "only the rules of UdevRulesConfig", write: "UdevRulesConfig (rules)"},
		"same udev rule":  {modern: document + "UdevRulesConfig, rules: [KERNEL==\"a\"]}", legacy: "{machine: {udev: {rules: [KERNEL==\"a\"]}}}"},
		"mirror":          {modern: mirror, legacy: "{machine: {registries: {mirrors: {docker.io: {endpoints: ['https://other.example.com'], skipFallback: true}}}}}", at: "/machine/registries/mirrors/docker.io", other: "RegistryMirrorConfig/docker.io", write: "RegistryMirrorConfig"},
		"mirror, flag":    {modern: mirror, legacy: "{machine: {registries: {mirrors: {docker.io: {endpoints: ['https://mirror.example.com']}}}}}", at: "/machine/registries/mirrors/docker.io", other: "RegistryMirrorConfig/docker.io", write: "RegistryMirrorConfig"},
		"same mirror":     {modern: mirror, legacy: "{machine: {registries: {mirrors: {docker.io: {endpoints: ['https://mirror.example.com'], skipFallback: true}, ghcr.io: {endpoints: ['https://other.example.com']}}}}}"},
		"credentials":     {modern: document + "RegistryAuthConfig, name: a.example.com, username: a, password: p1}", legacy: "{machine: {registries: {config: {a.example.com: {auth: {username: a, password: p2}}}}}}", at: "/machine/registries/config/a.example.com/auth", other: "RegistryAuthConfig/a.example.com", write: "RegistryAuthConfig"},
		"TLS":             {modern: document + "RegistryTLSConfig, name: a.example.com, insecureSkipVerify: false}", legacy: "{machine: {registries: {config: {a.example.com: {tls: {insecureSkipVerify: true}}}}}}", at: "/machine/registries/config/a.example.com/tls", other: "RegistryTLSConfig/a.example.com", write: "RegistryTLSConfig"},
		"same TLS":        {modern: document + "RegistryTLSConfig, name: a.example.com, insecureSkipVerify: true}", legacy: "{machine: {registries: {config: {a.example.com: {tls: {insecureSkipVerify: true}}}}}}"},
		"static pod":      {modern: document + "KubeStaticPodConfig, name: probe, pod: " + pod + "}", legacy: "{machine: {pods: [" + strings.Replace(pod, "image: a", "image: b", 1) + "]}}", at: "/machine/pods/0", other: "KubeStaticPodConfig/probe /pod", write: "KubeStaticPodConfig"},
		"same static pod": {modern: document + "KubeStaticPodConfig, name: probe, pod: " + pod + "}", legacy: "{machine: {pods: [" + pod + "]}}"},
		"mtu":             {modern: document + "LinkConfig, name: eth0, mtu: 9000}", legacy: "{machine: {network: {interfaces: [{interface: eth0, mtu: 1500, addresses: [10.0.0.2/24]}]}}}", at: "/machine/network/interfaces/0/mtu", other: "LinkConfig/eth0 /mtu", write: "LinkConfig (mtu)"},
		"addresses alone": {modern: document + "LinkConfig, name: eth0, mtu: 9000}", legacy: "{machine: {network: {interfaces: [{interface: eth0, addresses: [10.0.0.2/24]}]}}}"},
		"bond":            {modern: document + "BondConfig, name: bond0, links: [eth0], bondMode: active-backup}", legacy: "{machine: {network: {interfaces: [{interface: bond0, bond: {mode: 802.3ad, interfaces: [eth1]}}]}}}", at: "/machine/network/interfaces/0", other: "BondConfig/bond0", write: "BondConfig"},
		"VLAN":            {modern: document + "VLANConfig, name: eth0.7, parent: eth0, vlanID: 7}", legacy: "{machine: {network: {interfaces: [{interface: eth0, vlans: [{vlanId: 7, addresses: [10.0.0.2/24]}]}]}}}", at: "/machine/network/interfaces/0/vlans/0", other: "VLANConfig/eth0.7", write: "VLANConfig"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			in := input(t, "v1.14", asWorker)
			in.Patches = []*machineconfig.Patch{
				talosPatch(t, "all", bootstrapv1.PatchLayerCluster, tc.modern), talosPatch(t, "some", bootstrapv1.PatchLayerPool, tc.legacy),
			}

			got := renderWarnings(t, in)
			if tc.at == "" {
				if strings.Contains(got, "conflicting-forms") {
					t.Fatalf("got %v", got)
				}

				return
			}

			if strings.Count(got, "[rule: conflicting-forms]") != 1 {
				t.Fatalf("got %v, want one warning", got)
			}

			if want := "Pool layer: TalosConfigPatch some spec.documents[0]: Config: " + tc.at + ": "; !strings.HasPrefix(got, want) {
				t.Errorf("got %v, want %q", got, want)
			}

			for _, want := range []string{tc.other, "; the other one is set in the Cluster layer: TalosConfigPatch all spec.documents[0]"} {
				check.Contains(t, got, want)
			}

			check.Contains(t, strings.Replace(got, "write all of it", "write it", 1), "write it as "+tc.write)

			hides(t, got, "p1")
			hides(t, got, "p2")
		})
	}
}

// The warning about a value that is set in both the legacy and the new form names the source of each. First, a patch's
// legacy mirror conflicts with the document that is generated from spec.registries. Then one patch has both forms, and
// is named only once.
func TestLegacyAndModernFormConflictWarningNamesEachSourceOnce(t *testing.T) {
	t.Parallel()

	in := input(t, "v1.14", asWorker)
	withRegistries(t, &in)

	in.Patches = []*machineconfig.Patch{
		talosPatch(t, "some", bootstrapv1.PatchLayerPool, "{machine: {registries: {mirrors: {docker.io: {endpoints: ['https://other.example.com']}}}}}"),
	}

	got := renderWarnings(t, in)
	if want := "; the other one is set in the System layer: TalosClusterConfig c1 spec.registries[docker.io] [rule: conflicting-forms]"; !strings.HasSuffix(got, want) {
		t.Errorf("got %v, want %q at its end", got, want)
	}

	in = input(t, "v1.14", asWorker)
	in.Patches = []*machineconfig.Patch{talosPatch(t, "some", bootstrapv1.PatchLayerPool,
		"machine: {sysctls: {vm.swappiness: '1'}}\n---\n{apiVersion: v1alpha1, kind: SysctlConfig, params: {vm.swappiness: '2'}}")}

	got = renderWarnings(t, in)
	check.Equal(t, 1, strings.Count(got, "TalosConfigPatch"))
}

// talosPatch returns a patch built from documents in Talos' own format.
func talosPatch(t *testing.T, name string, layer bootstrapv1.PatchLayer, document string) *machineconfig.Patch {
	t.Helper()

	patch, err := machineconfig.TalosPatch(&bootstrapv1.TalosConfigPatch{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: namespace},
		Spec:       bootstrapv1.TalosConfigPatchSpec{ClusterTargeting: bootstrapv1.ClusterTargeting{ClusterName: "c1"}, Layer: layer},
	}, document)
	check.NoError(t, err)

	return patch
}
