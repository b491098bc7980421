// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/common"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc/codes"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const sourceImages = "Talos source: internal/app/images; internal/app/internal/ctrhelper; controllers/cri"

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
		behavior: "the kubelet does not run without its image", source: sourceImages,
		options: subjectOptions{contract: "v1.13", faults: talossim.Faults{ImageMissing: "v1.35.9"}},
		check: func(_ *testing.T, s *subject) {
			s.Expect(patchNow(s, `{machine: {kubelet: {image: "ghcr.io/siderolabs/kubelet:v1.35.9"}}}`)).To(Succeed())
			s.Expect(stateOf(s, "kubelet")).To(Equal("Preparing"))
			s.Expect(ready(s)).To(BeFalse())
		},
	},
}
