// SPDX-License-Identifier: Apache-2.0

package report

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/test/framework/plantest"
)

// member is a Cluster of a test's fleet.
type member struct {
	cluster *clusterv1.Cluster
	tcp     *controlplanev1.TalosControlPlane
	plan    schedule.Plan
}

func newMember(namespace, name, reason string) *member {
	meta := metav1.ObjectMeta{Namespace: namespace, Name: name}
	m := &member{cluster: &clusterv1.Cluster{ObjectMeta: meta}, tcp: &controlplanev1.TalosControlPlane{ObjectMeta: meta}}
	m.cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{APIGroup: controlplanev1.GroupVersion.Group, Name: name}
	m.tcp.Status.Plan.Reason = controlplanev1.PlanUpToDateReason
	m.tcp.Status.Version = "v1.36.1"
	m.plan.Summary = schedule.Summary{Reason: reason, Message: "the message", UpToDate: 2, Total: 3, TalosVersion: "v1.14.7"}

	return m
}

func fleetOf(t *testing.T, members ...*member) client.WithWatch {
	t.Helper()

	g := NewWithT(t)
	c := fake.NewClientBuilder().WithScheme(input.NewScheme()).Build()

	for _, m := range members {
		g.Expect(c.Create(t.Context(), m.cluster)).To(Succeed())
		g.Expect(c.Create(t.Context(), m.tcp)).To(Succeed())
		g.Expect(plantest.Store(t.Context(), c, m.cluster, m.plan)).To(Succeed())
	}

	return c
}

func printPlan(ctx context.Context, c client.Client, namespace string, o PlanOptions) (string, error) {
	var out strings.Builder

	o.IOStreams = genericiooptions.IOStreams{Out: &out, ErrOut: &out}
	o.ForTarget = strings.Clone
	err := o.print(ctx, c, namespace)

	return out.String(), err
}

// The plan for many clusters gives each a state and a reason, and sorts by state, then by namespace and name. newMember
// takes a cluster's namespace, name and plan reason; each is then changed as its name suggests. The cluster with
// another provider's control plane is omitted.
func TestFleetListsTheClustersThatNeedAUserFirst(t *testing.T) {
	members := map[string]*member{}
	for name := range strings.FieldsSeq("done scaling paused stale topology damaged headless quorum kubeadm") {
		members[name] = newMember("a", name, controlplanev1.PlanUpToDateReason)
	}

	members["new"] = newMember("a", "new", "")
	members["failed"] = newMember("b", "failed", controlplanev1.OperationFailedReason)
	members["failed"].tcp.Status.Plan.Reason = controlplanev1.PlanScalingUpReason
	members["scaling"].tcp.Status.Plan.Reason = controlplanev1.PlanScalingUpReason
	members["quorum"].tcp.Status.Plan.Reason = controlplanev1.PlanEtcdQuorumLostReason
	members["paused"].cluster.Spec.Paused = new(true)
	members["stale"].plan.Leader = "ichor/gone"
	members["headless"].cluster.Spec.ControlPlaneRef.Name = "gone"
	members["kubeadm"].cluster.Spec.ControlPlaneRef.APIGroup = "controlplane.cluster.x-k8s.io"
	members["topology"].cluster.Status.Conditions = []metav1.Condition{{Type: clusterv1.ClusterTopologyReconciledCondition, Reason: clusterv1.ClusterTopologyReconciledFailedReason}}

	g := NewWithT(t)
	c := interceptor.NewClient(fleetOf(t, slices.Collect(maps.Values(members))...), interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			if selector := (&client.ListOptions{}).ApplyOptions(options).LabelSelector; selector != nil && strings.HasSuffix(selector.String(), "=damaged") {
				return context.DeadlineExceeded
			}

			return c.List(ctx, list, options...)
		},
	})

	var fleet analysis.Fleet

	output, err := printPlan(t.Context(), c, "a", PlanOptions{AllNamespaces: true, Output: console.JSON})
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(json.Unmarshal([]byte(output), &fleet)).To(Succeed())
	g.Expect(xslices.Map(fleet.Clusters, func(row analysis.FleetRow) string { return row.Cluster + ": " + string(row.State) + ", " + row.Reason })).To(Equal([]string{
		"damaged: Needs you, Unreadable", "headless: Needs you, Unreadable", "paused: Needs you, Paused", "quorum: Needs you, EtcdQuorumLost",
		"stale: Needs you, NoManager", "topology: Needs you, ReconcileFailed", "failed: Needs you, OperationFailed",
		"new: Wait, NodesUnknown", "scaling: Progress, ScalingUp", "done: Done, UpToDate",
	}))
}

// If several Clusters match, plan prints a table with one row each, followed by their messages. If one matches, it
// prints that Cluster's detailed plan. newMember takes a namespace, a name and a plan reason, and has 2 of 3 nodes up
// to date.
func TestPlanShowsRowsOnlyForSeveralClusters(t *testing.T) {
	failed := newMember("shop", "staging", controlplanev1.OperationFailedReason)
	failed.plan.Message = "run " + prose.Command("accept", "1f")
	failed.plan.Warnings = []string{"no snapshot"}

	g := NewWithT(t)
	ctx := t.Context()
	c := fleetOf(t, failed, newMember("shop", "production", controlplanev1.PlanUpToDateReason), newMember("lab", "test", controlplanev1.PlanUpToDateReason))

	g.Expect(printPlan(ctx, c, "shop", PlanOptions{})).To(Equal(`NAMESPACE   CLUSTER      STATE       REASON            UP-TO-DATE   TALOS     KUBERNETES
shop        staging      Needs you   OperationFailed   2/3          v1.14.7   v1.36.1
shop        production   Done        UpToDate          2/3          v1.14.7   v1.36.1

shop/staging: run 'clusterctl ichor accept 1f --namespace shop --cluster staging'
shop/staging: Warning: no snapshot
shop/production: the message

`))
	g.Expect(printPlan(ctx, c, "shop", PlanOptions{Cluster: "staging"})).To(HavePrefix("Cluster shop/staging: 2 of 3"))
	g.Expect(printPlan(ctx, c, "lab", PlanOptions{})).To(HavePrefix("Cluster lab/test: 2 of 3"))
	g.Expect(printPlan(ctx, c, "shop", PlanOptions{Cluster: "test"})).Error().To(MatchError(ContainSubstring("no matching Cluster")))
	g.Expect(printPlan(ctx, fleetOf(t), "", PlanOptions{AllNamespaces: true})).To(HavePrefix("No Cluster"))
}

// The watch runs for 20 seconds, and the cluster's plan changes once, after 10. However often the watch polls, it must
// print the table exactly twice.
func TestWatchPrintsTheFleetOnceForEachChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMember("a", "c", controlplanev1.PlanOperationRunningReason)
		g := NewWithT(t)
		c := fleetOf(t, m)

		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()

		m.plan.Reason = controlplanev1.PlanUpToDateReason
		time.AfterFunc(10*time.Second, func() { g.Expect(plantest.Store(ctx, c, m.cluster, m.plan)).To(Succeed()) })

		output, err := printPlan(ctx, c, "", PlanOptions{AllNamespaces: true, Watch: true})
		g.Expect(err).To(MatchError(context.DeadlineExceeded))
		g.Expect(strings.Count(output, "NAMESPACE")).To(Equal(2))
		g.Expect(output).To(MatchRegexp("(?s)Progress.*Done"))
	})
}

func TestFleetShowsTheStagesAndTheTimeThatIsLeft(t *testing.T) {
	prod := newMember("a", "prod", controlplanev1.WaitingForStageReason)
	prod.plan.Stage = schedule.Stage{Number: 2, Waiting: "Talos v1.14.9", Until: time.Now().Add(30*time.Hour + 30*time.Minute)}
	c := fleetOf(t, prod, newMember("b", "staging", controlplanev1.PlanUpToDateReason))

	NewWithT(t).Expect(printPlan(t.Context(), c, "a", PlanOptions{AllNamespaces: true})).To(MatchRegexp(`STAGE +LEFT\na +prod .* 2 +30h\nb +staging .* 1 +-\n`))
}
