// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"bytes"
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/client"
	machinetype "github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	sourceSequences = "Talos source: internal/app/machined/pkg/runtime, CanTakeOver; v1alpha1 controller, Run"
	sourceHelper    = "Talos source: internal/app/internal/machinehelper, CheckControlplane"
	sourceForfeit   = "Talos source: internal/pkg/etcd, ForfeitLeadership"
	sourceLearner   = "etcd source: server/etcdserver/api/v3rpc, isRPCSupportedForLearner; newStreamInterceptor"
	sourceInstaller = "Talos source: cmd/installer/pkg/install, PreflightChecks; machinery, compatibility"
)

// onlyOfControlPlanes lists the calls that a worker does not serve.
func onlyOfControlPlanes(s *subject, c *client.Client) map[string]error {
	_, list := c.EtcdMemberList(s.ctx, &machine.EtcdMemberListRequest{})
	_, status := c.EtcdStatus(s.ctx)
	_, alarms := c.EtcdAlarmList(s.ctx)
	_, disarm := c.EtcdAlarmDisarm(s.ctx)
	_, forfeit := c.EtcdForfeitLeadership(s.ctx, &machine.EtcdForfeitLeadershipRequest{})
	_, access := c.Kubeconfig(s.ctx)
	return map[string]error{
		"list": list, "status": status, "alarms": alarms, "disarm": disarm, "forfeit": forfeit, "kubeconfig": access,
		"leave":  c.EtcdLeaveCluster(s.ctx, &machine.EtcdLeaveClusterRequest{}),
		"remove": c.EtcdRemoveMemberByID(s.ctx, &machine.EtcdRemoveMemberByIDRequest{MemberId: 1}),
	}
}

// changes are Talos API calls that only an administrator may make.
func changes(s *subject, c *client.Client) map[string]error {
	_, applied := apply(s, c, machine.ApplyConfigurationRequest_NO_REBOOT, s.config(machinetype.TypeControlPlane))
	_, forfeit := c.EtcdForfeitLeadership(s.ctx, &machine.EtcdForfeitLeadershipRequest{})
	_, legacy := c.UpgradeWithOptions(s.ctx, client.WithUpgradeImage(newer114))
	_, lifecycle := upgrade(s, c, newer114)
	return map[string]error{
		"apply": applied, "forfeit": forfeit, "legacy upgrade": legacy, "upgrade": lifecycle,
		"reset": c.Reset(s.ctx, true, true), "rollback": c.Rollback(s.ctx), "bootstrap": c.Bootstrap(s.ctx, &machine.BootstrapRequest{}),
		"leave":  c.EtcdLeaveCluster(s.ctx, &machine.EtcdLeaveClusterRequest{}),
		"remove": c.EtcdRemoveMemberByID(s.ctx, &machine.EtcdRemoveMemberByIDRequest{MemberId: 1}),
	}
}

var inputClaims = []claim{
	{
		behavior: "input that is not exactly one config is rejected and changes nothing", source: "machinery: configloader; " + sourceApply,
		check: func(_ *testing.T, s *subject) {
			good := s.config(machinetype.TypeControlPlane)
			before := s.node.Config()
			for name, bad := range map[string][]byte{
				"nothing": nil, "blanks": []byte(" \n"), "a comment": []byte("# nothing\n"), "empty documents": []byte("---\n---\n"), "a list": []byte("[]"),
				"an empty object": []byte("{}"), "no text": {0, 1, 2, 255}, "two": slices.Concat(good, []byte("\n---\n"), good),
				"cut off": good[:len(good)/2],
			} {
				for _, mode := range []machine.ApplyConfigurationRequest_Mode{
					machine.ApplyConfigurationRequest_NO_REBOOT, machine.ApplyConfigurationRequest_STAGED, machine.ApplyConfigurationRequest_TRY,
				} {
					_, err := apply(s, s.as(role.Admin), mode, bad)
					s.Expect(err).To(code(codes.InvalidArgument), "%s, %s", name, mode)
				}
			}
			s.Expect(s.node.Config()).To(Equal(before))
			large := append(bytes.Clone(good), bytes.Repeat([]byte("# a comment\n"), 1<<14)...)
			_, err := apply(s, s.as(role.Admin), machine.ApplyConfigurationRequest_NO_REBOOT, large)
			s.Expect(err).NotTo(HaveOccurred(), "it is large, and right")
			s.Expect(s.node.Config()).To(Equal(large))
		},
	},
	{
		behavior: "any call except another try ends try mode, even a rejected one, and the tried config stays until the next boot", source: sourceApply,
		check: func(_ *testing.T, s *subject) {
			disk := s.node.Config()
			c := s.as(role.Admin)
			tried := 150 * time.Millisecond
			begun := time.Time{}
			// The calls in this loop must finish before Talos' try mode times out, or the result is inconclusive. If they took
			// longer, repeat them with twice the timeout.
			for begun.IsZero() || time.Since(begun) > tried {
				tried = 2 * tried
				begun = time.Now()
				_, err := c.ApplyConfiguration(s.ctx, &machine.ApplyConfigurationRequest{
					Data: s.config(machinetype.TypeControlPlane, hostnamePatch),
					Mode: machine.ApplyConfigurationRequest_TRY, TryModeTimeout: durationpb.New(tried),
				})
				s.Expect(err).NotTo(HaveOccurred())
				_, err = apply(s, c, machine.ApplyConfigurationRequest_STAGED, []byte("nonsense"))
				s.Expect(err).To(code(codes.InvalidArgument))
			}
			s.Consistently(func() string { return hostname(s) }, 2*tried, "20ms").Should(Equal("renamed"))
			s.Expect(s.node.Config()).To(Equal(disk))
			reboot(s)
			s.Expect(hostname(s)).To(Equal("cp1"))
		},
	},
	{
		behavior: "one of several concurrent applies succeeds, and none waits", source: sourceApply,
		check: func(_ *testing.T, s *subject) {
			config := s.config(machinetype.TypeControlPlane, hostnamePatch)
			var callers sync.WaitGroup
			errs := make(chan error, 20)
			for i := range cap(errs) {
				c := s.as(role.Admin)
				callers.Go(func() {
					ctx, cancel := context.WithCancel(s.ctx)
					if i%4 == 3 {
						cancel() // a caller that disconnects
					}
					defer cancel()
					_, err := c.ApplyConfiguration(ctx, &machine.ApplyConfigurationRequest{Data: config, Mode: machine.ApplyConfigurationRequest_NO_REBOOT})
					errs <- err
				})
			}
			callers.Wait()
			close(errs)
			applied := 0
			for err := range errs {
				s.Expect(err).To(Or(BeNil(), code(codes.FailedPrecondition), code(codes.Canceled)))
				if err == nil {
					applied++
				}
			}
			s.Expect(applied).To(BeNumerically(">", 0))
			s.Expect(s.node.Config()).To(Equal(config))
			s.Expect(hostname(s)).To(Equal("renamed"))
		},
	},
	{
		behavior: "only an admin can change a node or its etcd", source: sourceRoles,
		check: func(_ *testing.T, s *subject) {
			for _, as := range []role.Role{role.Reader, role.Operator, role.EtcdBackup, role.MetaWriter, role.Impersonator} {
				for name, err := range changes(s, s.as(as)) {
					s.Expect(err).To(code(codes.PermissionDenied), "%s by %s", name, as)
				}
			}
			s.Expect(s.node.Version()).To(Equal("v1.14.1"))
		},
	},
	{
		behavior: "a worker does not serve control-plane calls", source: sourceHelper, options: subjectOptions{worker: true},
		check: func(_ *testing.T, s *subject) {
			for name, err := range onlyOfControlPlanes(s, s.as(role.Admin)) {
				s.Expect(err).To(code(codes.Unimplemented), name)
				s.Expect(err).To(MatchError(ContainSubstring("is only available on control plane nodes")), name)
			}
		},
	},
	{
		behavior: "a recovery request does not bootstrap an empty etcd", source: sourceRecovery, options: subjectOptions{bare: true},
		check: func(_ *testing.T, s *subject) {
			s.Expect(s.as(role.Admin).Bootstrap(s.ctx, &machine.BootstrapRequest{RecoverEtcd: true})).To(Succeed())
			s.Eventually(func() string { return stateOf(s, "etcd") }, wait, "5ms").Should(Equal("Failed"))
			s.Consistently(s.node.EtcdMemberID, "100ms", "10ms").Should(BeZero())
		},
	},
	{
		behavior: "a call to an etcd that does not run gets no connection", source: "Talos source: internal/pkg/etcd, NewLocalClient, which waits for five seconds",
		options: subjectOptions{bare: true},
		check: func(_ *testing.T, s *subject) {
			_, err := s.as(role.Reader).EtcdStatus(s.ctx)
			s.Expect(err).To(code(codes.DeadlineExceeded))
		},
	},
}

var etcdInputClaims = []claim{
	{
		behavior: "an unknown member cannot be removed, and one that removes itself stays gone", source: sourceEtcd, options: three,
		check: func(_ *testing.T, s *subject) {
			s.Expect(remove(s, s.node, 0)).To(code(codes.NotFound))
			s.Expect(remove(s, s.node, 12345)).To(code(codes.NotFound))
			last := s.nodes[2]
			s.Expect(remove(s, last, last.EtcdMemberID())).To(Succeed())
			s.Expect(members(s, s.node)).To(HaveLen(2))
			s.Expect(last.Crash(s.ctx)).To(Succeed())
			_, err := s.client(last, role.Reader).EtcdStatus(s.ctx)
			s.Expect(err).To(HaveOccurred(), "its data are of a member that was removed")
			s.Expect(s.client(last, role.Admin).Bootstrap(s.ctx, &machine.BootstrapRequest{})).To(code(codes.AlreadyExists))
			s.Expect(members(s, s.node)).To(HaveLen(2))
		},
	},
	{
		behavior: "leadership goes to the first other member of the list, or stays with an error", source: sourceForfeit, options: three,
		check: func(_ *testing.T, s *subject) {
			first := s.nodes[slices.IndexFunc(s.nodes, func(n *talossim.Node) bool {
				return n != s.node && n.EtcdMemberID() == members(s, s.node)[1].GetId()
			})]
			first.PowerOff()
			_, err := s.as(role.Admin).EtcdForfeitLeadership(s.ctx, &machine.EtcdForfeitLeadershipRequest{})
			s.Expect(err).To(HaveOccurred(), "it does not run")
			s.Expect(leader(s, s.node)).To(Equal(s.node.EtcdMemberID()))
		},
	},
	{
		behavior: "without a leader no member can leave or transfer leadership", source: sourceEtcd, options: three,
		check: func(_ *testing.T, s *subject) {
			s.nodes[1].PowerOff()
			s.nodes[2].PowerOff()
			noLeader := MatchError(ContainSubstring("no leader"))
			s.Expect(leave(s, s.node)).To(noLeader)
			s.Expect(remove(s, s.node, s.node.EtcdMemberID())).To(noLeader)
			_, err := s.as(role.Admin).EtcdForfeitLeadership(s.ctx, &machine.EtcdForfeitLeadershipRequest{})
			s.Expect(err).To(noLeader)
			_, err = s.as(role.Reader).EtcdMemberList(s.ctx, &machine.EtcdMemberListRequest{})
			s.Expect(err).To(noLeader)
		},
	},
	{
		behavior: "a learner serves only status and snapshots", source: sourceLearner,
		check: func(_ *testing.T, s *subject) {
			learner := joinWith(s, talossim.Faults{EtcdNeverCatchesUp: true})
			c := s.client(learner, role.Admin)
			s.Eventually(func() error { _, err := c.EtcdStatus(s.ctx); return err }, wait, "5ms").Should(Succeed())
			s.Expect(snapshot(s, c)).NotTo(BeEmpty())
			_, list := c.EtcdAlarmList(s.ctx)
			_, disarm := c.EtcdAlarmDisarm(s.ctx)
			for _, err := range []error{list, disarm} {
				s.Expect(err).To(MatchError(ContainSubstring("rpc not supported for learner")))
			}
		},
	},
	{
		behavior: "no legacy upgrade begins while a member is corrupt", source: "etcd source: server/etcdserver/apply, applierV3Corrupt", options: subjectOptions{image: image112, controlPlanes: 3},
		check: func(_ *testing.T, s *subject) {
			s.Expect(s.nodes[1].RaiseEtcdAlarm(machine.EtcdMemberAlarm_CORRUPT)).To(Succeed())
			_, err := s.as(role.Admin).UpgradeWithOptions(s.ctx, client.WithUpgradeImage(image113))
			s.Expect(err).To(MatchError(ContainSubstring("corrupt")))
		},
	},
}

// connectedOnce returns an admin client whose calls reach only the current boot. A normal client would retry against
// the next one.
func (s *subject) connectedOnce() *client.Client {
	config, err := s.cluster.Talosconfig(s.node.Address(), role.Admin)
	s.Expect(err).NotTo(HaveOccurred())
	var connected atomic.Bool
	c, err := client.New(s.ctx, client.WithConfig(config), client.WithGRPCDialOptions(
		grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
			if connected.Swap(true) {
				return nil, errors.New("connects once")
			}
			return new(net.Dialer).DialContext(ctx, "tcp", address)
		}),
	))
	s.Expect(err).NotTo(HaveOccurred())
	context.AfterFunc(s.ctx, func() { _ = c.Close() })
	return c
}

var sequenceClaims = []claim{
	{
		behavior: "a reset does not interrupt a reboot, but still succeeds", source: sourceSequences, options: three,
		check: func(_ *testing.T, s *subject) {
			before := s.node.BootID()
			c := s.connectedOnce()
			s.Expect(c.Reboot(s.ctx)).To(Succeed())
			s.Expect(c.Reset(s.ctx, false, true)).To(Or(Succeed(), code(codes.Unavailable)))
			rebooted(s, before)
			s.Expect(s.node.Config()).NotTo(BeNil())
			s.Eventually(func() int { return len(members(s, s.nodes[1])) }, wait, "5ms").Should(Equal(3))
			s.Expect(s.node.Boots()).To(Equal(2))
		},
	},
	{
		behavior: "a reboot ends a reset that has not wiped anything", source: sourceSequences, options: three,
		check: func(_ *testing.T, s *subject) {
			s.node.SetFaults(talossim.Faults{RebootHangs: true})
			before := s.node.BootID()
			c := s.as(role.Admin)
			id := s.node.EtcdMemberID()
			s.Expect(c.Reset(s.ctx, false, true)).To(Succeed())
			s.Eventually(s.node.EtcdRuns, wait, "5ms").Should(BeFalse())
			s.Expect(c.Reboot(s.ctx, client.WithForce)).To(Succeed())
			rebooted(s, before)
			s.Expect(s.node.Config()).NotTo(BeNil())
			s.Expect(s.node.EtcdMemberID()).To(Equal(id))
		},
	},
}

var installerClaims = []claim{
	{
		behavior: "an installer rejects an unsupported upgrade path", source: sourceInstaller, options: subjectOptions{contract: "v1.13"},
		check: func(_ *testing.T, s *subject) {
			for _, image := range []string{image112, "ghcr.io/siderolabs/installer:v1.12.7"} {
				s.Expect(pull(s, s.as(role.Admin), image)).To(Succeed())
				exit, err := upgrade(s, s.as(role.Admin), image)
				s.Expect(err).NotTo(HaveOccurred())
				s.Expect(exit).To(Equal(int32(1)))
			}
			reboot(s)
			s.Expect(s.node.Version()).To(Equal("v1.14.1"))
			pullAndUpgrade(s, image113)
		},
	},
	{
		behavior: "an installer checks the Kubernetes version only from 1.14 on", source: sourceInstaller, options: subjectOptions{image: image112},
		check: func(_ *testing.T, s *subject) {
			config := s.config(machinetype.TypeControlPlane, `{machine: {kubelet: {image: "ghcr.io/siderolabs/kubelet:v1.30.4"}}}`)
			_, err := apply(s, s.as(role.Admin), machine.ApplyConfigurationRequest_NO_REBOOT, config)
			s.Expect(err).NotTo(HaveOccurred())
			legacyUpgrade(s)
			s.Expect(pull(s, s.as(role.Admin), image114)).To(Succeed())
			s.Expect(upgrade(s, s.as(role.Admin), image114)).To(Equal(int32(1)))
		},
	},
}
