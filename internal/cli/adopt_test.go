// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/talosctl"
)

// adoption holds the input folder of machine configs and the output paths of the adopt command.
type adoption struct {
	*WithT
	*talosctl.Cluster

	configs, folder, secrets string
}

func newAdoption(t *testing.T, minor int) *adoption {
	t.Helper()

	g := NewWithT(t)
	root := t.TempDir()

	cluster, err := talosctl.New("lab", "https://198.18.0.250:6443", minor)
	g.Expect(err).NotTo(HaveOccurred())

	cluster.Disk = "/dev/sda"
	cluster.Installer = fmt.Sprintf("ghcr.io/siderolabs/installer:v1.%d.1", max(minor, 12))

	return &adoption{g, cluster, t.TempDir(), filepath.Join(root, "lab"), filepath.Join(root, "secrets.yaml")}
}

func (a *adoption) add(name string, patches ...string) {
	config, err := a.Config(strings.HasPrefix(name, "cp"), patches...)
	a.Expect(err).NotTo(HaveOccurred())
	a.Expect(os.WriteFile(filepath.Join(a.configs, name+".yaml"), config, 0o600)).To(Succeed())
}

func (a *adoption) addCustomized(controlPlanes, workers int) {
	for i := range controlPlanes + workers {
		name := fmt.Sprint("cp", i+1)
		if i >= controlPlanes {
			name = fmt.Sprint("worker", i+1-controlPlanes)
		}

		a.add(name, a.Customized(name, i, i < controlPlanes)...)
	}
}

func (a *adoption) adopt(flags ...string) (int, string) {
	code, out, errOut := runCLI(append([]string{"adopt", "--name", "lab", "--output-dir", a.folder, "--secrets-file", a.secrets, "-f", a.configs}, flags...)...)

	return code, out + errOut
}

// succeeds runs the adopt command, and checks that its output is valid with and without the secrets.
func (a *adoption) succeeds(flags ...string) string {
	code, output := a.adopt(flags...)
	a.Expect(code).To(BeZero(), output)

	exits(a, ExitFine, "validate", "-f", a.folder)
	exits(a, ExitFine, "validate", "--strict", "-f", a.folder, "-f", a.secrets)

	return output
}

// edit replaces a part of a config that add has written.
func (a *adoption) edit(name, pattern, replacement string) {
	file := filepath.Join(a.configs, name+".yaml")

	config, err := os.ReadFile(file)
	a.Expect(err).NotTo(HaveOccurred())
	a.Expect(string(config)).To(MatchRegexp(pattern))
	a.Expect(os.WriteFile(file, regexp.MustCompile(pattern).ReplaceAll(config, []byte(replacement)), 0o600)).To(Succeed())
}

func (a *adoption) file(name string) string {
	content, err := os.ReadFile(filepath.Join(a.folder, name))
	a.Expect(err).NotTo(HaveOccurred())

	return string(content)
}

// inObject returns a pattern for one object of a file that has the parts in that order.
func inObject(kind, name string, parts ...string) string {
	const withinObject = `(?:.*\n )*.*`

	return "kind: " + kind + `\nmetadata:[{ \n]+name: ` + name + `\b` + withinObject + `\nspec:` + withinObject + strings.Join(parts, withinObject)
}

func inPatch(name string, parts ...string) string {
	return inObject("TalosConfigPatch", name, parts...)
}

// For configs from several talosctl versions, adopt puts shared settings into cluster.yaml, each node's own settings
// into its host file, and each secret exactly once into a private secrets file.
func TestAdoptFactorsSettingsIntoLayers(t *testing.T) {
	t.Parallel()

	for _, minor := range []int{2, 8, 12, 13, 14} {
		t.Run(fmt.Sprint("talosctl 1.", minor), func(t *testing.T) {
			t.Parallel()

			a := newAdoption(t, minor)
			// Three control-plane nodes and five workers share registry settings, and the workers share Longhorn's. Each has its
			// own hostname and address; worker2 has 198.18.0.5.
			a.addCustomized(3, 5)
			a.Expect(a.succeeds()).To(And(ContainSubstring("kubectl apply --server-side"), Not(ContainSubstring("INCOMPLETE"))))

			cluster, worker := a.file("cluster.yaml"), a.file("host-lab-worker2.yaml")

			a.Expect(cluster).To(MatchRegexp(inPatch("lab-cluster", "layer: Cluster", "registry.example.com")))
			a.Expect(cluster).To(MatchRegexp(inObject("TalosStorage", "lab-longhorn", "DoesNotExist", "type: Existing")))
			a.Expect(cluster).To(MatchRegexp(inPatch("lab-workers", "role: Worker", "longhorn")))
			a.Expect(cluster).NotTo(Or(ContainSubstring("198.18.0.5"), MatchRegexp(`hostname: [^$]`), ContainSubstring("deletions")))
			a.Expect(worker).To(And(ContainSubstring("address: 198.18.0.5\n"), ContainSubstring("hostname: worker2"), ContainSubstring("mode: Adopt")))
			a.Expect(worker).NotTo(Or(ContainSubstring("registry"), ContainSubstring("luks2"), ContainSubstring("longhorn")))

			secrets, err := os.ReadFile(a.secrets)
			a.Expect(err).NotTo(HaveOccurred())
			a.Expect(os.Stat(a.secrets)).To(HaveField("Mode()", os.FileMode(0o600)))

			for _, secret := range []string{talosctl.RegistryPassword, talosctl.WireGuardKey(4), a.Bundle.Secrets.BootstrapToken} {
				a.Expect(strings.Count(string(secrets), secret)).To(Equal(1))
				a.Expect(cluster + worker).NotTo(ContainSubstring(secret))
			}
		})
	}
}

// With one control-plane node and no workers, comparing nodes cannot show which settings are shared. Network links and
// the install disk must still go to the host's file, and registry settings to the cluster's.
func TestAdoptPutsNodeSpecificSettingsOfASingleNodeInItsHostFile(t *testing.T) {
	t.Parallel()

	a := newAdoption(t, 13)
	a.addCustomized(1, 0)
	a.succeeds()

	a.Expect(a.file("host-lab-cp1.yaml")).To(And(ContainSubstring("BondConfig"), ContainSubstring("WireguardConfig"), ContainSubstring("/dev/sda")))
	a.Expect(a.file("cluster.yaml")).To(MatchRegexp(inPatch("lab-cluster", "layer: Cluster", "RegistryAuthConfig")))
}

// "Home_Lab" is not a valid Kubernetes name, and the endpoint has no port. For old and new talosctl versions, the
// manifests must keep both verbatim for Talos, and give the Cluster the default port 443.
func TestAdoptPreservesTheClusterNameAndEndpoint(t *testing.T) {
	t.Parallel()

	for _, minor := range []int{5, 14} {
		a := newAdoption(t, minor)
		a.Name = "Home_Lab"
		a.Endpoint = "https://k8s.example.com"
		a.add("cp")
		a.succeeds()

		a.Expect(a.file("cluster.yaml")).To(And(ContainSubstring("name: Home_Lab\n    endpoint: https://k8s.example.com"), ContainSubstring("port: 443")))
	}
}

// The control-plane node's config is from talosctl 1.6, and the worker's from 1.14 with another installer image. The
// worker must get a Talos pool with its own version and schematic, and its own config contract.
func TestAdoptAcceptsNodesWithDifferentTalosVersionsAndContracts(t *testing.T) {
	t.Parallel()

	a := newAdoption(t, 6)
	a.add("cp")
	a.Contract.Minor = 14
	a.Installer = "factory.talos.dev/metal-installer/" + strings.Repeat("a", 64) + ":v1.14.1"
	a.add("worker")

	a.Expect(a.succeeds()).To(ContainSubstring("runs Talos v1.14.1"))
	a.Expect(a.file("cluster.yaml")).To(MatchRegexp(`(?s)pools:.*schematicID: a{64}\s+version: v1.14.1.*DoesNotExist`))
	a.Expect(a.file("host-lab-worker.yaml")).To(ContainSubstring("configContract: v1.14"))
}

// The control-plane node's config is from talosctl 1.6, and the workers' from 1.14. The template for future workers
// must use v1.14, so that the workers' patches also render for them and adopt need not warn that a new machine "gets no
// config".
func TestAdoptGivesNewWorkersTheConfigContractOfExistingWorkers(t *testing.T) {
	t.Parallel()

	a := newAdoption(t, 6)
	a.add("cp")
	a.Contract.Minor = 14
	a.Installer = "ghcr.io/siderolabs/installer:v1.14.1"
	a.add("worker1")
	a.add("worker2")

	a.Expect(a.succeeds()).NotTo(ContainSubstring("gets no config"))
	a.Expect(a.file("cluster.yaml")).To(MatchRegexp(inObject("TalosConfigTemplate", "lab-workers", "configContract: v1.14")))
}

// Each node has a static hostname, which must go to its host's file. The shared file has only a placeholder for it, so
// that a new host neither inherits a name nor fails to render.
func TestAdoptKeepsStaticHostnamesOutOfTheSharedClusterFile(t *testing.T) {
	t.Parallel()

	a := newAdoption(t, 13)

	for _, name := range []string{"cp", "worker"} {
		a.add(name)
		a.edit(name, "auto: stable", "hostname: "+name)
	}

	a.Expect(a.succeeds()).NotTo(ContainSubstring("gets no config"))
	a.Expect(a.file("host-lab-worker.yaml")).To(ContainSubstring("hostname: worker"))
	a.Expect(a.file("cluster.yaml")).To(And(ContainSubstring("hostname: $(host.values.hostname)"), Not(MatchRegexp(`hostname: [^$]|deletions`))))
}

func TestAdoptSharesTheKubeletArgumentsThatAllNodesHave(t *testing.T) {
	t.Parallel()

	a := newAdoption(t, 13)

	for _, name := range []string{"cp", "worker1", "worker2"} {
		a.add(name, "machine: {kubelet: {extraArgs: {cloud-provider: external, node-labels: id="+name+"}}}")
	}

	a.succeeds()
	a.Expect(a.file("cluster.yaml")).To(And(MatchRegexp(inPatch("lab-cluster", "layer: Cluster", "cloud-provider")), Not(ContainSubstring("id=worker"))))
}

// Credentials that can move to a Secret (hunter2, hunter3) always go to the secrets file. One that cannot (hunter4)
// fails the adoption, and is written to a manifest only with --allow possible-secret.
func TestAdoptWritesAPossibleSecretToAManifestOnlyWithTheAllowFlag(t *testing.T) {
	t.Parallel()

	a := newAdoption(t, 13)
	a.add("cp", "{apiVersion: v1alpha1, kind: ExtensionServiceConfig, name: nut-client, "+
		"configFiles: [{mountPath: /usr/local/etc/nut/upsmon.conf, content: MONITOR ups@host 1 user hunter2 secondary}]}")
	a.add("worker", "machine: {logging: {destinations: [{endpoint: 'tcp://192.0.2.5:5140/', format: json_lines, extraTags: {token: hunter4}}]}}",
		"machine: {kubelet: {credentialProviderConfig: {apiVersion: kubelet.config.k8s.io/v1, kind: CredentialProviderConfig, providers: [{"+
			"name: ecr, apiVersion: credentialprovider.kubelet.k8s.io/v1, defaultCacheDuration: 12h, matchImages: [registry.example.com], "+
			"env: [{name: AWS_SECRET_ACCESS_KEY, value: hunter3}]}]}}}")

	code, output := a.adopt()
	a.Expect(code).To(Equal(ExitFindings))
	a.Expect(output).To(And(MatchRegexp("extraTags/token.*--allow possible-secret"), Not(ContainSubstring("hunter"))))

	a.succeeds("--allow", "possible-secret")
	a.Expect(a.allFiles()).To(And(ContainSubstring("hunter4"), Not(MatchRegexp("hunter[23]"))))
	a.Expect(os.ReadFile(a.secrets)).To(And(ContainSubstring("hunter2"), ContainSubstring("hunter3")))
}

// Neither config has a static address. Two --address flags for worker.yaml create two hosts from it. cp.yaml gets none,
// so its host is paused and marked INCOMPLETE, but still renders.
func TestAdoptCreatesAHostPerAddressAndMarksConfigsWithoutOneIncomplete(t *testing.T) {
	t.Parallel()

	a := newAdoption(t, 13)
	a.add("cp")
	a.add("worker")

	a.Expect(a.succeeds("--address", "worker.yaml=192.0.2.21", "--address", "worker.yaml=192.0.2.22")).To(MatchRegexp("INCOMPLETE.*cp.yaml"))
	a.Expect(a.file("host-lab-cp.yaml")).To(And(HavePrefix("# INCOMPLETE"), ContainSubstring("cluster.x-k8s.io/paused")))
	a.Expect(a.file("host-lab-worker-2.yaml")).To(ContainSubstring("address: 192.0.2.22"))

	out, _ := exits(a, ExitFine, "render", "--machine", "lab-cp", "-f", a.folder, "-f", a.secrets)
	a.Expect(out).To(ContainSubstring("type: controlplane"))
}

// The worker's config has another cluster name than the control plane's, which the manifests cannot reproduce. adopt
// must name the change and write nothing until --accept-change allows it.
func TestAdoptRequiresAcceptChangeIfANodesConfigWouldChange(t *testing.T) {
	t.Parallel()

	const path = "Config:/cluster/clusterName"

	a := newAdoption(t, 13)
	a.add("cp")
	a.Name = "renamed"
	a.add("worker")

	code, output := a.adopt()
	a.Expect(code).To(Equal(ExitFindings))
	a.Expect(output).To(MatchRegexp(path + " would be modified on .*worker.yaml.*--accept-change " + path))
	a.Expect(a.secrets).NotTo(BeAnExistingFile())

	a.Expect(a.succeeds("--accept-change", path)).To(ContainSubstring("once node operations are enabled"))
}

func TestAdoptRejectsBadInputBeforeItWritesAnything(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct {
		prepare func(*adoption)
		flags   []string
		want    string
	}{
		"two clusters": {want: "worker.yaml: belongs to another cluster than .*cp.yaml", prepare: func(a *adoption) {
			a.Bundle = newAdoption(t, 13).Bundle
			a.add("worker")
		}},
		"another endpoint": {want: "worker.yaml: has the endpoint https://192.0.2.1:6443, and .*cp.yaml has https://198.18.0.250:6443.*cannot change it", prepare: func(a *adoption) {
			a.Endpoint = "https://192.0.2.1:6443"
			a.add("worker")
		}, flags: []string{"--accept-change", "Config:/cluster/controlPlane/endpoint"}},
		"another DNS domain": {want: "dnsDomain would be modified on .*worker.yaml.*cannot make that change", prepare: func(a *adoption) {
			a.add("worker", "cluster: {network: {dnsDomain: other.local}}")
		}, flags: []string{"--accept-change", "Config:/cluster/network/dnsDomain"}},
		"an address in the service subnet": {want: "validate would reject.*10.96.0.7 is inside service subnet", flags: []string{"--address", "cp.yaml=10.96.0.7"}},
		"an old Talos": {want: "worker.yaml: the installer image names no supported Talos version", prepare: func(a *adoption) {
			a.Installer = "ghcr.io/siderolabs/installer:v1.9.5"
			a.add("worker")
		}},
		"an outdated installer": {want: "only supports Kubernetes.*set --talos-version", prepare: func(a *adoption) {
			a.Installer = "ghcr.io/siderolabs/installer:v1.12.4"
			a.add("cp")
			a.edit("cp", "v1.34.3", "v1.36.3")
		}},
		"two control-plane nodes": {want: "needs an odd number", prepare: func(a *adoption) { a.add("cp2") }},
		"type init":               {want: "cp.yaml: machine.type is init", prepare: func(a *adoption) { a.add("cp", "machine: {type: init}") }},
		"a copied hostname": {want: "the same hostname a as", prepare: func(a *adoption) {
			a.add("cp", a.Customized("a", 1, true)...)
			a.add("worker", a.Customized("a", 2, false)...)
		}},
		"a talhelper file": {want: "talconfig.yaml.*machine config generator", prepare: func(a *adoption) {
			a.Expect(os.WriteFile(filepath.Join(a.configs, "talconfig.yaml"), []byte("clusterName: lab\nnodes: []\n"), 0o600)).To(Succeed())
		}},
		"only a worker": {want: "none of the nodes is a control-plane node", prepare: func(a *adoption) {
			a.add("worker")
			a.Expect(os.Remove(filepath.Join(a.configs, "cp.yaml"))).To(Succeed())
		}},
		"an address for no file": {want: "--address names other.yaml", flags: []string{"--address", "other.yaml=192.0.2.1"}},
		"files and nodes":        {want: "-f reads files instead of nodes", flags: []string{"--nodes", "192.0.2.1"}},
		"secrets in the folder":  {want: "meant for Git", flags: []string{"--output-dir", "out", "--secrets-file", "out/secrets.yaml"}},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAdoption(t, 13)
			a.add("cp")

			if tc.prepare != nil {
				tc.prepare(a)
			}

			code, output := a.adopt(tc.flags...)
			a.Expect(output).To(MatchRegexp(tc.want), name)
			a.Expect(output).NotTo(ContainSubstring(a.Bundle.Secrets.BootstrapToken), name)
			a.Expect(code).NotTo(BeZero(), name)
			a.Expect(os.ReadDir(filepath.Dir(a.folder))).To(BeEmpty(), name)
		})
	}
}
