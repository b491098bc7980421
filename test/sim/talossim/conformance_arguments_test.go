// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	machinetype "github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	"github.com/siderolabs/talos/pkg/machinery/role"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	sourceArguments = "Talos source: internal/app/machined/pkg/controllers/k8s, ControlPlaneAPIServerFinalController; siderolabs/talos pull request 13193"
	sourceEtcdArgs  = "Talos source: internal/app/machined/pkg/system/services/etcd.go, argsForControlPlane"
)

func etcdPatch(argument string) string { return "{cluster: {etcd: {extraArgs: {" + argument + "}}}}" }

var argumentClaims = []claim{
	{
		behavior: "a reserved argument leaves a running API server unchanged, and a new node without one", source: sourceArguments,
		check: func(_ *testing.T, s *subject) {
			s.Eventually(func() map[string]bool { return staticPods(s, s.node) }, wait, "5ms").Should(Equal(allPods))
			for _, argument := range []string{"client-ca-file: /ca.crt", "tls-min-version: VersionTLS13"} {
				before := podVersion(s, k8s.APIServerID)
				s.Expect(patchNow(s, serverPatch(argument))).To(Succeed())
				s.Expect(podVersion(s, k8s.APIServerID)).To(Equal(before), argument)
			}
			s.Expect(s.node.Crash(s.ctx)).To(Succeed())
			s.Eventually(func() map[string]bool { return staticPods(s, s.node) }, wait, "5ms").Should(Equal(map[string]bool{
				k8s.ControllerManagerID: true, k8s.SchedulerID: true,
			}))
		},
	},
	{
		behavior: "etcd does not run with a reserved argument", source: sourceEtcdArgs, options: subjectOptions{maintenance: true},
		check: func(_ *testing.T, s *subject) {
			for name, argument := range map[string]string{"a": "data-dir: /var/data", "b": "feature-gates: 'InitialCorruptCheck=true'"} {
				n := s.start(talossim.NodeOptions{Name: name}, s.config(machinetype.TypeControlPlane, etcdPatch(argument)))
				s.Expect(stateOf(s.asOf(n), "etcd")).To(Equal("Failed"), argument)
				s.Expect(s.client(n, role.Admin).Bootstrap(s.ctx, &machine.BootstrapRequest{})).To(Succeed())
				s.Consistently(n.EtcdMemberID, "100ms", "10ms").Should(BeZero(), argument)
			}
		},
	},
	{
		behavior: "the etcd of Talos 1.14 has no experimental flags, and crash-loops with one", source: "etcd source: CHANGELOG-3.7; " + sourceEtcdArgs,
		options: subjectOptions{maintenance: true},
		check: func(_ *testing.T, s *subject) {
			config := s.config(machinetype.TypeControlPlane, etcdPatch("experimental-corrupt-check-time: 4h"))
			s.Expect(stateOf(s.asOf(s.start(talossim.NodeOptions{Name: "later"}, config)), "etcd")).To(Equal("Waiting"))
			config = s.config(machinetype.TypeControlPlane, "{cluster: {etcd: {image: 'registry.k8s.io/etcd:v3.6.8', extraArgs: {experimental-corrupt-check-time: 4h}}}}")
			s.Expect(stateOf(s.asOf(s.start(talossim.NodeOptions{Name: "earlier"}, config)), "etcd")).To(Equal("Preparing"))
		},
	},
}
