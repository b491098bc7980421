// SPDX-License-Identifier: Apache-2.0

package longhornsim_test

import (
	"slices"
	"testing"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/role"

	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	sourceStopPods = "Talos v1alpha1 sequencer, Reboot: StopAllPods; Longhorn: a replica is a process of an instance manager's pod"
	sourceDiskUUID = "Longhorn controller/monitor/disk_utils.go, generateFilesystemTypeDiskConfig; talos#14000; longhorn#12700"
)

// startMachines starts a simulated Talos node for each node that the conformance case may use.
func (s *subject) startMachines(t *testing.T) {
	t.Helper()

	var err error
	s.world = talossim.ForTest(t, talossim.Options{})
	s.cluster, err = talossim.NewCluster("storage", "https://127.0.0.1:6443", "v1.14", "v1.36.1")
	s.Expect(err).NotTo(HaveOccurred())
	config, err := s.cluster.Config(machine.TypeControlPlane)
	s.Expect(err).NotTo(HaveOccurred())

	for _, name := range []string{"a", "b", "c", "d"} {
		_, err := s.world.Start(s.ctx, talossim.NodeOptions{Name: name}, config)
		s.Expect(err).NotTo(HaveOccurred())
	}
}

func (s *subject) machine(name string) *talossim.Node {
	nodes := s.world.Nodes()

	return nodes[slices.IndexFunc(nodes, func(n *talossim.Node) bool { return n.Name() == name })]
}

// usable returns the nodes with a readable copy of a volume.
func (s *subject) usable(volume string) []string {
	state, err := s.State(s.ctx)
	s.Expect(err).NotTo(HaveOccurred())

	return state.UsableCopies(volume)
}

// changed checks that a node's only disk is not ready because its file system changed.
func (s *subject) changed(node string) {
	_, status := s.disk(node)
	s.Expect(lh.FindCondition(status.Conditions, lh.ConditionReady).Reason).To(Equal(lh.ReasonDiskFilesystemChanged))
}

var machineClaims = []claim{
	{
		behavior: "two machines down at once leave a volume without a copy, however briefly", source: sourceStopPods,
		machines: true, loses: true,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b"), longhornsim.NewVolume("other").On("a", "c"))
			s.machine("a").PowerOff()
			s.Expect(s.Violations()).To(BeEmpty())
			s.machine("b").PowerOff()
			s.Expect(s.machine("a").PowerOn(s.ctx)).To(Succeed())
			s.Expect(s.machine("b").PowerOn(s.ctx)).To(Succeed())
			s.settle()
			s.Expect(s.Violations()).To(ConsistOf(ContainSubstring("volume data has no healthy copy")))
			s.Expect(s.ready("a")).To(Equal("True "), "Kubernetes has heard of nothing")
		},
	},
	{
		behavior: "a copy in use is invalid after a reboot until it is rebuilt", source: sourceStopPods,
		machines: true, loses: true,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("c"))
			s.Expect(s.machine("a").Crash(s.ctx)).To(Succeed())
			s.Expect(s.Violations()).To(BeEmpty())
			s.Expect(s.machine("b").Crash(s.ctx)).To(Succeed())
			s.Expect(s.Violations()).NotTo(BeEmpty())
		},
	},
	{
		behavior: "a machine whose disk is reset has lost its copies", source: sourceDiskUUID, machines: true,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b"))
			s.Expect(s.usable("data")).To(ConsistOf("a", "b"))

			n := s.machine("a")
			boot := n.BootID()
			c, err := s.cluster.Client(s.ctx, n, role.Admin)
			s.Expect(err).NotTo(HaveOccurred())
			s.Expect(c.ResetGeneric(s.ctx, &machineapi.ResetRequest{Reboot: true, SystemPartitionsToWipe: []*machineapi.ResetPartitionSpec{
				{Label: constants.EphemeralPartitionLabel, Wipe: true},
			}})).To(Succeed())
			s.Expect(c.Close()).To(Succeed())
			s.Eventually(func() string { return s.world.Running("a") }, wait, "10ms").ShouldNot(Or(BeEmpty(), Equal(boot)))

			s.settle()
			s.changed("a")
			s.Expect(s.usable("data")).To(ConsistOf("b"))
		},
	},
	{
		behavior: "a rebooted machine keeps its copies", source: sourceDiskUUID, machines: true,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b"))
			s.Expect(s.machine("a").Crash(s.ctx)).To(Succeed())
			s.settle()
			s.Expect(s.usable("data")).To(ConsistOf("a", "b"))
		},
	},
	{
		behavior: "another machine of the same name has none of the copies", source: sourceDiskUUID,
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b"))
			s.deleteKubeNode("a")

			another := longhornsim.NewNode("a")
			another.Status.NodeInfo.SystemUUID = "another"
			s.Expect(s.AddNodes(s.ctx, another)).To(Succeed())
			s.changed("a")
			s.Expect(s.usable("data")).To(ConsistOf("b"))
		},
	},
}
