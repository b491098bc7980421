// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	. "github.com/onsi/gomega"
)

const caseFiles = "testdata/cases/"

// Each file is a patch or config of a kind that Talos users write, named after its peculiarity. The command must accept
// it, or explain the problem and exit with the given code: 1 for findings, 2 for a usage error.
func TestRealWorldInputsYieldTheExpectedOutputAndExitCode(t *testing.T) {
	t.Parallel()

	const (
		worker       = "convert --contract v1.12 --machine-type worker"
		controlPlane = "convert --contract v1.12 --machine-type controlplane"
	)

	for _, tc := range []struct {
		file, command string
		code          int
		// want and unwanted are patterns that the output must and must not match. secret must appear only in the secrets file.
		want, unwanted, secret string
	}{
		{file: "json-documents-with-dashes", command: "validate --strict", code: 1, want: `:9: document 4.*parms`},
		{file: "longhorn-default-path", command: worker, want: "/var/lib/longhorn", unwanted: "warning"},
		{file: "worker-taint-before-1.14", command: "validate", code: 1, want: `spec.taints.*registerWithTaints.*rule: worker-taint`},
		{file: "tainted-pool", command: "render --machine storage", want: `registerWithTaints:\s+- effect: NoSchedule\s+key: example.com/storage`},
		{file: "unfilled-variables", command: worker, want: `warning.*serial.*BOOT_DISK_SERIAL.*\nwarning.*hugepages.*HUGEPAGES`},
		{file: "empty-install-image", command: "validate", want: `warning.*/machine/install/image`},
		{file: "key-in-extension-file", command: worker, code: 1, want: `/configFiles/0/content.*--secrets-file`, unwanted: "not-a-real-key"},
		{file: "key-in-extension-file", command: worker + " --allow possible-secret", want: "TS_AUTHKEY="},
		{file: "key-in-extension-file", command: worker, want: "contentFrom", secret: "not-a-real-key"},
		{file: "kubelet-mounts-on-1.14", command: "convert --contract v1.14 --machine-type worker", want: "extraMounts", unwanted: "warning|KubeletConfig \\(image"},
		{file: "kubelet-fat-image", command: "validate --strict", want: "1 machine config valid"},
		{file: "field-of-a-patch-release", command: "validate --strict", want: "1 machine config valid"},
		{file: "bond-mode-by-name", command: worker, want: "failOverMac: active"},
		{file: "admission-event-rate-limit", command: controlPlane, want: `(?s)configurationFrom.*qps: 40.*kind: ConfigMap`},
		{file: "admission-event-rate-limit", command: worker, want: `warning.*/cluster/apiServer: has no effect on workers`},
		{file: "recovery-passphrase", command: worker, want: "passphraseSecretRef", secret: "not-a-real-passphrase"},
		{file: "kubelet-hostname-override", command: worker + " --layer Machine", want: "hostname-override"},
		{file: "static-pod-as-a-file", command: controlPlane, want: "manifests/balancer.yaml"},
		{file: "braces-of-another-program", command: worker, code: 1, want: "--allow template-syntax"},
		{file: "braces-of-another-program", command: worker + " --allow template-syntax", want: "dev/allow: template-syntax", secret: "{{ GetPrivateIP }}"},
		{file: "size-in-lower-case", command: worker, want: "maxSize: 80GB"},
		{file: "size-in-lower-case", command: worker + " --allow cluster-secret", code: 2, want: "cannot override"},
		{file: "image-of-a-disabled-proxy", command: "validate --strict", want: "1 machine config valid"},
		{file: "sops-secret", command: "validate", want: `(?s)warning.*SOPS.*1 machine config valid`},
		{file: "exemption-that-the-base-has", command: controlPlane, code: 1, want: "base config already has kube-system, and lists append"},
		{file: "talhelper-escaped-delete", command: controlPlane, code: 1, want: `\$\$patch is talhelper's spelling of \$patch`},
		{file: "omni-template", command: "convert", code: 1, want: "Omni.*under patches"},
		{file: "older-patch-default-contract", command: "convert", code: 1, want: "--contract v1.13 accepts"},
	} {
		t.Run(tc.file, func(t *testing.T) {
			t.Parallel()
			g := NewWithT(t)

			args := append(strings.Fields(tc.command), "-f", caseFiles+tc.file+".yaml")
			secretsFile := filepath.Join(t.TempDir(), "secret.yaml")
			if tc.secret != "" {
				args = append(args, "--secrets-file", secretsFile)
			}

			got := run("", args...).exits(g, tc.code)
			g.Expect(got.String()).To(MatchRegexp(tc.want))

			if tc.unwanted != "" {
				g.Expect(got.String()).NotTo(MatchRegexp(tc.unwanted))
			}

			if tc.secret != "" {
				g.Expect(got.String()).NotTo(ContainSubstring(tc.secret))
				g.Expect(os.ReadFile(secretsFile)).To(ContainSubstring(tc.secret))
			}
		})
	}
}

// The file ends in an inline manifest named "large", which the appended lines grow beyond 1 MiB. convert must reject
// it, and name other ways to install it.
func TestConvertRejectsAnOversizedInlineManifestWithAlternatives(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	got := run(textOf(g, caseFiles+"large-inline-manifest.yaml")+strings.Repeat("        # a line of a long manifest\n", 50000), "convert", "--name", "x", "--contract", "v1.12", "-f", "-")
	g.Expect(got.String()).To(MatchRegexp(`(?s)^exit status 1.*"large" is too large.*1 MiB.*extraManifests.*ClusterResourceSet`))
}

// A GitOps folder has files that are not plain manifests. validate must still check the one machine in cluster.yaml
// without an error, and note that it did not apply the kustomizations.
func TestValidateSkipsKustomizeAndSOPSFilesInAGitOpsFolder(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)
	dir := t.TempDir()

	for name, content := range map[string]string{
		"cluster.yaml":       textOf(g, caseFiles+"kubelet-fat-image.yaml"),
		"kustomization.yaml": textOf(g, caseFiles+"kustomization-without-kind.yaml"),
		"overlay.yaml":       "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\n",
		".sops.yaml":         "creation_rules: []\n",
		"secret.sops.yaml":   "apiVersion: ENC[a/b/c]\nkind: ENC[x]\nsops: {version: 3.9.0}\n",
	} {
		g.Expect(os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600)).To(Succeed())
	}

	got := run("", "validate", "-f", dir)
	g.Expect(got.out).To(ContainSubstring("0 errors, 1 warning; 1 machine config valid"), got.String())
	g.Expect(got.errOut).To(MatchRegexp(`kustomization.yaml, .*overlay.yaml: a kustomization is not applied.*with -k`))
}

func TestConvertReadsCommonTextEncodings(t *testing.T) {
	t.Parallel()

	const plain = "machine: {nodeAnnotations: {a: \"😀/\"}}\n---\nmachine: {sysctls: {a.b: c}}\n"

	args := []string{"convert", "-f", "-", "--name", "x", "--no-render"}

	var wide []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + plain)) {
		wide = binary.LittleEndian.AppendUint16(wide, unit)
	}

	for name, text := range map[string]string{
		"UTF-16":       string(wide),
		"CR":           strings.ReplaceAll(plain, "\n", "\r"),
		"JSON escapes": "---\n" + `{"machine": {"nodeAnnotations": {"a": "\ud83d\ude00\/"}}} {"machine": {"sysctls": {"a.b": "c"}}}`,
	} {
		t.Run(name, func(t *testing.T) {
			NewWithT(t).Expect(run(text, args...)).To(Equal(outcome{out: run(plain, args...).out}), name)
		})
	}

	got := run("{apiVersion: v1, kind: Namespace}\n...\n{apiVersion: v1, kind: Secret}\n", "validate", "-f", "-")
	NewWithT(t).Expect(got.code).To(Equal(2), "a document without a separator must not be dropped")
}

// The endpoint and the pod subnets belong in the Cluster, so convert leaves them out of the patch and notes which
// fields to set. Other settings stay in the patch. If there are none, it prints no patch and still succeeds.
func TestConvertPointsToClusterFieldsForTheEndpointAndPodSubnets(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)

	const values = "cluster: {controlPlane: {endpoint: 'https://api.example.com:6443'}, network: {podSubnets: [10.32.0.0/16]%s}}"

	args := []string{"convert", "-f", "-", "--name", "x", "--contract", "v1.13"}

	got := run(fmt.Sprintf(values, ", cni: {name: none}"), args...)
	g.Expect(got.errOut).To(MatchRegexp(`note.*spec.controlPlaneEndpoint.*api.example.com.*\nnote.*pods.cidrBlocks.*10.32.0.0/16`))
	g.Expect(got.out).To(And(ContainSubstring("name: none"), Not(ContainSubstring("podSubnets"))))

	got = run(fmt.Sprintf(values, ""), args...)
	g.Expect(got.code).To(BeZero(), got.String())
	g.Expect(got.out).To(BeEmpty())
}
