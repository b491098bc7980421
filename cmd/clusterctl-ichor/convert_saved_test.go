// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"github.com/siderolabs/talos/pkg/machinery/config/generate"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"

	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	ichorversion "github.com/maesh-dev/ichor/internal/core/version"
)

func TestConvertOutputForExistingMachineConfigsMatchesGoldenFiles(t *testing.T) {
	t.Parallel()

	for name, flags := range map[string]string{
		"get-mc":              "",
		"placeholder-secrets": "",
		"old-config":          "",
		"no-cni":              "",
		"legacy-vip":          "--contract v1.12",
		"second-etcd":         "--contract v1.13 --machine-type controlplane",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			got := run("", append([]string{"convert", "-f", convertFiles + "/" + name + ".yaml"}, strings.Fields(flags)...)...)
			expectGolden(t, "convert-"+name+".txt", got.String())
		})
	}
}

// Each case gives a saved Talos config, a string to replace in it and the replacement, extra flags, the exit code, and
// a pattern for the output. convert must locate each problem or suggest a fix, in terms of the user's input; "-:12:" is
// line 12 of standard input.
func TestConvertExplainsProblemsInEditedConfigs(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct {
		file, from, to, flags string
		code                  int
		want                  string
	}{
		"oldest Kubernetes":       {"old-config", "v1.33.1", "v1.30.1", "", 0, `configContract of the TalosClusterConfig to v1\.12,`},
		"unsupported Kubernetes":  {"old-config", "v1.33.1", "v1.28.1", "", 1, `-:12: .*/machine/kubelet/image: .*1\.30 to .*upgrade-k8s`},
		"stale installer":         {"old-config", "v1.33.1", "v1.36.1", "", 0, `(?s)to v1\.12,.*validated for Talos v1\.13`},
		"unknown Talos version":   {"old-config", "v1.10.3", "latest", "", 0, `(?s)to v1\.12,.*not a stock installer.*installer:latest`},
		"upgraded legacy layout":  {"old-config", "v1.10.3", "v1.14.1", "", 0, `(?s)to v1\.13,.*validated for Talos v1\.14`},
		"unknown field":           {"get-mc", "sysctls", "sysctl", "", 1, `-:110: document 1: Config: /machine/sysctl: unknown field`},
		"malformed subnet":        {"get-mc", "10.244.0.0", "10.244.0.1", "", 1, `-:120: .*/podSubnets: .*host bits`},
		"unknown node":            {"get-mc", "", "", "--node w2", 1, `--node w2 is not in the input.*192\.0\.2\.21`},
		"placeholder as endpoint": {"placeholder-secrets", "192.0.2.10", "${VIP}", "", 1, `-:37: .*/endpoint: must have the form https://host:port`},
		"additional CA":           {"placeholder-secrets", "  certSANs: []", "  acceptedCAs: [{crt: YQ==}]", "", 1, `-:10: .*/machine/acceptedCAs`},
		"subnet of a patch":       {"no-cni", "cni:", "podSubnets: [10.0.0.1/8]\n    cni:", "--contract v1.13", 1, `-:3: .*/podSubnets: .*host bits`},
		"warning":                 {"second-etcd", "etcd-servers-overrides", "anonymous-auth", "--contract v1.13", 0, `warning: -:4: .*/anonymous-auth: allows`},
		"two other flags":         {"legacy-vip", "machine:", "cluster: {proxy: {disabled: true}}\nmachine:", "", 1, `--contract v1\.13 --machine-type controlplane accepts`},
		"Talos error beside a hostname": {
			"no-cni", "cluster:", "machine:\n  network: {hostname: a}\n  features: {kubernetesTalosAPIAccess: {enabled: true}}\ncluster:", "--contract v1.12", 1,
			`(?s)-:3: .*/kubernetesTalosAPIAccess.*--machine-type controlplane`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := NewWithT(t)

			data := textOf(g, convertFiles+"/"+tc.file+".yaml")

			got := run(strings.ReplaceAll(data, tc.from, tc.to), append([]string{"convert", "-f", "-", "--name", "a"}, strings.Fields(tc.flags)...)...).exits(g, tc.code)
			g.Expect(got.String()).To(MatchRegexp(tc.want))
			g.Expect(got.errOut).NotTo(MatchRegexp(`\btrial\b| layer: `), "messages must not name the objects of the test render")
		})
	}
}

func TestConvertReportsAMissingSeparatorBetweenTwoConfigs(t *testing.T) {
	const config = "version: v1alpha1\nmachine: {type: worker}\n---\napiVersion: v1alpha1\nkind: HostnameConfig\nhostname: a\n"

	got := run(config+config, "convert", "-f", "-", "--name", "a")
	NewWithT(t).Expect(got.errOut).To(MatchRegexp(`-:7: .*another config starts here`))
}

// The convert command accepts the generated config of every role for Talos v1.0 to v1.11, and tells the user to set the
// oldest supported config contract, v1.12.
func TestConvertAcceptsConfigsOfOldReleases(t *testing.T) {
	t.Parallel()

	for minor := range 12 {
		t.Run(fmt.Sprint(minor), func(t *testing.T) {
			t.Parallel()
			g := NewWithT(t)

			contract, err := ichorversion.ParseContract(fmt.Sprintf("v1.%d", minor))
			g.Expect(err).NotTo(HaveOccurred())

			bundle, err := secrets.New(machinerysecrets.NewClock(), contract, secrets.WithECDSAServiceAccountKey())
			g.Expect(err).NotTo(HaveOccurred())

			input, err := generate.NewInput("demo", "https://api.example.com:6443", "1.30.2", generate.WithVersionContract(contract.Machinery()),
				generate.WithSecretsBundle(bundle), generate.WithInstallDisk("/dev/sda"), generate.WithInstallImage(fmt.Sprintf("ghcr.io/siderolabs/installer:%s.1", contract)))
			g.Expect(err).NotTo(HaveOccurred())

			for _, role := range []machine.Type{machine.TypeInit, machine.TypeControlPlane, machine.TypeWorker} {
				provider, err := input.Config(role)
				g.Expect(err).NotTo(HaveOccurred())

				text, err := provider.EncodeString(encoder.WithComments(encoder.CommentsDisabled))
				g.Expect(err).NotTo(HaveOccurred())

				got := run(text, "convert", "-f", "-", "--name", "a", "--secrets-file", filepath.Join(t.TempDir(), "secrets.yaml")).exits(g, cli.ExitFine)
				g.Expect(got.errOut).To(ContainSubstring("configContract of the TalosClusterConfig to v1.12,"))
			}
		})
	}
}

// convert drops the installer image from the patch and suggests settings instead. Those must yield the same image.
func TestStockInstallerImageSurvivesConvertAndRender(t *testing.T) {
	t.Parallel()

	settings := regexp.MustCompile(`set spec.talos of the TalosClusterConfig to \{(.*\})\};.*\n.*set it to (\{.*\})`)

	for _, contract := range ichorversion.Supported() {
		t.Run(contract.String(), func(t *testing.T) {
			t.Parallel()
			g := NewWithT(t)
			dir := t.TempDir()

			bundle, err := secrets.New(machinerysecrets.NewClock(), contract, secrets.WithECDSAServiceAccountKey())
			g.Expect(err).NotTo(HaveOccurred())

			image := "factory.example.com/nocloud-installer-secureboot/" + strings.Repeat("ab", 32) + ":" + contract.Talos().WithBackports().String()
			original := generatedConfig(g, bundle, contract, machine.TypeControlPlane, image)

			converted := run(original, "convert", "-f", "-", "--name", "controlplane", "--secrets-file", filepath.Join(dir, "secrets.yaml")).exits(g, cli.ExitFine)
			g.Expect(converted.out).NotTo(ContainSubstring("factory.example.com"))
			g.Expect(converted.errOut).NotTo(ContainSubstring("warning"))

			notes := settings.FindStringSubmatch(converted.errOut)
			g.Expect(notes).NotTo(BeNil(), converted.errOut)

			cluster := fmt.Sprintf(wholeCluster, contract.String()+", "+notes[1], "cluster.x-k8s.io/control-plane: ''", "controlplane")
			cluster = strings.Replace(cluster, "patchRefs:", "install: "+notes[2]+", patchRefs:", 1)

			rendered := run(converted.out+cluster, "render", "-f", "-", "-f", dir, "--show-secrets").exits(g, cli.ExitFine)
			g.Expect(canonicalDocuments(g, rendered.out)).To(BeComparableTo(canonicalDocuments(g, original)))
		})
	}
}
