// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	machinetype "github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/role"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const sourceRecovery = "Talos source: EtcdRecover; internal/app/machined/pkg/system/services/etcd.go, recoverFromSnapshot"

func storageVersion(s *subject) string {
	response, err := s.as(role.Reader).EtcdStatus(s.ctx)
	if err != nil {
		return ""
	}
	return response.GetMessages()[0].GetMemberStatus().GetStorageVersion()
}

// recoverOnNewNode replaces the control plane with one node, which rejects a corrupt copy of the snapshot and then
// restores the intact one.
func recoverOnNewNode(s *subject, data string) {
	for _, n := range s.nodes {
		s.Expect(n.Destroy()).To(Succeed())
	}
	s.node = s.start(talossim.NodeOptions{Name: "recovered"}, s.config(machinetype.TypeControlPlane))
	c := s.as(role.Admin)
	request := &machine.BootstrapRequest{RecoverEtcd: true}
	s.Expect(c.EtcdRecover(s.ctx, strings.NewReader("x"+data[1:]))).NotTo(BeNil())
	s.Expect(c.Bootstrap(s.ctx, request)).To(Succeed())
	s.Eventually(func() string { return stateOf(s, "etcd") }, wait, "5ms").Should(Equal("Failed"))
	s.Expect(c.EtcdRecover(s.ctx, strings.NewReader(data))).NotTo(BeNil())
	s.Expect(c.Bootstrap(s.ctx, request)).To(Succeed())
	s.Eventually(func() bool { return s.voter(s.node) }, wait, "50ms").Should(BeTrue())
}

var etcdDataCases = []claim{
	{
		behavior: "the storage version rises with the last member, after which older Talos cannot run etcd", source: "Talos source: DefaultEtcdVersion; etcd source: etcdserver/version",
		options: subjectOptions{image: image113, controlPlanes: 3},
		check: func(_ *testing.T, s *subject) {
			for i, want := range []string{"3.6.0", "3.6.0", "3.7.0"} {
				s.node = s.nodes[i]
				pullAndUpgrade(s, image114)
				reboot(s)
				s.Eventually(func() string { return storageVersion(s) }, wait, "5ms").Should(Equal(want))
			}
			before := s.node.BootID()
			s.Expect(s.as(role.Admin).Rollback(s.ctx)).To(Succeed())
			rebooted(s, before)
			s.Expect(stateOf(s, "etcd")).To(Equal("Waiting"))
		},
	},
	{
		behavior: "recovery verifies the checksum and starts a cluster that others join", source: sourceRecovery,
		options: subjectOptions{controlPlanes: 3},
		check: func(_ *testing.T, s *subject) {
			recoverOnNewNode(s, snapshot(s, s.as(role.Admin)))
			joiner := s.start(talossim.NodeOptions{Name: "joiner"}, s.config(machinetype.TypeControlPlane))
			s.Eventually(func() bool { return s.voter(joiner) }, wait, "5ms").Should(BeTrue())
			s.Expect(members(s, joiner)).To(HaveLen(2))
		},
	},
}
