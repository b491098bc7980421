// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc/codes"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func inMaintenance(s *subject) {
	s.Eventually(func() bool { maintenance, _ := s.node.Maintenance(); return maintenance }, wait, "5ms").Should(BeTrue())
}

func reset(s *subject, request *machine.ResetRequest) error {
	return s.as(role.Admin).ResetGeneric(s.ctx, request)
}

func wiping(labels ...string) []*machine.ResetPartitionSpec {
	var partitions []*machine.ResetPartitionSpec
	for _, label := range labels {
		partitions = append(partitions, &machine.ResetPartitionSpec{Label: label, Wipe: true})
	}
	return partitions
}

var resetClaims = []claim{
	{
		behavior: "a non-graceful reset leaves a dead member behind", source: sourceReset, options: three,
		check: func(_ *testing.T, s *subject) {
			s.node.SetUserData(nil)
			s.Expect(s.as(role.Admin).Reset(s.ctx, false, true)).To(Succeed())
			inMaintenance(s)
			s.Expect(members(s, s.nodes[1])).To(HaveLen(3))
		},
	},
	{
		behavior: "without a reboot the machine stays off", source: sourceReset, options: workerBehind,
		check: func(_ *testing.T, s *subject) {
			s.Expect(s.as(role.Admin).Reset(s.ctx, false, false)).To(Succeed())
			s.Eventually(s.node.State, wait, "5ms").Should(Equal(talossim.NodeOff))
			s.Expect(s.node.Config()).To(BeNil())
		},
	},
	{
		behavior: "resetting only the data keeps the config", source: sourceReset, options: workerBehind,
		check: func(_ *testing.T, s *subject) {
			before := s.node.BootID()
			data := volumeStatus(s, "EPHEMERAL").PartitionUUID
			s.Expect(reset(s, &machine.ResetRequest{Reboot: true, SystemPartitionsToWipe: wiping("EPHEMERAL")})).To(Succeed())
			rebooted(s, before)
			s.Expect(s.node.Config()).NotTo(BeNil())
			s.Expect(volumeStatus(s, "EPHEMERAL").PartitionUUID).NotTo(Equal(data))
		},
	},
	{
		behavior: "resetting only user disks keeps the system", source: sourceReset, options: subjectOptions{disks: twoDisks},
		check: func(_ *testing.T, s *subject) {
			s.Expect(patchNow(s, volumePatch)).To(Succeed())
			before := s.node.BootID()
			system := volumeStatus(s, "EPHEMERAL").PartitionUUID
			user := volumeStatus(s, "u-longhorn").PartitionUUID
			s.Expect(reset(s, &machine.ResetRequest{Reboot: true, Mode: machine.ResetRequest_USER_DISKS, UserDisksToWipe: []string{"/dev/nvme0n1"}})).To(Succeed())
			rebooted(s, before)
			s.Expect(volumeStatus(s, "EPHEMERAL").PartitionUUID).To(Equal(system))
			s.Expect(volumeStatus(s, "u-longhorn").PartitionUUID).NotTo(Equal(user))
		},
	},
	{
		behavior: "resetting a missing or non-user disk is rejected", source: sourceReset, options: workerBehind,
		check: func(_ *testing.T, s *subject) {
			s.Expect(reset(s, &machine.ResetRequest{SystemPartitionsToWipe: wiping("NOTHING")})).NotTo(Succeed())
			for _, disk := range []string{"/dev/sdz", "/dev/vda", "vda", ""} {
				s.Expect(reset(s, &machine.ResetRequest{UserDisksToWipe: []string{disk}})).To(code(codes.Unknown), disk)
			}
			s.Expect(reset(s, &machine.ResetRequest{Mode: machine.ResetRequest_USER_DISKS, SystemPartitionsToWipe: wiping("STATE")})).To(code(codes.Unknown))
			s.Expect(reset(s, &machine.ResetRequest{Mode: machine.ResetRequest_SYSTEM_DISK, UserDisksToWipe: []string{"/dev/vda"}})).To(code(codes.Unknown))
			s.Expect(s.node.Config()).NotTo(BeNil())
		},
	},
}
