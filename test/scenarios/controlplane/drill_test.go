// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// A backup from before a patch is restored into a second management cluster as a drill, while the real one keeps
// running. The copy must report that another manager holds the cluster. Even when the copy is deleted, it must neither
// shut down, reset or reconfigure the node, nor make the live manager pause.
func TestByDefaultARestoredBackupLeavesTheClusterToItsLiveManager(t *testing.T) {
	there := secondStage(t)
	s := newScenario(t)
	s.Watch.Pause(invariants.Disturbances)
	s.Create(clusterOf(infrav1.FidelityInMemory, 1))

	node := s.Node(s.Settled(1)[0].Name)
	config := func() string { return string(node.Config()) }

	s.Eventually(s.holding).Should(HaveField("ID", string(play.Get(s, play.Cluster, &clusterv1.Cluster{}).UID)))
	lastNight := s.backUp()

	s.Create(builder.Patch(play.Cluster, "sysctls", builder.Sysctl("vm.max_map_count", "262144")))
	s.Eventually(config).Should(ContainSubstring("vm.max_map_count"))
	s.Settled(1)

	s.Expect(there.Client.Create(s.Ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: s.Namespace}})).To(Succeed())
	s.Import(there, lastNight)

	drill := s.at(there)
	drill.Plans(controlplanev1.PlanHeldElsewhereReason, "Another manager holds")
	drill.StartDeletion(&clusterv1.Cluster{}, play.Cluster)

	s.Consistently(func() int { return node.CallCount("Shutdown") + node.CallCount("Reset") }).WithTimeout(5 * time.Minute).WithPolling(time.Second).Should(BeZero())
	s.Expect(drill.ControlPlaneMachines()).To(ConsistOf(HaveField("DeletionTimestamp", BeNil())))

	keepsChange, _ := ContainSubstring("vm.max_map_count").Match(config())
	s.Expect(map[string]bool{
		"the live manager still runs": !ptr.Deref(play.Get(s, play.Cluster, &clusterv1.Cluster{}).Spec.Paused, false),
		"the node keeps its change":   keepsChange,
	}).To(HaveEach(BeTrue()))
}

// A backup is restored into a second management cluster while the workload cluster names another holder. The restored
// Cluster is paused at first. Because that holder never responds, the restored manager takes over by itself and then
// applies a patch.
func TestRestoredBackupSucceedsAManagerThatIsGone(t *testing.T) {
	there := secondStage(t)
	s := newScenario(t)
	s.Watch.Pause(invariants.Disturbances)
	s.Create(clusterOf(infrav1.FidelityInMemory, 1))

	node := s.Node(s.Settled(1)[0].Name)
	s.Eventually(s.holding).Should(HaveField("ID", string(play.Get(s, play.Cluster, &clusterv1.Cluster{}).UID)))

	// The record names a holder that no manager answers for.
	lastNight := s.backUp()
	s.loseCluster()
	s.awaitPause()

	s.Expect(there.Client.Create(s.Ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: s.Namespace}})).To(Succeed())
	s.Import(there, lastNight)

	restored := s.at(there)
	restored.Plans(controlplanev1.PlanHeldElsewhereReason, "restored copy, and is paused")
	s.Eventually(s.holding).WithTimeout(5 * time.Minute).Should(HaveField("ID", string(play.Get(restored, play.Cluster, &clusterv1.Cluster{}).UID)))

	restored.Create(builder.Patch(play.Cluster, "sysctls", builder.Sysctl("vm.max_map_count", "262144")))
	s.Eventually(func() string { return string(node.Config()) }).Should(ContainSubstring("vm.max_map_count"))
}
