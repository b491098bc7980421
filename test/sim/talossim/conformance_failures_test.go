// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/client"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc/codes"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const sourceRevert = "Talos source: internal/app/machined, main.go and revert.go; v1alpha1 sequencer"

var upgradeFailureCases = []claim{
	{
		behavior: "the installer validates the active config by its own release", source: sourceInstaller,
		check: func(_ *testing.T, s *subject) {
			s.Expect(pull(s, s.as(role.Admin), image113)).To(Succeed())
			s.Expect(upgrade(s, s.as(role.Admin), image113)).To(Equal(int32(1)))
		},
	},
	{
		behavior: "a failed install has deleted the rollback image", source: "Talos source: bootloader/sdboot",
		check: func(_ *testing.T, s *subject) {
			pullAndUpgrade(s, newer114)
			reboot(s)
			s.node.SetFaults(talossim.Faults{InstallExitCode: 1})
			s.Expect(upgrade(s, s.as(role.Admin), newer114)).To(Equal(int32(1)))
			s.Expect(s.as(role.Admin).Rollback(s.ctx)).NotTo(Succeed())
		},
	},
	{
		behavior: "an empty image name shows whether the installer still runs after a lost stream", source: sourceUpgrade,
		options: subjectOptions{faults: talossim.Faults{InstallHeld: true}},
		check: func(_ *testing.T, s *subject) {
			c := s.as(role.Admin)
			startInstaller(s, c)
			s.Expect(c.Close()).To(Succeed())
			probe := func() error { _, err := upgrade(s, s.as(role.Admin), ""); return err }
			s.Expect(probe()).To(code(codes.FailedPrecondition))
			s.node.SetFaults(talossim.Faults{})
			s.Eventually(probe, wait, "5ms").Should(code(codes.InvalidArgument))
			reboot(s)
			s.Expect(s.node.Version()).To(Equal("v1.14.2"))
		},
	},
	{
		behavior: "preserve skips the etcd check of the legacy call", source: sourceUpgrade,
		options: subjectOptions{image: image112, controlPlanes: 2},
		check: func(_ *testing.T, s *subject) {
			s.Expect(s.as(role.Admin).UpgradeWithOptions(s.ctx, client.WithUpgradeImage(image113), client.WithUpgradePreserve(true))).NotTo(BeNil())
			s.Eventually(s.node.Version, wait, "5ms").Should(Equal("v1.13.0"))
		},
	},
	{
		behavior: "a failed legacy upgrade reboots into the same system", source: sourceRevert,
		options: subjectOptions{faults: talossim.Faults{InstallExitCode: 1}},
		check: func(_ *testing.T, s *subject) {
			before := s.node.BootID()
			s.Expect(s.as(role.Admin).UpgradeWithOptions(s.ctx, client.WithUpgradeImage(newest))).NotTo(BeNil())
			rebooted(s, before)
			s.Expect(s.node.Version()).To(Equal("v1.14.1"))
		},
	},
	{
		behavior: "a hanging reboot keeps the boot ID and the API until it is forced", source: sourceRevert,
		options: subjectOptions{faults: talossim.Faults{RebootHangs: true}},
		check: func(_ *testing.T, s *subject) {
			before := s.node.BootID()
			s.Expect(s.as(role.Admin).Reboot(s.ctx)).To(Succeed())
			s.Eventually(s.node.EtcdRuns, wait, "5ms").Should(BeFalse())
			s.Expect(statusOf(s)).To(HavePrefix("rebooting"))
			s.Expect(s.node.BootID()).To(Equal(before))
			s.Expect(s.as(role.Admin).Reboot(s.ctx, client.WithForce)).To(Succeed())
			rebooted(s, before)
		},
	},
	{
		behavior: "an image that never reaches machined is not reverted", source: sourceRevert,
		options: subjectOptions{faults: talossim.Faults{BootHangs: newer114}},
		check: func(_ *testing.T, s *subject) {
			pullAndUpgrade(s, newer114)
			s.Expect(s.node.Crash(s.ctx)).NotTo(Succeed())
			s.Expect(s.node.Version()).To(BeEmpty())
		},
	},
	{
		behavior: "a boot with an unwritable file does not finish", source: sourceRevert,
		check: func(_ *testing.T, s *subject) {
			s.Expect(patchNow(s, filePatch("/etc/example"))).To(Succeed())
			reboot(s)
			s.Consistently(func() string { return statusOf(s) }, "50ms", "10ms").Should(HavePrefix("booting false"))
		},
	},
}
