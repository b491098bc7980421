// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"html/template"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/ui/fleet"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
)

// requestFor returns a page request for the first of the Clusters. Each Cluster has one Machine of the same name.
func requestFor(target string, clusters ...string) *request {
	objects := &fleet.Objects{Set: &manifest.Set{}}

	for _, name := range clusters {
		objects.Set.Clusters = append(objects.Set.Clusters, &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: name}})
		objects.Machines = append(objects.Machines, &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: clusterv1.MachineSpec{ClusterName: name}})
	}

	return &request{Request: httptest.NewRequest(http.MethodGet, target, nil), Snapshot: fleet.Snapshot{Objects: objects}, cluster: objects.Set.Clusters[0]}
}

// The page of Cluster a lists the newest events first. The arguments of shown are the Clusters in the namespace. An
// event of the unknown Machine b is shown only if a is the only Cluster, because it could otherwise belong to another.
func TestClusterPageOmitsEventsOfOtherClusters(t *testing.T) {
	shown := func(clusters ...string) (objects []string) {
		var events []*corev1.Event

		for i, object := range []corev1.ObjectReference{{Kind: "Cluster", Name: "a"}, {Kind: "Machine", Name: "b"}, {Kind: "Machine", Name: "a"}} {
			events = append(events, &corev1.Event{InvolvedObject: object, LastTimestamp: metav1.NewTime(time.Unix(int64(i+1), 0))})
		}

		for _, row := range eventRows(requestFor("/", clusters...), events) {
			objects = append(objects, row.Object)
		}

		return objects
	}

	g := NewWithT(t)
	g.Expect(shown("a", "b")).To(HaveExactElements("Machine a", "Cluster a"))
	g.Expect(shown("a")).To(HaveExactElements("Machine a", "Machine b", "Cluster a"), "Machine b was deleted")
}

// 150 nodes alternate between two pools, and a page holds 100. They are grouped before paging: the first page has all
// 75 of web and 25 of db, and the second continues with db's 26th node, which is number 52.
func TestPaginatedNodeListStaysGroupedByPool(t *testing.T) {
	pageOf := func(target string) ([]poolView, pager) {
		rows := make([]nodeRow, 150)
		for i := range rows {
			rows[i] = nodeRow{Order: i + 1, pool: []string{"web", "db"}[i%2]}
		}

		return pools(requestFor(target, "a"), rows)
	}

	g := NewWithT(t)

	first, position := pageOf("/")
	g.Expect(first).To(HaveExactElements(And(HaveField("Name", "web"), HaveField("Nodes", HaveLen(75))), HaveField("Nodes", HaveLen(25))))

	second, _ := pageOf(position.Next)
	g.Expect(second).To(HaveExactElements(And(HaveField("Name", "db"), HaveField("Total", 75))))
	g.Expect(second[0].Nodes[0].Order).To(Equal(52))
}

// The page features the running node and the next one. Overshadows reports that the plan's summary is about another
// node, so that its failure must be shown too. The helper takes the summary's reason, and then each node's reason in
// order.
func TestClusterPageReportsAFailedNodeThatIsNeitherRunningNorNext(t *testing.T) {
	overshadows := func(summary string, reasons ...string) bool {
		s := clusterSummary{Plan: schedule.Plan{Summary: schedule.Summary{Reason: summary}}}
		for _, reason := range reasons {
			s.Plan.Nodes = append(s.Plan.Nodes, schedule.Row{Blocker: nodeops.Blocker{Reason: reason}})
		}

		s.Moving, s.Next = clusterPlan{ClusterPlan: &analysis.ClusterPlan{Plan: s.Plan}, cluster: &clusterv1.Cluster{}}.movingAndNext()

		return s.Overshadows()
	}

	const queued, failed, running = controlplanev1.OperationQueuedReason, controlplanev1.OperationFailedReason, controlplanev1.PlanOperationRunningReason

	g := NewWithT(t)
	g.Expect(overshadows(failed, queued, failed)).To(BeTrue())
	g.Expect(overshadows(failed, failed, queued)).To(BeFalse())
	g.Expect(overshadows(running, running, queued)).To(BeFalse())
}

func TestClusterPageShowsTheRemainingHopsOfAnUpgradePath(t *testing.T) {
	templates := template.Must(template.New("").Funcs(templateFuncs).ParseFS(templateFiles, "templates/*.html"))
	g := NewWithT(t)

	render := func(hops ...upgradepath.Hop) string {
		var (
			view clusterView
			body strings.Builder
		)

		view.Summary.Plan.Path.Hops = hops
		g.Expect(templates.ExecuteTemplate(&body, "cluster", page{View: view})).To(Succeed())

		return body.String()
	}

	g.Expect(render(upgradepath.Hop{Talos: "v1.13.9"}, upgradepath.Hop{Kubernetes: "v1.36.3"})).To(ContainSubstring("Talos v1.13.9 -&gt; Kubernetes v1.36.3"))
	g.Expect(render()).NotTo(ContainSubstring("Upgrade path"))
}

func TestFleetAndClusterPagesShowTheStage(t *testing.T) {
	templates := template.Must(template.New("").Funcs(templateFuncs).ParseFS(templateFiles, "templates/*.html"))
	summary := clusterSummary{Stage: "Stage 2: holding Talos v1.14.9"}

	for name, view := range map[string]any{"cluster": clusterView{Summary: summary}, "fleet": fleetView{Clusters: []clusterSummary{summary}}} {
		var body strings.Builder

		NewWithT(t).Expect(templates.ExecuteTemplate(&body, name, page{View: view})).To(Succeed())
		NewWithT(t).Expect(body.String()).To(ContainSubstring(summary.Stage), name)
	}
}
