// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"testing"

	. "github.com/onsi/gomega"
)

const (
	caseFiles = "testdata/cases/"

	// hostCluster is a cluster with one control-plane host, whose virtual IP is the control-plane endpoint.
	hostCluster = caseFiles + "default-dhcp-off/before.yaml"
)

// hostPatch returns a file with a patch for the host of hostCluster.
func hostPatch(t *testing.T, allow, spec string) string {
	t.Helper()

	return tempFile(t, fmt.Sprintf(`apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: extra, namespace: default, annotations: {bootstrap.ichor.maesh.dev/allow: %q}}
spec: {layer: Machine, priority: 10, clusterName: lab, machineSelector: {matchLabels: {infrastructure.ichor.maesh.dev/host: lab-cp-1}}, %s}
`, allow, spec))
}

func legacyDocument(content string) string {
	return "documents: [{kind: Config, config: {" + content + "}}]"
}

func TestValidateAndDiffRejectPatchesThatWouldCauseAnOutage(t *testing.T) {
	t.Parallel()

	for rule, spec := range map[string]string{
		"kubelet-sysctl": legacyDocument("machine: {sysctls: {vm.overcommit_memory: '2'}}"),
		"endpoint-port":  legacyDocument("cluster: {controlPlane: {localAPIServerPort: 7443}}"),
		"token-issuer":   legacyDocument("cluster: {apiServer: {extraArgs: {service-account-issuer: ['https://oidc.example.com']}}}"),
		"kubeprism":      legacyDocument("machine: {features: {kubePrism: {enabled: false}}}"),
		"endpoint-vip":   "deletions: [{kind: Layer2VIPConfig, name: 192.0.2.10}]",
		"firewall": "documents: [{kind: NetworkDefaultActionConfig, networkDefaultActionConfig: {ingress: block}}, {kind: NetworkRuleConfig, networkRuleConfig: " +
			"{name: cluster, portSelector: {ports: [2379-2380, 10250, 50000-50001], protocol: tcp}, ingress: [{subnet: 0.0.0.0/0}]}}]",
	} {
		t.Run(rule, func(t *testing.T) {
			t.Parallel()

			g := NewWithT(t)
			harmful := hostPatch(t, "", spec)
			allowed := hostPatch(t, rule, spec)
			rejected := MatchRegexp(`error: .*TalosConfigPatch default/extra.*\[rule: ` + rule + `\]`)

			out, _ := exits(g, ExitFindings, "validate", "-f", hostCluster, "-f", harmful)
			g.Expect(out).To(rejected)

			out, errOut := exits(g, ExitFindings, "diff", "--from", hostCluster, "-f", hostCluster, "-f", harmful)
			g.Expect(errOut).To(rejected)
			g.Expect(out).To(ContainSubstring(": Impossible"))

			// The diff passes if the rule is allowed, if the cluster already runs the patch, and if the patch is deleted.
			diff := []string{"diff", "--fail-on-impossible", "--from", hostCluster, "-f", hostCluster}
			exits(g, ExitFine, append(diff, "-f", allowed)...)
			exits(g, ExitFine, append(diff, "--from", harmful, "-f", harmful)...)
			exits(g, ExitFine, append(diff, "--from", harmful)...)
		})
	}
}

// Moving the API server off the endpoint's port breaks the rule endpoint-port, so validate exits with 1. The allow
// annotation on that patch must suffice, although a later layer's patch sets the virtual IP that makes it a conflict.
func TestAllowAnnotationPermitsANewAPIServerPortBeforeTheVIPIsSet(t *testing.T) {
	t.Parallel()

	for allow, want := range map[string]int{"": 1, "endpoint-port": 0} {
		t.Run(allow, func(t *testing.T) {
			g := NewWithT(t)

			patch := tempFile(t, fmt.Sprintf(`apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: a, namespace: default, annotations: {bootstrap.ichor.maesh.dev/allow: %q}}
spec: {layer: Role, role: ControlPlane, clusterName: lab, %s}
`, allow, legacyDocument("cluster: {controlPlane: {localAPIServerPort: 7443}}")))

			exits(g, want, "validate", "-f", hostCluster, "-f", patch)
		})
	}
}
