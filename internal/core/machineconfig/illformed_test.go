// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// wrongAlone lists patches that are invalid whatever they are merged with. Both rendering and admission reject them.
var wrongAlone = map[string]struct{ contract, document, want string }{
	"state for the API server": {
		"v1.13", "{cluster: {apiServer: {extraVolumes: [{hostPath: /system/secrets/etcd, mountPath: /etcd}]}}}",
		`Config: /cluster/apiServer/extraVolumes/0/hostPath: "/system/secrets/etcd" gives the component access to /system, which is reserved for Talos`,
	},
	"all of the machine for the scheduler": {
		"v1.12", "{cluster: {scheduler: {extraVolumes: [{hostPath: /, mountPath: /host}]}}}",
		`Config: /cluster/scheduler/extraVolumes/0/hostPath: "/" gives the component access to /system`,
	},
	"over the API server's secrets": {
		"v1.13", "{cluster: {apiServer: {extraVolumes: [{hostPath: /var/auth, mountPath: /system/secrets/kubernetes/kube-apiserver/}]}}}",
		"Config: /cluster/apiServer/extraVolumes/0/mountPath: ",
	},
	"over the controller manager's root": {
		"v1.12", "{cluster: {controllerManager: {extraVolumes: [{hostPath: /var/auth, mountPath: /}]}}}",
		"Config: /cluster/controllerManager/extraVolumes/0/mountPath: ",
	},
	"over the kubelet's certificates": {
		"v1.13", "{machine: {kubelet: {extraMounts: [{source: /var/x, destination: /var/lib/kubelet, type: bind}]}}}",
		`Config: /machine/kubelet/extraMounts/0/destination: "/var/lib/kubelet" would hide /var/lib/kubelet/pki`,
	},
	"etcd's data for the kubelet": {
		"v1.12", "{machine: {kubelet: {extraMounts: [{source: /var/lib/../lib/etcd, destination: /var/x, type: bind}]}}}",
		"Config: /machine/kubelet/extraMounts/0/source: ",
	},
	"state for a container": {
		"v1.14", "{apiVersion: v1alpha1, kind: ContainerConfig, name: c, image: registry.example.com/agent:1.2.3, mounts: [{hostPath: {source: /system/state, destination: /state}}]}",
		"ContainerConfig/c: /mounts/0/hostPath/source: ",
	},
	"file in the kubelet's certificates": {
		"v1.12", "{machine: {files: [{path: /var/lib/kubelet/pki/kubelet.key, op: create, content: a, permissions: 0600}]}}",
		"Config: /machine/files/0/path: ",
	},
	"anonymous requests to the kubelet": {
		"v1.12", "{machine: {kubelet: {extraArgs: {anonymous-auth: 'true'}}}}",
		"Config: /machine/kubelet/extraArgs/anonymous-auth: is managed by Talos",
	},
	"a kubelet without authorization": {
		"v1.14", "{apiVersion: v1alpha1, kind: KubeletConfig, extraArgs: {authorization-mode: [Webhook, AlwaysAllow]}}",
		"KubeletConfig: /extraArgs/authorization-mode: is managed by Talos",
	},
	"no authorization": {
		"v1.13", "{cluster: {apiServer: {extraArgs: {authorization-mode: 'Node, AlwaysAllow'}}}}",
		"Config: /cluster/apiServer/extraArgs/authorization-mode: has the mode AlwaysAllow, which bypasses authorization checks",
	},
	"header with a colon":        {"v1.14", "{apiVersion: v1alpha1, kind: KubeExternalManifestConfig, name: a, url: 'https://example.com/a.yaml', headers: {'X-A:': b}}", "KubeExternalManifestConfig/a: /headers/X-A:: is not a valid HTTP header name"},
	"legacy header of two lines": {"v1.13", "{cluster: {extraManifests: ['https://example.com/a.yaml'], extraManifestHeaders: {X-A: \"hunter2\\nX-B: c\"}}}", "Config: /cluster/extraManifestHeaders/X-A: is not a valid HTTP header value"},
	"broken TOML": {
		"v1.14", "{apiVersion: v1alpha1, kind: CRICustomizationConfig, name: a, content: \"[plugins]\\n  key = hunter2\\n\"}",
		"CRICustomizationConfig/a: /content: is not valid TOML (line 2, column 9), and containerd would not start",
	},
	"TOML with a table twice": {
		"v1.14", "{apiVersion: v1alpha1, kind: CRICustomizationConfig, name: a, content: \"[plugins]\\n[plugins]\\n\"}", "CRICustomizationConfig/a: /content: is not valid TOML",
	},
	"broken TOML in a file": {
		"v1.12", "{machine: {files: [{path: /etc/cri/conf.d/20-customization.part, op: create, content: 'hunter2', permissions: 0644}]}}",
		"Config: /machine/files/0/content: is not valid TOML",
	},
}

// A patch that is invalid for any machine must be rejected with the same error at admission and at render time. The
// three tables hold such documents, each with a contract and the start of its error after the patch's name (bad). No
// error may quote the secret "hunter2".
func TestPatchesThatAreInvalidAloneAreRejected(t *testing.T) {
	t.Parallel()

	cases := maps.Clone(wrongAlone)
	maps.Copy(cases, wrongValues)
	maps.Copy(cases, wrongLegacy)

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			rendered := renderTalos(t, tc.contract, tc.document)

			for where, err := range map[string]error{"render": rendered, "admission": admitTalos(t, tc.document)} {
				if err == nil || !strings.HasPrefix(err.Error(), bad+"spec.documents[0]: "+tc.want) {
					t.Errorf("%s: got %v, want %q", where, err, tc.want)

					continue
				}

				hides(t, err.Error(), "hunter2")
			}
		})
	}
}

// Each document resembles one that validation rejects, but is valid, so the render must succeed. A case has a config
// contract and a document in Talos' format.
func TestPatchesThatAreValidAloneAreAccepted(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct{ contract, document string }{
		"folder of the API server":           {"v1.13", "{cluster: {apiServer: {extraVolumes: [{hostPath: /var/lib/auth, mountPath: /etc/kubernetes/auth, readonly: true}]}}}"},
		"folder of the kubelet":              {"v1.13", "{machine: {kubelet: {extraMounts: [{source: /var/lib/kubelet-plugins, destination: /var/lib/kubelet-plugins, type: bind}]}}}"},
		"no anonymous requests":              {"v1.12", "{cluster: {apiServer: {extraArgs: {anonymous-auth: 'false', authorization-mode: 'Node,RBAC'}}}}"},
		"kubelet's own values":               {"v1.13", "{machine: {kubelet: {extraArgs: {anonymous-auth: 'false', authorization-mode: Webhook, authentication-token-webhook: 'true'}}}}"},
		"etcd without a quota":               {"v1.14", "{cluster: {etcd: {extraArgs: {quota-backend-bytes: '-1'}}}}"},
		"sysctl of a VLAN":                   {"v1.14", "{apiVersion: v1alpha1, kind: SysctlConfig, params: {net/ipv6/conf/eth0.100/disable_ipv6: '1', net.ipv4.conf.br-0.rp_filter: '2'}}"},
		"sysctl twice, same value":           {"v1.14", "{apiVersion: v1alpha1, kind: SysctlConfig, params: {net/ipv4/ip_forward: '1', net.ipv4.ip_forward: '1'}}"},
		"udev rule with a continuation line": {"v1.14", "{apiVersion: v1alpha1, kind: UdevRulesConfig, rules: [\"KERNEL==\\\"a\\\",\\n  MODE=\\\"0660\\\"\\n\"]}"},
		"paths without a login":              {"v1.14", "{apiVersion: v1alpha1, kind: KubeAuthenticationConfig, configuration: {anonymous: {enabled: true, conditions: [{path: /livez}]}}}"},
		"module with both dashes":            {"v1.14", "{apiVersion: v1alpha1, kind: KernelModuleConfig, name: snd-hda_intel}"},
		"TOML with a dotted table":           {"v1.14", "{apiVersion: v1alpha1, kind: CRICustomizationConfig, name: a, content: \"[plugins.'io.containerd.cri.v1.runtime']\\n  a = true\\n\"}"},
		"container beside the state":         {"v1.14", "{apiVersion: v1alpha1, kind: ContainerConfig, name: c, image: registry.example.com/agent:1.2.3, mounts: [{hostPath: {source: /var/log, destination: /logs}}]}"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			check.NoError(t, renderTalos(t, tc.contract, tc.document))
		})
	}
}
