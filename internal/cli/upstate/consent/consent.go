// SPDX-License-Identifier: Apache-2.0

package consent

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// Kind is a kind of disruption, as the question words it.
type Kind string

// The kinds of disruptions. Shrinks and the kinds after it only warn, and permit nothing.
const (
	Installs Kind = "ERASES, to install Talos on"
	Reuses   Kind = "Configures the Talos that is already installed on"
	Claims   Kind = "May FORMAT, for a volume on"
	Deletes  Kind = "Deletes the Machine of"
	Resets   Kind = "ERASES, to reset"
	Formats  Kind = "Creates or changes volumes, which may FORMAT the disks that they select, on"
	Reboots  Kind = "Reboots"
	TakesOut Kind = "Takes out of service, for a maintenance,"
	Rotates  Kind = "Rotates the Talos CA, after which earlier backups and talosconfigs cannot authenticate to the nodes of Cluster"
	Revokes  Kind = "Rotates the Kubernetes CA, which restarts the kubelets, the API servers and the pods in kube-system, " +
		"cuts all other pods off the Kubernetes API until YOU restart them, makes holders of leases such as kube-vip or Patroni " +
		"give up their address or role meanwhile, and invalidates all kubeconfigs of Cluster"
	Rekeys      Kind = "Replaces keys or tokens, which restarts the API servers and kubelets one at a time, and outdates the backups of the secrets of Cluster"
	RotatesEtcd Kind = "Rotates the etcd CA, which REBOOTS each control-plane node three times, and invalidates your own etcd certificates for Cluster"
	ShutsDown   Kind = "Stops the workloads and switches off all nodes of Cluster"
	Shrinks     Kind = "Asks again with the names of the Machines that it deletes from"
	Interrupts  Kind = "Takes the Kubernetes API down during the reboot of the only control-plane node,"
	Unclear     Kind = "Has an effect that cannot be predicted on"
	Undoes      Kind = "May revert an edit from another computer, unless the folder includes it, of"
	Drifted     Kind = "May overwrite a config that was changed from elsewhere, on"
)

// Item is one disruption of one disk, host or cluster.
type Item struct {
	Kind    Kind
	Subject string
}

// Set is a set of disruptions.
type Set map[Item]bool

// Add adds a disruption for each subject.
func (s Set) Add(kind Kind, subjects ...string) {
	for _, subject := range subjects {
		s[Item{kind, subject}] = true
	}
}

// Has reports whether the set has a disruption.
func (s Set) Has(kind Kind, subject string) bool { return s[Item{kind, subject}] }

// Subjects returns the sorted subjects of a kind.
func (s Set) Subjects(kind Kind) []string {
	var subjects []string

	for item := range s {
		if item.Kind == kind {
			subjects = append(subjects, item.Subject)
		}
	}

	slices.Sort(subjects)

	return subjects
}

// String lists the disruptions for a prompt. Each disk and Machine gets a line, and each other kind shares one.
func (s Set) String() string {
	var text strings.Builder

	for _, kind := range []Kind{Deletes, Resets, Installs, Reuses, Claims} {
		for _, subject := range s.Subjects(kind) {
			fmt.Fprintf(&text, "  %s %s\n", kind, subject)
		}
	}

	for _, kind := range []Kind{Formats, Shrinks, Reboots, TakesOut, Interrupts, ShutsDown, Rotates, Revokes, RotatesEtcd, Rekeys, Unclear, Undoes, Drifted} {
		if subjects := s.Subjects(kind); len(subjects) > 0 {
			fmt.Fprintf(&text, "  %s %s\n", kind, strings.Join(subjects, ", "))
		}
	}

	return text.String()
}

// HostOf returns the name that the user knows a Machine by: that of its host, or else its own.
func HostOf(m *clusterv1.Machine) string { return cmp.Or(m.Labels[infrastructurev1.HostLabel], m.Name) }

// AddInstall adds the disks that the first config of a host writes to. A container has none.
func (s Set) AddInstall(host *infrastructurev1.TalosHost, disks hosts.Disks, container bool) {
	if container {
		return
	}

	name := fmt.Sprintf("%s (%s): ", host.Name, host.Spec.AddressInMaintenance())

	if disks.Installed {
		s.Add(Reuses, name+disks.System)
	} else {
		s.Add(Installs, name+cmp.Or(disks.System, "an unknown disk, because the config selects none of the host's"))
	}

	for disk := range strings.Lines(disks.Volumes) {
		s.Add(Claims, name+strings.TrimSpace(disk))
	}
}

// AddVolume adds what happens to a disk of a running node for a volume.
func (s Set) AddVolume(host *infrastructurev1.TalosHost, placement string) {
	s.Add(Claims, fmt.Sprintf("%s (%s): %s", host.Name, host.Spec.Address, placement))
}

// AddDeletion adds a Machine's deletion and the reset of its host, which may be nil. teardown deletes the Cluster too.
func (s Set) AddDeletion(m *clusterv1.Machine, host *infrastructurev1.TalosHost, teardown bool) {
	if m.DeletionTimestamp.IsZero() {
		s.Add(Deletes, describeMachine(m))
	}

	if host == nil {
		return
	}

	if record, _ := hosts.RecordOf(host); record.WillBeReset(host.Spec.Release.Policy, teardown) {
		s.AddReset(host, record)
	}
}

func describeMachine(m *clusterv1.Machine) string { return fmt.Sprintf("%s (%s)", HostOf(m), m.Name) }

// AddResets adds the host resets that follow the Machine deletions in the set. They need consent in advance, because
// the control plane resets a node that never joined etcd without any write that the Guard could reject.
func (s Set) AddResets(machines []clusterv1.Machine, all []infrastructurev1.TalosHost, teardown bool) {
	for i := range machines {
		if m := &machines[i]; s.Has(Deletes, describeMachine(m)) {
			s.AddDeletion(m, FindHost(all, HostOf(m)), teardown)
		}
	}
}

// Teardown returns what the deletion of a Cluster with these Machines does.
func Teardown(machines []clusterv1.Machine, all []infrastructurev1.TalosHost) Set {
	s := Set{}
	for i := range machines {
		s.AddDeletion(&machines[i], FindHost(all, HostOf(&machines[i])), true)
	}

	return s
}

// FindHost returns the named host, or nil.
func FindHost(all []infrastructurev1.TalosHost, name string) *infrastructurev1.TalosHost {
	if i := slices.IndexFunc(all, func(host infrastructurev1.TalosHost) bool { return host.Name == name }); i >= 0 {
		return &all[i]
	}

	return nil
}

// AddReset adds the reset of a host, with each disk that it wipes.
func (s Set) AddReset(host *infrastructurev1.TalosHost, record hosts.Record) {
	name := fmt.Sprintf("%s (%s): ", host.Name, host.Spec.Address)
	s.Add(Resets, name+"Talos' state and data on "+cmp.Or(record.Disks.System, "its system disk"))

	for _, path := range host.Spec.Release.WipeDisks {
		disk := path

		// The status is from maintenance mode, and device paths can change at each boot.
		for _, recorded := range host.Status.Disks {
			if recorded.Path == path {
				disk = "whichever disk is now " + path + "; before the install, that was " + hosts.DescribeDisk(recorded)
			}
		}

		s.Add(Resets, name+disk)
	}
}

// pastDisruption are the steps from which an operation neither reboots its node nor applies its config.
var pastDisruption = []nodeops.Step{
	nodeops.StepVerify, nodeops.StepUndo, nodeops.StepRecover, nodeops.StepSync, nodeops.StepRestore, nodeops.StepAfterHook, nodeops.StepHeal,
	nodeops.StepCanaryAfter, nodeops.StepWorkloads, nodeops.StepOutOfService,
}

// AddOperation adds what the running operation of a Machine has yet to do.
func (s Set) AddOperation(m *clusterv1.Machine) {
	state, _ := nodeops.StateOf(m) // No operation runs from an unreadable state.
	if slices.Contains(pastDisruption, state.Record.Step) {
		return
	}

	if state.Record.Work.Kind == nodeops.KindMaintenance {
		s.Add(TakesOut, HostOf(m))
	} else if state.Record.Work.Reboots() {
		s.Add(Reboots, HostOf(m))
	}

	if state.Record.Work.Formats {
		s.Add(Formats, HostOf(m))
	}
}
