// SPDX-License-Identifier: Apache-2.0

package talos_test

import (
	"context"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func TestBootstrapDistinguishesNotReadyRejectedAndAlreadyBootstrapped(t *testing.T) {
	t.Parallel()

	w := newWorld(t, talos.Options{})
	w.growBare(2)

	// A node whose time is not synchronized is not ready, which differs from a rejected call.
	w.nodes[0].SetFaults(talossim.Faults{TimeUnsynced: true})
	err := w.open().Bootstrap(w.ctx, "cp1")
	w.Expect(err).To(MatchError(talos.ErrNotReady))
	w.Expect(err.Error()).To(Equal("machine cp1: etcd cannot be bootstrapped yet: time is not in sync yet"))
	w.nodes[0].SetFaults(talossim.Faults{})

	w.nodes[0].FailNext("Bootstrap", status.Error(codes.PermissionDenied, "not authorized"))
	w.Expect(w.open().Bootstrap(w.ctx, "cp1")).To(MatchError(talos.ErrRefused))

	// After a successful call, no node that has etcd data is called again, including cp2 once it has joined.
	w.Expect(w.open().Bootstrap(w.ctx, "cp1")).To(Succeed())
	w.Eventually(func() bool { return w.votes(w.nodes[0]) }, waitTimeout, "5ms").Should(BeTrue(), "it responds before etcd has started")
	w.Expect(w.open().Bootstrap(w.ctx, "cp1")).To(MatchError(talos.ErrAlreadyExists))
	w.Expect(w.nodes[0].CallCount("Bootstrap")).To(Equal(1), "a node with data is not called")
	w.Eventually(func() bool { return w.votes(w.nodes[1]) }, waitTimeout, "5ms").Should(BeTrue())
	w.Expect(w.open().Bootstrap(w.ctx, "cp2")).To(MatchError(talos.ErrAlreadyExists))
	w.Expect(w.nodes[1].CallCount("Bootstrap")).To(BeZero())

	// An unknown Machine and a worker cannot be bootstrapped.
	w.Expect(w.open().Bootstrap(w.ctx, "nobody")).To(MatchError(talos.ErrNotFound))

	worker := machineOf(w.start("w1", machine.TypeWorker))
	worker.ControlPlane = false
	w.Expect(w.open(worker).Bootstrap(w.ctx, "w1")).To(MatchError(talos.ErrPrecondition))
}

// The Machine's address now leads to another node, which must not receive the call.
func TestBootstrapIsNotCalledOnTheWrongNode(t *testing.T) {
	t.Parallel()

	w := newWorld(t, talos.Options{})
	w.growBare(1)

	gone := machineOf(w.nodes[0])
	gone.Name = "gone"
	gone.NodeName = "gone"

	w.Expect(w.open(gone).Bootstrap(w.ctx, "gone")).To(MatchError(talos.ErrAnotherNode))
	w.Expect(w.nodes[0].CallCount("Bootstrap")).To(BeZero())
}

// ShutDown rejects an etcd member, which must leave etcd first. A node that has not joined is shut down with force,
// because a graceful shutdown would wait for Kubernetes.
func TestShutdownSkipsNodesThatAreEtcdMembers(t *testing.T) {
	t.Parallel()

	w := newWorld(t, talos.Options{})
	w.grow(1)
	w.Expect(w.open().ShutDown(w.ctx, "cp1", time.Now())).To(MatchError(talos.ErrAlreadyExists))
	w.Expect(w.nodes[0].CallCount("Shutdown")).To(BeZero(), "a member is not shut down: it has to leave first")

	// While the only etcd voter is powered off, no node can join.
	w.nodes[0].PowerOff()
	w.growBare(1)

	coming := w.nodes[1]
	coming.OnCall(func(_ context.Context, method string, request any) {
		if asked, ok := request.(*machineapi.ShutdownRequest); ok {
			w.Expect(asked.GetForce()).To(BeTrue(), "%s waits for a Kubernetes that the node has not joined", method)
		}
	})
	coming.FailNext("Shutdown", status.Error(codes.Unimplemented, "method is not supported"))
	w.Expect(w.open().ShutDown(w.ctx, "cp2", time.Now())).To(MatchError(talos.ErrUnsupported))

	w.Expect(w.open().ShutDown(w.ctx, "cp2", time.Now())).To(Succeed())
	w.Eventually(coming.On, waitTimeout, "5ms").Should(BeFalse())
	w.Expect(w.open().ShutDown(w.ctx, "cp2", time.Now())).To(MatchError(talos.ErrUnreachable))
}

func TestContainerNodeCanBeStopped(t *testing.T) {
	t.Parallel()

	w := newWorld(t, talos.Options{})

	config := w.config(machine.TypeControlPlane)

	node := w.boot(talossim.NodeOptions{Name: "cp1", Container: true}, config)
	w.nodes = append(w.nodes, node)
	w.Expect(w.open().StopContainer(w.ctx, "cp1", w.open().InspectHost(w.ctx, "cp1").Boot)).To(Succeed())
	w.Eventually(node.On, waitTimeout, "5ms").Should(BeFalse())
}

// After an unattended install, Talos already responds while the reboot into the installed system is still pending.
// InspectHost must report the host as installed in both states, and as busy only before that reboot.
func TestHostIsBusyUntilItHasRebootedAfterItsInstall(t *testing.T) {
	t.Parallel()

	const install = "apiVersion: v1alpha1\nkind: UnattendedInstallConfig\nprovisioning: {diskSelector: {match: system_disk}}\n"

	w := newWorld(t, talos.Options{})
	node := w.boot(talossim.NodeOptions{Name: "cp1"}, w.config(machine.TypeControlPlane, install))

	for _, pending := range []bool{true, false} {
		node.SetFaults(talossim.Faults{FirstRebootPending: pending})
		w.Expect(w.open(machineOf(node)).InspectHost(w.ctx, "cp1")).To(And(HaveField("Installed", true), HaveField("Busy", pending)))
	}
}

// cp1 is the etcd leader. ForwardLeadership takes a Machine and its expected member ID, and fails if they do not match.
// It does nothing on a follower, and on the leader it returns the name of the new leader.
func TestLeadershipIsForwardedToAnotherMember(t *testing.T) {
	t.Parallel()

	w := newWorld(t, talos.Options{})
	w.grow(3)

	_, err := w.open().ForwardLeadership(w.ctx, "cp1", member(w.nodes[1]))
	w.Expect(err).To(MatchError(talos.ErrPrecondition))

	leader, err := w.open().ForwardLeadership(w.ctx, "cp2", member(w.nodes[1]))
	w.Expect(err).NotTo(HaveOccurred())
	w.Expect(leader).To(BeEmpty(), "it does not lead")
	w.Expect(w.nodes[1].CallCount("EtcdForfeitLeadership")).To(BeZero())

	leader, err = w.open().ForwardLeadership(w.ctx, "cp1", member(w.nodes[0]))
	w.Expect(err).NotTo(HaveOccurred())
	w.Expect(leader).To(Or(Equal("cp2"), Equal("cp3")))
	w.Expect(w.observe(w.nodes[0]).Etcd.Leader).NotTo(Equal(member(w.nodes[0])))
}

func TestLeaveEtcdChecksTheMemberIDBeforeAndTheMemberListAfter(t *testing.T) {
	t.Parallel()

	w := newWorld(t, talos.Options{})
	w.grow(3)

	left := member(w.nodes[2])

	// cp3 is not called if it is not the expected member.
	err := w.open().LeaveEtcd(w.ctx, "cp3", member(w.nodes[1]), time.Now())
	w.Expect(err).To(MatchError(talos.ErrPrecondition))
	w.Expect(err.Error()).To(Equal("machine cp3: its node is now etcd member " + left.String() + ", expected " + member(w.nodes[1]).String()))
	w.Expect(w.nodes[2].CallCount("EtcdLeaveCluster")).To(BeZero())

	// etcd's rejection is returned.
	w.nodes[2].SetFaults(talossim.Faults{LeaveFails: "etcdserver: unhealthy cluster"})
	err = w.open().LeaveEtcd(w.ctx, "cp3", left, time.Now())
	w.Expect(err).To(MatchError(talos.ErrFailed))
	w.Expect(err.Error()).To(Equal("machine cp3: etcdserver: unhealthy cluster"))

	// Talos reports success, but the member list shows otherwise.
	w.nodes[2].SetFaults(talossim.Faults{LeaveDoesNothing: true})
	err = w.open().LeaveEtcd(w.ctx, "cp3", left, time.Now())
	w.Expect(err).To(MatchError(talos.ErrFailed), "the member list contradicts the response")
	w.Expect(err.Error()).To(Equal("machine cp3: Talos reports that etcd member " + left.String() + " has left, but it is still in the member list"))
	// The member leaves, and a repeated call succeeds without another request.
	w.nodes[2].SetFaults(talossim.Faults{})

	w.Expect(w.open().LeaveEtcd(w.ctx, "cp3", left, time.Now())).To(Succeed())
	w.Expect(w.observe(w.nodes[0]).Etcd.Members).To(HaveLen(2))

	node := w.observe(w.nodes[2])
	w.Expect(node.Etcd.Self).To(BeZero())
	w.Expect(node.Etcd.Problem).To(Equal("etcd has stopped"))

	w.Expect(w.open().LeaveEtcd(w.ctx, "cp3", left, time.Now())).To(Succeed(), "it is gone already")
	w.Expect(w.nodes[2].CallCount("EtcdLeaveCluster")).To(Equal(2))
	w.Expect(w.open().LeaveEtcd(w.ctx, "cp3", member(w.nodes[1]), time.Now())).To(MatchError(talos.ErrNotReady), "the member belongs to another running node")
}

// The node dies after leaving etcd, before it responds. The call fails, and a later call detects that the member is gone.
func TestLeaveWithoutAResponseIsNotASuccess(t *testing.T) {
	t.Parallel()

	w := newWorld(t, talos.Options{})
	w.grow(3)

	left := member(w.nodes[2])

	w.nodes[2].CrashAfter("EtcdLeaveCluster")
	w.Expect(w.open().LeaveEtcd(w.ctx, "cp3", left, time.Now())).To(Or(MatchError(talos.ErrUnreachable), MatchError(talos.ErrNotReady)))
	w.Eventually(func() error { return w.open().LeaveEtcd(w.ctx, "cp3", left, time.Now()) }, waitTimeout, "20ms").Should(Succeed())
	w.Expect(w.nodes[2].CallCount("EtcdLeaveCluster")).To(BeNumerically("<=", 1))
}

// RemoveEtcdMember takes the Machine to call and the member to remove, here that of cp3. It must go through another,
// reachable member, and is idempotent. Without a quorum it must fail even for an unknown ID, because the member's
// absence cannot be verified.
func TestEtcdMemberIsRemovedThroughAnotherNode(t *testing.T) {
	t.Parallel()

	w := newWorld(t, talos.Options{})
	w.grow(3)

	gone := member(w.nodes[2])
	w.Expect(w.open().RemoveEtcdMember(w.ctx, "cp3", gone, time.Now())).To(MatchError(talos.ErrPrecondition), "a member does not remove itself")

	w.nodes[2].PowerOff()
	w.Expect(w.open().RemoveEtcdMember(w.ctx, "cp3", gone, time.Now())).To(MatchError(talos.ErrUnreachable))

	err := w.open().RemoveEtcdMember(w.ctx, "cp1", member(w.nodes[1]), time.Now())
	w.Expect(err).To(MatchError(talos.ErrFailed), "etcd itself refuses to remove a healthy member beside one that is down")

	w.Expect(w.open().RemoveEtcdMember(w.ctx, "cp1", gone, time.Now())).To(Succeed())
	w.Expect(w.open().RemoveEtcdMember(w.ctx, "cp1", gone, time.Now())).To(Succeed(), "it is gone already")
	w.Expect(w.nodes[0].CallCount("EtcdRemoveMemberByID")).To(Equal(1))
	w.Expect(w.observe(w.nodes[0]).Etcd.Members).To(HaveLen(2))

	w.nodes[1].PowerOff()
	w.Expect(w.open().RemoveEtcdMember(w.ctx, "cp1", member(w.nodes[1]), time.Now())).NotTo(Succeed(), "without a quorum the membership is unknown")
	w.Expect(w.open().RemoveEtcdMember(w.ctx, "cp1", etcd.MemberID(1), time.Now())).NotTo(Succeed())
}
