// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"testing"

	"github.com/cosi-project/runtime/pkg/safe"
	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	"github.com/siderolabs/talos/pkg/machinery/role"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	sourceHealth  = "Talos source: internal/app/machined/pkg/system/services/etcd.go, HealthFunc; internal/pkg/etcd, ValidateQuorum"
	sourcePromote = "Talos source: internal/app/machined/pkg/system/services/etcd.go, PreFunc and argsForControlPlane: only who joins is promoted"
)

// containers returns the container of each running static pod.
func containers(s *subject, n *talossim.Node) []map[string]any {
	list, err := safe.StateListAll[*k8s.StaticPodStatus](s.ctx, s.client(n, role.Reader).COSI)
	s.Expect(err).NotTo(HaveOccurred())
	var all []map[string]any
	for status := range list.All() {
		of := status.TypedSpec().PodStatus["containerStatuses"].([]any) //nolint:forcetypeassert // a pod has them
		all = append(all, of[0].(map[string]any))                       //nolint:forcetypeassert // as above
	}
	return all
}

// staticPods returns the running static pods and their readiness.
func staticPods(s *subject, n *talossim.Node) map[string]bool {
	pods := map[string]bool{}
	for _, container := range containers(s, n) {
		pods[container["name"].(string)] = container["ready"].(bool) //nolint:forcetypeassert // a container has both
	}
	return pods
}

// asOf returns the test fixture for another node of the same cluster.
func (s *subject) asOf(n *talossim.Node) *subject {
	other := *s
	other.node = n
	return &other
}

var allPods = map[string]bool{k8s.APIServerID: true, k8s.ControllerManagerID: true, k8s.SchedulerID: true}

var healthClaims = []claim{
	{
		behavior: "a learner's node is booting without static pods, also after a reboot before its promotion", source: sourceHealth + "; " + sourcePromote,
		check: func(_ *testing.T, s *subject) {
			learner := joinWith(s, talossim.Faults{EtcdNeverCatchesUp: true})
			of := s.asOf(learner)
			s.Eventually(func() string { return statusOf(of) }, wait, "5ms").Should(Equal("booting false [services: etcd not healthy]"))
			s.Expect(staticPods(s, learner)).To(BeEmpty())

			s.Expect(learner.Crash(s.ctx)).To(Succeed())
			learner.SetFaults(talossim.Faults{})
			s.Eventually(learner.EtcdRuns, wait, "5ms").Should(BeTrue())
			s.Consistently(func() string { return statusOf(of) }, "200ms", "20ms").Should(Equal("booting false [services: etcd not healthy]"))
			s.Expect(staticPods(s, learner)).To(BeEmpty())
		},
	},
	{
		behavior: "without quorum a node is not ready, and its static pods are removed until quorum returns", source: sourceHealth + "; " + sourceStaticPods,
		options: three,
		check: func(_ *testing.T, s *subject) {
			s.Eventually(func() map[string]bool { return staticPods(s, s.node) }, wait, "5ms").Should(Equal(allPods))
			s.nodes[1].PowerOff()
			s.nodes[2].PowerOff()
			s.Eventually(func() string { return statusOf(s) }, wait, "5ms").Should(Equal("running false [services: etcd not healthy]"))
			s.Expect(staticPods(s, s.node)).To(BeEmpty())
			s.Expect(s.nodes[1].PowerOn(s.ctx)).To(Succeed())
			s.Eventually(func() string { return statusOf(s) }, wait, "5ms").Should(Equal("running true []"))
			s.Expect(staticPods(s, s.node)).To(Equal(allPods))
		},
	},
	{
		behavior: "before 1.14 the static pods stay without a quorum, and the API server is not ready", source: sourceHealth + "; " + sourceStaticPods,
		options: subjectOptions{image: image113, controlPlanes: 3},
		check: func(_ *testing.T, s *subject) {
			s.Eventually(func() map[string]bool { return staticPods(s, s.node) }, wait, "5ms").Should(Equal(allPods))
			s.nodes[1].PowerOff()
			s.nodes[2].PowerOff()
			s.Eventually(func() map[string]bool { return staticPods(s, s.node) }, wait, "5ms").Should(Equal(map[string]bool{
				k8s.APIServerID: false, k8s.ControllerManagerID: true, k8s.SchedulerID: true,
			}))
		},
	},
}
