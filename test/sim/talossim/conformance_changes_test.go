// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/cosi-project/runtime/pkg/safe"
	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	machinetype "github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"
)

const (
	sourceFirewall = "Talos source: controllers/network/nftables_chain_config.go"

	blockPatch = "apiVersion: v1alpha1\nkind: NetworkDefaultActionConfig\ningress: block\n"
)

func filePatch(path string) string {
	return "{machine: {files: [{op: create, permissions: 0o600, content: hello, path: " + path + "}]}}"
}

// patchNow applies the base config with patches, without a reboot.
func patchNow(s *subject, patches ...string) error {
	_, err := apply(s, s.as(role.Admin), machine.ApplyConfigurationRequest_NO_REBOOT, s.config(machinetype.TypeControlPlane, patches...))
	return err
}

var configChangeCases = []claim{
	{
		behavior: "rejections contain secrets", source: sourceImmediate,
		options: subjectOptions{image: image113},
		check: func(_ *testing.T, s *subject) {
			const patch = `{machine: {token: abcdef.0123456789abcdef}}`
			s.Expect(patchNow(s, patch)).To(MatchError(ContainSubstring("0123456789abcdef")))
		},
	},
	{
		behavior: "1.14 accepts machine.files immediately and writes them at the next boot", source: sourceApply,
		check: func(_ *testing.T, s *subject) {
			s.Expect(patchNow(s, filePatch("/var/example"))).To(Succeed())
			s.Expect(read(s, s.as(role.Admin), "/var/example")).Error().To(HaveOccurred())
			reboot(s)
			s.Expect(read(s, s.as(role.Admin), "/var/example")).To(Equal("hello"))
		},
	},
	{
		behavior: "these features need no reboot before 1.14", source: sourceImmediate,
		options: subjectOptions{image: image113},
		check: func(_ *testing.T, s *subject) {
			s.Expect(patchNow(s, `{machine: {seccompProfiles: [{name: a.json, value: {defaultAction: SCMP_ACT_LOG}}], features: {kubePrism: {port: 7446}, hostDNS: {resolveMemberNames: true}, imageCache: {localEnabled: true}, nodeAddressSortAlgorithm: v2}}}`)).To(Succeed())
		},
	},
	{
		behavior: "a provisioned system volume cannot change its backing", source: "Talos source: config/types/block/volume_config.go, RuntimeValidate",
		check: func(_ *testing.T, s *subject) {
			s.Expect(patchNow(s, "apiVersion: v1alpha1\nkind: VolumeConfig\nname: ETCD\nprovisioning: {maxSize: 2GiB}\n")).To(
				MatchError(ContainSubstring("cannot be changed after creation")))
		},
	},
	{
		behavior: "a firewall blocks new connections unless a rule allows them", source: sourceFirewall,
		check: func(_ *testing.T, s *subject) {
			established := s.as(role.Admin)
			s.Expect(established.Version(s.ctx)).NotTo(BeNil())
			s.Expect(patchNow(s, blockPatch, "apiVersion: v1alpha1\nkind: NetworkRuleConfig\nname: apid\n"+
				"portSelector: {ports: [50000], protocol: tcp}\ningress: [{subnet: 127.0.0.0/8}]\n")).To(Succeed())
			s.Expect(patchNow(s, blockPatch)).To(Succeed())
			s.Expect(s.as(role.Admin).Version(s.ctx)).Error().To(code(codes.Unavailable))
			s.Expect(established.Version(s.ctx)).NotTo(BeNil())
		},
	},
	{
		behavior: "a firewall in try mode is removed when the timeout expires", source: sourceFirewall,
		check: func(_ *testing.T, s *subject) {
			s.Expect(s.as(role.Admin).ApplyConfiguration(s.ctx, &machine.ApplyConfigurationRequest{
				Data: s.config(machinetype.TypeControlPlane, blockPatch), Mode: machine.ApplyConfigurationRequest_TRY, TryModeTimeout: durationpb.New(100 * time.Millisecond),
			})).NotTo(BeNil())
			s.Eventually(func() error { _, err := s.as(role.Admin).Version(s.ctx); return err }, wait, "5ms").Should(Succeed())
		},
	},
	{
		behavior: "Manifest resources follow the config", source: "Talos source: controllers/k8s/manifest.go",
		options: subjectOptions{contract: "v1.13"},
		check: func(_ *testing.T, s *subject) {
			s.Expect(patchNow(s, `{cluster: {proxy: {image: "example.com/kube-proxy:v1.35.1"}, coreDNS: {disabled: true}}}`)).To(Succeed())
			proxy, err := safe.StateGetByID[*k8s.Manifest](s.ctx, s.as(role.Admin).COSI, "10-kube-proxy")
			s.Expect(err).NotTo(HaveOccurred())
			s.Expect(fmt.Sprint(proxy.TypedSpec().Items)).To(ContainSubstring("kube-proxy:v1.35.1"))
			s.Expect(safe.StateGetByID[*k8s.Manifest](s.ctx, s.as(role.Admin).COSI, "11-core-dns")).Error().To(HaveOccurred())
		},
	},
}
