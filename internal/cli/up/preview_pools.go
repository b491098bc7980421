// SPDX-License-Identifier: Apache-2.0

package up

import (
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/analysis"
	"github.com/maesh-dev/ichor/internal/cli/manifest"
	"github.com/maesh-dev/ichor/internal/nodeops"
)

// pool is a TalosControlPlane or a MachineDeployment.
type pool struct {
	kind, name   string
	replicas     int
	rolloutAfter metav1.Time
}

func poolsOf(set *manifest.Set) []pool {
	var pools []pool

	for _, tcp := range set.TalosControlPlanes {
		pools = append(pools, pool{kindControlPlane, tcp.Name, int(ptr.Deref(tcp.Spec.Replicas, 1)), tcp.Spec.Rollout.After})
	}

	for _, d := range set.MachineDeployments {
		pools = append(pools, pool{kindDeployment, d.Name, int(ptr.Deref(d.Spec.Replicas, 1)), d.Spec.Rollout.After})
	}

	return pools
}

// keeps reports whether a Machine belongs to the pool, and is not being deleted.
func (p pool) keeps(m *clusterv1.Machine) bool {
	belongs := m.Labels[clusterv1.MachineDeploymentNameLabel] == p.name
	if p.kind == kindControlPlane {
		belongs = util.IsControlPlaneMachine(m)
	}

	return belongs && m.DeletionTimestamp.IsZero()
}

// addPools compares each pool with the Machines that exist. That includes what an earlier run has stored and not carried out.
func (p *preview) addPools(after analysis.Side, now snapshot) {
	for _, each := range poolsOf(after.Findings.Set()) {
		var machines, installed, expired int

		for i := range now.machines {
			m := &now.machines[i]
			if !each.keeps(m) {
				continue
			}

			machines++

			if now.isInstalled(m.Labels[infrastructurev1.HostLabel]) {
				installed++
			}

			if m.CreationTimestamp.Before(&each.rolloutAfter) {
				expired++
			}
		}

		if machines > each.replicas || expired > 0 {
			p.disrupt(deletes, each.name)
		}

		if free := freeHosts(each, after, now); installed < each.replicas {
			p.disrupt(erases, free...)
		} else if expired > 0 || len(p.disruptions[replaces]) > 0 {
			p.disrupt(mayErase, free...)
		}
	}
}

// addDeclinedUpdates adds the workers that Cluster API will replace, because Ichor would not update them in place.
func (p *preview) addDeclinedUpdates(after *manifest.Set, now snapshot) {
	for _, tcp := range after.TalosControlPlanes {
		for i := range now.machines {
			m := &now.machines[i]
			outdated := slices.Contains(p.disruptions[replaces], m.Labels[clusterv1.MachineDeploymentNameLabel]) ||
				slices.Contains(p.disruptions[replaces], displayName(m))
			inPlace := nodeops.AppliesConfigs(tcp, m) && !nodeops.SettingsFor(tcp, m).Replace

			if outdated && !inPlace && !util.IsControlPlaneMachine(m) {
				p.disrupt(deletes, displayName(m))
			}
		}
	}
}

// checkRemovals rejects renaming an occupied host, and removing all control-plane hosts.
func checkRemovals(occupied []string, after analysis.Side, now snapshot) error {
	for _, host := range after.Findings.Set().TalosHosts {
		for _, name := range occupied {
			if left := now.host(name); left != nil && now.host(host.Name) == nil && left.Spec.Address == host.Spec.Address {
				return fmt.Errorf("TalosHost %s has the address of TalosHost %s, which has a Machine and cannot be renamed: restore the name. "+
					"To reinstall the host, remove it with --prune, and add it in a later run", host.Name, name)
			}
		}
	}

	var all, removed int

	for i := range now.machines {
		if m := &now.machines[i]; util.IsControlPlaneMachine(m) {
			all++

			if slices.Contains(occupied, m.Labels[infrastructurev1.HostLabel]) {
				removed++
			}
		}
	}

	hasSpare := slices.ContainsFunc(poolsOf(after.Findings.Set()), func(each pool) bool {
		return each.kind == kindControlPlane && len(freeHosts(each, after, now)) > 0
	})

	if replacesOnlyNode := all == 1 && hasSpare; all > 0 && removed == all && !replacesOnlyNode {
		return errors.New("every control-plane host has left the folder: restore their files, and replace one at a time with a spare host")
	}

	return nil
}

// freeHosts returns the name and address of each host that the pool can install.
func freeHosts(of pool, after analysis.Side, now snapshot) []string {
	var free []string

	for _, subject := range after.Subjects {
		ofPool := subject.Owner().Kind == of.kind && subject.Owner().Name == of.name

		if ofPool && subject.Ref.Kind == kindHost && !now.isInstalled(subject.Ref.Name) {
			free = append(free, fmt.Sprintf("%s (%s)", subject.Ref.Name, subject.Host(after.Findings.Set()).Spec.AddressInMaintenance()))
		}
	}

	return free
}

// isInstalled reports whether a host has its config, and keeps it. The host of a deleted Machine is reset, and can be installed again.
func (s snapshot) isInstalled(name string) bool {
	host, machine := s.host(name), s.machineOn(name)
	if host == nil || machine == nil || !machine.DeletionTimestamp.IsZero() {
		return false
	}

	return host.Status.Phase == infrastructurev1.HostProvisioning || host.Status.Phase == infrastructurev1.HostProvisioned
}

func (s snapshot) withoutMachinesOn(hosts []string) snapshot {
	s.machines = slices.DeleteFunc(slices.Clone(s.machines), func(m clusterv1.Machine) bool {
		return slices.Contains(hosts, m.Labels[infrastructurev1.HostLabel])
	})

	return s
}
