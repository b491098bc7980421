// SPDX-License-Identifier: Apache-2.0

package scheduler

import (
	"fmt"
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/framework/scopetest"
)

func idleWorkers(count int) (*clusterView, []schedule.Row) {
	v := &clusterView{machineByName: map[string]*clusterv1.Machine{}}
	rows := make([]schedule.Row, count)

	for i := range rows {
		name := fmt.Sprintf("w%03d", i)
		v.machineByName[name] = scopetest.NewMachine(name)
		v.machineByName[name].UID = types.UID(name)
		rows[i] = schedule.Row{Machine: name, Blocker: nodeops.Blocker{Reason: controlplanev1.PlanUpToDateReason}}
	}

	return v, rows
}

func storedRows(t *testing.T, f *scopetest.Fixture) []schedule.Row {
	t.Helper()

	return schedule.RowsOf(nodeopstest.Must(disruption.ListNodes(t.Context(), f.Client, f.Cluster)))
}

// The TalosNodes of a large cluster must not compete with a rollout for the API server, but a failure must not queue
// behind the others.
func TestALargeRolloutWritesFewTalosNodesAndFailuresFirst(t *testing.T) {
	g := NewWithT(t)
	f := scopetest.New()
	pass := passOf(f)
	v, rows := idleWorkers(writesPerPass + 2*writesDuringRollout)

	failed := &rows[len(rows)-1]
	failed.Reason = controlplanev1.OperationFailedReason

	v.queue = &schedule.Queue{}
	g.Expect(pass.reporter.publishNodes(t.Context(), v, rows)).To(Succeed())
	g.Expect(len(storedRows(t, f))).To(BeNumerically("<=", writesDuringRollout))
	g.Expect(storedRows(t, f)).To(ContainElement(*failed))
	g.Expect(pass.remembered.unpublished).To(BeFalse(), "the rest waits for the next interval")

	v.queue = nil
	g.Expect(pass.reporter.publishNodes(t.Context(), v, rows)).To(Succeed())
	g.Expect(pass.remembered.unpublished).To(BeTrue(), "without a rollout, the rest follows at once")
	g.Expect(pass.reporter.publishNodes(t.Context(), v, rows)).To(Succeed())
	g.Expect(storedRows(t, f)).To(Equal(rows))
}

// A Machine that was restored from a backup has a new UID. Its TalosNode is created again, but it was never deleted.
func TestOnlyAMachineThatIsGoneCountsAsDeleted(t *testing.T) {
	g := NewWithT(t)
	f := scopetest.New()
	v, rows := idleWorkers(2)

	g.Expect(passOf(f).reporter.publishNodes(t.Context(), v, rows)).To(Succeed())

	v.machineByName["w000"].UID = "restored"
	delete(v.machineByName, "w001")

	g.Expect(passOf(f).reporter.publishNodes(t.Context(), v, rows[:1])).To(Succeed())
	g.Expect(passOf(f).reporter.publishNodes(t.Context(), v, rows[:1])).To(Succeed())

	g.Expect(history.List(t.Context(), f.Client, f.Cluster)).To(ConsistOf(And(HaveField("Kind", "Delete"), HaveField("Machine", "w001"))))
	g.Expect(disruption.ListNodes(t.Context(), f.Client, f.Cluster)).To(ConsistOf(HaveField("OwnerReferences", ContainElement(HaveField("UID", types.UID("restored"))))))
}

func TestNoTalosNodeStaysHealthyWhileItsClusterIsDeleted(t *testing.T) {
	g := NewWithT(t)
	f := scopetest.New()
	v, rows := idleWorkers(1)

	g.Expect(passOf(f).reporter.publishNodes(t.Context(), v, rows)).To(Succeed())

	f.Cluster.DeletionTimestamp = new(metav1.NewTime(scopetest.Now))
	g.Expect(nodeWriter{f.Scope}.reportUnrefreshed(t.Context())).To(Succeed())

	g.Expect(disruption.ListNodes(t.Context(), f.Client, f.Cluster)).To(ConsistOf(HaveField("Status", And(
		HaveField("Reason", controlplanev1.PlanClusterDeletingReason), HaveField("Conditions", HaveEach(HaveField("Status", metav1.ConditionUnknown)))))))
}
