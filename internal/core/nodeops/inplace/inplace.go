// SPDX-License-Identifier: Apache-2.0

package inplace

import (
	"slices"
	"time"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/stages"
)

// Update is a new Kubernetes version or TalosConfig for workers that Cluster API either all updates or all replaces.
type Update struct {
	Current, Desired *bootstrapv1.TalosConfigSpec

	// Labels are those of the desired machine template.
	Labels map[string]string

	Workers []Worker
}

// Worker is an existing Machine.
type Worker struct {
	Labels map[string]string

	// Unchangeable is true if its node cannot get the config that is already pending.
	Unchangeable bool
}

// WorkersOf converts Machines to Workers, and marks those whose config change the plan reports as impossible in place.
func WorkersOf(machines []*clusterv1.Machine, plan schedule.Plan) []Worker {
	unchangeable := map[string]bool{}
	for _, row := range plan.Nodes {
		// Too old a Talos version does not count: it may be about to be raised, and a new Machine would have it too.
		unchangeable[row.Machine] = row.Reason == controlplanev1.ConfigNotApplicableReason
	}

	return xslices.Map(machines, func(m *clusterv1.Machine) Worker { return Worker{Labels: m.Labels, Unchangeable: unchangeable[m.Name]} })
}

// Accepts reports whether Ichor performs a Cluster API update of workers in place. If it declines, Cluster API replaces
// the Machines, which erases their disks.
func Accepts(tcp *controlplanev1.TalosControlPlane, update Update) bool {
	onlyReported := func(w Worker) bool { return OnlyReported(tcp, w.Labels) }
	needsReplacement := func(w Worker) bool { return w.Unchangeable || hasStrategyReplace(tcp, w.Labels) }

	switch {
	case !controlplane.ConfigChangesInPlace(update.Current, update.Desired):
		return false
	case slices.ContainsFunc(update.Workers, onlyReported):
		return true // the user wants nothing changed yet, and accepting makes Cluster API wait
	default:
		return !hasStrategyReplace(tcp, update.Labels) && !slices.ContainsFunc(update.Workers, needsReplacement)
	}
}

// OnlyReported reports whether a worker's update waits for the user to activate node operations, or to end PlanOnly or Report.
func OnlyReported(tcp *controlplanev1.TalosControlPlane, labels map[string]string) bool {
	return !hasStrategyReplace(tcp, labels) && !nodeops.AppliesConfigs(tcp, machineWith(labels))
}

// Held reports whether all of a worker's maintenance windows are closed, or its version waits for an earlier stage.
func Held(cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane, machine *clusterv1.Machine, now time.Time) bool {
	promoted, _ := stages.Of(cluster) // The scheduler reports the error.

	return promoted.KubernetesLimit(machine.Spec.Version) != "" || schedule.CheckWindows(nodeops.SettingsFor(tcp, machine).Windows, now).Blocks()
}

func hasStrategyReplace(tcp *controlplanev1.TalosControlPlane, labels map[string]string) bool {
	return nodeops.SettingsFor(tcp, machineWith(labels)).Replace
}

func machineWith(labels map[string]string) *clusterv1.Machine {
	return &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Labels: labels}}
}
