// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/holder"
	"github.com/maesh-dev/ichor/test/framework/builder"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// Another holder takes over the workload cluster (loseCluster). This manager must pause the Cluster and apply no patch
// until the user takes it back over. Deleting the Cluster then releases the holder record.
func TestManagerThatHasLostItsClusterChangesNoNodeUntilItTakesOver(t *testing.T) {
	s := parallel(t, clusterOf(infrav1.FidelityInMemory, 1))
	node := s.Node(s.Settled(1)[0].Name)
	applied := node.CallCount("ApplyConfiguration")

	// The edit comes before the periodic check.
	s.loseCluster()
	s.Create(builder.Patch(play.Cluster, "sysctls", builder.Sysctl("vm.max_map_count", "262144")))
	s.awaitPause()

	plan, _ := s.Ichor("plan")
	s.Expect(plan).To(And(ContainSubstring(`in the workload cluster: "the restored copy"`), ContainSubstring("accept "+holder.TakeOver("term-2").ID())))
	s.Expect(node.CallCount("ApplyConfiguration")).To(Equal(applied))

	s.takeOver()
	s.Eventually(func() string { return string(node.Config()) }).Should(ContainSubstring("vm.max_map_count"))

	// Retained hosts can then be adopted without a take-over.
	// The hook keeps the node running, so that the record can still be read.
	s.Annotate(&clusterv1.Machine{}, s.Settled(1)[0].Name, clusterv1.PreTerminateDeleteHookAnnotationPrefix+"/test", "")
	s.StartDeletion(&clusterv1.Cluster{}, play.Cluster)
	s.Eventually(s.holding).Should(HaveField("Released", true))
}

func (s *scenario) holding(g Gomega) *workload.Holding {
	held, err := workload.ReadHolding(s.Ctx, s.Workload())
	g.Expect(err).NotTo(HaveOccurred())

	return held
}

// loseCluster does what the manager of a restored backup does.
func (s *scenario) loseCluster() {
	s.Eventually(s.holding).Should(HaveField("ID", string(play.Get(s, play.Cluster, &clusterv1.Cluster{}).UID)))

	held := s.holding(s)
	held.Record = held.HeldBy(holder.Manager{ID: "restored", Lineage: held.Lineage, Name: "the restored copy"})
	s.Expect(held.Write(s.Ctx, s.Workload())).To(Succeed())
}

func (s *scenario) awaitPause() {
	s.Plans(controlplanev1.PlanHeldElsewhereReason, "the restored copy")
	s.AwaitCondition(&clusterv1.Cluster{}, play.Cluster, clusterv1.PausedCondition, metav1.ConditionTrue)
}

func (s *scenario) takeOver() {
	cluster := play.Get(s, play.Cluster, &clusterv1.Cluster{})
	s.Accept(s.ControlPlane().Status.Plan.Message)
	s.AwaitCondition(&clusterv1.Cluster{}, play.Cluster, clusterv1.PausedCondition, metav1.ConditionFalse)
	s.Expect(s.holding(s).ID).To(BeEquivalentTo(cluster.UID))
}
