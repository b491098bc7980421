// SPDX-License-Identifier: Apache-2.0

package former

import (
	"slices"
	"strings"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// Lifetime is how long a silent node is watched, unless a TalosHost retains it. Other providers have deleted or
// deprovisioned the machine.
const Lifetime = 30 * 24 * time.Hour

// Sighting is what is known about the node of a former member now.
type Sighting struct {
	Now time.Time

	// Machines are all of the Cluster. Restoring is true from the start of a restore to its end.
	Machines  []clusterv1.Machine
	Restoring bool

	// Etcd is the node's report. Wiped is true if it is in maintenance mode.
	Etcd  etcd.View
	Wiped bool

	// Retained is true if its TalosHost still keeps the data. It is read only after the Lifetime.
	Retained bool
}

// Action is what happens to a former member.
type Action int

const (
	// Watch leaves the node alone for now.
	Watch Action = iota

	// Stop shuts the node down, or erases it if the user has agreed.
	Stop

	// Forget ends the watch.
	Forget
)

// Next decides whether to watch, stop or forget a former etcd member. It stops only a node that is certain to be that
// member, because a new Machine can have the same address and name.
func (m Member) Next(s Sighting) Action {
	if i := slices.IndexFunc(s.Machines, func(machine clusterv1.Machine) bool { return machine.Name == m.Machine }); i >= 0 {
		if restoreCanceled := m.Restore && !s.Restoring && s.Machines[i].DeletionTimestamp.IsZero(); restoreCanceled {
			return Forget
		}

		return Watch
	}

	isMember := slices.Contains(m.IDs, s.Etcd.Self.String())
	hasOtherData := s.Etcd.Self != 0 && !isMember

	// A new Machine claims its TalosHost before the node gets a config. Other providers may report the address late.
	mayBeNew := m.Host == "" && slices.ContainsFunc(s.Machines, isControlPlaneWithoutAddress)

	switch {
	case s.Wiped, s.Etcd.Data == etcd.DataAbsent, hasOtherData, slices.ContainsFunc(s.Machines, m.reusedBy):
		return Forget
	case isMember, s.Etcd.Data == etcd.DataPresent && !mayBeNew:
		return Stop
	case !s.Etcd.Answered && s.Now.Sub(m.Since) > Lifetime && !s.Retained:
		return Forget
	default:
		return Watch
	}
}

func (m Member) reusedBy(machine clusterv1.Machine) bool {
	sameHost := m.Host != "" && machine.Labels[infrastructurev1.HostLabel] == m.Host
	sameNode := m.NodeName != "" && strings.EqualFold(machine.Status.NodeRef.Name, m.NodeName)

	return sameHost || sameNode
}

func isControlPlaneWithoutAddress(machine clusterv1.Machine) bool {
	_, controlPlane := machine.Labels[clusterv1.MachineControlPlaneLabel]

	return controlPlane && len(machine.Status.Addresses) == 0
}

// Abandoned reports whether a restore has replaced the member's etcd, and neither its Machine nor another has its addresses.
func (m Member) Abandoned(machines []clusterv1.Machine) bool {
	return m.Restore && !slices.ContainsFunc(machines, func(machine clusterv1.Machine) bool {
		sharesAddress := slices.ContainsFunc(machine.Status.Addresses, func(a clusterv1.MachineAddress) bool {
			return slices.ContainsFunc(m.Addresses, func(own clusterv1.MachineAddress) bool { return own.Address == a.Address })
		})

		return machine.Name == m.Machine || sharesAddress || m.reusedBy(machine)
	})
}
