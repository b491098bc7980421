// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/client"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc/codes"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const sourceRevert = "Talos source: internal/app/machined, main.go and revert.go; v1alpha1 sequencer"

// rebootsAfter verifies that the node gives up its unfinished boot and reboots once timeout has elapsed, and not earlier.
func rebootsAfter(s *subject, timeout time.Duration) {
	before := s.node.BootID()
	s.node.Elapse(timeout - time.Minute)
	s.Consistently(s.node.BootID, "50ms", "10ms").Should(Equal(before))
	s.node.Elapse(time.Minute)
	rebooted(s, before)
}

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
		behavior: "a failed sequence reboots and reverts a pending upgrade", source: sourceRevert,
		options: subjectOptions{faults: talossim.Faults{DrainFails: "cannot get pods"}},
		check: func(_ *testing.T, s *subject) {
			before := s.node.BootID()
			pullAndUpgrade(s, newer114)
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
		behavior: "an unfinished boot reverts after 70 minutes", source: sourceRevert,
		options: subjectOptions{faults: talossim.Faults{NeverReady: schematic}},
		check: func(_ *testing.T, s *subject) {
			pullAndUpgrade(s, "factory.talos.dev/installer/"+schematic+":v1.14.2")
			reboot(s)
			rebootsAfter(s, 70*time.Minute)
			s.Expect(s.node.Version()).To(Equal("v1.14.1"))
			s.Eventually(func() bool { return ready(s) }, wait, "5ms").Should(BeTrue())
		},
	},
	{
		behavior: "a boot with an unwritable file reverts after 35 minutes", source: sourceRevert,
		check: func(_ *testing.T, s *subject) {
			s.Expect(patchNow(s, filePatch("/etc/example"))).To(Succeed())
			pullAndUpgrade(s, newer114)
			reboot(s)
			rebootsAfter(s, 35*time.Minute)
			s.Expect(s.node.Version()).To(Equal("v1.14.1"))
		},
	},
}
