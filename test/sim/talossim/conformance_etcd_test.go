// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"errors"
	"io"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/client"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc/codes"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func snapshot(s *subject, c *client.Client) string {
	reader, err := c.EtcdSnapshot(s.ctx, &machine.EtcdSnapshotRequest{})
	s.Expect(err).NotTo(HaveOccurred())
	content, err := io.ReadAll(reader)
	s.Expect(err).NotTo(HaveOccurred())
	return string(content)
}

func leader(s *subject, n *talossim.Node) uint64 {
	response, err := s.client(n, role.Reader).EtcdStatus(s.ctx)
	s.Expect(err).NotTo(HaveOccurred())
	return response.GetMessages()[0].GetMemberStatus().GetLeader()
}

func leave(s *subject, n *talossim.Node) error {
	return s.client(n, role.Admin).EtcdLeaveCluster(s.ctx, &machine.EtcdLeaveClusterRequest{})
}

func remove(s *subject, asked *talossim.Node, id uint64) error {
	return s.client(asked, role.Admin).EtcdRemoveMemberByID(s.ctx, &machine.EtcdRemoveMemberByIDRequest{MemberId: id})
}

// files returns the names in a directory listing.
func files(s *subject, n *talossim.Node, root string) ([]string, error) {
	stream, err := s.client(n, role.Reader).MachineClient.List(s.ctx, &machine.ListRequest{Root: root})
	if err != nil {
		return nil, err
	}
	var names []string
	for {
		file, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return names, nil
		}
		if err != nil {
			return nil, err
		}
		names = append(names, file.GetRelativeName())
	}
}

// joinWith starts a second control-plane node that has the faults from its first boot.
func joinWith(s *subject, faults talossim.Faults) *talossim.Node {
	n, err := s.world.NewNode(talossim.NodeOptions{Name: "cp2"})
	s.Expect(err).NotTo(HaveOccurred())
	n.SetUserData(s.node.Config())
	n.SetFaults(faults)
	s.Expect(n.PowerOn(s.ctx)).To(Succeed())

	return n
}

var three = subjectOptions{controlPlanes: 3}

var etcdClaims = []claim{
	{
		behavior: "control-plane nodes join automatically, one at a time, and become voters", source: sourceEtcd, options: three,
		check: func(_ *testing.T, s *subject) {
			ids := map[uint64]bool{}
			for _, member := range members(s, s.node) {
				s.Expect(member.GetIsLearner()).To(BeFalse())
				s.Expect(member.GetHostname()).NotTo(BeEmpty())
				ids[member.GetId()] = true
			}
			s.Expect(ids).To(HaveLen(3))
			for _, n := range s.nodes {
				s.Expect(ids).To(HaveKey(n.EtcdMemberID()))
			}
		},
	},
	{
		behavior: "a worker has no etcd", source: sourceEtcd, options: subjectOptions{worker: true},
		check: func(_ *testing.T, s *subject) {
			_, err := s.as(role.Reader).EtcdMemberList(s.ctx, &machine.EtcdMemberListRequest{})
			s.Expect(err).To(HaveOccurred())
		},
	},
	{
		behavior: "only the leader can transfer leadership, and it names the new leader", source: sourceEtcd, options: three,
		check: func(_ *testing.T, s *subject) {
			s.Expect(leader(s, s.node)).To(Equal(s.node.EtcdMemberID()))
			forfeit := func() string {
				response, err := s.as(role.Admin).EtcdForfeitLeadership(s.ctx, &machine.EtcdForfeitLeadershipRequest{})
				s.Expect(err).NotTo(HaveOccurred())
				return response.GetMessages()[0].GetMember()
			}
			s.Expect(forfeit()).To(Or(Equal("cp2"), Equal("cp3")))
			s.Expect(leader(s, s.node)).NotTo(Equal(s.node.EtcdMemberID()))
			s.Expect(forfeit()).To(BeEmpty())
		},
	},
	{
		behavior: "a single member keeps leadership, with an error", source: sourceEtcd,
		check: func(_ *testing.T, s *subject) {
			_, err := s.as(role.Admin).EtcdForfeitLeadership(s.ctx, &machine.EtcdForfeitLeadershipRequest{})
			s.Expect(err).To(HaveOccurred())
		},
	},
	{
		behavior: "a member that leaves is gone, until its node boots again", source: sourceEtcd, options: three,
		check: func(_ *testing.T, s *subject) {
			old := s.node.EtcdMemberID()
			s.Expect(leave(s, s.node)).To(Succeed())
			s.Expect(members(s, s.nodes[1])).To(HaveLen(2))
			s.Expect(s.node.EtcdMemberID()).To(BeZero())
			s.Expect(ready(s)).To(BeFalse())
			reboot(s)
			s.Eventually(func() int { return len(members(s, s.nodes[1])) }, wait, "5ms").Should(Equal(3))
			s.Expect(s.node.EtcdMemberID()).NotTo(Equal(old))
		},
	},
	{
		behavior: "does not start before the time is known", source: "Talos, internal/app/machined/pkg/system/services/etcd.go, Condition",
		options: subjectOptions{controlPlanes: 2},
		check: func(_ *testing.T, s *subject) {
			s.nodes[1].SetFaults(talossim.Faults{TimeUnsynced: true})
			s.Expect(s.nodes[1].Crash(s.ctx)).To(Succeed())
			s.Consistently(func() bool { return s.voter(s.nodes[1]) }, "200ms", "20ms").Should(BeFalse())
			s.nodes[1].SetFaults(talossim.Faults{})
			s.Eventually(func() bool { return s.voter(s.nodes[1]) }, wait, "5ms").Should(BeTrue())
		},
	},
	{
		behavior: "a member that is alone cannot leave", source: sourceStrict,
		check: func(_ *testing.T, s *subject) { s.Expect(leave(s, s.node)).NotTo(Succeed()) },
	},
	{
		behavior: "a lost node is removed by a peer, only once", source: sourceEtcd, options: three,
		check: func(_ *testing.T, s *subject) {
			gone := s.nodes[2].EtcdMemberID()
			s.nodes[2].PowerOff()
			s.Expect(remove(s, s.node, gone)).To(Succeed())
			s.Expect(members(s, s.node)).To(HaveLen(2))
			s.Expect(remove(s, s.node, gone)).To(code(codes.NotFound))
		},
	},
	{
		behavior: "a healthy member is not removed while another is down", source: sourceStrict, options: three,
		check: func(_ *testing.T, s *subject) {
			s.nodes[2].PowerOff()
			s.Expect(remove(s, s.node, s.nodes[1].EtcdMemberID())).NotTo(Succeed())
			s.Expect(members(s, s.node)).To(HaveLen(3))
		},
	},
	{
		behavior: "without quorum, listing and removal fail, and the member reports no leader", source: sourceStrict, options: three,
		check: func(_ *testing.T, s *subject) {
			s.nodes[1].PowerOff()
			s.nodes[2].PowerOff()
			_, err := s.as(role.Reader).EtcdMemberList(s.ctx, &machine.EtcdMemberListRequest{})
			s.Expect(err).To(HaveOccurred())
			s.Expect(remove(s, s.node, s.nodes[1].EtcdMemberID())).NotTo(Succeed())
			s.Expect(leader(s, s.node)).To(BeZero())
		},
	},
	{
		behavior: "another leads when the leader is gone", source: sourceStrict, options: three,
		check: func(_ *testing.T, s *subject) {
			old := leader(s, s.nodes[1])
			s.node.PowerOff()
			s.Expect(leader(s, s.nodes[1])).NotTo(Or(Equal(old), BeZero()))
		},
	},
	{
		behavior: "a member that never starts stays without a name, and keeps others from joining", source: sourceStrict,
		check: func(_ *testing.T, s *subject) {
			config := s.node.Config()
			stuck := joinWith(s, talossim.Faults{EtcdNeverStarts: true})
			s.Eventually(func() int { return len(members(s, s.node)) }, wait, "5ms").Should(Equal(2))
			third := s.start(talossim.NodeOptions{Name: "cp3"}, config)
			for _, member := range members(s, s.node) {
				s.Expect(member.GetHostname()).To(Equal(map[bool]string{true: "", false: "cp1"}[member.GetIsLearner()]))
			}
			s.Expect(third.EtcdMemberID()).To(BeZero())
			s.Expect(remove(s, s.node, stuck.EtcdMemberID())).To(Succeed())
			s.Eventually(func() bool { return s.voter(third) }, wait, "5ms").Should(BeTrue())
		},
	},
	{
		behavior: "an alarm shows on every member, outlives its member, and is disarmed once for all", source: sourceEtcd, options: three,
		check: func(_ *testing.T, s *subject) {
			id := s.nodes[1].EtcdMemberID()
			s.Expect(s.nodes[1].RaiseEtcdAlarm(machine.EtcdMemberAlarm_NOSPACE)).To(Succeed())
			alarms := func() []*machine.EtcdMemberAlarm {
				response, err := s.as(role.Reader).EtcdAlarmList(s.ctx)
				s.Expect(err).NotTo(HaveOccurred())
				return response.GetMessages()[0].GetMemberAlarms()
			}
			s.Expect(alarms()).To(ConsistOf(HaveField("MemberId", id)))
			s.Expect(remove(s, s.node, id)).To(Succeed())
			s.Expect(alarms()).To(ConsistOf(HaveField("MemberId", id)))
			_, err := s.as(role.Operator).EtcdAlarmDisarm(s.ctx)
			s.Expect(err).NotTo(HaveOccurred())
			s.Expect(alarms()).To(BeEmpty())
		},
	},
	{
		behavior: "a member joins while one of five is down, and not while one of three is", source: sourceStrict,
		options: subjectOptions{controlPlanes: 5},
		check: func(_ *testing.T, s *subject) {
			config := s.node.Config()
			s.nodes[4].PowerOff()
			sixth := s.start(talossim.NodeOptions{Name: "cp6"}, config)
			s.Eventually(func() bool { return s.voter(sixth) }, wait, "5ms").Should(BeTrue())

			for _, n := range append(s.nodes[2:], sixth) {
				id := n.EtcdMemberID()
				n.PowerOff()
				s.Expect(remove(s, s.node, id)).To(Succeed())
			}
			third := s.start(talossim.NodeOptions{Name: "cp7"}, config)
			s.Eventually(func() bool { return s.voter(third) }, wait, "5ms").Should(BeTrue())
			third.PowerOff()
			fourth := s.start(talossim.NodeOptions{Name: "cp8"}, config)
			s.Consistently(func() int { return len(members(s, s.node)) }, "300ms", "20ms").Should(Equal(3))
			s.Expect(third.PowerOn(s.ctx)).To(Succeed())
			s.Eventually(func() bool { return s.voter(fourth) }, wait, "5ms").Should(BeTrue())
		},
	},
	{
		behavior: "a node that lost its data takes the place of the member with its name", source: sourceJoin, options: three,
		check: func(_ *testing.T, s *subject) {
			lost := s.nodes[2]
			old := lost.EtcdMemberID()
			before := lost.BootID()
			s.Expect(s.client(lost, role.Admin).ResetGeneric(s.ctx, &machine.ResetRequest{Reboot: true, SystemPartitionsToWipe: wiping("EPHEMERAL")})).To(Succeed())
			s.Eventually(lost.BootID, wait, "5ms").ShouldNot(Or(Equal(before), BeEmpty()))
			s.Eventually(func() bool { return s.voter(lost) }, wait, "5ms").Should(BeTrue())
			s.Expect(lost.EtcdMemberID()).NotTo(Equal(old))
			s.Expect(members(s, s.node)).To(HaveLen(3))
		},
	},
	{
		behavior: "a node that dies before its member has started reuses that member", source: sourceJoin,
		check: func(_ *testing.T, s *subject) {
			second := joinWith(s, talossim.Faults{EtcdNeverStarts: true})
			s.Eventually(second.EtcdMemberID, wait, "5ms").ShouldNot(BeZero())
			given := second.EtcdMemberID()
			s.Expect(files(s, second, constants.EtcdDataPath)).To(ConsistOf("."), "it has not started, and has no data")
			second.PowerOff()
			second.SetFaults(talossim.Faults{})
			s.Expect(second.PowerOn(s.ctx)).To(Succeed())
			s.Eventually(func() bool { return s.voter(second) }, wait, "5ms").Should(BeTrue())
			s.Expect(second.EtcdMemberID()).To(Equal(given))
		},
	},
}
