// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/configpatcher"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"github.com/siderolabs/talos/pkg/machinery/config/generate"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	ichorversion "github.com/maesh-dev/ichor/internal/core/version"
)

// userChanges returns Talos patches that set, append, replace and delete values.
func userChanges(contract ichorversion.Contract, role machine.Type) []string {
	const head = "apiVersion: v1alpha1\nkind: "

	changes := []string{
		"machine: {certSANs: [node.example.com], features: {diskQuotaSupport: {$patch: delete}}}",
		head + "HostnameConfig\nauto: 'off'\nhostname: node-1",
		head + "RegistryAuthConfig\nname: registry.example.com\nusername: puller\npassword: not-a-real-password",
	}

	if contract.AtLeast(14) {
		changes = append(changes, head+"KubeletConfig\nconfig: {maxPods: 200}")
	} else {
		changes = append(changes, "machine: {kubelet: {extraConfig: {maxPods: 200}}}\ncluster: {network: {cni: {name: none}}}")
	}

	const (
		exemption = "{exemptions: {namespaces: [storage]}, defaults: {enforce: restricted}}"
		audit     = "{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: None, verbs: [get]}, {level: Metadata}]}"
	)

	switch {
	case role == machine.TypeWorker:
		return changes
	case contract.AtLeast(14):
		return append(changes, head+"KubeFlannelCNIConfig\n$patch: delete", head+"KubeAuditPolicyConfig\nconfiguration: "+audit,
			head+"KubeAdmissionControlConfig\nname: PodSecurity\nconfiguration: "+exemption)
	default:
		return append(changes, "cluster: {apiServer: {auditPolicy: "+audit+", admissionControl: [{name: PodSecurity, configuration: "+exemption+"}]}}")
	}
}

// generatedConfig is what talosctl gen config writes, with comments and user changes.
func generatedConfig(g Gomega, bundle *secrets.Bundle, contract ichorversion.Contract, role machine.Type, installer string) string {
	input, err := generate.NewInput("demo", "https://api.example.com:6443", "1.34.2", generate.WithVersionContract(contract.Machinery()),
		generate.WithSecretsBundle(bundle), generate.WithDNSDomain("demo.local"), generate.WithInstallDisk("/dev/sda"),
		generate.WithInstallImage(installer))
	g.Expect(err).NotTo(HaveOccurred())

	input.PodNet = []string{"10.32.0.0/16"}

	stock, err := input.Config(role)
	g.Expect(err).NotTo(HaveOccurred())

	patches, err := configpatcher.LoadPatches(userChanges(contract, role))
	g.Expect(err).NotTo(HaveOccurred())

	patched, err := configpatcher.Apply(configpatcher.WithConfig(stock), patches)
	g.Expect(err).NotTo(HaveOccurred())

	provider, err := patched.Config()
	g.Expect(err).NotTo(HaveOccurred())

	text, err := provider.EncodeString()
	g.Expect(err).NotTo(HaveOccurred())

	// Change a list item, which no patch can express by appending.
	return strings.ReplaceAll(text, "- kube-system", "- platform")
}

func canonicalDocuments(g Gomega, text string) string {
	provider, err := configloader.NewFromBytes([]byte(text))
	g.Expect(err).NotTo(HaveOccurred())

	encoded, err := provider.EncodeString(encoder.WithComments(encoder.CommentsDisabled))
	g.Expect(err).NotTo(HaveOccurred())

	return strings.Join(slices.Sorted(strings.SplitSeq(strings.TrimSpace(encoded), "\n---\n")), "\n---\n")
}

// wholeCluster returns the manifests that convert tells the user to create for a complete machine config.
const wholeCluster = `---
{apiVersion: cluster.x-k8s.io/v1beta2, kind: Cluster, metadata: {name: demo}, spec: {controlPlaneEndpoint: {host: api.example.com, port: 6443},
  clusterNetwork: {serviceDomain: demo.local, pods: {cidrBlocks: [10.32.0.0/16]}}}}
---
{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosClusterConfig, metadata: {name: demo},
  spec: {clusterName: demo, secretsRef: {name: controlplane-secrets-bundle}, talos: {configContract: %s}}}
---
{apiVersion: cluster.x-k8s.io/v1beta2, kind: Machine, metadata: {name: m, labels: {%s}}, spec: {clusterName: demo, version: v1.34.2,
  bootstrap: {configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfig, name: m}}}}
---
{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfig, metadata: {name: m}, spec: {patchRefs: [{name: %s}]}}
`

// Converting a complete machine config to manifests and rendering those must yield the original config, for every
// contract and role. The conversion requires --secrets-file, and keeps secrets and the Kubernetes version out of the
// manifests.
func TestCompleteMachineConfigSurvivesConvertAndRender(t *testing.T) {
	t.Parallel()

	for _, contract := range ichorversion.Supported() {
		t.Run(contract.String(), func(t *testing.T) {
			t.Parallel()
			g := NewWithT(t)
			dir := t.TempDir()

			bundle, err := secrets.New(machinerysecrets.NewClock(), contract, secrets.WithECDSAServiceAccountKey())
			g.Expect(err).NotTo(HaveOccurred())

			for _, role := range []machine.Type{machine.TypeControlPlane, machine.TypeWorker} {
				original := generatedConfig(g, bundle, contract, role, "registry.example.com/installer:"+contract.Talos().String())
				args := []string{"convert", "-f", "-", "--name", role.String()}
				g.Expect(run(original, args...).String()).To(MatchRegexp(`(?s)^exit status 1.*--secrets-file`))

				converted := run(original, append(args, "--secrets-file", filepath.Join(dir, role.String()+".yaml"))...).exits(g, cli.ExitFine)
				g.Expect(converted.errOut).To(MatchRegexp(`(?s)10.32.0.0/16.*configContract.* %s,.*v1.34.2`, contract))
				g.Expect(converted.out).NotTo(ContainSubstring("v1.34.2"), "images must follow the Machine")
				g.Expect(converted.String()).NotTo(Or(ContainSubstring(bundle.TrustdInfo.Token), ContainSubstring("not-a-real-password")))

				label := map[machine.Type]string{machine.TypeControlPlane: clusterv1.MachineControlPlaneLabel + ": ''"}[role]

				rendered := run(converted.out+fmt.Sprintf(wholeCluster, contract, label, role), "render", "-f", "-", "-f", dir, "--show-secrets").exits(g, cli.ExitFine)
				g.Expect(canonicalDocuments(g, rendered.out)).To(BeComparableTo(canonicalDocuments(g, original)))
			}
		})
	}
}

// Additional trusted CAs fit neither into the patch nor into the secrets bundle, and must not be dropped silently.
func TestConvertRejectsACompleteConfigWithAdditionalAcceptedCAs(t *testing.T) {
	t.Parallel()

	got := run("", "convert", "-f", "../../internal/core/machineconfig/testdata/golden/v1.14/worker-all-settings.yaml")
	NewWithT(t).Expect(got.String()).To(MatchRegexp(`(?s)^exit status 1.*/machine/acceptedCAs.*KubeAPIServerCAConfig: differs.*acceptedCAsSecretRef`))
}
