// SPDX-License-Identifier: Apache-2.0

package up

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
)

// pool is a TalosControlPlane or a MachineDeployment.
type pool struct {
	kind, name, version string
	replicas            int
	rolloutAfter        metav1.Time
}

func poolsOf(set *manifest.Set) []pool {
	var pools []pool

	// A folder has one control plane, whose version a MachineDeployment without one follows.
	var followed string

	for _, tcp := range set.TalosControlPlanes {
		followed = tcp.Spec.Version
		pools = append(pools, pool{kindControlPlane, tcp.Name, tcp.Spec.Version, int(ptr.Deref(tcp.Spec.Replicas, 1)), tcp.Spec.Rollout.After})
	}

	for _, d := range set.MachineDeployments {
		pools = append(pools, pool{kindDeployment, d.Name, cmp.Or(d.Spec.Template.Spec.Version, followed), int(ptr.Deref(d.Spec.Replicas, 1)), d.Spec.Rollout.After})
	}

	return pools
}

// addPruned adds the deletions of the pruned objects' Machines, and returns the snapshot without those Machines.
func (p *preview) addPruned(pruned []local.Entry, now snapshot) snapshot {
	staying := now
	staying.machines = slices.Clone(now.machines)

	for _, entry := range pruned {
		for _, m := range now.machinesOf(entry.Ref) {
			p.disruptions.AddDeletion(m, now.host(consent.HostOf(m)), false)
			staying.machines = slices.DeleteFunc(staying.machines, func(other clusterv1.Machine) bool { return other.Name == m.Name })
		}
	}

	return staying
}

// addPools adds the replacements, scale-downs and installs that each pool needs. It compares with the existing Machines
// instead of the stored pool, to cover what an earlier run stored but did not carry out.
func (p *preview) addPools(after analysis.Side, now snapshot) {
	for _, each := range poolsOf(p.after) {
		var machines, installed int

		for _, m := range now.machinesOf(manifest.Ref{Kind: each.kind, Name: each.name}) {
			if !m.DeletionTimestamp.IsZero() {
				continue
			}

			machines++

			if now.isInstalled(consent.HostOf(m)) {
				installed++
			}

			// Evaluate spec.rollout.after at its own time, so that a future rollout counts too.
			if after := each.rolloutAfter.Time; controlplane.RolloutIsDue(after, m.CreationTimestamp.Time, after) {
				p.addReplacement(m, now)
			}
		}

		// The controller chooses which Machines to delete, so the consent names the pool.
		if machines > each.replicas {
			p.disruptions.Add(consent.Shrinks, each.name)
		}

		if installed < each.replicas {
			p.installs = append(p.installs, freeHosts(each, after, now)...)
		}
	}
}

// addKubernetesUpgrades lists the hosts that get another Kubernetes version, in place or by replacement.
func (p *preview) addKubernetesUpgrades(now snapshot) {
	upgrades := map[string][]string{}

	for _, each := range poolsOf(p.after) {
		for _, m := range now.machinesOf(manifest.Ref{Kind: each.kind, Name: each.name}) {
			inPlace, changes := p.inPlace[consent.HostOf(m)]
			running := cmp.Or(m.Spec.Version, upgradepath.ReportedVersions(m).Kubernetes.String(), each.version)

			if !changes || running == each.version {
				continue
			}

			how := "by replacing Machines"
			if inPlace {
				how = "in place"
			}

			upgrade := fmt.Sprintf("Upgrade Kubernetes from %s to %s %s", running, each.version, how)
			upgrades[upgrade] = append(upgrades[upgrade], consent.HostOf(m))
		}
	}

	if len(upgrades) > 0 {
		p.lines = slices.Concat(p.lines, []string{""}, hostLines(upgrades))
	}
}

// addReplacement adds the deletion of a Machine and, if its host is reset, the new install on the same system disk.
// Consent for the data volumes is requested later, once the host shows what its disks hold.
func (p *preview) addReplacement(m *clusterv1.Machine, now snapshot) {
	p.inPlace[consent.HostOf(m)] = false

	host := now.host(consent.HostOf(m))
	p.disruptions.AddDeletion(m, host, false)

	if host == nil {
		return
	}

	if record, _ := hosts.RecordOf(host); record.Disks.System != "" && record.WillBeReset(host.Spec.Release.Policy, false) {
		p.disruptions.AddInstall(host, hosts.Disks{System: record.Disks.System, Installed: true}, record.Container)
	}
}

// checkRemovals rejects renaming a host that has a Machine, and removing all control-plane hosts, unless a spare host
// replaces the only one. occupied names the hosts that have left the folder but still have a Machine.
func checkRemovals(occupied []string, after analysis.Side, now snapshot) error {
	for _, host := range after.Findings.Set().TalosHosts {
		for _, name := range occupied {
			if removed := now.host(name); removed != nil && now.host(host.Name) == nil && removed.Spec.Address == host.Spec.Address {
				return fmt.Errorf("TalosHost %s has the address of TalosHost %s, which has a Machine and cannot be renamed: restore the name. "+
					"To reinstall the host, remove it with --prune, and add it in a later run", host.Name, name)
			}
		}
	}

	controlPlanes := now.machinesOf(manifest.Ref{Kind: kindControlPlane})
	anyStays := slices.ContainsFunc(controlPlanes, func(m *clusterv1.Machine) bool {
		return !slices.Contains(occupied, m.Labels[infrastructurev1.HostLabel])
	})

	hasSpare := slices.ContainsFunc(poolsOf(after.Findings.Set()), func(each pool) bool {
		return each.kind == kindControlPlane && len(freeHosts(each, after, now)) > 0
	})

	if replacesOnlyNode := len(controlPlanes) == 1 && hasSpare; len(controlPlanes) > 0 && !anyStays && !replacesOnlyNode {
		return errors.New("every control-plane host has left the folder: restore their files, and replace one at a time with a spare host")
	}

	return nil
}

// checkAddresses rejects giving a host the address at which the node of another host has just responded.
func checkAddresses(after *manifest.Set, now snapshot, pending []analysis.MachineDiff) error {
	var errs []error

	for i := range now.hosts {
		owner := &now.hosts[i]
		_, responded := nodeDiff(pending, now.machineOn(owner.Name))

		// The node of a host that is not ready may have responded at an earlier address.
		if !responded || !conditions.IsTrue(owner, infrastructurev1.ReadyCondition) {
			continue
		}

		for _, host := range after.TalosHosts {
			if host.Name != owner.Name && host.Spec.Address == owner.Spec.Address {
				errs = append(errs, fmt.Errorf("TalosHost %s has the address %s, at which the node of %s responds: restore the address. "+
					"To move an address, change it on the machine first", host.Name, host.Spec.Address, owner.Name))
			}
		}
	}

	return errors.Join(errs...)
}

// freeHosts returns the hosts that the pool can install.
func freeHosts(of pool, after analysis.Side, now snapshot) []*inventory.Subject {
	return xslices.Filter(after.Subjects, func(subject *inventory.Subject) bool {
		ofPool := subject.Owner().Kind == of.kind && subject.Owner().Name == of.name

		return ofPool && subject.Ref.Kind == kindHost && !now.isInstalled(subject.Ref.Name)
	})
}

// isInstalled reports whether a host has its config and keeps it. A deleted Machine's host is reset for a new install.
func (s snapshot) isInstalled(name string) bool {
	host := s.host(name)
	machine := s.machineOn(name)
	if host == nil || machine == nil || !machine.DeletionTimestamp.IsZero() {
		return false
	}

	return host.Status.Phase == infrastructurev1.HostProvisioning || host.Status.Phase == infrastructurev1.HostProvisioned
}
