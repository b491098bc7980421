// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/ui/fleet"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const rowsPerPage = 50

// planKinds are the kinds that a clusterSummary is built from.
var planKinds = []string{fleet.KindCluster, fleet.KindControlPlane, fleet.KindPlan, fleet.KindClusterConfig}

type fleetView struct {
	Clusters       []clusterSummary
	ClusterPager   pager
	ClusterNotices []fleet.Notice

	Hosts       []hostRow
	Phases      []phaseCount
	HostPager   pager
	HostNotices []fleet.Notice

	// Validation is nil for a management cluster.
	Validation *validationView
}

// clusterSummary is the state of a Cluster in one row.
type clusterSummary struct {
	Name, Namespace, URL string
	Talos, Kubernetes    change
	Status               status

	// Headline is what happens or blocks, and Remark what else holds up the cluster.
	Headline, Remark string

	// Watch describes a running watch.
	Watch string

	// Moving are the nodes with an operation, and Next is the first that waits for one.
	Moving []nodeRow
	Next   *nodeRow

	// Snapshot is nil without a TalosControlPlane.
	Snapshot *controlplanev1.EtcdSnapshotStatus
	Plan     schedule.Plan
	Notices  []fleet.Notice
}

// Overshadows reports whether the plan is held up by a node that is neither moving nor next.
func (s clusterSummary) Overshadows() bool {
	urgent := planStatus(s.Plan.Reason)
	shown := slices.ContainsFunc(s.Moving, func(row nodeRow) bool { return row.Status == urgent }) || s.Next != nil && s.Next.Status == urgent

	return !shown
}

// change is a version and its target. To is empty if they are equal.
type change struct{ From, To string }

func newChange(from, to string) change {
	if from == "" || from == to {
		return change{From: to}
	}

	return change{from, to}
}

type hostRow struct {
	Name, Namespace, Address, Talos, Problem string
	Phase                                    status
	Machine                                  link
}

type phaseCount struct {
	Phase status
	Count int
}

type validationView struct {
	fleet.Reading[analysis.ValidateResult]

	Findings []findingView
	Pager    pager
}

type findingView struct {
	Status status
	Text   string
}

func (s *server) fleetPage(r *request) page {
	view := fleetView{ClusterNotices: r.Notices(planKinds...), HostNotices: r.Notices(fleet.KindHost)}

	clusters, clusterPager := paginate(r, "clusters", r.Set.Clusters, rowsPerPage)
	view.Clusters = xslices.Map(clusters, func(cluster *clusterv1.Cluster) clusterSummary { return summarize(r, cluster) })

	hosts := hostRows(r)
	view.ClusterPager, view.Phases = clusterPager, countPhases(hosts)
	view.Hosts, view.HostPager = paginate(r, "hosts", hosts, rowsPerPage)

	if files, ok := s.Source.(*fleet.Files); ok {
		ctx, cancel := r.wait(panelWait)
		defer cancel()

		view.Validation = &validationView{Reading: files.Validate(ctx)}
		findings, findingPager := paginate(r, "findings", view.Validation.Value.Findings, rowsPerPage)
		view.Validation.Findings, view.Validation.Pager = findingViews(findings), findingPager
	}

	return page{Template: "fleet", Title: "Fleet", View: view}
}

// findingViews shortens the list of machines, which may name a thousand.
func findingViews(findings []*analysis.Finding) []findingView {
	return xslices.Map(findings, func(each *analysis.Finding) findingView {
		finding := *each
		if len(finding.Machines) > 0 {
			finding.Machines = []string{prose.Names(finding.Machines)}
		}

		return findingView{severityStatus(finding.Severity), finding.String()}
	})
}

func summarize(r *request, cluster *clusterv1.Cluster) clusterSummary {
	summary := clusterSummary{Name: cluster.Name, Namespace: cluster.Namespace, URL: clusterURL(cluster)}

	plan, err := r.Plan(r.Context(), cluster)
	if err != nil {
		summary.Notices = []fleet.Notice{{Kind: fleet.Unavailable, Message: "Failed to read the plan: " + err.Error()}}
	}

	ctx, cancel := r.wait(100 * time.Millisecond)
	defer cancel()

	stale := r.Staleness(ctx, plan.Leader)
	plan.Stale, summary.Notices = stale.Value, append(summary.Notices, stale.Notices...)
	summary.Watch = plan.Watch(time.Now())

	summary.Plan, summary.Status, summary.Headline, summary.Remark = plan.Plan, clusterStatus(cluster, plan), plan.Headline(), plan.Remark()
	summary.Talos = talosChange(r, cluster, plan.Plan)

	tcp := r.ControlPlane(cluster)
	if tcp != nil {
		summary.Kubernetes, summary.Snapshot = newChange(tcp.Status.Version, tcp.Spec.Version), &tcp.Status.EtcdSnapshot
	} else if machines := r.MachinesOf(cluster); len(machines) > 0 {
		summary.Kubernetes.From = machines[max(0, slices.IndexFunc(machines, util.IsControlPlaneMachine))].Spec.Version
	}

	switch {
	case plan.Reason != "":
	case !r.Set.Live:
		summary.Headline = "Files have no plan"
	case len(r.Notices(planKinds...)) > 0:
		summary.Status, summary.Headline = statusUnknown, "The plan could not be read"
	case tcp == nil:
		summary.Headline = "The Cluster has no TalosControlPlane, which node operations need"
	}

	if plan.Stale == "" {
		summary.Moving, summary.Next = movingAndNext(cluster, plan.Nodes)
	}

	return summary
}

func movingAndNext(cluster *clusterv1.Cluster, rows []schedule.Row) (moving []nodeRow, next *nodeRow) {
	for i, planned := range rows {
		switch {
		case planned.Step != "" || reasons.Of(planned.Reason).Class == reasons.Progress:
			moving = append(moving, plannedRow(cluster, i, planned))
		case next == nil && planned.Reason != controlplanev1.PlanUpToDateReason:
			next = new(plannedRow(cluster, i, planned))
		}
	}

	return moving, next
}

func clusterStatus(cluster *clusterv1.Cluster, plan *analysis.ClusterPlan) status {
	switch {
	case plan.Stale != "":
		return status{toneBad, "No manager"}
	case !cluster.DeletionTimestamp.IsZero():
		return status{toneBusy, "Deleting"}
	case plan.Paused:
		return status{toneWarn, "Paused"}
	case plan.Reason == controlplanev1.PlanUpToDateReason && plan.Remark() != "":
		return status{toneInfo, plan.ControlPlane.Reason}
	default:
		return planStatus(plan.Reason)
	}
}

// talosChange returns the oldest version that a node runs and the versions that nodes are going to. Without a plan, it has the spec's.
func talosChange(r *request, cluster *clusterv1.Cluster, plan schedule.Plan) change {
	var targets []string

	for _, row := range plan.Nodes {
		if target := row.Target.Version; target != "" && target != row.Current.Version && !slices.Contains(targets, target) {
			targets = append(targets, target)
		}
	}

	if config := r.Set.ClusterConfigOf(cluster); config != nil && plan.TalosVersion == "" {
		return change{From: config.Spec.Talos.Version}
	}

	return newChange(plan.TalosVersion, strings.Join(targets, ", "))
}

// hostRows puts hosts with a problem first.
func hostRows(r *request) []hostRow {
	var failing, others []hostRow

	for _, host := range r.Set.TalosHosts {
		row := hostRow{
			Name: host.Name, Namespace: host.Namespace, Address: host.Spec.Address, Talos: host.Status.TalosVersion,
			Phase: hostStatus(host.Status.Phase), Machine: link{Text: host.Status.Claim.MachineName},
		}

		if cluster := manifest.Find(r.Set.Clusters, host.Namespace, host.Status.Claim.ClusterName); cluster != nil {
			row.Machine.URL = machineURL(cluster, row.Machine.Text)
		}

		if ready := meta.FindStatusCondition(host.Status.Conditions, infrastructurev1.ReadyCondition); ready != nil && ready.Status != metav1.ConditionTrue {
			row.Problem = cmp.Or(ready.Message, ready.Reason)
			failing = append(failing, row)
		} else {
			others = append(others, row)
		}
	}

	return append(failing, others...)
}

func countPhases(hosts []hostRow) []phaseCount {
	var counts []phaseCount

	for _, host := range hosts {
		i := slices.IndexFunc(counts, func(count phaseCount) bool { return count.Phase == host.Phase })
		if i < 0 {
			i, counts = len(counts), append(counts, phaseCount{Phase: host.Phase})
		}

		counts[i].Count++
	}

	slices.SortFunc(counts, func(a, b phaseCount) int { return cmp.Compare(a.Phase.Text, b.Phase.Text) })

	return counts
}
