// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"crypto/tls"
	"net"
	"testing"

	"github.com/cosi-project/runtime/pkg/safe"
	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc/codes"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	sourceTime = "Talos source: controllers/time/sync.go; services/etcd.go and kubelet.go, Condition"

	onlyAPIDPatch = blockPatch + "---\napiVersion: v1alpha1\nkind: NetworkRuleConfig\nname: apid\n" +
		"portSelector: {ports: [50000], protocol: tcp}\ningress: [{subnet: 127.0.0.0/8}]\n"
)

// harmsAtNextBoot checks that a patch leaves the node ready, that the services do not start after a reboot, and that
// they do once the patch is removed.
func harmsAtNextBoot(patch string, services ...string) func(*testing.T, *subject) {
	return func(_ *testing.T, s *subject) {
		s.Expect(patchNow(s, patch)).To(Succeed())
		s.Expect(ready(s)).To(BeTrue())
		reboot(s)

		for _, id := range services {
			s.Consistently(func() string { return stateOf(s, id) }, "50ms", "10ms").ShouldNot(HavePrefix("Running"), id)
		}

		s.Expect(patchNow(s)).To(Succeed())
		s.Eventually(func() bool { return ready(s) }, wait, "5ms").Should(BeTrue())
	}
}

func patchEach(s *subject, nodes []*talossim.Node, patches ...string) {
	for _, n := range nodes {
		s.Expect(patchNow(s.asOf(n), patches...)).To(Succeed())
	}
}

// latentHarmCases are the conformance cases for harmful config changes that leave every process healthy at first.
var latentHarmCases = []claim{
	{
		behavior: "a node without a matching node IP has no kubelet after a reboot", source: "Talos source: controllers/k8s/nodeip.go",
		check: harmsAtNextBoot("apiVersion: v1alpha1\nkind: KubeNodeConfig\nnodeIP: {validSubnets: [10.50.0.0/24]}\n", "kubelet"),
	},
	{
		behavior: "the kubelet checks kernel parameters when it starts", source: "Kubernetes source: pkg/kubelet/cm/container_manager_linux.go",
		check: harmsAtNextBoot(`{machine: {sysctls: {vm.overcommit_memory: "2"}}}`, "kubelet"),
	},
	{
		behavior: "etcd does not start without an address to advertise", source: "Talos source: controllers/etcd/spec.go",
		check: harmsAtNextBoot("{cluster: {etcd: {advertisedSubnets: [10.99.0.0/24]}}}", "etcd"),
	},
	{
		behavior: "time stays synchronized without a time server until the next boot", source: sourceTime,
		check: harmsAtNextBoot("apiVersion: v1alpha1\nkind: TimeSyncConfig\nntp: {servers: [ntp.typo.invalid]}\n", "etcd", "kubelet"),
	},
	{
		behavior: "a node without a DNS server finds no time server after a reboot", source: sourceTime,
		options: subjectOptions{faults: talossim.Faults{DeadServer: "192.0.2.53"}},
		check:   harmsAtNextBoot("apiVersion: v1alpha1\nkind: ResolverConfig\nnameservers: [{address: 192.0.2.53}]\n", "etcd", "kubelet"),
	},
	{
		behavior: "a firewall between etcd members cuts off only one that restarts", source: sourceFirewall, options: three,
		check: func(_ *testing.T, s *subject) {
			patchEach(s, s.nodes, onlyAPIDPatch)
			s.Expect(ready(s)).To(BeTrue())
			reboot(s)
			s.Consistently(s.node.EtcdRuns, "50ms", "10ms").Should(BeFalse())
			patchEach(s, s.nodes)
			s.Eventually(func() bool { return ready(s) }, wait, "5ms").Should(BeTrue())
		},
	},
	{
		behavior: "a dead mirror fails the pulls of new images, unless the registry is its fallback", source: "Talos source: internal/pkg/containers/image",
		options: subjectOptions{faults: talossim.Faults{DeadServer: "mirror.example.com"}},
		check: func(_ *testing.T, s *subject) {
			const mirror = "apiVersion: v1alpha1\nkind: RegistryMirrorConfig\nname: '*'\nendpoints: [{url: 'https://mirror.example.com'}]\n"
			admin := s.as(role.Admin)
			s.Expect(patchNow(s, mirror)).To(Succeed())
			s.Expect(pull(s, admin, newer114)).To(Succeed())
			s.Expect(patchNow(s, mirror+"skipFallback: true\n")).To(Succeed())
			s.Expect(pull(s, admin, newer114)).To(Succeed())
			s.Expect(admin.ImageClient.Remove(s.ctx, &machine.ImageServiceRemoveRequest{Containerd: system(), ImageRef: newer114})).NotTo(BeNil())
			s.Expect(pull(s, admin, newer114)).To(code(codes.Unknown))
		},
	},
	{
		behavior: "the API server's pod and KubePrism follow their ports in the config", source: "Talos source: controllers/k8s",
		options: subjectOptions{contract: "v1.13"},
		check: func(_ *testing.T, s *subject) {
			state := s.as(role.Admin).COSI
			s.Expect(safe.StateGetByID[*k8s.KubePrismConfig](s.ctx, state, k8s.KubePrismConfigID)).To(HaveField("TypedSpec().Port", 7445))
			s.Expect(patchNow(s, "{machine: {features: {kubePrism: {enabled: false}}}, cluster: {controlPlane: {localAPIServerPort: 7443}}}")).To(Succeed())
			s.Expect(safe.StateGetByID[*k8s.KubePrismConfig](s.ctx, state, k8s.KubePrismConfigID)).Error().To(HaveOccurred())
			s.Expect(safe.StateGetByID[*k8s.StaticPod](s.ctx, state, k8s.APIServerID)).To(HaveField("TypedSpec().Pod",
				HaveKeyWithValue("spec", HaveKeyWithValue("containers", ConsistOf(HaveKeyWithValue("command", ContainElement("--secure-port=7443")))))))
		},
	},
	{
		behavior: "an endpoint that is the virtual IP works until the last node stops campaigning", source: "Talos source: controllers/network/operator/vip.go",
		options: three,
		check: func(t *testing.T, s *subject) {
			endpoint, err := s.world.NewEndpoint("50000")
			s.Expect(err).NotTo(HaveOccurred())
			t.Cleanup(func() { _ = endpoint.Close() })
			address, port := endpoint.Address()
			s.node.UseVIPAsEndpoint()

			// These nodes run no Kubernetes API server, so test the endpoint with a TLS handshake to the Talos API instead.
			handshake := func() error {
				conn, err := tls.Dial("tcp", net.JoinHostPort(address, port), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}})
				if err != nil {
					return err
				}
				return conn.Close()
			}

			patchEach(s, s.nodes, "apiVersion: v1alpha1\nkind: Layer2VIPConfig\nlink: eth0\nname: "+address+"\n")
			patchEach(s, s.nodes[:2])
			s.Expect(s.world.VIPHolder()).To(BeIdenticalTo(s.nodes[2]))
			s.Expect(handshake()).To(Succeed())
			patchEach(s, s.nodes[2:])
			s.Expect(handshake()).NotTo(Succeed())
		},
	},
}
