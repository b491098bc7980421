// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Paths are the upgrade paths of the Clusters that have opted in.
type Paths map[*clusterv1.Cluster]*upgradepath.Path

// HasUpgradePath reports whether a machine's control plane enables upgrades across several minor versions.
func HasUpgradePath(subject *inventory.Subject) bool {
	return subject.ControlPlane != nil && subject.ControlPlane.Spec.NodeOperations.UpgradePath.Enabled()
}

// PathsOfMachines derives the paths from the status of a set's Machines, as the controllers do.
func PathsOfMachines(set *manifest.Set) Paths {
	paths := Paths{}

	for _, tcp := range set.TalosControlPlanes {
		cluster := inventory.ClusterOf(set, tcp)
		if cluster == nil {
			continue
		}

		machines := slices.DeleteFunc(manifest.In(set.Machines, cluster.Namespace), func(m clusterv1.Machine) bool { return m.Spec.ClusterName != cluster.Name })

		// A preview shows the whole path, whatever has been promoted.
		paths[cluster] = new(upgradepath.Of(tcp, set.ClusterConfigOf(cluster), nil, machines))
	}

	return paths
}

// PathsBetween computes each Cluster's upgrade path, assuming that the nodes run the versions in before.
func PathsBetween(before, after *manifest.Set) Paths {
	paths := Paths{}

	for _, tcp := range after.TalosControlPlanes {
		if cluster := inventory.ClusterOf(after, tcp); cluster != nil && tcp.Spec.NodeOperations.UpgradePath.Enabled() {
			nodes, late := pathNodes(before, after, cluster)
			paths[cluster] = new(upgradepath.New(&tcp.Spec, nodes))
			paths[cluster].CheckLateWorkers(&tcp.Spec, nodes, late)
		}
	}

	return paths
}

// pathNodes returns each machine's versions before and after. late names those that do not follow the Kubernetes hops.
func pathNodes(before, after *manifest.Set, cluster *clusterv1.Cluster) (nodes []upgradepath.Node, late []string) {
	// Unresolved references are reported when the machines are selected.
	earlier, _, _ := inventory.Subjects(before)
	later, _, _ := inventory.Subjects(after)

	runs := map[manifest.Ref]upgradepath.Versions{}
	for _, subject := range earlier {
		runs[subject.Ref] = specifiedVersions(before, subject)
	}

	for _, subject := range later {
		if versions, exists := runs[subject.Ref]; exists && subject.Cluster == cluster {
			nodes = append(nodes, upgradepath.Node{
				Name: pathName(subject), ControlPlane: subject.Machine.ControlPlane, Runs: versions, Wants: specifiedVersions(after, subject),
			})

			if !followsHops(after, subject) {
				late = append(late, pathName(subject))
			}
		}
	}

	return nodes, late
}

// followsHops reports whether a machine can get each Kubernetes version of the path. Cluster API starts to update at
// most maxUnavailable Machines of a MachineDeployment in place, and creates none until the control plane has arrived.
func followsHops(set *manifest.Set, subject *inventory.Subject) bool {
	owner := subject.Owner()
	if subject.Machine.ControlPlane || owner.Kind == machineconfig.KindMachine {
		return true
	}

	return slices.ContainsFunc(set.MachineDeployments, func(d *clusterv1.MachineDeployment) bool {
		replicas := int(ptr.Deref(d.Spec.Replicas, 1))
		atOnce, _ := intstr.GetScaledValueFromIntOrPercent(d.Spec.Rollout.Strategy.RollingUpdate.MaxUnavailable, replicas, false) // unset gives 0

		return owner == manifest.Ref{Kind: "MachineDeployment", Namespace: d.Namespace, Name: d.Name} && atOnce >= replicas
	})
}

// specifiedVersions returns a machine's target versions. An invalid version is left zero, and rendering reports it.
func specifiedVersions(set *manifest.Set, subject *inventory.Subject) upgradepath.Versions {
	settings, _ := machineconfig.TalosFor(set.ClusterConfigOf(subject.Cluster), subject.Machine.Labels)
	talos, _ := version.ParseTalos(settings.Version)
	kubernetes, _ := version.ParseKubernetes(subject.Machine.KubernetesVersion)

	if subject.Machine.ControlPlane && subject.ControlPlane != nil {
		kubernetes, _ = version.ParseKubernetes(subject.ControlPlane.Spec.Version)
	}

	return upgradepath.Versions{Talos: talos, Kubernetes: kubernetes}
}

func pathName(subject *inventory.Subject) string {
	if subject.Ref.Kind == machineconfig.KindMachine {
		return subject.Ref.Name
	}

	return subject.Ref.Kind + " " + subject.Ref.Name
}

func (p Paths) of(subject *inventory.Subject) *upgradepath.Path {
	return cmp.Or(p[subject.Cluster], &upgradepath.Path{})
}

// Stops returns a machine's versions after each hop that changes them.
func (p Paths) Stops(subject *inventory.Subject) []upgradepath.Versions {
	return p.of(subject).Stops(pathName(subject))
}

// describe adds the upgrade path to a machine's diff. The change is Impossible if the path ends before its target.
func (p Paths) describe(diff *MachineDiff, subject *inventory.Subject) {
	path := p.of(subject)
	endsShort := path.EndsShort(pathName(subject))

	if endsShort {
		diff.Effect = EffectImpossible
	}

	if endsShort || len(p.Stops(subject)) > 0 {
		diff.Path = path.Route
	}
}

// earlyRollout returns a warning if a worker template has a Kubernetes version that only a later hop reaches, or "".
func (p Paths) earlyRollout(subject *inventory.Subject) string {
	path := p.of(subject)

	if subject.Machine.ControlPlane || subject.Owner().Kind == machineconfig.KindMachine {
		return ""
	}

	wanted, _ := version.ParseKubernetes(subject.Machine.KubernetesVersion)
	reached, _ := version.ParseKubernetes(path.OldestAPIServer())

	arrival := slices.IndexFunc(path.Hops, func(hop upgradepath.Hop) bool {
		kubernetes, _ := version.ParseKubernetes(hop.Kubernetes)

		return kubernetes.Minor() >= wanted.Minor()
	})
	if wanted.Minor() <= reached.Minor() || arrival <= 0 {
		return ""
	}

	return fmt.Sprintf("Cluster API does not follow the upgrade path, which reaches Kubernetes %s only in hop %d of %d: without in-place updates, "+
		"it can create no Machine until then; change this version after the control plane has reached it",
		wanted, arrival+1, len(path.Hops))
}
