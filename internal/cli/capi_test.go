// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
)

// capiCase runs a command on edited manifests. An edit is a pair of old and new strings. diff gets before on both sides.
type capiCase struct {
	command       string
	before, after []string

	// extra is another manifest on both sides.
	extra string

	exit      int
	want, not string
}

func runCAPICases(t *testing.T, base string, cases map[string]capiCase) {
	t.Helper()
	t.Parallel()

	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := NewWithT(t)

			edit := func(text string, pairs []string) string {
				for i := 0; i < len(pairs); i += 2 {
					g.Expect(text).To(ContainSubstring(pairs[i]))
				}

				return strings.NewReplacer(pairs...).Replace(text)
			}

			before := edit(base+"---\n"+test.extra, test.before)
			args := strings.Fields(test.command)
			if len(args) == 0 || args[0] == "-o" {
				args = append([]string{"diff", "--fail-on-impossible", "--from", tempFile(t, before)}, args...)
			}

			out, errOut := exits(g, test.exit, append(args, "-f", tempFile(t, edit(before, test.after)))...)
			g.Expect(errOut + out).To(MatchRegexp("(?s)" + test.want))

			if test.not != "" {
				g.Expect(errOut + out).NotTo(MatchRegexp(test.not))
			}
		})
	}
}

func pairs(each ...string) []string { return each }

func workerPatch(document string) string {
	return "{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfigPatch, metadata: {name: more}, " +
		"spec: {clusterName: lab, layer: Role, role: Worker, values: Enabled, documents: [" + document + "]}}"
}

func addressPatch(link, address string) string {
	return workerPatch("{kind: LinkConfig, linkConfig: {name: " + link + ", addresses: [{address: '" + address + "'}]}}")
}

// The CLI must handle manifests as they are in Git: with v1beta1 kinds, SOPS encryption, or an endpoint or IPAM address
// that is assigned later, for which it uses a sample. Each case runs its command, by default diff, on a cluster with
// four workers. before edits the original manifests and after the changed ones, both with old and new strings; extra
// adds documents. The output must match want, and must not match not.
func TestFilesAreCompletedAsClusterAPIWould(t *testing.T) {
	const (
		ciphertext = `"ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]"`
		sops       = "sops: {version: 3.10.2, mac: " + ciphertext + "}\n"
		secret     = "apiVersion: v1\nkind: Secret\nmetadata: {name: login}\nstringData: {password: " + ciphertext + "}\n" + sops
	)

	noEndpoint := pairs("host: 192.0.2.10", `host: ""`)
	encrypt := pairs("---\n", sops+"---\n")
	claim := pairs("spec: {}", "spec: {addressClaims: [{name: lan, poolRef: {apiGroup: ipam.cluster.x-k8s.io, kind: InClusterIPPool, name: lan}}]}")
	v1beta1 := pairs("v1beta2", "v1beta1", "apiGroup: controlplane.ichor.maesh.dev", "apiVersion: controlplane.ichor.maesh.dev/v1alpha1",
		"apiGroup: bootstrap.ichor.maesh.dev", "apiVersion: bootstrap.ichor.maesh.dev/v1alpha1",
		"apiGroup: infrastructure.cluster.x-k8s.io, kind: ProxmoxCluster", "apiVersion: infrastructure.cluster.x-k8s.io/v1alpha2, kind: ProxmoxCluster",
		"apiGroup: infrastructure.cluster.x-k8s.io, kind: ProxmoxMachineTemplate, name: w", "apiVersion: infrastructure.cluster.x-k8s.io/v1alpha2, kind: ProxmoxMachineTemplate, name: w")

	runCAPICases(t, textOf(t, "testdata/capi/plain.yaml"), map[string]capiCase{
		"v1beta1":                {command: "validate --strict", before: v1beta1, want: "2 machine configs valid"},
		"v1beta1 means the same": {after: v1beta1, want: "0 of 2 change"},
		"inherited endpoint":     {command: "explain --machine cp KubeClusterConfig", want: `https://192.0.2.10:6443\s+set by[^\n]*ProxmoxCluster`},
		"moved virtual IP":       {after: pairs("name: 192.0.2.10", "name: 192.0.2.19"), exit: 1, want: "endpoint-vip"},
		"moved endpoint":         {after: pairs("192.0.2.10", "192.0.2.19"), exit: 1, want: "keeps 192.0.2.10:6443.*endpoint-vip"},
		"sample endpoint":        {command: "render", before: noEndpoint, want: `not assigned yet.*# cp-template[^\n]*sample endpoint.invalid:6443`},
		"sample in JSON":         {command: "explain --machine cp -o json", before: noEndpoint, want: `"samples".*"spec.controlPlaneEndpoint"`},
		"sample IPv6 address":    {command: "render", before: claim, extra: addressPatch("eth0", "$(ipam.lan.address)/64"), want: "address: 2001:2::2/64"},
		"change with a sample": {
			before: claim, extra: addressPatch("eth0", "$(ipam.lan.address)/24"), after: pairs("/24", "/16"), want: "workers: Try.*198.18.0.2 is a sample",
		},
		"shared address":    {command: "validate", extra: addressPatch("eth0", "192.0.2.21/24"), want: "all 4 replicas get the static address 192.0.2.21"},
		"anycast address":   {command: "validate", extra: addressPatch("lo", "192.0.2.21/32"), want: "0 errors", not: "replicas get"},
		"allocated address": {command: "validate", before: claim, extra: addressPatch("eth0", "$(ipam.lan.address)/24"), want: "0 errors", not: "replicas get"},
		"scaled with an address": {
			before: pairs("replicas: 4", "replicas: 1"), after: pairs("replicas: 1", "replicas: 2"), extra: addressPatch("eth0", "192.0.2.21/24"), want: "all 2 replicas",
		},
		"SOPS":            {command: "validate", before: encrypt, extra: secret, want: "login: is encrypted.*1 warning; 2 machine configs valid"},
		"SOPS in a patch": {command: "validate", before: encrypt, after: pairs("eth0", ciphertext), exit: 1, want: "extra: has values that are encrypted"},
	})
}

// diff must predict whether Cluster API replaces Machines, updates them in place, or rejects an edit. The cluster has
// three control-plane Machines and four workers, with the infrastructure templates cp-a and workers-a and the bootstrap
// template boot-a. before edits both sides of the diff and after only the new one, with old and new strings; [2:] omits
// the renaming of the template. The output must match want, and must not match not.
func TestDiffPredictsRollouts(t *testing.T) {
	const extension = "{apiVersion: v1, kind: Namespace, metadata: {name: default, labels: {controlplane.ichor.maesh.dev/in-place-updates: Enabled}}}"

	workers := func(rollout string) []string { return pairs("replicas: 4", "replicas: 4\n  rollout: "+rollout) }
	controlPlane := func(strategy string) []string {
		return pairs("replicas: 3", "replicas: 3\n  rollout: {strategy: "+strategy+"}")
	}
	upgrade := pairs("v1.35.3", "v1.35.4")
	otherVMs := pairs("workers-a", "workers-b", "numCores: 2", "numCores: 4")
	hostname := pairs("boot-a", "boot-b", "spec: {}", "spec: {hostname: {source: MachineName}}")
	noSurge := workers("{strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}}")

	const machine = `{apiVersion: cluster.x-k8s.io/v1beta2, kind: Machine, metadata: {name: m},
  spec: {clusterName: lab, bootstrap: {configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfig, name: m}}}}
---
{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfig, metadata: {name: m}, spec: {configContract: v1.13}}`

	runCAPICases(t, textOf(t, "testdata/capi/plain.yaml"), map[string]capiCase{
		"new VM template":    {command: "-o markdown", after: otherVMs, want: `1 of 2 change, 0 with a reboot; 4 Machines replaced.*local disks is lost`, not: "in-place"},
		"edited VM template": {after: otherVMs[2:], want: "workers: NewMachinesOnly.*give the template a new name"},
		"new hostname":       {after: hostname, want: "workers: Replaced", not: "Impossible"},
		"new contract":       {after: pairs("boot-a", "boot-b", "spec: {}", "spec: {configContract: v1.13}"), want: "workers: Replaced.*KubeletConfig"},
		"edited template":    {after: hostname[2:], exit: 1, want: "workers: Impossible.*boot-a is rejected: spec: templates are immutable"},
		"edited TalosConfig": {extra: machine, after: pairs("v1.13", "v1.14"), exit: 1, want: "m: Impossible.*pinned to v1.13"},
		"renamed infrastructure cluster": {
			after: pairs("ProxmoxCluster, name: lab", "ProxmoxCluster, name: b", "ProxmoxCluster\nmetadata: {name: lab", "ProxmoxCluster\nmetadata: {name: b"),
			want:  "cp: Unknown.*ProxmoxCluster lab is removed or renamed", not: "Unchanged",
		},
		"another provider before": {
			before: pairs("controlplane.ichor.maesh.dev", "controlplane.cluster.x-k8s.io"),
			after:  pairs("controlplane.cluster.x-k8s.io", "controlplane.ichor.maesh.dev"), want: "cp: Unknown.*deletes the control plane",
		},
		"edited unused template": {
			extra: "{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfigTemplate, metadata: {name: spare}, spec: {template: {spec: {platform: Cloud}}}}",
			after: pairs("platform: Cloud", "configContract: v1.14"), exit: 1, want: "spare: Impossible",
		},
		"upgrade":            {after: upgrade, want: "add Namespace default.*7 Machines replaced"},
		"upgrade in place":   {before: noSurge, extra: extension, after: upgrade, want: "workers: Restart.*3 Machines replaced"},
		"upgrade with surge": {extra: extension, after: upgrade, want: "replaces 1 Machine because maxUnavailable is 0"},
		"upgrade under PlanOnly": {
			before: append(pairs("replicas: 3", "replicas: 3\n  nodeOperations: {mode: PlanOnly}"), noSurge...), extra: extension, after: upgrade, want: "workers: Restart",
		},
		"declined update":     {before: noSurge, extra: extension, after: otherVMs, want: "4 Machines replaced"},
		"forced":              {after: workers("{after: '2026-01-01T00:00:00Z'}"), want: "rollout.after.*4 Machines replaced"},
		"on delete":           {before: workers("{strategy: {type: OnDelete}}"), after: hostname, want: "workers: NewMachinesOnly"},
		"no replicas":         {before: pairs("replicas: 4", "replicas: 0"), after: otherVMs, want: "workers: NewMachinesOnly"},
		"autoscaled":          {before: pairs("replicas: 4", ""), after: otherVMs, want: "replaces all Machines"},
		"scaled down":         {after: pairs("replicas: 4", "replicas: 1"), want: "workers: Deleted.*3 Machines deleted"},
		"renamed":             {after: pairs("{name: workers}", "{name: others}"), want: "4 Machines deleted"},
		"stuck control plane": {before: controlPlane("{type: InPlace}"), after: pairs("cp-a", "cp-b"), exit: 1, want: "cp: Impossible.*fallback"},
		"equal control-plane template": {
			extra: "{apiVersion: infrastructure.cluster.x-k8s.io/v1alpha2, kind: ProxmoxMachineTemplate, metadata: {name: cp-a}, spec: {template: {spec: {numCores: 2}}}}",
			after: pairs("cp-a", "cp-b"), want: "0 of 2 change",
		},
		"fallback": {before: controlPlane("{type: InPlace, inPlace: {fallback: Replace}}"), after: pairs("cp-a", "cp-b"), want: "3 Machines replaced"},
		"on delete with a patch": {
			before: workers("{strategy: {type: OnDelete}}"), extra: workerPatch("{kind: SysctlConfig, sysctlConfig: {params: {vm.swappiness: '7'}}}"),
			after: append(pairs("'7'", "'8'"), hostname...), want: `workers: Immediate.*HostnameConfig[^\n]*NewMachinesOnly`,
		},
	})
}

// For a Kubernetes upgrade, diff predicts an in-place update of the workers only if the input has a Namespace whose
// label enables the runtime extension. Otherwise it predicts a replacement, which resets their hosts. The output must
// match want and must not match not.
func TestDiffKeepsWorkerHostsOnlyIfItKnowsOfTheExtension(t *testing.T) {
	const (
		extension = "{apiVersion: v1, kind: Namespace, metadata: {name: default, labels: {controlplane.ichor.maesh.dev/in-place-updates: Enabled}}}"
		hosts     = `
---
{apiVersion: infrastructure.ichor.maesh.dev/v1alpha1, kind: TalosHost, metadata: {name: a, labels: {cluster: fir}}, spec: {address: 192.0.2.21}}
---
{apiVersion: infrastructure.ichor.maesh.dev/v1alpha1, kind: TalosHost, metadata: {name: b, labels: {cluster: fir}}, spec: {address: 192.0.2.22}}`
		replaceA = "{name: a, machineSelector: {matchLabels: {infrastructure.ichor.maesh.dev/host: a}}, strategy: Replace}"
	)

	upgrade := pairs("v1.35.4", "v1.36.1")
	settings := func(fields string) []string {
		return pairs("  talosConfigSpec:", "  nodeOperations: {"+fields+"}\n  talosConfigSpec:")
	}

	runCAPICases(t, textOf(t, "testdata/capi/hosts.yaml"), map[string]capiCase{
		"without hosts":      {after: upgrade, want: "fir-workers: Replaced.*add Namespace default", not: "workers: Restart"},
		"with hosts":         {extra: hosts, after: upgrade, want: "default/a.*: Reset.*add Namespace default"},
		"with the extension": {extra: extension + hosts, after: upgrade, want: "default/a.*: Restart", not: "Reset"},
		"workers without a version": {
			before: pairs("      version: v1.35.4\n", ""), extra: hosts, after: upgrade, want: "default/a.*: Restart", not: "Reset",
		},
		"the version is removed": {extra: hosts, after: pairs("      version: v1.35.4\n", ""), want: "default/a.*: Reset.*add Namespace default"},
		"one host to replace": {
			before: settings("pools: [" + replaceA + "]"), extra: extension + hosts, after: upgrade, want: "default/b[^\n]*: Reset",
		},
		"the other is only reported": {
			before: settings("configChanges: Report, pools: [" + replaceA + "]"), extra: extension + hosts, after: upgrade, want: "default/b", not: "Reset",
		},
	})
}

// The CLI must expand a Cluster with a ClusterClass as the topology controller would, including variables, patches and
// upgrade rules. The Cluster has seven Machines from two templates. Each case runs its command, by default diff. before
// edits the original manifests and after the changed ones, both with old and new strings; want is a pattern for the
// output.
func TestClusterClassIsResolved(t *testing.T) {
	const variable = "{name: talosVersion, value: v1.14.0}"

	external := pairs("  patches:\n", "  patches:\n  - {name: more, external: {generatePatchesExtension: a, discoverVariablesExtension: b}}\n", variable, "{name: zone, value: east}")
	skip := pairs("version: v1.34.3", "version: v1.36.1")
	noClass := pairs("{name: ichor}", "{name: other}")

	runCAPICases(t, textOf(t, "../../templates/sim/clusterclass-ichor.yaml")+"---\n"+textOf(t, "testdata/capi/topology.yaml"), map[string]capiCase{
		"valid":      {command: "validate", want: "1 warning; 2 machine configs valid"},
		"unchanged":  {before: pairs("{{ .talosVersion }}", "{{ .builtin | toJson | nospace | replace \"\\\"\" \"\" }}"), want: "0 of 2 change"},
		"long names": {before: pairs("name: workers,", "name: "+strings.Repeat("w", 60)+","), want: "0 of 2 change"},
		"firewall": {
			command: "validate", extra: workerPatch("{kind: NetworkDefaultActionConfig, networkDefaultActionConfig: {ingress: block}}"), exit: 1, want: "rule: firewall",
		},
		"default of a variable": {
			command: "explain --machine lab-workers", before: pairs("description: Format of", "default: v1.13\n        description: Format of"), want: "config contract v1.13",
		},
		"machine pool":      {command: "render", before: pairs("machineDeployment", "machinePool", "source: MachineName", "source: Automatic"), want: "MachinePool default/lab-workers-xxxxx"},
		"invalid variable":  {command: "validate", before: pairs("value: v1.14.0", "value: latest"), exit: 1, want: `spec.topology.variables\[talosVersion\]`},
		"unknown workers":   {command: "validate", before: pairs("{class: worker", "{class: gpu"), exit: 1, want: "gpu"},
		"missing class":     {command: "validate", before: noClass, exit: 1, want: "ClusterClass default/other is not in the input"},
		"nothing to render": {command: "render", before: noClass, exit: 2, want: "ClusterClass default/other is not in the input"},
		"foreign patch fails": {
			command: "validate", before: pairs("spec/image", "spec/no/image"), want: "other providers' templates are not checked.*2 machine configs valid",
		},
		"own patch fails": {
			command: "validate", before: pairs("hostname/source", "no/source", variable, "{name: hostnameSource, value: Automatic}"), exit: 1, want: `patch "hostnameSource"`,
		},
		"external patch":    {before: external, after: pairs("value: east", "value: west"), want: "calls a runtime extension.*lab-xxxxx: Unknown"},
		"new image":         {after: pairs("value: v1.14.0", "value: v1.14.1"), want: "7 Machines replaced"},
		"renamed templates": {after: pairs("ichor-worker", "other-worker"), want: "0 of 2 change"},
		"edited template":   {after: pairs("          source: MachineName", "          source: Automatic"), exit: 1, want: "TalosControlPlaneTemplate default/ichor is rejected"},
		"patch downgrade":   {after: pairs("v1.34.3", "v1.34.2"), exit: 1, want: "cannot be decreased"},
		"skipped minor":     {after: skip, exit: 1, want: "lists kubernetesVersions"},
		"chained upgrade":   {before: pairs("  patches:\n", "  kubernetesVersions: [v1.34.3, v1.35.2, v1.36.1]\n  patches:\n"), after: skip, want: "7 Machines replaced"},
	})
}

// A file named *.YAML in a folder is skipped, so validate must point that out. If it is also named explicitly, it is
// read, as the warning about its address shows, and the note is omitted.
func TestFileWithAnUppercaseExtensionIsReported(t *testing.T) {
	g := NewWithT(t)
	folder := filepath.Dir(edited(t, "testdata/capi/plain.yaml"))
	patch := filepath.Join(folder, "patch.YAML")
	g.Expect(os.WriteFile(patch, []byte(addressPatch("eth0", "192.0.2.21/24")), 0o600)).To(Succeed())

	g.Expect(outputOf("validate", "-f", folder)).To(ContainSubstring("patch.YAML: the file is not read"))
	g.Expect(outputOf("validate", "-f", folder, "-f", patch)).To(And(ContainSubstring("192.0.2.21"), Not(ContainSubstring("is not read"))))
}
