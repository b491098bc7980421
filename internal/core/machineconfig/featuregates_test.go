// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
)

func modernAPIServerFlags(flags string) string {
	return "documents: [{kind: KubeAPIServerConfig, kubeAPIServerConfig: {extraArgs: {" + flags + "}}}]"
}

func proposedAt(t *testing.T, contract, kubernetes, spec string) machineconfig.Input {
	t.Helper()

	in := atVersion(withPatch(t, input(t, contract, asControlPlane), allowNoRule, spec), kubernetes)
	in.Proposed = true

	return in
}

// The API server does not start with a feature gate that is removed, or locked to another value. Each gate renders
// without a warning at the Kubernetes version accepted, and fails at the version rejected. v1.14 is the config
// contract.
func TestAFeatureGateIsRejectedFromTheVersionThatRemovesOrLocksIt(t *testing.T) {
	t.Parallel()

	for gate, tc := range map[string]struct{ accepted, rejected, message string }{
		"SidecarContainers=true":                    {"v1.36.3", "v1.37.0", "1.37 has removed the feature gate SidecarContainers"},
		"MemoryManager=true":                        {"v1.35.4", "v1.37.0", "1.36 has removed the feature gate MemoryManager"},
		"TopologyAwareHints=true":                   {accepted: "v1.35.4", rejected: "v1.36.0", message: "1.36 has removed"},
		"StructuredAuthorizationConfiguration=true": {accepted: "v1.35.4", rejected: "v1.36.0", message: "1.36 has removed"},
		"StatefulSetAutoDeletePVC=true":             {accepted: "v1.34.3", rejected: "v1.35.0", message: "1.35 has removed"},
		"AllowServiceLBStatusOnNonLB=false":         {accepted: "v1.34.3", rejected: "v1.35.0", message: "1.35 has removed"},
		"NodeSwap=false":                            {"v1.33.7", "v1.34.0", "1.34 has locked the feature gate NodeSwap to true"},
		"kube:GitRepoVolumeDriver=1":                {accepted: "v1.35.4", rejected: "v1.36.0", message: "1.36 has locked the feature gate GitRepoVolumeDriver to false"},
	} {
		t.Run(gate, func(t *testing.T) {
			g := NewWithT(t)
			spec := modernAPIServerFlags("feature-gates: ['" + gate + "']")

			g.Expect(machineconfig.Render(proposedAt(t, "v1.14", tc.accepted, spec))).NotTo(HaveField("Warnings", ContainElement(ofRule("removed-setting"))), gate)
			g.Expect(machineconfig.Render(proposedAt(t, "v1.14", tc.rejected, spec))).Error().To(
				MatchError(And(ContainSubstring(tc.message), ContainSubstring("remove it"), ofRule("removed-setting"))), gate)
		})
	}
}

// Each case sets a feature gate that is locked or removed in some Kubernetes version, in a way that need not stop the
// component. The render must succeed. It warns only if the component's version is unknown.
func TestAFeatureGateIsAcceptedUnlessItIsCertainToStopItsComponent(t *testing.T) {
	t.Parallel()

	const customKubelet = "documents: [{kind: KubeletConfig, kubeletConfig: {config: {featureGates: {NodeSwap: false}}, image: example.com/kubelet:custom}}]"

	for name, tc := range map[string]struct {
		kubernetes, spec string
		warns            bool
	}{
		"the locked value":         {kubernetes: "v1.36.3", spec: modernAPIServerFlags("feature-gates: [NodeSwap=true]"), warns: false},
		"a later value":            {kubernetes: "v1.36.3", spec: modernAPIServerFlags("feature-gates: [NodeSwap=false, NodeSwap=true]"), warns: false},
		"an emulated version":      {kubernetes: "v1.34.3", spec: modernAPIServerFlags("feature-gates: [NodeSwap=false], emulated-version: ['1.33']"), warns: false},
		"a flag that is ignored":   {kubernetes: "v1.36.3", spec: "documents: [{kind: KubeProxyConfig, kubeProxyConfig: {extraArgs: {feature-gates: [KMSv2=true]}}}]", warns: false},
		"a pre-release":            {kubernetes: "v1.37.0-alpha.1", spec: modernAPIServerFlags("feature-gates: [SidecarContainers=true]"), warns: false},
		"an image without version": {kubernetes: "v1.36.3", spec: customKubelet, warns: true},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			warned := HaveField("Warnings", ContainElement(ofRule("removed-setting")))

			if !tc.warns {
				warned = Not(warned)
			}

			g.Expect(machineconfig.Render(proposedAt(t, "v1.14", tc.kubernetes, tc.spec))).To(warned, name)
		})
	}
}

// CPUManager is locked to true. The kubelet's config file sets it to false, and a flag sets it back. That works up to
// Kubernetes 1.31, and is rejected from 1.32. v1.12 is the config contract.
func TestAFlagOverridesALockedGateInTheKubeletsFileOnlyBeforeKubernetes132(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	spec := legacySpec("machine: {kubelet: {extraConfig: {featureGates: {CPUManager: false}}, extraArgs: {feature-gates: [CPUManager=true]}}}")

	g.Expect(machineconfig.Render(proposedAt(t, "v1.12", "v1.31.14", spec))).Error().NotTo(HaveOccurred())
	g.Expect(machineconfig.Render(proposedAt(t, "v1.12", "v1.32.0", spec))).Error().To(MatchError(ContainSubstring("locked the feature gate CPUManager")))
}

// The table of feature gates must cover the newest supported Kubernetes. KMSv2 was removed long ago, so the render
// rejects it if the table covers that version.
func TestFeatureGatesAreKnownUpToTheNewestSupportedKubernetes(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	contracts := version.Supported()
	contract := contracts[len(contracts)-1]

	newest, err := version.NewestKubernetes(contract.Talos())
	g.Expect(err).NotTo(HaveOccurred())

	in := proposedAt(t, contract.String(), newest.String(), modernAPIServerFlags("feature-gates: [KMSv2=true]"))
	g.Expect(machineconfig.Render(in)).Error().To(MatchError(ofRule("removed-setting")), "run make update-feature-gates")
}
