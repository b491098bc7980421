// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/ui/fleet"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/version"
)

const rowsPerPage = 50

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

type clusterSummary struct {
	Name, Namespace, URL string
	Talos, Kubernetes    change
	Status               status

	// Headline is what happens or blocks, and Remark what else holds up the cluster.
	Headline, Remark string
	RemarkTone       tone

	// Watch describes a running watch, and Stage the place of a cluster that has an earlier stage.
	Watch, Stage string

	// Moving are the nodes with an operation, and Next is the first that waits for one.
	Moving []nodeRow
	Next   *nodeRow

	// Blocked is a node that needs the user, if the headline is about a running operation.
	Blocked *nodeRow

	// Outdated is set if the nodes may have changed since they were assessed.
	Outdated bool

	// Snapshot is nil without a TalosControlPlane.
	Snapshot *controlplanev1.EtcdSnapshotStatus
	Plan     schedule.Plan
	Notices  []fleet.Notice
}

// Overshadows reports whether the plan's status needs its own line, because no node in Moving or Next has that status.
func (s clusterSummary) Overshadows() bool {
	showsPlan := func(row nodeRow) bool { return row.Status == planStatus(s.Plan.Reason) }

	return !slices.ContainsFunc(s.Moving, showsPlan) && (s.Next == nil || !showsPlan(*s.Next))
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
	view.Clusters = xslices.Map(clusters, func(cluster *clusterv1.Cluster) clusterSummary { return summarize(r, readPlan(r, cluster)) })
	view.ClusterPager = clusterPager

	hosts := hostRows(r)
	view.Phases = countPhases(hosts)
	view.Hosts, view.HostPager = paginate(r, "hosts", hosts, rowsPerPage)

	if files, ok := s.Source.(*fleet.Files); ok {
		ctx, cancel := r.wait(panelWait)
		defer cancel()

		view.Validation = &validationView{Reading: files.Validate(ctx)}
		findings, findingPager := paginate(r, "findings", view.Validation.Value.Findings, rowsPerPage)
		view.Validation.Findings = findingViews(findings)
		view.Validation.Pager = findingPager
	}

	return page{Template: "fleet", Title: "Fleet", View: view}
}

// findingViews formats findings for a page. It shortens their lists of machines, which may have a thousand names.
func findingViews(findings []*analysis.Finding) []findingView {
	return xslices.Map(findings, func(each *analysis.Finding) findingView {
		finding := *each
		if len(finding.Machines) > 0 {
			finding.Machines = []string{prose.Names(finding.Machines)}
		}

		return findingView{severityStatus(finding.Severity), finding.String()}
	})
}

// summarize builds a Cluster's overview: its versions, status and headline, and the nodes that run or are next.
func summarize(r *request, plan clusterPlan) clusterSummary {
	cluster := plan.cluster
	state := plan.State(plan.cluster)
	summary := clusterSummary{
		Name: cluster.Name, Namespace: cluster.Namespace, URL: clusterURL(cluster), Plan: plan.Plan, Notices: plan.notices,
		Talos: talosChange(r, plan), Kubernetes: kubernetesChange(r, plan), Status: clusterStatus(plan, state).unknownIf(plan.outdated),
		Headline: plan.Headline(), Remark: plan.Remark(), RemarkTone: toneInfo, Watch: plan.Watch(time.Now()), Outdated: plan.outdated,
		Stage: plan.Stage.Describe(time.Now()),
	}

	// The messages differ if something other than the nodes decides the state.
	if state.Message != summary.Headline {
		summary.Remark = cmp.Or(summary.Remark, state.Message)
		summary.RemarkTone = summary.Status.Tone
	}

	if i := slices.IndexFunc(plan.Nodes, plan.unhealthy); i >= 0 {
		if sentence := "Machine " + plan.Nodes[i].Machine + ": " + plan.problem(plan.Nodes[i]); !strings.Contains(summary.Headline, sentence) {
			summary.Headline += ". " + sentence
		}
	}

	tcp := r.ControlPlane(cluster)
	if tcp != nil {
		summary.Snapshot = &tcp.Status.EtcdSnapshot
	}

	switch {
	case plan.Reason != "": // A plan exists, and has its own headline.
	case !r.Set.Live:
		summary.Headline = "Files have no plan"
	case len(r.Notices(planKinds...)) > 0:
		summary.Status = statusUnknown
		summary.Headline = "The plan could not be read"
	case tcp == nil:
		summary.Headline = "The Cluster has no TalosControlPlane, which node operations need"
	}

	if plan.Stale == "" {
		summary.Moving, summary.Next = plan.movingAndNext()
		summary.Blocked = plan.hiddenBlocker()
	}

	return summary
}

// hiddenBlocker returns the first node that needs the user while the plan's summary reports progress, or nil.
func (p clusterPlan) hiddenBlocker() *nodeRow {
	i := slices.IndexFunc(p.Nodes, func(row schedule.Row) bool {
		return reasons.Of(row.Reason).Class == reasons.NeedsUser && !reasons.Of(row.Reason).Expected
	})
	if i < 0 || reasons.Of(p.Reason).Class != reasons.Progress {
		return nil
	}

	return new(p.row(i))
}

func (p clusterPlan) movingAndNext() (moving []nodeRow, next *nodeRow) {
	for i, planned := range p.Nodes {
		switch {
		case planned.Step != "" || reasons.Of(planned.Reason).Class == reasons.Progress:
			moving = append(moving, p.row(i))
		case next == nil && planned.Reason != controlplanev1.PlanUpToDateReason:
			next = new(p.row(i))
		}
	}

	return moving, next
}

func clusterStatus(plan clusterPlan, state analysis.FleetRow) status {
	switch {
	case plan.Stale != "":
		return status{toneBad, "No manager"}
	case !plan.cluster.DeletionTimestamp.IsZero():
		return statusDeleting
	case state.State == reasons.NeedsUser && !reasons.Of(state.Reason).Expected: // Show this even if a node is unhealthy.
	case plan.hiddenBlocker() != nil:
		return statusNeedsUser
	case slices.ContainsFunc(plan.Nodes, plan.unhealthy):
		return statusUnhealthy
	case state.Reason == plan.Reason && reasons.Of(plan.Reason).Routine() && plan.onlyAwaitsJoins():
		return statusJoining
	case plan.Reason == "":
		return status{toneUnknown, "No plan"}
	}

	return classStatus(state.State, state.Reason)
}

// talosChange returns the oldest running Talos version and the targets, or else the TalosClusterConfig's version.
func talosChange(r *request, plan clusterPlan) change {
	if config := r.Set.ClusterConfigOf(plan.cluster); config != nil && plan.TalosVersion == "" {
		return r.change("", config.Spec.Talos.Version)
	}

	changes := xslices.Map(plan.Nodes, func(row schedule.Row) change { return newChange(row.Current.Version, row.Target.Version) })

	return newChange(plan.TalosVersion, targetsOf(changes))
}

// kubernetesChange returns the oldest running kubelet version and the targets, or else the control plane's version.
func kubernetesChange(r *request, plan clusterPlan) change {
	var running []version.Kubernetes

	changes := slices.Collect(maps.Values(plan.kubernetes))

	for _, each := range changes {
		if parsed, err := version.ParseKubernetes(each.From); err == nil {
			running = append(running, parsed)
		}
	}

	if len(running) > 0 {
		return newChange(slices.MinFunc(running, version.Kubernetes.Compare).String(), targetsOf(changes))
	}

	return r.change("", cmp.Or(r.ControlPlane(plan.cluster), &controlplanev1.TalosControlPlane{}).Spec.Version)
}

// hostRows returns a row for each TalosHost, with those that are not ready first.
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

		ready := meta.FindStatusCondition(host.Status.Conditions, infrastructurev1.ReadyCondition)

		if ready != nil && ready.Status != metav1.ConditionTrue && reasons.Of(ready.Reason).Class != reasons.Progress {
			row.Problem = cmp.Or(ready.Message, ready.Reason)
			failing = append(failing, row)
		} else {
			others = append(others, row)
		}
	}

	return append(failing, others...)
}

func countPhases(hosts []hostRow) []phaseCount {
	counts := map[status]int{}
	for _, host := range hosts {
		counts[host.Phase]++
	}

	phases := slices.SortedFunc(maps.Keys(counts), func(a, b status) int { return cmp.Compare(a.Text, b.Text) })

	return xslices.Map(phases, func(phase status) phaseCount { return phaseCount{Phase: phase, Count: counts[phase]} })
}
