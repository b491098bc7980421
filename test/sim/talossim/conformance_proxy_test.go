// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"context"
	"testing"

	"github.com/cosi-project/runtime/pkg/safe"
	"github.com/cosi-project/runtime/pkg/state"
	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/client"
	configres "github.com/siderolabs/talos/pkg/machinery/resources/config"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	sourceDirector     = "Talos source: internal/app/apid/pkg/director, Router"
	sourceBackend      = "Talos source: internal/app/apid/pkg/backend, APID"
	sourceImpersonator = "Talos source: pkg/grpc/middleware/authz, Injector"
)

// throughControlPlane returns a Talos client for the first control-plane node, and a context that targets the node under test.
func throughControlPlane(s *subject, roles ...role.Role) (*client.Client, context.Context) {
	return s.client(s.nodes[0], roles...), client.WithNode(s.ctx, s.node.Address())
}

var workerBehind = subjectOptions{worker: true}

var proxyClaims = []claim{
	{
		behavior: "a control-plane node proxies a call to a worker", source: sourceDirector, options: workerBehind,
		check: func(_ *testing.T, s *subject) {
			c, ctx := throughControlPlane(s, role.Reader)
			response, err := c.Version(ctx)
			s.Expect(err).NotTo(HaveOccurred())
			s.Expect(response.GetMessages()[0].GetMetadata()).To(BeNil(), "one answer is passed on as it is")
			s.Expect(s.node.CallCount("Version")).To(Equal(1))
			s.Expect(s.nodes[0].CallCount("Version")).To(BeZero())
		},
	},
	{
		behavior: "streams and resources are proxied", source: sourceDirector, options: workerBehind,
		check: func(_ *testing.T, s *subject) {
			c, ctx := throughControlPlane(s, role.Admin)
			config, err := safe.StateGetByID[*configres.MachineConfig](ctx, c.COSI, configres.ActiveID)
			s.Expect(err).NotTo(HaveOccurred())
			s.Expect(config.Config().Machine().Type().String()).To(Equal("worker"))
			events := make(chan state.Event)
			s.Expect(c.COSI.Watch(ctx, runtimeres.NewMachineStatus().Metadata(), events)).To(Succeed())
			s.Eventually(events, wait).Should(Receive(HaveField("Type", state.Created)))
			s.Expect(c.Reboot(ctx)).To(Succeed())
			s.Eventually(events, wait).Should(Receive(WithTransform(stageOf, Equal(runtimeres.MachineStageRebooting))))
		},
	},
	{
		behavior: "the caller's own roles apply at the target node", source: sourceImpersonator, options: workerBehind,
		check: func(_ *testing.T, s *subject) {
			c, ctx := throughControlPlane(s, role.Reader)
			s.Expect(c.Reboot(ctx)).To(code(codes.PermissionDenied))
			_, err := safe.StateGetByID[*configres.MachineConfig](ctx, c.COSI, configres.ActiveID)
			s.Expect(err).To(code(codes.PermissionDenied))
		},
	},
	{
		behavior: "only an impersonator may name other roles", source: sourceImpersonator,
		check: func(_ *testing.T, s *subject) {
			pretend := metadata.AppendToOutgoingContext(s.ctx, "talos-role", string(role.Admin))
			s.Expect(s.as(role.Reader).Reboot(pretend)).To(code(codes.PermissionDenied))
			_, err := s.as(role.Impersonator).Version(s.ctx)
			s.Expect(err).To(code(codes.PermissionDenied))
			_, err = s.as(role.Impersonator).Version(pretend)
			s.Expect(err).NotTo(HaveOccurred())
		},
	},
	{
		behavior: "a node that is down cannot be reached through another", source: sourceBackend, options: workerBehind,
		check: func(_ *testing.T, s *subject) {
			c, ctx := throughControlPlane(s, role.Reader)
			s.node.PowerOff()
			_, err := c.Version(ctx)
			s.Expect(err).To(code(codes.Unavailable))
			_, err = safe.StateListAll[*runtimeres.MachineStatus](ctx, c.COSI)
			s.Expect(err).To(code(codes.Unavailable))
			s.Expect(s.node.PowerOn(s.ctx)).To(Succeed())
			s.Eventually(func() error { _, err := c.Version(ctx); return err }, wait, "5ms").Should(Succeed())
		},
	},
	{
		behavior: "an unresponsive node is awaited until the caller's deadline", source: sourceBackend,
		options: subjectOptions{worker: true, faults: talossim.Faults{BlackHole: true}},
		check: func(_ *testing.T, s *subject) {
			c, ctx := throughControlPlane(s, role.Reader)
			ctx, cancel := context.WithTimeout(ctx, soon)
			defer cancel()
			_, err := c.Version(ctx)
			s.Expect(err).To(code(codes.DeadlineExceeded))
		},
	},
	{
		behavior: "an unused address cannot be reached", source: sourceBackend,
		check: func(_ *testing.T, s *subject) {
			_, err := s.as(role.Reader).Version(client.WithNode(s.ctx, "127.0.0.1"))
			s.Expect(err).To(code(codes.Unavailable))
		},
	},
	{
		behavior: "a machine with another CA at the address is not trusted", source: sourceBackend,
		options: subjectOptions{worker: true, faults: talossim.Faults{WrongCA: true}},
		check: func(_ *testing.T, s *subject) {
			c, ctx := throughControlPlane(s, role.Reader)
			_, err := c.Version(ctx)
			s.Expect(err).To(code(codes.Unavailable))
		},
	},
	{
		behavior: "a worker proxies nothing, and serves calls for itself", source: sourceDirector, options: workerBehind,
		check: func(_ *testing.T, s *subject) {
			c := s.as(role.Admin)
			_, err := c.Version(client.WithNode(s.ctx, s.nodes[0].Address()))
			s.Expect(err).To(code(codes.PermissionDenied))
			_, err = c.Version(client.WithNode(s.ctx, s.node.Address()))
			s.Expect(err).NotTo(HaveOccurred())
		},
	},
	{
		behavior: "the connection to a node is reused past a new firewall, unless the target is written differently", source: sourceBackend, options: workerBehind,
		check: func(_ *testing.T, s *subject) {
			c, ctx := throughControlPlane(s, role.Reader)
			s.Expect(c.Version(ctx)).NotTo(BeNil())
			s.Expect(c.Version(client.WithNode(s.ctx, "["+s.node.Address()+"]"))).NotTo(BeNil())
			s.Expect(patchWorker(s, machine.ApplyConfigurationRequest_NO_REBOOT, blockPatch)).To(Succeed())
			s.Expect(c.Version(ctx)).NotTo(BeNil())
			s.Expect(c.Version(client.WithNode(s.ctx, "[["+s.node.Address()+"]]"))).Error().To(code(codes.Unavailable))
		},
	},
}
