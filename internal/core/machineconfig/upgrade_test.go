// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

func atVersion(in machineconfig.Input, kubernetes string) machineconfig.Input {
	in.Machine.KubernetesVersion = kubernetes

	return in
}

// besidePeer returns the input of a new machine in a cluster where another machine runs the patch of withPatch.
func besidePeer(in, peer machineconfig.Input) machineconfig.Input {
	peer.Machine.Name = "peer"
	in.FirstInstall = true
	in.Joined = []machineconfig.Peer{{Machine: peer.Machine, TalosConfig: peer.TalosConfig}}
	in.InUse = map[machineconfig.ObjectKey]bool{{Kind: "TalosConfigPatch", Name: "harm"}: true}

	return in
}

func TestAnUpgradeIsRejectedIfItBreaksASettingThatNodesRun(t *testing.T) {
	t.Parallel()

	const removed, gate = "removed-setting", "SizeMemoryBackedVolumes"

	digest := "@sha256:" + strings.Repeat("0", 64)
	document := func(kind, field, content string) string {
		return "documents: [{kind: " + kind + ", " + field + ": {" + content + "}}]"
	}

	for name, tc := range map[string]struct{ contract, spec, rule, message string }{
		"gate in a list":      {"v1.12", apiServerFlags("feature-gates: ['A=true, UserNamespacesPodSecurityStandards=true']"), removed, "1.35 has removed the feature gate UserNamespacesPodSecurityStandards"},
		"scheduler gate":      {"v1.14", document("KubeSchedulerConfig", "kubeSchedulerConfig", "extraArgs: {feature-gates: ["+gate+"=true]}"), removed, gate},
		"kubelet flag":        {"v1.13", legacySpec("machine: {kubelet: {extraArgs: {pod-infra-container-image: [pause]}}}"), removed, "flag pod-infra-container-image"},
		"legacy kubelet gate": {"v1.13", legacySpec("machine: {kubelet: {extraConfig: {featureGates: {" + gate + ": true}}}}"), removed, "extraConfig/featureGates/" + gate},
		"kubelet gate":        {"v1.14", document("KubeletConfig", "kubeletConfig", "config: {featureGates: {"+gate+": true}}"), removed, gate},
		"kube-proxy gate":     {"v1.14", document("KubeProxyConfig", "kubeProxyConfig", "config: {featureGates: {"+gate+": true}}"), removed, gate},
		"locked gate":         {"v1.14", document("KubeletConfig", "kubeletConfig", "config: {featureGates: {ImageMaximumGCAge: false}}"), removed, "1.35 has locked"},
		"legacy digest":       {"v1.12", legacySpec("cluster: {apiServer: {image: 'example.com/kube-apiserver:v1.34.3" + digest + "'}}"), "pinned-digest", "to Kubernetes v1.34.3"},
		"digest":              {"v1.14", document("KubeletConfig", "kubeletConfig", "image: 'example.com/kubelet:v1.34.3"+digest+"'"), "pinned-digest", "to Kubernetes v1.34.3"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			g := NewWithT(t)
			plain := input(t, tc.contract, true)
			before := atVersion(withPatch(t, plain, "", tc.spec), "v1.34.3")
			after := atVersion(before, "v1.35.4")
			allowed := atVersion(withPatch(t, plain, tc.rule, tc.spec), "v1.35.4")
			rejected := MatchError(And(ContainSubstring("TalosConfigPatch harm"), ContainSubstring(tc.message), ofRule(tc.rule)))
			warned := HaveField("Warnings", ContainElement(ofRule(tc.rule)))

			g.Expect(machineconfig.Render(before)).NotTo(warned, "before the upgrade")
			g.Expect(machineconfig.Render(onNode(t, after, before))).Error().To(rejected, "in place")
			g.Expect(machineconfig.Render(besidePeer(after, before))).Error().To(rejected, "by replacement")
			g.Expect(machineconfig.Render(besidePeer(after, atVersion(before, "")))).Error().To(rejected, "beside a node of unknown version")
			g.Expect(machineconfig.Render(onNode(t, allowed, before))).To(warned, "allowed")
			g.Expect(machineconfig.Render(onNode(t, after, after))).To(warned, "a node that runs the version")
			g.Expect(machineconfig.Render(besidePeer(after, after))).To(warned, "a cluster that runs the version")
		})
	}
}

// A setting that Kubernetes has removed fails the render only if the machine runs the component that no longer accepts
// it. found marks the cases that must be rejected on Kubernetes v1.35.
func TestRemovedSettingsCountOnlyForTheComponentThatLostThem(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct {
		spec          string
		worker, found bool
	}{
		"admission plugin":    {spec: apiServerFlags("enable-admission-plugins: ['NodeRestriction,SecurityContextDeny']"), found: true},
		"API server flag":     {spec: apiServerFlags("cloud-config: [/a]"), found: true},
		"same flag elsewhere": {spec: legacySpec("cluster: {controllerManager: {extraArgs: {cloud-config: [/a]}}}")},
		"on a worker":         {spec: apiServerFlags("cloud-config: [/a]"), worker: true},
		"disabled component":  {spec: legacySpec("cluster: {proxy: {disabled: true, extraArgs: {feature-gates: [KMSv2=true]}}}")},
		"gate that is new":    {spec: apiServerFlags("feature-gates: [UserNamespacesHostNetworkSupport=true]")},
	} {
		t.Run(name, func(t *testing.T) {
			in := atVersion(withPatch(t, input(t, "v1.13", !tc.worker), "", tc.spec), "v1.35.4")
			in.Proposed = true

			if _, err := machineconfig.Render(in); tc.found {
				NewWithT(t).Expect(err).To(MatchError(ofRule("removed-setting")), name)
			} else {
				NewWithT(t).Expect(err).NotTo(HaveOccurred(), name)
			}
		})
	}
}
