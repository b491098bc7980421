// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/version"
)

func allowing(t *testing.T, name, allow, spec string) *machineconfig.Patch {
	t.Helper()

	return patch(t, fmt.Sprintf("{metadata: {name: %s, annotations: {%s: %q}}, spec: {layer: Cluster, clusterName: c1, %s}}", name, bootstrapv1.AllowAnnotation, allow, spec))
}

func legacySpec(content string) string {
	return "documents: [{kind: Config, config: {" + content + "}}]"
}

// The allow annotation turns the errors of the listed rules into warnings, but only for the patch that has it. Patch a
// allows two rules and an unknown one. Patch b allows none, so it fails on a rule that a allows.
func TestAllowAnnotationCoversOnlyItsOwnPatch(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)
	in := input(t, "v1.13", asControlPlane)

	in.Patches = []*machineconfig.Patch{allowing(t, "a", "etcd-config, host-address,typo", legacySpec("cluster: {etcd: {extraArgs: {brand-new: ['1']}}}, machine: {certSANs: ['a b']}"))}
	g.Expect(in.Patches[0].Check()).To(Succeed())

	rendered := mustRender(t, in)
	g.Expect(rendered.Warnings).To(ConsistOf(HaveSuffix("[rule: etcd-config]"), HaveSuffix("[rule: host-address]"), ContainSubstring(`cannot override "typo"`)))

	in.Patches = append(in.Patches, allowing(t, "b", allowNoRule, legacySpec("cluster: {etcd: {extraArgs: {another-one: ['1']}}}")))
	_, err := machineconfig.Render(in)
	g.Expect(machineconfig.Errors(err)).To(ConsistOf(MatchError(MatchRegexp(`TalosConfigPatch b .*\[rule: etcd-config\]$`))))
}

// Even a patch whose allow annotation lists every rule cannot touch the cluster's secrets, or pass a config that Talos
// itself rejects, such as a volume without its required fields.
func TestAllowAnnotationCannotOverrideTalosOrSecretRules(t *testing.T) {
	t.Parallel()

	for name, spec := range map[string]string{
		"token":                            "deletions: [{kind: Config, path: /machine/token}]",
		"CA flag":                          legacySpec("cluster: {apiServer: {extraArgs: {client-ca-file: [/var/ca]}}}"),
		"respelled CA flag":                legacySpec("cluster: {apiServer: {extraArgs: {client_ca_file: [/var/ca]}}}"),
		"file":                             legacySpec("machine: {files: [{op: create, path: /var/../system/state/config.yaml, content: x}]}"),
		"Talos, after an overridden error": "documents: [{kind: SysctlConfig, sysctlConfig: {params: {a.b: c}}}, {kind: UserVolumeConfig, userVolumeConfig: {name: a}}]",
	} {
		t.Run(name, func(t *testing.T) {
			in := input(t, "v1.13", asControlPlane)
			in.Patches = []*machineconfig.Patch{allowing(t, "a", strings.Trim(fmt.Sprint(rules.All()), "[]"), spec)}

			_, err := machineconfig.Render(in)
			NewWithT(t).Expect(err).To(MatchError(MatchRegexp(`rule: cluster-secret|is required`)), name)
		})
	}
}

// These etcd flags can destroy data, so they fall under the rule data-loss. Patch a allows only the rule
// component-flag, which must not let them pass.
func TestDangerousEtcdFlagsAreRejectedEvenIfComponentFlagsAreAllowed(t *testing.T) {
	t.Parallel()

	for _, flag := range []string{"force-new-cluster", "force-new-cluster=true", "initial-cluster", "initial-cluster-state", "unsafe-no-fsync=true"} {
		t.Run(flag, func(t *testing.T) {
			in := input(t, "v1.13", asControlPlane)
			in.Patches = []*machineconfig.Patch{allowing(t, "a", "component-flag", legacySpec("cluster: {etcd: {extraArgs: {"+flag+": ['true']}}}"))}

			_, err := machineconfig.Render(in)
			NewWithT(t).Expect(err).To(MatchError(ContainSubstring("[rule: data-loss]")), flag)
		})
	}
}

// A rule that was added later must not break a stored patch, so worker-taint only warns unless the render is strict.
// The rule does not apply on the newest Talos.
func TestNewValidationRuleOnlyWarnsOnStoredObjects(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)
	in := input(t, "v1.13", asWorker)

	in.Patches = []*machineconfig.Patch{allowing(t, "a", allowNoRule, legacySpec("machine: {nodeTaints: {gpu: 'true:NoSchedule'}}"))}
	g.Expect(in.Patches[0].Check()).To(Succeed())

	rendered := mustRender(t, in)
	g.Expect(rendered.Bytes).To(ContainSubstring("gpu: true:NoSchedule"))
	g.Expect(rendered.Warnings).To(ConsistOf(HaveSuffix("[rule: worker-taint]")))

	in.Strict = true
	g.Expect(machineconfig.Render(in)).Error().To(MatchError(HaveSuffix("[rule: worker-taint]")))

	in.Talos = version.Newest().Talos()
	g.Expect(machineconfig.Render(in)).Error().NotTo(HaveOccurred())
}

// Deleting a required document is rejected unless the same patch configures the component in the legacy Config
// document. want is a generated value, such as the image, that the config must then still contain.
func TestRequiredDocumentMayBeDeletedIfThePatchSetsItsLegacyEquivalent(t *testing.T) {
	t.Parallel()

	for _, tc := range []struct{ deletions, legacy, want string }{
		{deletions: "{kind: KubeletConfig}", legacy: "machine: {kubelet: {extraArgs: {v: ['2']}}}", want: "kubelet:v1.34.2"},
		{deletions: "{kind: KubeletConfig}", legacy: "machine: {kubelet: {extraArgs: {v: ['2']}}}", want: "defaultRuntimeSeccompProfileEnabled: true"},
		{deletions: "{kind: KubeSchedulerConfig}", legacy: "cluster: {scheduler: {extraArgs: {v: ['2']}}}", want: "kube-scheduler:v1.34.2"},
		{deletions: "{kind: KubeControllerManagerConfig}", legacy: "cluster: {controllerManager: {extraArgs: {v: ['2']}}}", want: "kube-controller-manager:v1.34.2"},
		{deletions: "{kind: KubeAPIServerConfig}, {kind: KubeAuthenticationConfig}", legacy: "cluster: {apiServer: {extraArgs: {v: ['2']}}}", want: "kube-apiserver:v1.34.2"},
		{deletions: "{kind: KubeNetworkConfig}, {kind: KubeFlannelCNIConfig}", legacy: "cluster: {network: {cni: {name: none}}}", want: "10.244.0.0/16"},
	} {
		t.Run(tc.deletions, func(t *testing.T) {
			g := NewWithT(t)
			in := input(t, "v1.14", asControlPlane)
			deletions := "deletions: [" + tc.deletions + "]"
			g.Expect(allowing(t, "a", allowNoRule, deletions).Check()).To(MatchError(HaveSuffix("[rule: required-document]")))

			in.Patches = []*machineconfig.Patch{allowing(t, "a", allowNoRule, deletions+", "+legacySpec(tc.legacy))}

			rendered := mustRender(t, in)
			g.Expect(rendered.Bytes).To(ContainSubstring(tc.want))
		})
	}
}

// Each patch risks data: two turn off a safety feature of etcd, and one mounts a directory over a user volume. It fails
// the render, or only warns if its allow annotation lists the rule data-loss.
func TestPatchThatLosesDataIsRejectedUnlessAllowed(t *testing.T) {
	t.Parallel()

	for _, spec := range []string{
		legacySpec("cluster: {etcd: {extraArgs: {unsafe-no-fsync: ['true']}}}"),
		legacySpec("cluster: {etcd: {extraArgs: {strict-reconfig-check: ['false']}}}"),
		"documents: [{kind: UserVolumeConfig, userVolumeConfig: {name: a, provisioning: {diskSelector: {match: '!system_disk'}, minSize: 1GiB}}}, " +
			"{kind: Config, config: {machine: {kubelet: {extraMounts: [{source: /var/data, destination: /var/mnt/a, type: bind}]}}}}]",
	} {
		t.Run(spec, func(t *testing.T) {
			g := NewWithT(t)
			in := input(t, "v1.13", asControlPlane)

			in.Patches = []*machineconfig.Patch{allowing(t, "a", allowNoRule, spec)}
			g.Expect(machineconfig.Render(in)).Error().To(MatchError(HaveSuffix("[rule: data-loss]")), spec)

			in.Patches = []*machineconfig.Patch{allowing(t, "a", "data-loss", spec)}
			g.Expect(machineconfig.Render(in)).To(HaveField("Warnings", ConsistOf(HaveSuffix("[rule: data-loss]"))), spec)
		})
	}
}

// Deleting KubeProxyConfig does not turn kube-proxy off, and only drops its pinned image. The render warns about that
// unless the patch also disables kube-proxy.
func TestDeletingTheKubeProxyDocumentWarnsUnlessKubeProxyIsDisabled(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)
	in := input(t, "v1.14", asControlPlane)
	deletions := "deletions: [{kind: KubeProxyConfig}]"

	for _, spec := range []string{deletions, deletions + ", " + legacySpec("cluster: {proxy: {mode: ipvs}}")} {
		in.Patches = []*machineconfig.Patch{allowing(t, "a", allowNoRule, spec)}
		g.Expect(machineconfig.Render(in)).To(HaveField("Warnings", ConsistOf(HaveSuffix("[rule: unpinned-proxy]"))), spec)
	}

	in.Patches = []*machineconfig.Patch{allowing(t, "a", allowNoRule, deletions+", "+legacySpec("cluster: {proxy: {disabled: true}}"))}
	g.Expect(machineconfig.Render(in)).To(HaveField("Warnings", BeEmpty()))
}
