// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"cmp"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/util/sets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/ui/fleet"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// leaseWait is how long a request waits for the manager's Lease.
const leaseWait = 100 * time.Millisecond

// planKinds are the kinds that a clusterPlan is built from.
var planKinds = []string{fleet.KindCluster, fleet.KindControlPlane, fleet.KindPlan, fleet.KindClusterConfig, fleet.KindMachine}

// clusterPlan is what the plan command reports. Every page takes versions and health from it.
type clusterPlan struct {
	*analysis.ClusterPlan
	readiness

	cluster *clusterv1.Cluster
	notices []fleet.Notice

	// kubernetes has the versions of each Machine.
	kubernetes map[string]change

	// outdated is set if the nodes may have changed since they were assessed.
	outdated bool
}

func readPlan(r *request, cluster *clusterv1.Cluster) clusterPlan {
	published, err := r.Plan(r.Context(), cluster)

	ctx, cancel := r.wait(leaseWait)
	defer cancel()

	stale := r.Staleness(ctx, published.Leader)
	published.Stale = stale.Value

	plan := clusterPlan{ClusterPlan: published, readiness: readinessOf(r, cluster), cluster: cluster, notices: stale.Notices, kubernetes: map[string]change{}}
	plan.outdated = plan.Stale != "" || plan.Paused || len(r.Notices(planKinds...)) > 0

	if err != nil {
		plan.notices = append(plan.notices, fleet.Notice{Kind: fleet.Unavailable, Message: "Failed to read the plan: " + err.Error()})
	}

	for _, machine := range r.MachinesOf(cluster) {
		plan.kubernetes[machine.Name] = r.change(upgradepath.ReportedVersions(machine).Kubernetes.String(), kubernetesTarget(r, cluster, machine))
	}

	plan.queueKubernetesUpgrades()

	return plan
}

// queueKubernetesUpgrades marks a node as queued if the plan calls it up to date but its owner has a newer Kubernetes
// version. Cluster API edits one Machine at a time, so the plan does not know of that upgrade yet.
func (p clusterPlan) queueKubernetesUpgrades() {
	for i := range p.Nodes {
		row := &p.Nodes[i]

		versions := p.kubernetes[row.Machine]
		if row.Reason != controlplanev1.PlanUpToDateReason || p.unhealthy(*row) || p.awaitsJoin(*row) || !versions.pending() {
			continue
		}

		row.Reason = controlplanev1.OperationQueuedReason
		row.Description = "change Kubernetes to " + versions.To
		p.UpToDate--

		if p.Reason == controlplanev1.PlanUpToDateReason {
			p.Reason = row.Reason
			p.Message = row.Sentence()
		}
	}
}

// staleNotices explain why the plan is outdated, on the pages that have no headline to do so.
func (p clusterPlan) staleNotices() []fleet.Notice {
	switch {
	case p.Stale != "":
		return []fleet.Notice{{Kind: fleet.Stale, Message: p.Stale}}
	case p.Paused:
		return []fleet.Notice{{Kind: fleet.Stale, Message: "The Cluster is paused, so Ichor does not check its nodes"}}
	default:
		return nil
	}
}

// kubernetesTarget returns the version that the outermost owner of a Machine specifies.
func kubernetesTarget(r *request, cluster *clusterv1.Cluster, machine *clusterv1.Machine) string {
	var ofOwner string

	tcp := r.ControlPlane(cluster)

	if tcp != nil && util.IsControlPlaneMachine(machine) {
		ofOwner = tcp.Spec.Version
	} else if owner := manifest.Find(r.Set.MachineDeployments, machine.Namespace, machine.Labels[clusterv1.MachineDeploymentNameLabel]); owner != nil {
		ofOwner = owner.Spec.Template.Spec.Version
	} else if owner := manifest.Find(r.Set.MachinePools, machine.Namespace, machine.Labels[clusterv1.MachinePoolNameLabel]); owner != nil {
		ofOwner = owner.Spec.Template.Spec.Version
	}

	if ofOwner != "" {
		ofOwner = cmp.Or(cluster.Spec.Topology.Version, ofOwner)
	}

	target, _ := version.ParseKubernetes(cmp.Or(ofOwner, upgradepath.KubernetesOf(tcp, machine))) // The webhooks reject an invalid version.

	return target.String()
}

// change is a running version and its target. From is empty if it is unknown, and To if they are equal.
type change struct{ From, To string }

func (c change) String() string {
	if c.To == "" {
		return c.From
	}

	return cmp.Or(c.From, "–") + " → " + c.To
}

func (c change) pending() bool { return c.From != "" && c.To != "" }

func newChange(from, to string) change {
	if from == to {
		return change{From: from}
	}

	return change{from, to}
}

// change returns the change between two versions. Files have no running version, so the target replaces an empty from.
func (r *request) change(from, to string) change {
	if !r.Set.Live {
		from = cmp.Or(from, to)
	}

	return newChange(from, to)
}

// targetsOf joins the versions that nodes are going to.
func targetsOf(changes []change) string {
	targets := xslices.Map(xslices.Filter(changes, change.pending), func(each change) string { return each.To })

	return strings.Join(sets.List(sets.New(targets...)), ", ")
}
