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

// A setting that causes an outage is rejected when it is new to a node, and only warns if the patch allows the rule or
// the node already runs it. It blocks a new machine only if it breaks the install and no node runs the patch yet.
// withPatch adds the spec as a patch named harm, and onNode takes the desired config, then the running one.
// firewallSpec blocks all but the given TCP and UDP ports, and rulesSpec has one rule for each list of sources.
func TestSettingsThatCauseAnOutageAreRejectedOnlyWhenNew(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct {
		contract, spec, rule, message string
		worker, breaksInstall         bool
	}{
		"legacy sysctl":           {contract: "v1.12", spec: legacySpec("machine: {sysctls: {vm.overcommit_memory: '2'}}"), rule: "kubelet-sysctl", message: "vm.overcommit_memory is 1", worker: true, breaksInstall: true},
		"sysctl document":         {contract: "v1.14", spec: "documents: [{kind: SysctlConfig, sysctlConfig: {params: {kernel/panic: '0'}}}]", rule: "kubelet-sysctl", message: "kernel.panic is 10", worker: false, breaksInstall: true},
		"etcd port":               {contract: "v1.14", spec: firewallSpec("2379, 6443, 10250, 50000-50001", "4789"), rule: "firewall", message: "tcp port 2380", worker: false, breaksInstall: true},
		"Talos API as UDP":        {contract: "v1.13", spec: firewallSpec("10240-10260", "4789, 50000"), rule: "firewall", message: "tcp port 50000", worker: true, breaksInstall: true},
		"legacy Flannel":          {contract: "v1.12", spec: firewallSpec(clusterPorts, "8472"), rule: "firewall", message: "udp port 4789", worker: false, breaksInstall: true},
		"Flannel on worker":       {contract: "v1.14", spec: firewallSpec(clusterPorts, "8472"), rule: "firewall", message: "udp port 4789", worker: true, breaksInstall: true},
		"rule without sources":    {contract: "v1.14", spec: rulesSpec("tcp", "50000", ""), rule: "firewall", message: "tcp port 50000", worker: false, breaksInstall: true},
		"range without sources":   {contract: "v1.12", spec: rulesSpec("udp", "4000-5000", ""), rule: "firewall", message: "udp port 4789", worker: true, breaksInstall: true},
		"rules without agreement": {contract: "v1.13", spec: rulesSpec("tcp", "6443", from("192.0.2.0/24"), from("2001:db8::/32")), rule: "firewall", message: "tcp port 6443", worker: false, breaksInstall: true},
		"all sources excepted": {
			contract: "v1.14", spec: rulesSpec("tcp", "10250", ", ingress: [{subnet: 192.0.2.0/24, except: 192.0.2.0/24}]"), rule: "firewall", message: "tcp port 10250", worker: true, breaksInstall: true,
		},

		"legacy API port":   {contract: "v1.13", spec: legacySpec("cluster: {controlPlane: {localAPIServerPort: 7443}}"), rule: "endpoint-port", message: "use port 6443", worker: false, breaksInstall: true},
		"API port":          {contract: "v1.14", spec: "documents: [{kind: KubeAPIServerConfig, kubeAPIServerConfig: {apiPort: 7443}}]", rule: "endpoint-port", message: "use port 6443", worker: false, breaksInstall: true},
		"virtual IP":        {contract: "v1.14", spec: vipDeletion, rule: "endpoint-vip", message: "192.0.2.10", worker: false, breaksInstall: false},
		"issuer flag":       {contract: "v1.12", spec: apiServerFlags("service-account-issuer: ['https://oidc.example.com']"), rule: "token-issuer", message: "their issuer", worker: false, breaksInstall: false},
		"audience flag":     {contract: "v1.13", spec: apiServerFlags("api-audiences: ['a,b']"), rule: "token-issuer", message: "their audience", worker: false, breaksInstall: false},
		"issuer":            {contract: "v1.14", spec: "documents: [{kind: KubeAPIServerConfig, kubeAPIServerConfig: {extraArgs: {service-account-issuer: ['https://a']}}}]", rule: "token-issuer", message: "their issuer", worker: false, breaksInstall: false},
		"legacy KubePrism":  {contract: "v1.13", spec: legacySpec("machine: {features: {kubePrism: {enabled: false}}}"), rule: "kubeprism", message: "Flannel, kube-proxy", worker: false, breaksInstall: false},
		"KubePrism deleted": {contract: "v1.14", spec: "deletions: [{kind: KubePrismConfig}]", rule: "kubeprism", message: "Flannel, kube-proxy", worker: true, breaksInstall: false},
		"KubePrism moved":   {contract: "v1.14", spec: "documents: [{kind: KubePrismConfig, kubePrismConfig: {port: 7446}}]", rule: "kubeprism", message: "port 7445", worker: false, breaksInstall: false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			g := NewWithT(t)
			good := vipCluster(t, tc.contract, !tc.worker)
			harmful := withPatch(t, good, allowNoRule, tc.spec)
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

// Each patch touches a setting that an outage rule watches, but in a harmless way. Adding it to a running control-plane
// node must trigger no rule. firewallSpec blocks all but the given TCP and UDP ports, and rulesSpec has one rule for
// each list of sources.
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
			good := vipCluster(t, "v1.14", asControlPlane)
			NewWithT(t).Expect(renderWarnings(t, onNode(t, withPatch(t, good, allowNoRule, spec), good))).NotTo(ContainSubstring("[rule:"), name)
		})
	}
}

// The first issuer in the list signs new tokens. Issuer a may be removed from a node where it is second, but not from
// one where it is first. onNode takes the desired config, then the running one.
func TestOldServiceAccountIssuerCanBeRemovedOnceItNoLongerSigns(t *testing.T) {
	t.Parallel()

	issuers := func(list string) machineconfig.Input {
		return withPatch(t, vipCluster(t, "v1.14", asControlPlane), allowNoRule, "documents: [{kind: KubeAPIServerConfig, kubeAPIServerConfig: {extraArgs: {service-account-issuer: ["+list+"]}}}]")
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
			before := vipCluster(t, "v1.13", asControlPlane)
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

// Without the virtual IP's patch and with port 443, the endpoint is a load balancer that Ichor cannot see. Moving the
// API server to another port on a running node is then only a warning, because the user may reconfigure the load
// balancer.
func TestChangingTheAPIServerPortBehindAnExternalEndpointOnlyWarns(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	before := vipCluster(t, "v1.13", asControlPlane)
	before.Patches = nil
	before.Proposed = true
	before.Cluster.Spec.ControlPlaneEndpoint.Port = 443
	g.Expect(renderWarnings(t, before)).To(BeEmpty())

	after := withPatch(t, before, allowNoRule, legacySpec("cluster: {controlPlane: {localAPIServerPort: 7443}}"))
	g.Expect(renderWarnings(t, onNode(t, after, before))).To(ofRule("endpoint-port"))
}

// Only the control plane's config shows that Cilium replaces Flannel and kube-proxy. A worker is still checked for what
// Cilium needs: its firewall must open UDP port 8472, and it should keep KubePrism.
func TestWorkerValidationUsesTheControlPlanesCNI(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	in := vipCluster(t, "v1.14", asWorker)
	in.Proposed = true
	in.Patches = append(in.Patches, controlPlanePatch(t, "cilium",
		"deletions: [{kind: KubeFlannelCNIConfig}], documents: [{kind: KubeProxyConfig, kubeProxyConfig: {enabled: false}}]"))

	g.Expect(renderWarnings(t, withPatch(t, in, allowNoRule, firewallSpec(clusterPorts, "8472")))).To(BeEmpty())
	g.Expect(renderWarnings(t, withPatch(t, in, allowNoRule, firewallSpec(clusterPorts, "53")))).To(ContainSubstring("udp 8472 for Cilium"))
	g.Expect(renderWarnings(t, withPatch(t, in, allowNoRule, "deletions: [{kind: KubePrismConfig}]"))).To(ofRule("kubeprism"))
}

// Port 0 turns KubePrism off. That is fine for a new cluster, but is rejected for a node that runs with the default
// port, because its pods still reach the API server through it.
func TestKubePrismPortCanOnlyBeChosenForANewCluster(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	in := vipCluster(t, "v1.14", asControlPlane)
	clusterConfig(&in).Spec.Network.KubePrismPort = new(int32(0))
	in.Proposed = true

	g.Expect(renderWarnings(t, in)).To(BeEmpty())
	g.Expect(machineconfig.Render(onNode(t, in, vipCluster(t, "v1.14", asControlPlane)))).Error().To(MatchError(ofRule("kubeprism")))
}

func TestContractThatPredatesKubePrismGetsNoKubePrismWarning(t *testing.T) {
	t.Parallel()

	in := input(t, "v1.5", asControlPlane)
	in.Proposed = true

	NewWithT(t).Expect(renderWarnings(t, in)).NotTo(ContainSubstring("KubePrism"))
}

// In a cluster of one node, a firewall that opens only the Kubernetes and Talos APIs causes just a warning. With a
// worker it is an error, because the worker needs trustd. The etcd ports are still not needed by any other node.
func TestFirewallMayClosePortsThatOnlyTheNodeItselfUses(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	in := input(t, "v1.14", asControlPlane)
	in.FirstInstall = true
	in.Cluster.Status.ControlPlane = &clusterv1.ClusterControlPlaneStatus{DesiredReplicas: new(int32(1))}

	onlyAPIs := withPatch(t, in, allowNoRule, firewallSpec("6443, 50000", "53"))
	g.Expect(renderWarnings(t, onlyAPIs)).To(ContainSubstring("tcp port 2380"))

	in.Cluster.Status.Workers = &clusterv1.WorkersStatus{DesiredReplicas: new(int32(1))}
	g.Expect(machineconfig.Render(onlyAPIs)).Error().To(MatchError(And(ContainSubstring("trustd"), Not(ContainSubstring("etcd")))))
}

// The patch firewall blocks all but the needed ports. The patch harm then deletes its rule for Flannel's UDP port 4789.
// The error must blame that deletion, not the firewall.
func TestFirewallErrorNamesThePatchThatClosesThePort(t *testing.T) {
	t.Parallel()

	in := vipCluster(t, "v1.14", asControlPlane)
	in.Proposed = true
	in.Patches = append(in.Patches, controlPlanePatch(t, "firewall", firewallSpec(clusterPorts, "4789")))

	NewWithT(t).Expect(machineconfig.Render(withPatch(t, in, allowNoRule, "deletions: [{kind: NetworkRuleConfig, name: udp}]"))).Error().
		To(MatchError(HavePrefix("Machine layer: TalosConfigPatch harm spec.deletions[0]")))
}
