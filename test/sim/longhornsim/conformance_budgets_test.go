// SPDX-License-Identifier: Apache-2.0

package longhornsim_test

import (
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// cordoned sets Longhorn's node drain policy, creates the volumes and cordons the node "a". It reports whether that
// node's instance manager still has a PodDisruptionBudget.
func cordoned(s *subject, policy string, volumes ...*longhornsim.VolumeBuilder) bool {
	s.Expect(s.SetSetting(s.ctx, model.SettingNodeDrainPolicy, policy)).To(Succeed())
	s.stallRebuilds(true)
	s.create(volumes...)
	s.Expect(s.Cordon(s.ctx, "a", true)).To(Succeed())

	return s.protected("a")
}

var budgetClaims = []claim{
	{
		behavior: "each instance manager has a budget of its name, for its pod, of which one must be available", source: sourceManager + ", generateInstanceManagerPDBManifest",
		check: func(s *subject) {
			budget := &policyv1.PodDisruptionBudget{}
			s.get(s.manager("a").Name, budget)
			s.Expect(budget.Spec.MinAvailable.IntValue()).To(Equal(1))

			pod := &corev1.Pod{}
			s.get(budget.Name, pod)
			selector, err := metav1.LabelSelectorAsSelector(budget.Spec.Selector)
			s.Expect(err).NotTo(HaveOccurred())
			s.Expect(selector.Matches(labels.Set(pod.Labels))).To(BeTrue())
			s.Expect(metav1.GetControllerOf(pod)).To(And(HaveField("Kind", "InstanceManager"), HaveField("Name", budget.Name)))
			s.Expect(pod.Spec).To(And(HaveField("RestartPolicy", corev1.RestartPolicyNever), HaveField("NodeName", "a")))
		},
	},
	{
		behavior: "evicting an instance manager's pod is rejected while its budget exists", source: sourceBudget + "; Kubernetes: the eviction API",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("only").On("a"))
			name := model.InstanceManagerName("a", lh.DataEngineV1)
			s.Expect(s.Cordon(s.ctx, "a", true)).To(Succeed())
			s.Eventually(func() bool { return apierrors.IsTooManyRequests(s.EvictPod(s.ctx, s.Namespace(), name)) }, wait, "50ms").Should(BeTrue())

			s.evict("a")
			s.advance(time.Minute)
			s.Expect(s.protected("a")).To(BeFalse())
			s.Eventually(func() error { return s.EvictPod(s.ctx, s.Namespace(), name) }, wait, "50ms").Should(Succeed())
			s.Expect(apierrors.IsNotFound(s.Client().Get(s.ctx, key(s, name), &corev1.Pod{}))).To(BeTrue(), "no pod starts on a cordoned node")
			s.Expect(s.Cordon(s.ctx, "a", false)).To(Succeed())
			s.get(name, &corev1.Pod{})
			s.Expect(s.protected("a")).To(BeTrue())
		},
	},
	{
		behavior: "no policy deletes the budget while an engine runs on the node", source: sourceBudget + ", areAllVolumesDetachedFromNode",
		check: func(s *subject) {
			s.Expect(cordoned(s, model.DrainAllowIfStopped, longhornsim.NewVolume("data").On("b", "c").AttachedTo("a"))).To(BeTrue())
			s.ticket("data", "")
			s.Expect(s.protected("a")).To(BeFalse())
		},
	},
	{
		behavior: "the default policy blocks the last copy, attached or not", source: sourceBudget,
		check: func(s *subject) {
			s.Expect(cordoned(s, model.DrainBlockIfLastReplica, longhornsim.NewVolume("only").On("a"))).To(BeTrue())
		},
	},
	{
		behavior: "the default policy permits draining a node whose volumes have protected copies elsewhere", source: sourceBudget,
		check: func(s *subject) {
			s.Expect(cordoned(s, model.DrainBlockIfLastReplica, longhornsim.NewVolume("data").On("a", "b").AttachedTo("b"))).To(BeFalse())
		},
	},
	{
		behavior: "a replica that was never used blocks nothing", source: sourceBudget + "; longhorn#2673",
		check: func(s *subject) {
			s.Expect(cordoned(s, model.DrainBlockIfLastReplica, longhornsim.NewVolume("new").On("a").NeverUsed())).To(BeFalse())
		},
	},
	{
		behavior: "allow-if-replica-is-stopped permits draining the last copy only of a detached volume", source: sourceBudget,
		check: func(s *subject) {
			s.Expect(cordoned(s, model.DrainAllowIfStopped, longhornsim.NewVolume("only").On("a").AttachedTo("b"))).To(BeTrue())
			s.ticket("only", "")
			s.Expect(s.protected("a")).To(BeFalse())
		},
	},
	{
		behavior: "two nodes that are cordoned at once block each other", source: "Longhorn datastore/longhorn.go, ListVolumePDBProtectedHealthyReplicasRO",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b"))
			s.faults(func(f *model.Faults) { f.StatusLags = true })
			s.Expect(s.Cordon(s.ctx, "a", true)).To(Succeed())
			s.Expect(s.Cordon(s.ctx, "b", true)).To(Succeed())
			s.faults(func(f *model.Faults) { f.StatusLags = false })
			s.Expect(s.protected("a")).To(BeTrue())
			s.Expect(s.protected("b")).To(BeTrue())
		},
	},
	{
		behavior: "a copy on a deleted Kubernetes Node keeps other nodes' budgets forever", source: "Longhorn datastore/longhorn.go, ListVolumePDBProtectedHealthyReplicasRO; longhorn#10833, #12821 (open in 1.12.1)",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b", "c"))
			s.deleteKubeNode("c")
			s.Expect(s.Cordon(s.ctx, "a", true)).To(Succeed())
			s.advance(24 * time.Hour)
			s.Expect(s.protected("a")).To(BeTrue())
			s.Expect(s.Client().Delete(s.ctx, s.replica("data", "c"))).To(Succeed())
			s.settle()
			s.Expect(s.protected("a")).To(BeFalse())
		},
	},
	{
		behavior: "a replica on a deleted Node fails only when its volume is next attached", source: sourceVolume + ", openVolumeDependentResources",
		check: func(s *subject) {
			s.create(longhornsim.NewVolume("data").On("a", "b", "c").Claim("default", "data"))
			s.deleteKubeNode("c")
			s.advance(time.Hour)
			s.Expect(s.replica("data", "c").Spec.FailedAt).To(BeEmpty())

			_, err := s.Workload(s.ctx, "default", "user", "b", "data")
			s.Expect(err).NotTo(HaveOccurred())
			s.settle()
			s.Expect(s.replica("data", "c").Spec.FailedAt).NotTo(BeEmpty())
		},
	},
}
