// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"cmp"
	"slices"
	"time"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/ui/fleet"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/targeting"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	nodesPerPage = 100
	maxEvents    = 15
)

type clusterView struct {
	Summary clusterSummary
	Notices []fleet.Notice

	Search      string
	Pools       []poolView
	NodePager   pager
	NodeNotices []fleet.Notice

	// Live is false for files, which have neither etcd nor events.
	Live    bool
	Etcd    fleet.Reading[fleet.Etcd]
	Members []etcdRow
	History *historyView

	Events       []eventRow
	EventNotices []fleet.Notice
}

type poolView struct {
	Name            string
	UpToDate, Total int
	Nodes           []nodeRow
}

type nodeRow struct {
	// Order is the position in the plan, from 1. It is 0 for a machine that the plan does not list.
	Order              int
	Machine, Node, URL string
	Talos, Kubernetes  change
	Status             status

	// Reason is set if the status does not spell it out.
	Reason             string
	Operation, Message string
	Step               nodeops.Step

	pool     string
	upToDate bool
}

type eventRow struct {
	Time                    time.Time
	Status                  status
	Object, Reason, Message string
	Count                   int32
}

func (s *server) clusterPage(r *request) page {
	plan := readPlan(r, r.cluster)
	summary := summarize(r, plan)
	view := clusterView{
		Summary: summary, Notices: append(r.Notices(planKinds...), summary.Notices...),
		Search: r.query("q"), NodeNotices: r.Notices(fleet.KindMachine, fleet.KindPlan),
	}

	view.Pools, view.NodePager = pools(r, nodeRows(r, plan))
	view.History = newHistoryView(r, func(entry *controlplanev1.HistoryEntry) bool {
		return matches(view.Search, entry.Machine, entry.NodeName, entry.HostName)
	})

	if live, ok := s.Source.(*fleet.Live); ok {
		ctx, cancel := r.wait(panelWait)
		defer cancel()

		view.Live = true
		view.Etcd = live.Etcd(ctx, r.Objects, r.cluster)
		view.Etcd.Notices = append(view.Etcd.Notices, r.Notices(fleet.KindMachine, fleet.KindClusterConfig)...)
		view.Members = xslices.Map(view.Etcd.Value.Members, plan.etcdRow)
		view.Events = eventRows(r, live.Events(r.cluster.Namespace))
		view.EventNotices = r.Notices(fleet.KindEvent)
	}

	return page{Template: "cluster", Title: r.cluster.Name, Tab: "nodes", View: view}
}

// row returns the view of the plan's node at an index.
func (p clusterPlan) row(index int) nodeRow {
	planned := p.Nodes[index]
	row := nodeRow{
		Order: index + 1, Machine: planned.Machine, Node: planned.Node, URL: machineURL(p.cluster, planned.Machine),
		Talos: newChange(planned.Current.String(), planned.Target.String()), Status: planStatus(planned.Reason),
		Operation: planned.Description, Step: planned.Step, Message: planned.Message, pool: "Workers",
		upToDate: planned.Reason == controlplanev1.PlanUpToDateReason,
	}

	if row.Status == statusBlocked || row.Status == statusNeedsUser {
		row.Reason = planned.Reason
	}

	if problem := p.problem(planned); problem != "" && row.Status.Tone != toneBad {
		row.Status = statusUnhealthy

		if problem != row.Message {
			row.Message = prose.JoinNonEmpty("; ", row.Message, problem)
		}
	} else if p.awaitsJoin(planned) {
		row.Status = statusJoining
	}

	if planned.ControlPlane {
		row.pool = fleet.ControlPlanePool
	}

	return row
}

// nodeRows returns the plan's nodes in order, then the other Machines, then the machines that templates would create.
func nodeRows(r *request, plan clusterPlan) []nodeRow {
	rows := make([]nodeRow, 0, len(plan.Nodes))
	index := map[string]int{}

	for i, planned := range plan.Nodes {
		rows = append(rows, plan.row(i))
		index[planned.Machine] = i
		rows[i].Status = rows[i].Status.unknownIf(plan.outdated)
	}

	tcp := r.ControlPlane(r.cluster)

	for _, machine := range r.MachinesOf(r.cluster) {
		i, planned := index[machine.Name]
		if !planned {
			i = len(rows)
			rows = append(rows, nodeRow{Machine: machine.Name, Node: machine.Status.NodeRef.Name, URL: machineURL(r.cluster, machine.Name)})
			rows[i].Status, rows[i].Message = plan.unplannedStatus(machine)
		}

		rows[i].Kubernetes = plan.kubernetes[machine.Name]
		rows[i].pool = poolOf(tcp, machine)
	}

	subjects, _ := r.Subjects() // The page of a machine reports its unresolved references.

	for _, subject := range fleet.SubjectsOf(subjects, r.cluster) {
		if subject.Ref.Kind != fleet.KindMachine {
			rows = append(rows, nodeRow{
				Machine: subject.Machine.Name, URL: machineURL(r.cluster, subjectName(subject)), Kubernetes: change{From: subject.Machine.KubernetesVersion},
				Status: status{toneIdle, "Template"}, Message: "What " + subject.Owner().String() + " would create", pool: fleet.PoolOf(subject.Machine.Labels),
			})
		}
	}

	return rows
}

// poolOf returns a worker's pool of node operations, which decides its order, or else its owner. tcp may be nil.
func poolOf(tcp *controlplanev1.TalosControlPlane, machine *clusterv1.Machine) string {
	owner := fleet.PoolOf(machine.Labels)
	if tcp == nil || owner == fleet.ControlPlanePool {
		return owner
	}

	return cmp.Or(nodeops.SettingsFor(tcp, machine).Pool, owner)
}

// subjectName identifies a machine in a URL. Several pools may select the same host.
func subjectName(subject *inventory.Subject) string {
	if subject.Ref != subject.Owner() {
		return subject.Machine.Name + "@" + subject.Owner().Name
	}

	return subject.Machine.Name
}

// pools filters and paginates the rows, and groups them by pool. The counts of a pool include its hidden rows.
func pools(r *request, rows []nodeRow) ([]poolView, pager) {
	var all []poolView

	index := map[string]int{}

	for _, row := range rows {
		if _, known := index[row.pool]; !known {
			index[row.pool] = len(all)
			all = append(all, poolView{Name: row.pool})
		}

		pool := &all[index[row.pool]]
		if row.Order > 0 {
			pool.Total++
		}

		if row.upToDate {
			pool.UpToDate++
		}
	}

	search := r.query("q")
	rows = slices.DeleteFunc(rows, func(row nodeRow) bool { return !matches(search, row.Machine, row.Node, row.pool, row.Status.Text) })
	slices.SortStableFunc(rows, func(a, b nodeRow) int { return cmp.Compare(index[a.pool], index[b.pool]) })

	shown, nodePager := paginate(r, "page", rows, nodesPerPage)
	for _, row := range shown {
		all[index[row.pool]].Nodes = append(all[index[row.pool]].Nodes, row)
	}

	return slices.DeleteFunc(all, func(pool poolView) bool { return len(pool.Nodes) == 0 }), nodePager
}

// eventRows returns the latest events. In a shared namespace, it keeps only those of the Cluster's existing objects.
func eventRows(r *request, events []*corev1.Event) []eventRow {
	shared := slices.ContainsFunc(r.Set.Clusters, func(other *clusterv1.Cluster) bool {
		return other != r.cluster && other.Namespace == r.cluster.Namespace
	})

	if shared {
		ofCluster := objectsOf(r)
		events = slices.DeleteFunc(events, func(event *corev1.Event) bool {
			return !ofCluster[event.InvolvedObject.Kind+" "+event.InvolvedObject.Name]
		})
	}

	slices.SortStableFunc(events, func(a, b *corev1.Event) int { return lastSeen(b).Compare(lastSeen(a)) })

	rows := make([]eventRow, min(len(events), maxEvents))

	for i := range rows {
		event := events[i]
		rows[i] = eventRow{
			Time: lastSeen(event), Status: status{toneInfo, event.Type}, Object: event.InvolvedObject.Kind + " " + event.InvolvedObject.Name,
			Reason: event.Reason, Message: prose.Shorten(event.Message), Count: event.Count,
		}

		if event.Series != nil {
			rows[i].Count = event.Series.Count
		}

		if event.Type == corev1.EventTypeWarning {
			rows[i].Status.Tone = toneWarn
		}
	}

	return rows
}

// objectsOf returns the objects of the Cluster, as "KIND NAME".
func objectsOf(r *request) map[string]bool {
	controlPlane := r.cluster.Spec.ControlPlaneRef
	objects := map[string]bool{"Cluster " + r.cluster.Name: true, controlPlane.Kind + " " + controlPlane.Name: true}

	for _, machine := range r.MachinesOf(r.cluster) {
		objects["Machine "+machine.Name] = true

		for _, ref := range []clusterv1.ContractVersionedObjectReference{machine.Spec.Bootstrap.ConfigRef, machine.Spec.InfrastructureRef} {
			objects[ref.Kind+" "+ref.Name] = true
		}

		objects["MachineDeployment "+machine.Labels[clusterv1.MachineDeploymentNameLabel]] = true
		objects["MachineSet "+machine.Labels[clusterv1.MachineSetNameLabel]] = true
		objects["TalosHost "+machine.Labels[infrastructurev1.HostLabel]] = true
	}

	for _, each := range r.Storages(r.cluster.Namespace) {
		objects["TalosStorage "+each.Name], _ = targeting.Cluster(each.Spec.ClusterTargeting, each.Namespace, r.cluster) // An invalid selector selects nothing.
	}

	return objects
}

func lastSeen(event *corev1.Event) time.Time {
	if event.Series != nil {
		return event.Series.LastObservedTime.Time
	}

	return cmp.Or(event.LastTimestamp.Time, event.EventTime.Time, event.CreationTimestamp.Time)
}
