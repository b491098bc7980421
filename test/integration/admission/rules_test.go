// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Each case creates an object. The API server must accept the cases that have no expected error, and no error may quote
// a secret value.
func TestInvalidObjectsAreRejectedOnCreate(t *testing.T) {
	tests := map[string]struct{ kind, spec, want string }{
		"unknown Talos":                                 {kind: "TalosClusterConfig", spec: "{clusterName: a, talos: {version: v1.99.0}}", want: `spec.talos.version: Invalid value: talos version "v1.99.0": not known to this release, which knows Talos v1.12 to v1.15`},
		"Talos that is too old":                         {kind: "TalosClusterConfig", spec: "{clusterName: a, talos: {version: v1.11.3}}", want: "older than v1.12.0, the oldest supported version"},
		"Talos that is known":                           {kind: "TalosClusterConfig", spec: "{clusterName: a, talos: {version: v1.14.1}}"},
		"unknown contract":                              {kind: "TalosConfig", spec: "{configContract: v1.99}", want: `spec.configContract: Invalid value: config contract "v1.99": not known to this release; must be from v1.0 to v1.14`},
		"contract of an older cluster":                  {kind: "TalosConfig", spec: "{configContract: v1.9}"},
		"contract newer than Talos":                     {kind: "TalosClusterConfig", spec: "{clusterName: a, talos: {version: v1.13.4, configContract: v1.14}}", want: "spec.talos.configContract: Invalid value: config contract v1.14: Talos v1.13.4 cannot read it"},
		"pool's Talos older than the contract":          {kind: "TalosClusterConfig", spec: "{clusterName: a, talos: {version: v1.14.1, configContract: v1.14, pools: [{name: p, version: v1.13.4, machineSelector: {}}]}}", want: "spec.talos.pools[p].version"},
		"operator that does not exist":                  {kind: "TalosClusterConfig", spec: "{clusterSelector: {matchExpressions: [{key: a, operator: Is}]}}", want: "spec.clusterSelector.matchExpressions[0].operator"},
		"invalid pool label":                            {kind: "TalosClusterConfig", spec: "{clusterName: a, talos: {pools: [{name: p, machineSelector: {matchLabels: {'a b': c}}}]}}", want: "spec.talos.pools[p].machineSelector.matchLabels"},
		"invalid mirror address":                        {kind: "TalosClusterConfig", spec: "{clusterName: a, registries: [{host: ghcr.io, endpoints: [{url: 'https://:5000'}]}]}"},
		"invalid manifest address":                      {kind: "TalosClusterConfig", spec: "{clusterName: a, network: {cni: {type: Manifests, urls: ['https://%zz']}}}", want: "spec.network.cni.urls[0]"},
		"SAN that is invalid":                           {kind: "TalosClusterConfig", spec: "{clusterName: a, certSANs: ['a b']}", want: "spec.certSANs[0]"},
		"invalid network":                               {kind: "TalosClusterConfig", spec: "{clusterName: a, talosAPI: {cidrs: [10.0.0.0/99]}}", want: "spec.talosAPI.cidrs[0]"},
		"invalid Secret name":                           {kind: "TalosClusterConfig", spec: "{clusterName: a, secretsRef: {name: My_Bundle}}", want: "spec.secretsRef.name: Invalid value: not a valid Secret name"},
		"invalid disk expression":                       {kind: "TalosConfig", spec: "{install: {diskSelector: 'disk.size >'}}", want: "spec.install.diskSelector: Invalid value: invalid disk selector"},
		"disk expression over an unknown field":         {kind: "TalosConfig", spec: "{install: {diskSelector: 'disk.sise > 1u'}}", want: "undefined field 'sise'"},
		"disk expression":                               {kind: "TalosConfig", spec: "{install: {diskSelector: 'disk.size > 1u'}}"},
		"disk expression for an old contract":           {kind: "TalosConfig", spec: "{configContract: v1.13, install: {diskSelector: 'disk.size > 1u'}}", want: "config contract v1.13 does not support disk selectors: set disk instead"},
		"kernel arguments for the new contract":         {kind: "TalosConfig", spec: "{configContract: v1.14, install: {disk: /dev/sda, extraKernelArgs: [a]}}", want: "spec.install.extraKernelArgs"},
		"kernel arguments without a contract":           {kind: "TalosConfig", spec: "{install: {disk: /dev/sda, extraKernelArgs: [a]}}"},
		"invalid patch name":                            {kind: "TalosConfig", spec: "{patchRefs: [{name: My_Patch}]}", want: "spec.patchRefs[My_Patch].name"},
		"contract in a template":                        {kind: "TalosConfigTemplate", spec: "{template: {spec: {configContract: v1.99}}}", want: "spec.template.spec.configContract"},
		"label in a template":                           {kind: "TalosConfigTemplate", spec: "{template: {metadata: {labels: {'a b': c}}}}", want: "spec.template.metadata.labels"},
		"label that a worker may not set":               {kind: "TalosConfigPatch", spec: "{layer: Role, role: Worker, clusterName: a, documents: [{kind: KubeNodeConfig, kubeNodeConfig: {labels: {node-role.kubernetes.io/worker: ''}}}]}", want: "spec.documents[0].kubeNodeConfig.labels[node-role.kubernetes.io/worker]: Invalid value: a worker's kubelet may not set this label"},
		"forbidden worker label in the legacy document": {kind: "TalosConfigPatch", spec: "{layer: Role, role: Worker, clusterName: a, documents: [{kind: Config, config: {machine: {nodeLabels: {node-restriction.kubernetes.io/x: ''}}}}]}", want: "spec.documents[0].config.machine.nodeLabels[node-restriction.kubernetes.io/x]"},
		"forbidden worker label on control planes":      {kind: "TalosConfigPatch", spec: "{layer: Role, role: ControlPlane, clusterName: a, documents: [{kind: KubeNodeConfig, kubeNodeConfig: {labels: {node-role.kubernetes.io/x: ''}}}]}"},
		"invalid label":                                 {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a, documents: [{kind: KubeNodeConfig, kubeNodeConfig: {labels: {'my label': x}}}]}", want: "spec.documents[0].kubeNodeConfig.labels[my label]"},
		"invalid expression":                            {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a, documents: [{kind: SysctlConfig, sysctlConfig: {params: {a.b: c}}}, {kind: UserVolumeConfig, userVolumeConfig: {name: data, provisioning: {diskSelector: {match: 'disk.size >'}}}}]}", want: "spec.documents[1].userVolumeConfig.provisioning.diskSelector.match: Invalid value: UserVolumeConfig/data: "},
		"expression for a number":                       {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a, documents: [{kind: OOMConfig, oomConfig: {cgroupRankingExpression: 'true'}}]}", want: "spec.documents[0].oomConfig.cgroupRankingExpression"},
		"sparse volume":                                 {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a, documents: [{kind: UserVolumeConfig, userVolumeConfig: {name: data, provisioning: {maxSize: 50%}}}]}"},
		"sparse kubelet":                                {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a, documents: [{kind: KubeletConfig, kubeletConfig: {extraArgs: {v: ['2']}}}]}"},
		"password in a URL":                             {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a, documents: [{kind: Config, config: {machine: {files: [{content: 'fetch https://u:hunter2@host/', path: /var/x, permissions: 420, op: create}]}}}]}", want: "spec.documents[0].config.machine.files[0].content: Invalid value: has a user or password in a URL"},
		"Secret in a manifest":                          {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a, documents: [{kind: Config, config: {cluster: {inlineManifests: [{name: s, contents: '{apiVersion: v1, kind: Secret, metadata: {name: s}, stringData: {a: hunter2}}'}]}}}]}", want: "spec.documents[0].config.cluster.inlineManifests[0].contents: Invalid value: has a manifest of kind Secret with data"},
		"file outside /var":                             {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a, documents: [{kind: Config, config: {machine: {files: [{content: x, path: /opt/x, permissions: 420, op: create}]}}}]}", want: "spec.documents[0].config.machine.files[0].path"},
		"flag that Talos sets":                          {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a, documents: [{kind: KubeletConfig, kubeletConfig: {extraArgs: {kubeconfig: [/x]}}}]}", want: "spec.documents[0].kubeletConfig.extraArgs.kubeconfig: Invalid value: is managed by Talos"},
		"invalid hostname":                              {kind: "TalosConfigPatch", spec: "{layer: Machine, clusterName: a, documents: [{kind: HostnameConfig, hostnameConfig: {hostname: worker..1}}]}", want: "spec.documents[0].hostnameConfig.hostname"},
		"control plane's document for workers":          {kind: "TalosConfigPatch", spec: "{layer: Role, role: Worker, clusterName: a, documents: [{kind: KubeAPIServerConfig, kubeAPIServerConfig: {certExtraSANs: [a.example.com]}}]}", want: "spec.documents[0]: Invalid value: allowed on control-plane machines only"},
		"deletion of an unknown field":                  {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a, deletions: [{kind: Config, path: /machine/tokn}]}", want: `spec.deletions[0]: Invalid value: /machine/tokn: unknown field; did you mean "token"?`},
		"deletion without a name":                       {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a, deletions: [{kind: UserVolumeConfig}]}", want: "spec.deletions[0]: Invalid value: name is missing: specify which UserVolumeConfig"},
		"deletion of an unknown kind":                   {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a, deletions: [{kind: SysctlsConfig}]}", want: "spec.deletions[0]: Invalid value: unknown kind"},
		"deletion":                                      {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a, deletions: [{kind: Config, path: /machine/sysctls}]}"},
		"machine selector without values":               {kind: "TalosConfigPatch", spec: "{layer: Pool, clusterName: a, machineSelector: {matchExpressions: [{key: a, operator: In}]}, deletions: [{kind: Config, path: /machine/sysctls}]}", want: "spec.machineSelector.matchExpressions[0].values"},
		"two errors at once, the first":                 {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: A, deletions: [{kind: SysctlsConfig}]}", want: "spec.clusterName: Invalid value: not a valid Cluster name"},
		"two errors at once, the second":                {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: A, deletions: [{kind: SysctlsConfig}]}", want: "spec.deletions[0]: Invalid value: unknown kind"},
		"storage with an invalid disk selector":         {kind: "TalosStorage", spec: "{clusterName: a, preset: longhorn-v1, volume: {type: Disk, diskSelector: 'disk.sise > 1u'}}", want: "spec.volume.diskSelector"},
		"storage smaller than its minimum":              {kind: "TalosStorage", spec: "{clusterName: a, preset: longhorn-v1, volume: {type: Partition, diskSelector: system_disk, minSize: 20GiB, maxSize: 10GiB}}", want: "spec.volume.minSize: Invalid value: 20GiB is more than maxSize 10GiB"},
		"tag that Longhorn ignores":                     {kind: "TalosStorage", spec: "{clusterName: a, preset: longhorn-v1, diskTags: ['nvme fast']}", want: "spec.diskTags[0]"},
		"raw device on a directory":                     {kind: "TalosStorage", spec: "{clusterName: a, preset: longhorn-v2}", want: "spec.volume.type: Invalid value: must be Partition with preset longhorn-v2"},
		"key service with a password":                   {kind: "TalosStorage", spec: "{clusterName: a, preset: longhorn-v1, volume: {type: Disk, diskSelector: '!system_disk', encryption: {keys: [{slot: 0, source: KMS, kmsEndpoint: 'https:///x'}]}}}", want: "spec.volume.encryption.keys[0].kmsEndpoint"},
		"storage":                                       {kind: "TalosStorage", spec: "{clusterName: a, preset: longhorn-v1}"},
		"cluster settings":                              {kind: "TalosClusterConfig", spec: "{clusterSelector: {}}"},
		"empty TalosConfig":                             {kind: "TalosConfig", spec: "{}"},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			err := admin.Create(t.Context(), object(test.kind, "rule", test.spec), client.DryRunAll, client.FieldValidation("Strict"))
			expectVerdict(g, err, test.want)

			if err != nil {
				g.Expect(err.Error()).NotTo(ContainSubstring("hunter2"))
				g.Expect(err.Error()).To(HavePrefix("admission webhook \"validation." + strings.ToLower(test.kind) + ".bootstrap.ichor.maesh.dev\" denied the request: " + test.kind))
			}
		})
	}

	NewWithT(t).Expect(string(logs.Contents())).NotTo(ContainSubstring("hunter2"))
}

// A name is reserved if the TalosConfig's data Secret would collide with one of the Secrets that the whole cluster shares.
func TestTalosConfigWithAReservedNameIsRejected(t *testing.T) {
	g := NewWithT(t)

	err := admin.Create(t.Context(), object("TalosConfig", "b-talos", "{}"), client.DryRunAll)
	g.Expect(err).To(MatchError(ContainSubstring("metadata.name: Invalid value: the bootstrap data Secret is named after the TalosConfig, and a Cluster b reserves the Secret name b-talos")))
	g.Expect(apierrors.IsInvalid(err)).To(BeTrue())

	generated := object("TalosConfig", "", "{}")
	generated.SetGenerateName("b-")
	g.Expect(admin.Create(t.Context(), generated, client.DryRunAll)).To(Succeed())
}

func TestValidButLikelyMistakenSettingsCauseWarnings(t *testing.T) {
	tests := map[string]struct{ kind, spec, want string }{
		"label for all machines": {"TalosConfigPatch", "{layer: Cluster, clusterName: warned, documents: [{kind: KubeNodeConfig, kubeNodeConfig: {labels: {node-role.kubernetes.io/x: ''}}}]}", "the patch selects workers too, which then get no config"},
		"name of a secret":       {"TalosConfigPatch", "{layer: Cluster, clusterName: a, documents: [{kind: Config, config: {machine: {env: {API_TOKEN: hunter2}}}}]}", "the variable API_TOKEN appears to hold a secret"},
		"unverified registry":    {"TalosClusterConfig", "{clusterName: a, registries: [{host: lonely.example.com, tls: {insecureSkipVerify: true}}]}", "[lonely.example.com].tls.insecureSkipVerify: an attacker"},
		"older pool":             {"TalosClusterConfig", "{clusterName: a, talos: {version: v1.14.1, pools: [{name: old, version: v1.13.4, machineSelector: {}}]}}", "spec.talos.pools[old].version: Talos v1.13.4 cannot read config contract v1.14"},
		"install in a cloud":     {"TalosConfigTemplate", "{template: {spec: {platform: Cloud, install: {disk: /dev/sda}}}}", "spec.template.spec.platform: is Cloud"},
		"storage":                {"TalosStorage", "{clusterName: a, preset: longhorn-v1, storageReserved: 20Gi, volume: {type: Partition, diskSelector: system_disk, minSize: 10GiB}}", "spec.storageReserved 20Gi is not less than spec.volume.minSize"},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			g.Expect(warnings()).NotTo(ContainSubstring(test.want))
			g.Expect(admin.Create(t.Context(), object(test.kind, "warned", test.spec), client.DryRunAll)).To(Succeed())
			g.Expect(warnings()).To(ContainSubstring(test.want))
			g.Expect(warnings()).NotTo(ContainSubstring("hunter2"))
		})
	}
}
