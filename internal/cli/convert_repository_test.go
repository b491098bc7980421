// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

const sideroCluster = "testdata/sidero/cluster.yaml"

var sideroVariables = []string{
	"${NAME}", "lab", "${PODS}", "10.50.0.0/16", "${REPLICAS:=3}", "3", "${SCHEDULE}", "false", "${MTU}", "1400", "${VIP}", "192.0.2.10",
	"${DNS}", "[192.0.2.53, 192.0.2.54]", "${MAX_PODS}", "200",
}

// flat makes YAML independent of its indentation.
func flat(text string) string { return strings.Join(strings.Fields(text), " ") }

// sideroCluster is a clusterctl template for Sidero's providers, with variables, comments and many Talos patches.
// convert must rewrite it in place, keep its variables and comments, and move its password (planted) to the secrets
// file.
func TestAConvertedTemplateRendersTheOldConfigs(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	file := edited(t, sideroCluster)
	credentials := filepath.Join(t.TempDir(), "credentials.yaml")

	_, messages := exits(g, 0, "convert", "-f", file, "--write", "--secrets-file", credentials)
	g.Expect(messages).To(ContainSubstring("hand a running cluster over"))
	g.Expect(messages + textOf(t, file)).NotTo(MatchRegexp(planted + "|rejects|ichorvar|cluster-network|invalid"))

	cluster, _, _ := strings.Cut(textOf(t, sideroCluster), "apiVersion: controlplane")
	g.Expect(textOf(t, file)).To(HavePrefix(strings.Replace(cluster, "controlplane.cluster.x-k8s.io", "controlplane.ichor.maesh.dev", 1)))
	g.Expect(flat(textOf(t, file))).To(MatchRegexp(`\$\{REPLICAS:=3\} # an odd number.*rollout: strategy: .*maxSurge: 0`))

	// With the variables filled in, the control plane (lab) and the workers must render the settings of the original
	// patches.
	files := []string{"-f", edited(t, file, sideroVariables...), "-f", edited(t, credentials, sideroVariables...)}
	exits(g, 0, append([]string{"validate"}, files...)...)

	for machine, settings := range map[string][]string{
		"lab": {
			"disk: /dev/vda image: factory.talos.dev/metal-installer/" + machineconfig.VanillaSchematic + ":v1.12.6 wipe: false",
			"name: none", "podSubnets: - 10.50.0.0/16 serviceSubnets",
			"proxy: disabled: true", "certSANs: - api.example.com", "allowSchedulingOnControlPlanes: false", "mtu: 1400", "ip: 192.0.2.10",
			"nameservers: - 192.0.2.53 - 192.0.2.54", "hostname: lab",
		},
		"workers": {`example.com/mtu: "1400"`, "maxPods: 200", "Welcome to lab", "0o644", "password: " + planted, "address: 192.0.2.10", "hostname: workers"},
	} {
		t.Run(machine, func(t *testing.T) {
			g := NewWithT(t)

			config, _ := exits(g, 0, append([]string{"render", "--show-secrets", "--machine", machine}, files...)...)
			g.Expect(config).NotTo(MatchRegexp("admissionControl|exclude-from-external"))

			for _, setting := range settings {
				g.Expect(flat(config)).To(ContainSubstring(setting))
			}
		})
	}
}

// The first YAML block of the manual's page is the input, and the second is the exact output. convert must keep the
// input's line endings.
func TestConvertPrintsTheExampleOfTheManual(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	blocks := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(textOf(t, "../../docs/how-to/convert-repository.md"), -1)

	for _, lineEnd := range []string{"\n", "\r\n"} {
		out, _ := exits(g, 0, "convert", "-f", tempFile(t, strings.ReplaceAll(blocks[0][1], "\n", lineEnd)))
		g.Expect(out).To(Equal(strings.ReplaceAll(blocks[1][1], "\n", lineEnd)))
	}
}

// Each case replaces a string in a cluster template for Sidero's providers, and gives the exit code and a pattern for
// convert's message. With 0 it converts the template and notes the difference. With 1 it rejects it and writes nothing.
// The template's password (planted) is never printed.
func TestConvertReportsWhatItCannotKeep(t *testing.T) {
	t.Parallel()

	const operation = "{op: remove, path: /cluster/apiServer/admissionControl}"

	for name, tc := range map[string]struct {
		from, to string
		code     int
		want     string
	}{
		"a dropped image":    {operation, "{op: add, path: /machine/kubelet, value: {}}", 0, `kubelet/image now follows the Kubernetes version`},
		"a dropped hostname": {operation, "{op: add, path: /machine/network, value: {}}", 0, `hostname.source is left out`},
		"other subnets":      {`podSubnets: ["${PODS}"]`, "podSubnets: [10.9.0.0/16]", 0, `overrides spec.clusterNetwork.pods.cidrBlocks .* 10.9.0.0/16`},
		"an old Kubernetes":  {"v1.34.1", "v1.27.1", 0, `Ichor rejects it.*1\.27`},
		"even replicas":      {"${REPLICAS:=3}", "2", 0, `Ichor rejects it.*must be odd`},
		"a default version":  {"${TALOS_VERSION}", "${TALOS_VERSION:=v1.13.2}", 0, `configContract is v1.13`},
		"Sidero Metal":       {"ProxmoxCluster", "MetalCluster", 0, `SideroLink.*ServerClasses are not converted`},
		"an init config":     {"    controlplane:", "    init: {configPatches: [" + operation + "]}\n    controlplane:", 0, `init is left out`},
		"a misplaced field":  {"    controlplane:", "    talosVersion: v1.9\n    controlplane:", 1, `move the others below controlplane`},
		"another endpoint":   {"https://192.0.2.10", "https://192.0.2.11", 1, `set spec.controlPlaneEndpoint`},
		"a cluster secret":   {operation, "{op: add, path: /machine/token, value: hunter2}", 1, `/machine/token would be modified`},
		"a missing path":     {operation, "{op: remove, path: /machine/absent}", 1, `configPatches \(line 31\): operation 3`},
		"an unknown setting": {"username: puller", "usrname: hunter2", 1, `strategicPatches\[0\].*usrname`},
		"an unknown field":   {"hostname: {source: MachineName}", "restrictJoin: true", 1, `restrictJoin \(line 29\)`},
		"a complete config":  {"generateType: join", "generateType: none", 1, `convert its data`},
		"a Helm template":    {"${REPLICAS:=3}", "{{ .Values.replicas }}", 1, `render the template first`},
		"SOPS":               {"kind: MachineDeployment", "kind: MachineDeployment\nsops: {}", 1, `decrypt it first`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			g := NewWithT(t)
			file := edited(t, sideroCluster, tc.from, tc.to)
			credentials := filepath.Join(t.TempDir(), "credentials.yaml")
			before := textOf(t, file)

			_, messages := exits(g, tc.code, "convert", "-f", file, "--write", "--secrets-file", credentials)
			g.Expect(messages).To(And(MatchRegexp(tc.want), Not(ContainSubstring(planted))))

			if tc.code != 0 {
				g.Expect(textOf(t, file)).To(Equal(before))
				g.Expect(credentials).NotTo(BeAnExistingFile())
			}
		})
	}
}

// In a repository for Sidero's providers, convert changes the API group in a kustomization's patch target, and warns
// about the JSON patch that it cannot convert. A Helm template and a kubeadm reference stay unchanged. The first run
// fails because the cluster has a credential, which needs --secrets-file.
func TestConvertSwitchesKustomizationsAndLeavesOtherFilesAlone(t *testing.T) {
	t.Parallel()

	const (
		chart   = "kind: {{ .Kind }\n"
		kubeadm = "configRef: {apiVersion: bootstrap.cluster.x-k8s.io/v1beta1, kind: KubeadmConfigTemplate}\n"
		overlay = "patches:\n- target: {group: controlplane.cluster.x-k8s.io, version: v1alpha3, kind: TalosControlPlane}\n" +
			"  patch: '- {op: replace, path: /spec/infrastructureTemplate/name, value: large}'\n"
	)

	g := NewWithT(t)
	root := filepath.Dir(edited(t, sideroCluster))
	g.Expect(os.Mkdir(root+"/prod", 0o700)).To(Succeed())

	for name, content := range map[string]string{"chart": chart, "kubeadm": kubeadm, "kustomization": overlay} {
		g.Expect(os.WriteFile(root+"/prod/"+name+".yaml", []byte(content), 0o600)).To(Succeed())
	}

	_, messages := exits(g, 1, "convert", "-R", "-f", root, "--write")
	g.Expect(messages).To(ContainSubstring("--secrets-file"))

	_, messages = exits(g, 0, "convert", "-R", "-f", root, "--write", "--secrets-file", filepath.Join(t.TempDir(), "credentials.yaml"))
	g.Expect(messages).To(MatchRegexp(`kustomization.yaml:3.*is not converted.*infrastructureTemplate`))
	g.Expect(textOf(t, root+"/prod/kustomization.yaml")).To(ContainSubstring("{group: controlplane.ichor.maesh.dev, version: v1alpha1, kind"))
	g.Expect(textOf(t, root+"/prod/chart.yaml") + textOf(t, root+"/prod/kubeadm.yaml")).To(Equal(chart + kubeadm))
}

// Ichor has no JSON patches, so convert applies each input (the key) to a default config and writes the documents and
// deletions that have the same effect. A placeholder is kept, and turns substitution on. The patterns match the output
// with its white space collapsed.
func TestConvertTranslatesPatchesByTheirEffect(t *testing.T) {
	t.Parallel()

	for patch, want := range map[string]string{
		"[{op: replace, path: /machine/features/hostDNS, value: {enabled: false}}]":                            `path: /machine/features/hostDNS/forwardKubeDNSToHost .*enabled: false`,
		"[{op: add, path: /cluster/network, value: {cni: {name: none}}}]":                                      `spec: documents: .*network: cni: name: none kind`,
		"machine: {certSANs: [a, b]}\n---\n[{op: remove, path: /machine/certSANs/0}]":                          `certSANs: - b kind`,
		"machine: {install: {extraKernelArgs: [console=ttyS0]}}":                                               `ttyS0`,
		"{apiVersion: v1alpha1, kind: LinkConfig, name: eth0, addresses: [{address: $(ipam.lan.address)/24}]}": `\$\(ipam.lan.address\)/24 .*values: Enabled`,
	} {
		t.Run(patch, func(t *testing.T) {
			g := NewWithT(t)
			out, _ := exits(g, 0, "convert", "--contract", "v1.11", "-f", tempFile(t, patch))
			g.Expect(flat(out)).To(MatchRegexp(want))
		})
	}
}
