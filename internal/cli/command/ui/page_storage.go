// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"cmp"
	"slices"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
	"github.com/maesh-dev/ichor/internal/cli/command/ui/fleet"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// storageColumns is the number of nodes on a page: they fit 1,024 pixels, and each deletion verdict visits all nodes.
const storageColumns = 8

type storageView struct {
	Notices   []fleet.Notice
	Installed bool

	Search       string
	OnlyProblems bool

	TotalNodes, TotalVolumes int
	Health                   []phaseCount

	Nodes     []storageNode
	NodePager pager

	Volumes     []volumeRow
	VolumePager pager

	// Elsewhere is set if a shown volume has a replica on a node that is not shown.
	Elsewhere bool

	tcp     *controlplanev1.TalosControlPlane
	plan    clusterPlan
	doubted fleet.Doubted
}

type storageNode struct {
	longhorn.NodeOverview

	URL            string
	Status         status
	Reboot, Delete verdictView

	request storage.Request
}

type verdictView struct {
	Status  status
	Message string
}

type volumeRow struct {
	longhorn.VolumeOverview

	Status status

	// Cells has the replicas on each shown node, and Elsewhere the others.
	Cells     [][]status
	Elsewhere []replicaView
}

type replicaView struct {
	Node   string
	Status status
}

func (s *server) storagePage(r *request) page {
	ctx, cancel := r.wait(panelWait)
	defer cancel()

	reading := s.Source.Storage(ctx, r.cluster)
	plan := readPlan(r, r.cluster)
	view := storageView{
		Notices: append(reading.Notices, r.Notices(fleet.KindMachine, fleet.KindStorage, fleet.KindPlan, fleet.KindControlPlane)...),
		Search:  r.query("q"), OnlyProblems: r.query("show") == "problems",
		tcp: cmp.Or(r.ControlPlane(r.cluster), &controlplanev1.TalosControlPlane{}), plan: plan, doubted: plan.doubted(),
	}

	live, isLive := s.Source.(*fleet.Live)

	switch view.Installed = reading.Known && reading.Value.State.Installed(); {
	case view.Installed:
		view.fill(r, reading.Value)
	case reading.Known:
		if isLive {
			view.fillFromMachines(r, reading.Value.State)
		}

		view.Notices = append(view.Notices, fleet.Notice{Kind: fleet.Note, Message: "Longhorn is not installed"})
	}

	if isLive && len(view.Nodes) > 0 {
		requests := xslices.Map(view.Nodes, func(node storageNode) storage.Request { return node.request })
		view.addChecks(live.Checks(ctx, r.cluster, view.tcp, requests, view.doubted))
	}

	view.Notices = append(view.Notices, plan.staleNotices()...) // Only now, because the verdicts are still Longhorn's latest.

	return page{Template: "storage", Title: "Storage of " + r.cluster.Name, Tab: "storage", View: view}
}

// fill sets the page's table: a page of nodes as columns, and their volumes as rows, the least healthy first.
func (v *storageView) fill(r *request, state fleet.Storage) {
	overview := state.Overview()
	v.TotalNodes = len(overview.Nodes)
	v.TotalVolumes = len(overview.Volumes)
	v.Health = countHealth(overview.Volumes)

	nodes, volumes := v.filter(overview)
	nodes, v.NodePager = paginate(r, "nodes", nodes, storageColumns)
	v.Nodes = v.evaluate(r, state.State, nodes)

	column := map[string]int{}
	for i, node := range nodes {
		column[node.Name] = i
	}

	// A volume without replicas is on every page, so that it is not missed.
	volumes = slices.DeleteFunc(volumes, func(volume *longhorn.VolumeOverview) bool {
		return len(volume.Replicas) > 0 && !slices.ContainsFunc(volume.Replicas, func(replica longhorn.ReplicaOverview) bool {
			_, shown := column[replica.Node]

			return shown
		})
	})

	slices.SortStableFunc(volumes, func(a, b *longhorn.VolumeOverview) int {
		return cmp.Compare(slices.Index(volumeHealths, a.Health), slices.Index(volumeHealths, b.Health))
	})

	volumes, v.VolumePager = paginate(r, "volumes", volumes, rowsPerPage)

	for _, volume := range volumes {
		row := v.volumeRow(volume, column)
		v.Volumes = append(v.Volumes, row)
		v.Elsewhere = v.Elsewhere || len(row.Elsewhere) > 0
	}
}

// volumeHealths are in order of urgency.
var volumeHealths = []longhorn.Health{longhorn.HealthFaulted, longhorn.HealthUnknown, longhorn.HealthDegraded, longhorn.HealthHealthy, longhorn.HealthEmpty}

func countHealth(volumes []longhorn.VolumeOverview) []phaseCount {
	counts := xslices.Map(volumeHealths, func(health longhorn.Health) phaseCount { return phaseCount{Phase: healthStatus(health)} })
	for i := range volumes {
		counts[slices.Index(volumeHealths, volumes[i].Health)].Count++
	}

	return slices.DeleteFunc(counts, func(count phaseCount) bool { return count.Count == 0 })
}

// filter returns the matching nodes with their volumes, and the matching volumes with their nodes.
func (v *storageView) filter(overview longhorn.Overview) (nodes []longhorn.NodeOverview, volumes []*longhorn.VolumeOverview) {
	named := xslices.ToMap(overview.Nodes, func(node longhorn.NodeOverview) (string, bool) { return node.Name, matches(v.Search, node.Name) })
	hasReplica := map[string]bool{}

	for i := range overview.Volumes {
		volume := &overview.Volumes[i]
		if fine := volume.Health == longhorn.HealthHealthy || volume.Health == longhorn.HealthEmpty; v.OnlyProblems && fine {
			continue
		}

		found := matches(v.Search, volume.Name, volume.Namespace+"/"+volume.PVC)
		onNamed := false

		for _, replica := range volume.Replicas {
			onNamed = onNamed || named[replica.Node]
			hasReplica[replica.Node] = hasReplica[replica.Node] || found || named[replica.Node]
		}

		if found || onNamed {
			volumes = append(volumes, volume)
		}
	}

	return slices.DeleteFunc(slices.Clone(overview.Nodes), func(node longhorn.NodeOverview) bool {
		return !hasReplica[node.Name] && (v.OnlyProblems || !named[node.Name])
	}), volumes
}

func (v *storageView) volumeRow(volume *longhorn.VolumeOverview, column map[string]int) volumeRow {
	row := volumeRow{VolumeOverview: *volume, Status: healthStatus(volume.Health), Cells: make([][]status, len(column))}

	for _, replica := range volume.Replicas {
		doubted := slices.Contains(v.doubted, replica.Node)
		health := healthStatus(replica.Health).unknownIf(doubted)
		row.Status = row.Status.unknownIf(doubted)

		if i, shown := column[replica.Node]; shown {
			row.Cells[i] = append(row.Cells[i], health)
		} else {
			row.Elsewhere = append(row.Elsewhere, replicaView{replica.Node, health})
		}
	}

	return row
}

// evaluate returns the reboot and delete verdicts of each node. Like the controllers, it uses the Machine's policy and
// annotations, and counts the nodes with a running operation or deletion as down.
func (v *storageView) evaluate(r *request, state *longhorn.State, nodes []longhorn.NodeOverview) []storageNode {
	var operated []string

	shared := storage.Request{AllowDowntime: ptr.Deref(v.tcp.Spec.NodeOperations.AllowDowntime, false)}

	if plan, err := r.Plan(r.Context(), r.cluster); err != nil {
		state = longhorn.Incomplete(err.Error())
	} else {
		for _, row := range xslices.Filter(plan.Nodes, schedule.Row.Disrupts) {
			operated = append(operated, row.Machine)
			shared.Disrupted = append(shared.Disrupted, row.Node)
		}
	}

	slices.Sort(operated)

	clusterNodes := state.Nodes()
	outdated := r.Set.Live && slices.ContainsFunc(v.Notices, func(notice fleet.Notice) bool { return notice.Kind != fleet.Note })

	// A verdict from outdated volumes or an outdated policy could wrongly call a reboot safe.
	if outdated {
		state = longhorn.Incomplete("Needs current data")
	}

	machines := r.MachinesOf(r.cluster)
	storages := r.Storages(r.cluster.Namespace)
	rows := make([]storageNode, len(nodes))
	machineNodes := xslices.Map(machines, func(m *clusterv1.Machine) string { return nodelookup.Of(m, nil, nil).Find(clusterNodes) })

	// A selector needs the labels of a Machine, which files seldom contain.
	policyUnknown := slices.ContainsFunc(storages, func(s bootstrapv1.TalosStorage) bool { return s.Spec.MachineSelector != nil })

	for i, node := range nodes {
		rows[i] = storageNode{NodeOverview: node, Status: nodeStatus(node).unknownIf(outdated || slices.Contains(v.doubted, node.Name))}
		machine := &clusterv1.Machine{}
		nodeState := state
		request := shared

		if j := slices.Index(machineNodes, node.Name); j >= 0 {
			machine = machines[j]
			rows[i].URL = machineURL(r.cluster, machines[j].Name)
		}

		if !node.Ready && v.plan.joining.Has(machine.Name) {
			rows[i].Status = statusJoining
		}

		governing, err := storage.Select(r.cluster, storages, machine.Labels)
		if err != nil {
			nodeState = longhorn.Incomplete(err.Error())
		}

		request.Node = node.Name
		request.Policy = storage.PolicyOf(governing)
		request = request.WithAnnotations(machine.Annotations)
		rows[i].request = request
		byDefault := policyUnknown && machine.Name == ""
		rows[i].Reboot = v.newVerdictView(nodeState.Reboot, request, operated).qualified(request.Policy.Reboot.Strategy, byDefault)
		rows[i].Delete = v.newVerdictView(nodeState.Delete, request, operated).qualified(request.Policy.Delete.Strategy, byDefault)
		rows[i].markUnchecked(&v.tcp.Spec.NodeOperations, governing != nil)
	}

	return rows
}

// qualified adapts a verdict to the policy: the strategy None gives "Not checked", and an assumed default is labeled.
func (v verdictView) qualified(strategy bootstrapv1.StorageStrategy, defaultPolicy bool) verdictView {
	switch {
	case strategy == bootstrapv1.StorageStrategyNone:
		return verdictView{Status: statusUnchecked, Message: "The strategy of the TalosStorage is None"}
	case defaultPolicy:
		v.Status.Text += " by default policy"
	}

	return v
}

// newVerdictView runs a check, and formats its verdict. It advises waiting for the Machines that are being operated on
// only if nothing else blocks.
func (v *storageView) newVerdictView(check func(storage.Request) storage.Verdict, request storage.Request, operated []string) verdictView {
	verdict := v.doubted.Evaluate(check, request)
	view := verdictView{Status: verdictStatus(verdict)}

	afterward := request
	afterward.Disrupted = nil

	switch {
	case verdict.OK():
		view.Message = prose.InOrder(verdict.Warnings)
	case verdict.MayStart():
		view.Message = "Ichor first moves the data of " + prose.Plural(len(verdict.Blocking()), "volume")
	case verdict.Result == storage.ResultBlocked && len(operated) > 0 && check(afterward).MayStart():
		view.Message = "Wait for the operation on Machine " + prose.Names(operated) + " to finish"
	default:
		view.Message = verdict.Message()
	}

	return view
}

func nodeStatus(node longhorn.NodeOverview) status {
	switch {
	case !node.Ready:
		return status{toneBad, "Not ready"}
	case node.Evicting:
		return status{toneBusy, "Evicting"}
	case node.Cordoned:
		return status{toneWarn, "Cordoned"}
	default:
		return status{toneOK, "Ready"}
	}
}
