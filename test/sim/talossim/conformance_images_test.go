// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/common"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc/codes"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const sourceImages = "Talos source: internal/app/images; internal/app/internal/ctrhelper; controllers/cri"

// usePrivateScheduler switches the scheduler to a private registry and adds its credentials in the same change.
func usePrivateScheduler(s *subject) {
	s.node.SetFaults(talossim.Faults{PrivateRegistry: talossim.Registry{Host: "example.com", Password: "secret"}})
	s.Expect(pull(s, s.as(role.Admin), "example.com/other:v1")).To(MatchError(ContainSubstring("401")))
	s.Expect(patchNow(s, `{cluster: {scheduler: {image: "example.com/kube-scheduler:v1.35.0"}}}`,
		"apiVersion: v1alpha1\nkind: RegistryAuthConfig\nname: example.com\nusername: user\npassword: secret\n")).To(Succeed())
	s.Expect(pull(s, s.as(role.Admin), "example.com/other:v1")).To(Succeed())
}

var imageCases = []claim{
	{
		behavior: "Pull reports progress, then a digest reference that Upgrade accepts", source: sourceImages,
		check: func(_ *testing.T, s *subject) {
			stream, err := s.as(role.Admin).ImageClient.Pull(s.ctx, &machine.ImageServicePullRequest{Containerd: system(), ImageRef: newer114})
			s.Expect(err).NotTo(HaveOccurred())
			s.Expect(stream.Recv()).To(HaveField("GetPullProgress()", Not(BeNil())))
			last, err := stream.Recv()
			s.Expect(err).NotTo(HaveOccurred())
			s.Expect(last.GetName()).To(HavePrefix("ghcr.io/siderolabs/installer@sha256:"))
			s.Expect(upgrade(s, s.as(role.Admin), last.GetName())).To(BeZero())
			reboot(s)
			s.Expect(s.node.Version()).To(Equal("v1.14.2"))
		},
	},
	{
		behavior: "Upgrade does not find an image in another store", source: sourceImages,
		check: func(_ *testing.T, s *subject) {
			s.Expect(s.as(role.Admin).ImagePull(s.ctx, common.ContainerdNamespace_NS_CRI, newer114)).To(Succeed())
			_, err := upgrade(s, s.as(role.Admin), newer114)
			s.Expect(err).To(code(codes.Internal))
		},
	},
	{
		behavior: "1.12 has ImagePull, which requires a namespace", source: sourceImages,
		options: subjectOptions{image: image112},
		check: func(_ *testing.T, s *subject) {
			s.Expect(s.as(role.Admin).ImagePull(s.ctx, common.ContainerdNamespace_NS_SYSTEM, image113)).To(Succeed())
			s.Expect(s.as(role.Admin).ImagePull(s.ctx, common.ContainerdNamespace_NS_UNKNOWN, image113)).To(code(codes.InvalidArgument))
		},
	},
	{
		behavior: "an unused image expires after an hour", source: sourceImages,
		check: func(_ *testing.T, s *subject) {
			s.Expect(pull(s, s.as(role.Admin), newer114)).To(Succeed())
			s.node.Elapse(time.Hour)
			_, err := upgrade(s, s.as(role.Admin), newer114)
			s.Expect(err).To(code(codes.Internal))
		},
	},
	{
		behavior: "the kubelet does not run without its image", source: sourceImages,
		options: subjectOptions{contract: "v1.13", faults: talossim.Faults{ImageMissing: "v1.35.9"}},
		check: func(_ *testing.T, s *subject) {
			s.Expect(patchNow(s, `{machine: {kubelet: {image: "ghcr.io/siderolabs/kubelet:v1.35.9"}}}`)).To(Succeed())
			s.Expect(stateOf(s, "kubelet")).To(Equal("Preparing"))
			s.Expect(ready(s)).To(BeFalse())
		},
	},
	{
		behavior: "before 1.14 pods get registry credentials only after a reboot", source: sourceImmediate,
		options: subjectOptions{image: image113},
		check: func(_ *testing.T, s *subject) {
			usePrivateScheduler(s)
			s.Expect(fmt.Sprint(containers(s, s.node))).To(ContainSubstring("ImagePullBackOff"))
			reboot(s)
			s.Eventually(func() map[string]bool { return staticPods(s, s.node) }, wait, "5ms").Should(And(HaveLen(3), HaveEach(true)))
		},
	},
	{
		behavior: "from 1.14 on pods get registry credentials immediately", source: sourceImages,
		options: subjectOptions{contract: "v1.13"},
		check: func(_ *testing.T, s *subject) {
			usePrivateScheduler(s)
			s.Expect(staticPods(s, s.node)).To(And(HaveLen(3), HaveEach(true)))
		},
	},
}
