// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"context"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// soon is the timeout for a call that a fault prevents from completing.
const soon = 50 * time.Millisecond

func TestNetworkFaultsFailNewConnections(t *testing.T) {
	tests := map[string]struct {
		options subjectOptions
		faults  talossim.Faults
		want    codes.Code
		// bound is the timeout for a call that gets no response.
		bound time.Duration
	}{
		"none":                  {want: codes.OK},
		"unreachable":           {faults: talossim.Faults{Unreachable: true}, want: codes.Unavailable},
		"black hole":            {faults: talossim.Faults{BlackHole: true}, bound: soon, want: codes.DeadlineExceeded},
		"slow":                  {faults: talossim.Faults{Delay: time.Hour}, bound: soon, want: codes.DeadlineExceeded},
		"wrong CA":              {faults: talossim.Faults{WrongCA: true}, want: codes.Unavailable},
		"clock behind":          {faults: talossim.Faults{ClockSkew: -time.Hour}, want: codes.Unavailable},
		"clock ahead":           {faults: talossim.Faults{ClockSkew: time.Hour}, want: codes.Unavailable},
		"unreachable, a worker": {options: subjectOptions{worker: true}, faults: talossim.Faults{Unreachable: true}, want: codes.Unavailable},
		"wrong CA, a worker":    {options: subjectOptions{worker: true}, faults: talossim.Faults{WrongCA: true}, want: codes.Unavailable},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSubject(t, tt.options)
			s.node.SetFaults(tt.faults)
			ctx := s.ctx
			if tt.bound > 0 {
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(ctx, tt.bound)
				defer cancel()
			}
			_, err := s.as(role.Reader).Version(ctx)
			s.Expect(err).To(code(tt.want))

			s.node.SetFaults(talossim.Faults{})
			s.Eventually(func() error {
				_, err := s.as(role.Reader).Version(s.ctx)
				return err
			}, wait, "5ms").Should(Succeed(), "the node works when the fault is gone")
		})
	}
}

func TestNetworkFaultsAlsoFailCallsOnExistingConnections(t *testing.T) {
	tests := map[string]struct {
		faults talossim.Faults
		want   codes.Code
		// bound is the timeout for a call that gets no response.
		bound time.Duration
	}{
		"unreachable": {faults: talossim.Faults{Unreachable: true}, bound: wait, want: codes.Unavailable},
		"black hole":  {faults: talossim.Faults{BlackHole: true}, bound: soon, want: codes.DeadlineExceeded},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSubject(t, subjectOptions{})
			c := s.as(role.Reader)
			_, err := c.Version(s.ctx)
			s.Expect(err).NotTo(HaveOccurred())
			s.node.SetFaults(tt.faults)
			ctx, cancel := context.WithTimeout(s.ctx, tt.bound)
			defer cancel()
			_, err = c.Version(ctx)
			s.Expect(err).To(code(tt.want))
			s.node.SetFaults(talossim.Faults{})
			s.Eventually(func() error {
				_, err := c.Version(s.ctx)
				return err
			}, wait, "5ms").Should(Succeed())
		})
	}
}

func TestHostnameFaultOverridesTheConfig(t *testing.T) {
	t.Parallel()
	s := newSubject(t, subjectOptions{faults: talossim.Faults{Hostname: "somebody-else"}})
	s.Expect(hostname(s)).To(Equal("somebody-else"))
}

func TestInjectedLeaveFailureKeepsTheEtcdMember(t *testing.T) {
	t.Parallel()
	s := newSubject(t, subjectOptions{controlPlanes: 3, faults: talossim.Faults{LeaveFails: "no"}})
	s.Expect(leave(s, s.node)).NotTo(Succeed())
	s.Expect(members(s, s.node)).To(HaveLen(3))
	s.node.SetFaults(talossim.Faults{})
	s.Expect(leave(s, s.node)).To(Succeed())
}

// Each fault hits the node's next EtcdLeaveCluster call. Only a crash after the call lets it take effect, so that the
// node rejoins with a new member ID. In every case etcd ends with three members, and the next call succeeds.
func TestInjectedFaultCrashesTheNodeOrFailsOneCall(t *testing.T) {
	tests := map[string]struct {
		set  func(n *talossim.Node)
		left bool // the member left anyway
		boot bool // the node booted again
	}{
		"crash before": {set: func(n *talossim.Node) { n.CrashBefore("EtcdLeaveCluster") }, boot: true},
		"crash after":  {set: func(n *talossim.Node) { n.CrashAfter("EtcdLeaveCluster") }, left: true, boot: true},
		"an error": {set: func(n *talossim.Node) {
			n.FailNext("EtcdLeaveCluster", status.Error(codes.Internal, "broken"))
		}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSubject(t, subjectOptions{controlPlanes: 3})
			before := s.node.BootID()
			member := s.node.EtcdMemberID()
			tt.set(s.node)
			err := leave(s, s.node)
			s.Expect(err != nil || tt.left).To(BeTrue(), "a call that did nothing must not succeed")
			if tt.boot {
				rebooted(s, before)
			}
			s.Eventually(func() bool { return s.voter(s.node) }, wait, "5ms").Should(BeTrue())
			s.Expect(s.node.EtcdMemberID() != member).To(Equal(tt.left))
			s.Expect(members(s, s.nodes[1])).To(HaveLen(3))
			s.Expect(leave(s, s.node)).To(Succeed(), "a trap is sprung once")
		})
	}
}

func TestNodeRecordsEveryTalosCallButCountsOnlySuccessfulOnes(t *testing.T) {
	t.Parallel()
	s := newSubject(t, subjectOptions{})
	s.Expect(s.node.CallCount("Bootstrap")).To(Equal(1))
	s.Expect(s.as(role.Admin).Bootstrap(s.ctx, &machine.BootstrapRequest{})).NotTo(Succeed())
	s.Expect(s.node.CallCount("Bootstrap")).To(Equal(1))
	s.Expect(s.node.Calls()).To(ContainElement(talossim.Call{Method: "Bootstrap", Roles: []string{"os:admin"}, Code: "AlreadyExists", Changes: true}))
}

// The whole control plane loses power at once.
func TestPowerLossOfAllNodesLosesNoEtcdMember(t *testing.T) {
	t.Parallel()
	s := newSubject(t, subjectOptions{controlPlanes: 3})
	ids := map[string]uint64{}
	for _, n := range s.nodes {
		ids[n.Name()] = n.EtcdMemberID()
		n.PowerOff()
	}
	for _, n := range s.nodes {
		s.Expect(n.PowerOn(s.ctx)).To(Succeed())
	}
	for _, n := range s.nodes {
		s.Eventually(func() bool { return s.voter(n) }, wait, "5ms").Should(BeTrue())
		s.Expect(n.EtcdMemberID()).To(Equal(ids[n.Name()]))
	}
}

// If an OnCall observer cuts the node's power, that must not deadlock, and the observed call must not be executed.
func TestCuttingThePowerInOnCallAbortsTheCallWithoutADeadlock(t *testing.T) {
	tests := map[string]struct {
		cut   func(s *subject) error
		after talossim.NodeState
	}{
		"power off": {cut: func(s *subject) error { s.node.PowerOff(); return nil }, after: talossim.NodeOff},
		"crash":     {cut: func(s *subject) error { return s.node.Crash(s.ctx) }, after: talossim.NodeReady},
		"destroyed": {cut: func(s *subject) error { return s.node.Destroy() }, after: talossim.NodeDestroyed},
		"the end":   {cut: func(s *subject) error { return s.world.Close() }, after: talossim.NodeOff},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSubject(t, subjectOptions{})
			done := make(chan error, 1)
			s.node.OnCall(func(_ context.Context, method string, _ any) {
				if method == "Shutdown" {
					done <- tt.cut(s)
				}
			})
			s.Expect(s.as(role.Admin).Shutdown(s.ctx)).To(code(codes.Unavailable))
			s.Eventually(done, wait).Should(Receive(Not(HaveOccurred())))
			s.Eventually(s.node.State, wait).Should(Equal(tt.after))
			s.Expect(s.node.CallCount("Shutdown")).To(BeZero())
		})
	}
}
