// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"testing"

	"github.com/cosi-project/runtime/pkg/safe"
	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/meta"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc/codes"
)

func onRelease(release string) subjectOptions {
	return subjectOptions{image: "ghcr.io/siderolabs/installer:" + release}
}

var releaseCases = []claim{
	{
		behavior: "a stable 1.14 denies the removal of its fallback", source: "Talos source: pkg/machinery/meta, IsAPIWriteable",
		check: func(_ *testing.T, s *subject) {
			s.Expect(s.as(role.Admin).MetaDelete(s.ctx, meta.Upgrade)).To(code(codes.PermissionDenied))
		},
	},
	{
		behavior: "v1.14.3 denies a reader the time check, and rejects a PTP device of another name", source: "Talos' release notes: Time Check API",
		options: onRelease("v1.14.3"),
		check: func(_ *testing.T, s *subject) {
			s.Expect(s.as(role.Reader).TimeCheck(s.ctx, "time.example.com")).Error().To(code(codes.PermissionDenied))
			s.Expect(patchNow(s, "apiVersion: v1alpha1\nkind: TimeSyncConfig\nptp: {devices: [/dev/clock0]}\n")).To(MatchError(ContainSubstring("PTP device")))
		},
	},
	{
		behavior: "1.15 shows static pods only to an admin, and rejects the flags of a token webhook", source: "Talos' release notes of 1.15",
		options: onRelease("v1.15.0"),
		check: func(_ *testing.T, s *subject) {
			const flag = "apiVersion: v1alpha1\nkind: KubeAPIServerConfig\nextraArgs: {authentication-token-webhook-version: v1}\n"

			s.Expect(safe.StateListAll[*k8s.StaticPod](s.ctx, s.as(role.Reader).COSI)).Error().To(code(codes.PermissionDenied))
			s.Expect(safe.StateListAll[*k8s.StaticPod](s.ctx, s.as(role.Admin).COSI)).Error().NotTo(HaveOccurred())
			s.Expect(patchNow(s, flag)).To(MatchError(ContainSubstring("authentication-token-webhook")))
		},
	},
}
