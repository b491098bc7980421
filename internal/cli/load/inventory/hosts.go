// SPDX-License-Identifier: Apache-2.0

package inventory

import (
	"slices"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// onHosts returns a template's machine once for each TalosHost that it can claim, because patches differ by host. It
// returns the machine unchanged if the input has no matching host.
func (o origin) onHosts(set *manifest.Set, subject *Subject) []*Subject {
	matching := o.matchingHosts(set)
	if len(matching) == 0 {
		return []*Subject{subject}
	}

	var subjects []*Subject

	for _, host := range matching {
		claimed := slices.ContainsFunc(set.Machines, func(machine *clusterv1.Machine) bool {
			return machine.Namespace == host.Namespace && machine.Labels[infrastructurev1.HostLabel] == host.Name
		})
		if claimed {
			continue
		}

		onHost := *subject
		onHost.Ref = manifest.RefTo(infrastructurev1.TalosHostKind, host)
		onHost.Machine = subject.Machine.OnHost(host)
		onHost.Machine.Name = host.Name
		onHost.TalosConfig = subject.TalosConfig.DeepCopy()
		onHost.TalosConfig.Name = host.Name

		subjects = append(subjects, &onHost)
	}

	return subjects
}

// Host returns the TalosHost that the machine runs or would run on, or nil if the input has none.
func (s *Subject) Host(set *manifest.Set) *infrastructurev1.TalosHost {
	return manifest.Find(set.TalosHosts, s.Ref.Namespace, s.Machine.Labels[infrastructurev1.HostLabel])
}

// MatchesHost is Matches for the name of the TalosHost that a Machine has claimed.
func (s *Subject) MatchesHost(name string) bool {
	host := s.Machine.Labels[infrastructurev1.HostLabel]
	onHost := Subject{Ref: manifest.Ref{Kind: infrastructurev1.TalosHostKind, Namespace: s.Ref.Namespace, Name: host}, Machine: machineconfig.Machine{Name: host}}

	return host != "" && onHost.Matches(name)
}

func (o origin) matchingHosts(set *manifest.Set) []*infrastructurev1.TalosHost {
	template := manifest.Find(set.TalosHostMachineTemplates, o.ref.Namespace, o.infrastructure.Name)
	if template == nil || o.infrastructure.Kind != infrastructurev1.TalosHostMachineTemplateKind {
		return nil
	}

	// An invalid selector matches no host.
	matching, _ := hosts.Request{HostSelection: template.Spec.Template.Spec, FailureDomain: o.failureDomain}.Matching(set.TalosHosts)

	return slices.DeleteFunc(matching, func(host *infrastructurev1.TalosHost) bool { return host.Namespace != o.ref.Namespace })
}
