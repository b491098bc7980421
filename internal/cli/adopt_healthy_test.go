// SPDX-License-Identifier: Apache-2.0

//go:build integration

package cli

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
)

const (
	legacyInstall = `(?m)^    install:.*\n(        .*\n)+`
	endOfFile     = `\z`

	newerKey = "bmV3ZXIta2V5LW9mLXRoaXJ0eS10d28tYnl0ZXMtISE="
)

// adopt turns running nodes' configs into manifests, which must render the same configs and contain no credential. Each
// case prepares configs from talosctl 1.<minor>: a.add generates a node's config with patches, and a.edit replaces a
// pattern in it.
func TestAdoptPreservesUnusualButValidNodeSettings(t *testing.T) {
	t.Parallel()

	otherCA := base64.StdEncoding.EncodeToString(newAdoption(t, 12).Bundle.Certs.OS.Crt)

	for name, tc := range map[string]struct {
		minor   int
		prepare func(*adoption)

		// rendered must be in the config of cp1, inGit in the folder, and noted in the output.
		rendered, inGit, noted string
	}{
		"empty lists": {minor: 12, rendered: "type: controlplane", prepare: func(a *adoption) {
			a.add("cp1")
			a.edit("cp1", `(?m)^cluster:\n`, "cluster:\n    extraManifests: []\n    inlineManifests: []\n")
		}},
		"a null": {minor: 12, rendered: "disk: /dev/sda", prepare: func(a *adoption) {
			a.add("cp1")
			a.edit("cp1", `wipe: false`, "wipe: null")
		}},
		"a number without quotes": {minor: 12, rendered: "vm.swappiness", prepare: func(a *adoption) {
			a.add("cp1", `machine: {sysctls: {vm.swappiness: "10"}}`)
			a.edit("cp1", `"10"`, "10")
		}},
		"a duration in short form": {minor: 12, rendered: "timeout: 5m0s", prepare: func(a *adoption) {
			a.add("cp1")
			a.edit("cp1", endOfFile, "---\n{apiVersion: v1alpha1, kind: WatchdogTimerConfig, device: /dev/watchdog0, timeout: 5m}\n")
		}},
		"an identity document beside legacy CAs": {minor: 12, rendered: "id: ", prepare: func(a *adoption) {
			a.Installer = "ghcr.io/siderolabs/installer:v1.14.1"
			a.add("cp1")
			a.edit("cp1", `(?m)^    (id|secret): .*\n`, "")
			a.edit("cp1", endOfFile, fmt.Sprintf("---\n{apiVersion: v1alpha1, kind: DiscoveryIdentityConfig, clusterID: %q, clusterSecret: %q}\n",
				a.Bundle.Cluster.ID, a.Bundle.Cluster.Secret))
		}},
		"an install document on an older contract": {minor: 12, rendered: `(?s)image: factory.talos.dev.*EXAMPLE1`, prepare: func(a *adoption) {
			a.add("cp1")
			a.edit("cp1", legacyInstall, "")
			a.edit("cp1", endOfFile, "---\n{apiVersion: v1alpha1, kind: UnattendedInstallConfig, installer: {image: 'ghcr.io/siderolabs/installer:v1.14.1'}, "+
				"provisioning: {diskSelector: {match: 'disk.serial == \"EXAMPLE1\"'}}}\n")
		}},
		"a second encryption key": {minor: 14, rendered: `(?s)name: key3.*name: key2`, prepare: func(a *adoption) {
			a.add("cp1")
			a.add("worker1")
			a.edit("cp1", `( +)- name: key2`, "$1- name: key3\n$1  secret: "+newerKey+"\n$0")
		}},
		"another token issuer": {minor: 14, rendered: "issuerURL: https://oidc.example.com", prepare: func(a *adoption) {
			a.add("cp1")
			a.edit("cp1", `issuerURL: .*`, "issuerURL: https://oidc.example.com")
		}},
		"accepted CAs": {minor: 12, rendered: `(?s)(crt: ` + regexp.QuoteMeta(otherCA) + `.*){2}`, prepare: func(a *adoption) {
			for _, name := range []string{"cp1", "worker1"} {
				a.add(name, fmt.Sprintf("{machine: {acceptedCAs: [{crt: %[1]s}]}, cluster: {acceptedCAs: [{crt: %[1]s}]}}", otherCA))
			}
		}},
		"the encryption key on a worker": {minor: 12, rendered: "secretboxEncryptionSecret", prepare: func(a *adoption) {
			a.add("cp1")
			a.add("worker1", "cluster: {secretboxEncryptionSecret: "+a.Bundle.Secrets.SecretboxEncryptionSecret+"}")
		}},
		"etcd on its own disk": {minor: 12, rendered: "mountpoint: /var/lib/etcd", inGit: "allow: data-loss", noted: "rule: data-loss", prepare: func(a *adoption) {
			a.add("cp1", "machine: {disks: [{device: /dev/sdb, partitions: [{mountpoint: /var/lib/etcd}]}]}")
		}},
		"an outage rule": {minor: 12, rendered: "vm.overcommit_memory", inGit: "accept: kubelet-sysctl", noted: "rule: kubelet-sysctl", prepare: func(a *adoption) {
			a.add("cp1", `machine: {sysctls: {vm.overcommit_memory: "2"}}`)
		}},
		"a stray field in a static pod": {minor: 12, rendered: "path: /sys", inGit: "example.com/sensors:1", prepare: func(a *adoption) {
			a.add("cp1", "machine: {pods: [{apiVersion: v1, kind: Pod, metadata: {name: sensors}, spec: {containers: [{name: s, image: 'example.com/sensors:1'}], "+
				"volumes: [{name: sys, hostPath: {path: /sys, readOnly: true}}]}}]}")
		}},
		"a secret variable before another": {minor: 12, rendered: "TS_AUTHKEY=" + plantedCredential, inGit: "TS_ROUTES", prepare: func(a *adoption) {
			a.add("cp1", "{apiVersion: v1alpha1, kind: ExtensionServiceConfig, name: tailscale, environment: [TS_AUTHKEY="+plantedCredential+", TS_ROUTES=198.51.100.0/24]}")
		}},
		"a disabled proxy without an image": {minor: 11, rendered: `proxy:\s+disabled: true`, prepare: func(a *adoption) {
			a.add("cp1", "[{op: replace, path: /cluster/proxy, value: {disabled: true}}]")
		}},
		"a config without some defaults": {minor: 11, rendered: "hostDNS", prepare: func(a *adoption) {
			const trim = "[{op: remove, path: /machine/features/hostDNS/forwardKubeDNSToHost}]"

			a.add("cp1", trim, "[{op: remove, path: /machine/nodeLabels}]")
			a.add("worker1", trim)
		}},
		"workers from before and after they had the cluster's name": {minor: 12, rendered: "clusterName: lab", prepare: func(a *adoption) {
			a.add("cp1")
			a.add("worker1")
			a.Contract.Minor = 6
			a.add("worker2")
		}},
		"an own PodSecurity block": {minor: 11, rendered: `kind: PodSecurityConfiguration`, inGit: "namespaces: [storage]", prepare: func(a *adoption) {
			a.add("cp1", "[{op: replace, path: /cluster/apiServer/admissionControl, value: [{name: PodSecurity, configuration: "+
				"{apiVersion: pod-security.admission.config.k8s.io/v1, kind: PodSecurityConfiguration, exemptions: {namespaces: [storage]}}}]}]")
		}},
		"a manifest with a trailing space": {minor: 12, rendered: "name: spaced", inGit: "  kind: Namespace \n", prepare: func(a *adoption) {
			a.add("cp1", `cluster: {inlineManifests: [{name: a, contents: "apiVersion: v1\nkind: Namespace \nmetadata: {name: spaced}\n"}]}`)
		}},
		"an empty SAN": {minor: 12, rendered: `certSANs:\s+- ""`, prepare: func(a *adoption) { a.add("cp1", `machine: {certSANs: ["", 192.0.2.10]}`) }},
		"a private installer": {minor: 12, rendered: "platform/talos:v1.12.6", inGit: "version: v1.12.6", noted: "change its tag", prepare: func(a *adoption) {
			a.Installer = "registry.example.com/platform/talos:v1.12.6"
			a.add("cp1")
		}},
		"a loopback endpoint": {minor: 12, rendered: "127.0.0.1:7445", noted: "only the nodes can reach the endpoint https://127.0.0.1:7445", prepare: func(a *adoption) {
			a.Endpoint = "https://127.0.0.1:7445"
			a.add("cp1")
		}},
		"an endpoint from host entries": {minor: 11, rendered: "api.lab", noted: "resolve the endpoint https://api.lab:6443", prepare: func(a *adoption) {
			a.Endpoint = "https://api.lab:6443"
			a.add("cp1", "machine: {network: {extraHostEntries: [{ip: 127.0.0.1, aliases: [api.lab]}]}}")
		}},
		"a plain file": {minor: 12, rendered: "discard_unpacked_layers", inGit: "discard_unpacked_layers", prepare: func(a *adoption) {
			a.add("cp1", `machine: {files: [{op: create, path: /etc/cri/conf.d/20-customization.part, content: "[images]\ndiscard_unpacked_layers = false\n"}]}`)
		}},
		"a token in the env of a manifest": {minor: 12, rendered: plantedCredential, inGit: "secretKeyRef", prepare: func(a *adoption) {
			a.add("cp1", `cluster: {inlineManifests: [{name: agent, contents: "apiVersion: v1\nkind: Pod\nmetadata: {name: agent}\nspec:\n  containers:\n`+
				`  - name: agent\n    env:\n    - name: HCLOUD_TOKEN\n      value: `+plantedCredential+`\n"}]}`)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			a := newAdoption(t, tc.minor)
			tc.prepare(a)

			output := a.succeeds()
			a.Expect(output).To(ContainSubstring(tc.noted))
			a.Expect(a.allFiles()).To(ContainSubstring(tc.inGit))
			a.Expect(a.allFiles() + output).NotTo(Or(ContainSubstring(plantedCredential), ContainSubstring(newerKey), ContainSubstring("PRIVATE KEY")))
			a.Expect(a.rendersItsConfigs()["cp1"]).To(MatchRegexp(tc.rendered))
			a.hasOnlyRecordedFindings()
		})
	}
}

// These fields cannot refer to a Secret, so a credential in them would end up in Git. adopt must write nothing, and
// name the field and the overriding flag without printing the value.
func TestAdoptRejectsACredentialThatCannotMoveToASecret(t *testing.T) {
	t.Parallel()

	for field, patch := range map[string]string{
		"extraTags/X-LOGS-TOKEN": "machine: {logging: {destinations: [{endpoint: 'tcp://192.0.2.5:5140/', format: json_lines, extraTags: {X-LOGS-TOKEN: %s}}]}}",
		"extraKernelArgs/0":      "machine: {install: {extraKernelArgs: [talos.environment=TS_AUTHKEY=%s]}}",
	} {
		t.Run(field, func(t *testing.T) {
			a := newAdoption(t, 11)
			a.add("cp1", fmt.Sprintf(patch, plantedCredential))

			code, output := a.adopt()
			a.Expect(code).To(Equal(ExitFindings), field)
			a.Expect(output).To(And(MatchRegexp(field+".*--allow possible-secret"), Not(ContainSubstring(plantedCredential))))
			a.Expect(a.folder).NotTo(BeADirectory())
		})
	}
}

// The cluster has three obstacles: two control-plane nodes, a node of type init, and a SideroLink connection. One run
// must report them all, without printing the join token or advising to remove the connection.
func TestAdoptReportsAllCausesAtOnce(t *testing.T) {
	t.Parallel()

	a := newAdoption(t, 13)
	a.add("cp1", "machine: {type: init}")
	a.add("cp2")
	a.add("worker1", "{apiVersion: v1alpha1, kind: SideroLinkConfig, apiUrl: 'https://omni.example.com/?jointoken="+plantedCredential+"'}")

	code, output := a.adopt()
	a.Expect(code).To(Equal(ExitFindings))
	a.Expect(output).To(And(ContainSubstring("needs an odd number"), ContainSubstring("machine.type is init"), ContainSubstring("Omni or Sidero Metal")))
	a.Expect(output).NotTo(Or(ContainSubstring(plantedCredential), ContainSubstring("remove the document")))
}

// Mounting /system/secrets breaks the rule cluster-secret, which --allow cannot override. The error must therefore not
// suggest that flag.
func TestAdoptDoesNotAdviseAFlagForAProtectedRule(t *testing.T) {
	t.Parallel()

	a := newAdoption(t, 13)
	a.add("cp1", "cluster: {scheduler: {extraVolumes: [{hostPath: /system/secrets, mountPath: /secrets}]}}")

	code, output := a.adopt()
	a.Expect(code).To(Equal(ExitFindings))
	a.Expect(output).To(And(ContainSubstring("rule: cluster-secret"), Not(ContainSubstring("--allow"))))
}

func TestAdoptedFolderOfAStockClusterHasNoWarning(t *testing.T) {
	t.Parallel()

	for _, minor := range []int{12, 13, 14} {
		a := newAdoption(t, minor)
		a.add("cp1")
		a.add("worker1")
		a.succeeds("--address", "cp1.yaml=192.0.2.11", "--address", "worker1.yaml=192.0.2.21")

		exits(a, ExitFine, "validate", "--strict", "-f", a.folder, "-f", a.secrets)
	}
}

// adopt moves the manifest and the file, which hold credentials, to a secrets file that stays out of Git. validate must
// still check every document of the folder without that file, as it would in CI.
func TestAdoptedFolderWithSecretManifestsAndFilesIsValidWithoutTheSecretsFile(t *testing.T) {
	t.Parallel()

	a := newAdoption(t, 12)
	a.add("cp1", `cluster: {inlineManifests: [{name: a, contents: "{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {token: hunter2}}"}]}`,
		`machine: {files: [{op: create, path: /etc/cri/conf.d/20-customization.part, content: "password = \"hunter2\"\n"}]}`)
	a.succeeds()

	out, errOut := exits(a, ExitFine, "validate", "-f", a.folder)
	a.Expect(out + errOut).NotTo(ContainSubstring("the document is not checked"))
}

func TestAdoptWritesSettingsOfSomeWorkersOnce(t *testing.T) {
	t.Parallel()

	const hugePages = `machine: {sysctls: {vm.nr_hugepages: "1024"}}`

	a := newAdoption(t, 12)
	a.add("cp1")
	a.add("worker1", hugePages)
	a.add("worker2", hugePages)
	a.add("worker3")
	a.succeeds()

	a.Expect(strings.Count(a.allFiles(), "vm.nr_hugepages")).To(Equal(1))
	a.Expect(a.file("cluster.yaml")).To(MatchRegexp(inPatch("lab.pool-1", "layer: Pool", `\[lab-worker1, lab-worker2\]`, "vm.nr_hugepages")))
	a.Expect(a.rendersItsConfigs()["worker3"]).NotTo(ContainSubstring("vm.nr_hugepages"))
}

func TestAdoptPutsALargeManifestInAFileOfItsOwn(t *testing.T) {
	t.Parallel()

	namespaces := strings.Repeat(`---\napiVersion: v1\nkind: Namespace\nmetadata: {name: filler}\n`, 100)

	a := newAdoption(t, 12)
	a.add("cp1", `cluster: {inlineManifests: [{name: large, contents: "`+namespaces+`"}]}`)
	a.succeeds()

	a.Expect(a.file("cluster.yaml")).NotTo(ContainSubstring("filler"))
	a.Expect(a.file("configmap-lab-control-plane-values.yaml")).To(ContainSubstring("filler"))
	a.Expect(a.rendersItsConfigs()["cp1"]).To(ContainSubstring("filler"))
}

// The adopted nodes run Kubernetes v1.34.3. No patch may pin that version, not even for the worker's unused API server
// image. After only the TalosControlPlane's version is edited, diff must show new images on both nodes.
func TestOneEditUpgradesKubernetesOnAllAdoptedNodes(t *testing.T) {
	t.Parallel()

	a := newAdoption(t, 12)
	a.add("cp1")
	a.add("worker1", "cluster: {apiServer: {image: 'registry.k8s.io/kube-apiserver:v1.34.3'}}")
	a.succeeds("--address", "cp1.yaml=192.0.2.11", "--address", "worker1.yaml=192.0.2.21")

	// The TalosControlPlane has the first version in the file.
	upgraded := filepath.Join(t.TempDir(), "lab")
	a.Expect(os.CopyFS(upgraded, os.DirFS(a.folder))).To(Succeed())
	a.Expect(os.WriteFile(filepath.Join(upgraded, "cluster.yaml"), []byte(strings.Replace(a.file("cluster.yaml"), "v1.34.3", "v1.35.4", 1)), 0o600)).To(Succeed())

	out, _ := exits(a, ExitFine, "diff", "--from", a.folder, "--from", a.secrets, "-f", upgraded, "-f", a.secrets, "--fail-on-impossible")
	a.Expect(out).To(MatchRegexp(`(?s)lab-cp1.*kube-apiserver:v1.35.4.*lab-worker1.*kubelet:v1.35.4.*2 of 2 change`))
}
