// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

const (
	vipDocument   = "documents: [{kind: Layer2VIPConfig, layer2VIPConfig: {name: 192.0.2.10, link: eth0}}]"
	vipDeletion   = "priority: 10, deletions: [{kind: Layer2VIPConfig, name: 192.0.2.10}]"
	clusterPorts  = "2379-2380, 6443, 10250, 50000-50001"
	defaultIssuer = "https://192.0.2.10:6443"
)

// vipCluster returns the render input of a machine in a cluster whose endpoint is a virtual IP.
func vipCluster(t *testing.T, contract string, controlPlane bool) machineconfig.Input {
	t.Helper()

	in := input(t, contract, controlPlane)
	in.Cluster.Spec.ControlPlaneEndpoint.Host = "192.0.2.10"
	in.Patches = []*machineconfig.Patch{controlPlanePatch(t, "vip", vipDocument)}

	return in
}

func controlPlanePatch(t *testing.T, name, spec string) *machineconfig.Patch {
	t.Helper()

	return patch(t, fmt.Sprintf("{metadata: {name: %s}, spec: {layer: Role, role: ControlPlane, clusterName: c1, %s}}", name, spec))
}

func withPatch(t *testing.T, in machineconfig.Input, allow, spec string) machineconfig.Input {
	t.Helper()

	in.Patches = append(slices.Clone(in.Patches), patch(t, fmt.Sprintf(
		"{metadata: {name: harm, annotations: {%s: %q}}, spec: {layer: Machine, clusterName: c1, machineSelector: {matchExpressions: [{key: none, operator: DoesNotExist}]}, %s}}",
		bootstrapv1.AllowAnnotation, allow, spec)))

	return in
}

// onNode returns a render input for a node that currently runs the config rendered from an earlier input.
func onNode(t *testing.T, in, earlier machineconfig.Input) machineconfig.Input {
	t.Helper()

	earlier.Descriptive = true

	running, err := machineconfig.Render(earlier)
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	in.Running = running.Bytes

	return in
}

func firewallSpec(tcp, udp string) string {
	rule := func(protocol, ports string) string {
		return fmt.Sprintf(", {kind: NetworkRuleConfig, networkRuleConfig: {name: %[1]s, portSelector: {protocol: %[1]s, ports: [%s]}, ingress: [{subnet: 0.0.0.0/0}]}}", protocol, ports)
	}

	return "documents: [{kind: NetworkDefaultActionConfig, networkDefaultActionConfig: {ingress: block}}" + rule("tcp", tcp) + rule("udp", udp) + "]"
}

// rulesSpec has one rule for each list of sources, and leaves the default action at accept.
func rulesSpec(protocol, ports string, sources ...string) string {
	var documents []string
	for i, ingress := range sources {
		documents = append(documents, fmt.Sprintf(
			"{kind: NetworkRuleConfig, networkRuleConfig: {name: rule-%d, portSelector: {protocol: %s, ports: [%s]}%s}}", i, protocol, ports, ingress))
	}

	return "documents: [" + strings.Join(documents, ", ") + "]"
}

func from(subnet string) string { return ", ingress: [{subnet: '" + subnet + "'}]" }

func apiServerFlags(flags string) string {
	return legacySpec("cluster: {apiServer: {extraArgs: {" + flags + "}}}")
}

func ofRule(rule string) types.GomegaMatcher { return HaveSuffix("[rule: " + rule + "]") }

func TestSettingsThatCauseAnOutageAreRejectedOnlyWhenNew(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct {
		contract, spec, rule, message string
		worker, breaksInstall         bool
	}{
		"legacy sysctl":           {"v1.12", legacySpec("machine: {sysctls: {vm.overcommit_memory: '2'}}"), "kubelet-sysctl", "vm.overcommit_memory is 1", true, true},
		"sysctl document":         {"v1.14", "documents: [{kind: SysctlConfig, sysctlConfig: {params: {kernel/panic: '0'}}}]", "kubelet-sysctl", "kernel.panic is 10", false, true},
		"etcd port":               {"v1.14", firewallSpec("2379, 6443, 10250, 50000-50001", "4789"), "firewall", "tcp port 2380", false, true},
		"Talos API as UDP":        {"v1.13", firewallSpec("10240-10260", "4789, 50000"), "firewall", "tcp port 50000", true, true},
		"legacy Flannel":          {"v1.12", firewallSpec(clusterPorts, "8472"), "firewall", "udp port 4789", false, true},
		"Flannel on worker":       {"v1.14", firewallSpec(clusterPorts, "8472"), "firewall", "udp port 4789", true, true},
		"rule without sources":    {"v1.14", rulesSpec("tcp", "50000", ""), "firewall", "tcp port 50000", false, true},
		"range without sources":   {"v1.12", rulesSpec("udp", "4000-5000", ""), "firewall", "udp port 4789", true, true},
		"rules without agreement": {"v1.13", rulesSpec("tcp", "6443", from("192.0.2.0/24"), from("2001:db8::/32")), "firewall", "tcp port 6443", false, true},
		"all sources excepted": {
			"v1.14", rulesSpec("tcp", "10250", ", ingress: [{subnet: 192.0.2.0/24, except: 192.0.2.0/24}]"), "firewall", "tcp port 10250", true, true,
		},

		"legacy API port":   {"v1.13", legacySpec("cluster: {controlPlane: {localAPIServerPort: 7443}}"), "endpoint-port", "use port 6443", false, true},
		"API port":          {"v1.14", "documents: [{kind: KubeAPIServerConfig, kubeAPIServerConfig: {apiPort: 7443}}]", "endpoint-port", "use port 6443", false, true},
		"virtual IP":        {"v1.14", vipDeletion, "endpoint-vip", "192.0.2.10", false, false},
		"issuer flag":       {"v1.12", apiServerFlags("service-account-issuer: ['https://oidc.example.com']"), "token-issuer", "their issuer", false, false},
		"audience flag":     {"v1.13", apiServerFlags("api-audiences: ['a,b']"), "token-issuer", "their audience", false, false},
		"issuer":            {"v1.14", "documents: [{kind: KubeAPIServerConfig, kubeAPIServerConfig: {extraArgs: {service-account-issuer: ['https://a']}}}]", "token-issuer", "their issuer", false, false},
		"legacy KubePrism":  {"v1.13", legacySpec("machine: {features: {kubePrism: {enabled: false}}}"), "kubeprism", "Flannel, kube-proxy", false, false},
		"KubePrism deleted": {"v1.14", "deletions: [{kind: KubePrismConfig}]", "kubeprism", "Flannel, kube-proxy", true, false},
		"KubePrism moved":   {"v1.14", "documents: [{kind: KubePrismConfig, kubePrismConfig: {port: 7446}}]", "kubeprism", "port 7445", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			g := NewWithT(t)
			good := vipCluster(t, tc.contract, !tc.worker)
			harmful := withPatch(t, good, "", tc.spec)
			rejected := MatchError(And(ContainSubstring("TalosConfigPatch harm"), ContainSubstring(tc.message), ofRule(tc.rule)))

			g.Expect(machineconfig.Render(onNode(t, harmful, good))).Error().To(rejected, "new on a node")
			g.Expect(renderWarnings(t, onNode(t, withPatch(t, good, tc.rule, tc.spec), good))).To(ofRule(tc.rule), "allowed")
			g.Expect(renderWarnings(t, onNode(t, harmful, harmful))).To(ofRule(tc.rule), "already on the node")
			g.Expect(machineconfig.Render(onNode(t, good, harmful))).Error().NotTo(HaveOccurred(), "patch deleted")

			proposed := harmful
			described := harmful
			proposed.Proposed = true
			described.Descriptive = true
			g.Expect(renderWarnings(t, described)).To(ofRule(tc.rule), "only described")
			g.Expect(machineconfig.Render(proposed)).Error().To(rejected, "in files")

			harmful.FirstInstall = true
			harmful.InUse = map[machineconfig.ObjectKey]bool{{Kind: machineconfig.KindCluster, Name: "c1"}: true}

			if tc.breaksInstall {
				g.Expect(machineconfig.Render(harmful)).Error().To(rejected, "first install")
				harmful.InUse[machineconfig.ObjectKey{Kind: machineconfig.KindTalosConfigPatch, Name: "harm"}] = true
			}

			g.Expect(renderWarnings(t, harmful)).To(ofRule(tc.rule), "replacement machine")
		})
	}
}

func TestChangesThatCauseNoOutageAreAccepted(t *testing.T) {
	t.Parallel()

	for name, spec := range map[string]string{
		"required sysctl value": legacySpec("machine: {sysctls: {vm.overcommit_memory: '1', kernel.panic: '10'}}"),
		"complete firewall":     firewallSpec(clusterPorts, "4789"),
		"closed unused port":    rulesSpec("tcp", "9100", ""),
		"nested sources":        rulesSpec("tcp", "50000", from("192.0.2.0/25"), from("0.0.0.0/0"), from("192.0.2.8/29")),
		"additional issuer": "documents: [{kind: KubeAPIServerConfig, kubeAPIServerConfig: {extraArgs: {service-account-issuer: ['https://oidc.example.com', '" +
			defaultIssuer + "']}}}]",
	} {
		t.Run(name, func(t *testing.T) {
			good := vipCluster(t, "v1.14", true)
			NewWithT(t).Expect(renderWarnings(t, onNode(t, withPatch(t, good, "", spec), good))).NotTo(ContainSubstring("[rule:"), name)
		})
	}
}

// The first issuer in the list signs new tokens. Issuer a may be removed from a node where it is second, but not from
// one where it is first. onNode takes the desired config, then the running one.
func TestOldServiceAccountIssuerCanBeRemovedOnceItNoLongerSigns(t *testing.T) {
	t.Parallel()

	issuers := func(list string) machineconfig.Input {
		return withPatch(t, vipCluster(t, "v1.14", true), "", "documents: [{kind: KubeAPIServerConfig, kubeAPIServerConfig: {extraArgs: {service-account-issuer: ["+list+"]}}}]")
	}

	g := NewWithT(t)
	g.Expect(machineconfig.Render(onNode(t, issuers("'https://b'"), issuers("'https://b', 'https://a'")))).Error().NotTo(HaveOccurred())
	g.Expect(machineconfig.Render(onNode(t, issuers("'https://b'"), issuers("'https://a', 'https://b'")))).Error().To(MatchError(ofRule("token-issuer")))
}

// The patch with the endpoint's virtual IP is narrowed to the machines in rack b. That is rejected while no
// control-plane machine is in that rack, and accepted once cp2 is.
func TestAtLeastOneControlPlaneMachineMustKeepTheEndpointVIP(t *testing.T) {
	t.Parallel()

	for _, spec := range []string{vipDocument, legacySpec("machine: {network: {interfaces: [{interface: eth0, dhcp: true, vip: {ip: 192.0.2.10}}]}}")} {
		t.Run(spec, func(t *testing.T) {
			g := NewWithT(t)
			before := vipCluster(t, "v1.13", true)
			before.Patches = []*machineconfig.Patch{controlPlanePatch(t, "vip", spec)}

			after := onNode(t, before, before)
			after.Patches = []*machineconfig.Patch{patch(t, "{metadata: {name: vip}, spec: {layer: Machine, clusterName: c1, machineSelector: {matchLabels: {rack: b}}, "+spec+"}}")}
			after.ControlPlanes = []machineconfig.Peer{{Machine: after.Machine, TalosConfig: after.TalosConfig}}
			g.Expect(machineconfig.Render(after)).Error().To(MatchError(ofRule("endpoint-vip")))

			holder := after.ControlPlanes[0]
			holder.Machine.Name = "cp2"
			holder.Machine.Labels = map[string]string{clusterv1.MachineControlPlaneLabel: "", "rack": "b"}
			after.ControlPlanes = append(after.ControlPlanes, holder)
			g.Expect(renderWarnings(t, after)).NotTo(ContainSubstring("endpoint-vip"))
		})
	}
}

func TestChangingTheAPIServerPortBehindAnExternalEndpointOnlyWarns(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	before := vipCluster(t, "v1.13", true)
	before.Patches = nil
	before.Proposed = true
	before.Cluster.Spec.ControlPlaneEndpoint.Port = 443
	g.Expect(renderWarnings(t, before)).To(BeEmpty())

	after := withPatch(t, before, "", legacySpec("cluster: {controlPlane: {localAPIServerPort: 7443}}"))
	g.Expect(renderWarnings(t, onNode(t, after, before))).To(ofRule("endpoint-port"))
}

// Only the control plane's config shows that Cilium replaces Flannel and kube-proxy. A worker is still checked for what
// Cilium needs: its firewall must open UDP port 8472, and it should keep KubePrism.
func TestWorkerValidationUsesTheControlPlanesCNI(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	in := vipCluster(t, "v1.14", false)
	in.Proposed = true
	in.Patches = append(in.Patches, controlPlanePatch(t, "cilium",
		"deletions: [{kind: KubeFlannelCNIConfig}], documents: [{kind: KubeProxyConfig, kubeProxyConfig: {enabled: false}}]"))

	g.Expect(renderWarnings(t, withPatch(t, in, "", firewallSpec(clusterPorts, "8472")))).To(BeEmpty())
	g.Expect(renderWarnings(t, withPatch(t, in, "", firewallSpec(clusterPorts, "53")))).To(ContainSubstring("udp 8472 for Cilium"))
	g.Expect(renderWarnings(t, withPatch(t, in, "", "deletions: [{kind: KubePrismConfig}]"))).To(ofRule("kubeprism"))
}

func TestKubePrismPortCanOnlyBeChosenForANewCluster(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	in := vipCluster(t, "v1.14", true)
	clusterConfig(&in).Spec.Network.KubePrismPort = new(int32(0))
	in.Proposed = true

	g.Expect(renderWarnings(t, in)).To(BeEmpty())
	g.Expect(machineconfig.Render(onNode(t, in, vipCluster(t, "v1.14", true)))).Error().To(MatchError(ofRule("kubeprism")))
}

func TestContractThatPredatesKubePrismGetsNoKubePrismWarning(t *testing.T) {
	t.Parallel()

	in := input(t, "v1.5", true)
	in.Proposed = true

	NewWithT(t).Expect(renderWarnings(t, in)).NotTo(ContainSubstring("KubePrism"))
}

// In a cluster of one node, a firewall that opens only the Kubernetes and Talos APIs causes just a warning. With a
// worker it is an error, because the worker needs trustd. The etcd ports are still not needed by any other node.
func TestFirewallMayClosePortsThatOnlyTheNodeItselfUses(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	in := input(t, "v1.14", true)
	in.FirstInstall = true
	in.Cluster.Status.ControlPlane = &clusterv1.ClusterControlPlaneStatus{DesiredReplicas: new(int32(1))}

	onlyAPIs := withPatch(t, in, "", firewallSpec("6443, 50000", "53"))
	g.Expect(renderWarnings(t, onlyAPIs)).To(ContainSubstring("tcp port 2380"))

	in.Cluster.Status.Workers = &clusterv1.WorkersStatus{DesiredReplicas: new(int32(1))}
	g.Expect(machineconfig.Render(onlyAPIs)).Error().To(MatchError(And(ContainSubstring("trustd"), Not(ContainSubstring("etcd")))))
}

func TestFirewallErrorNamesThePatchThatClosesThePort(t *testing.T) {
	t.Parallel()

	in := vipCluster(t, "v1.14", true)
	in.Proposed = true
	in.Patches = append(in.Patches, controlPlanePatch(t, "firewall", firewallSpec(clusterPorts, "4789")))

	NewWithT(t).Expect(machineconfig.Render(withPatch(t, in, "", "deletions: [{kind: NetworkRuleConfig, name: udp}]"))).Error().
		To(MatchError(HavePrefix("Machine layer: TalosConfigPatch harm spec.deletions[0]")))
}
