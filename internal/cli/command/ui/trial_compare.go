// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/ui/fleet"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
)

// comparison is what the diff command reports for two sets.
type comparison struct {
	subjects []*inventory.Subject
	diffs    []analysis.MachineDiff
	findings []*analysis.Finding
}

// compareSets compares the machines of a Cluster in two sets that have the same machines.
//
// Comparing one machine takes milliseconds. The workers of a MachineDeployment differ only in their names, which reach
// the config only as the hostname. So one is compared for all of them, unless the change touches its name.
func compareSets(before, after *manifest.Set, cluster *clusterv1.Cluster) comparison {
	all := subjectsIn(after, cluster)
	identical := groupIdentical(all)

	result := compareEach(before, after, cluster, func(subject *inventory.Subject) bool { return identical[subject.Ref] != nil })

	if slices.ContainsFunc(result.diffs, func(diff analysis.MachineDiff) bool { return result.touchesName(diff, identical[diff.Object]) }) {
		return compareEach(before, after, cluster, func(*inventory.Subject) bool { return true })
	}

	result.subjects = all

	for _, diff := range slices.Clone(result.diffs) {
		for _, twin := range allButFirst(identical[diff.Object]) {
			diff.Object = twin.Ref
			result.diffs = append(result.diffs, diff)
		}
	}

	for _, finding := range result.findings {
		for _, name := range slices.Clone(finding.Machines) {
			for _, twin := range allButFirst(identical[manifest.Ref{Kind: fleet.KindMachine, Namespace: cluster.Namespace, Name: name}]) {
				finding.Machines = append(finding.Machines, twin.Machine.Name)
			}
		}
	}

	return result
}

func allButFirst(group []*inventory.Subject) []*inventory.Subject { return group[min(1, len(group)):] }

// compareEach compares the selected machines. Each side has subjects of its own, because the comparison modifies them.
func compareEach(before, after *manifest.Set, cluster *clusterv1.Cluster, selected func(*inventory.Subject) bool) comparison {
	side := func(set *manifest.Set) analysis.Side {
		subjects := xslices.Filter(subjectsIn(set, cluster), selected)

		return analysis.Side{Findings: analysis.NewFindings(withOnlyMachines(set, subjects)), Subjects: subjects}
	}

	later := side(after)
	diffs := analysis.CompareFiles(side(before), later, true)

	return comparison{subjects: later.Subjects, diffs: diffs, findings: later.Findings.All()}
}

// withOnlyMachines omits the TalosConfigs and TalosHosts of other machines, whose slow checks no patch affects.
func withOnlyMachines(set *manifest.Set, subjects []*inventory.Subject) *manifest.Set {
	configs := sets.New(xslices.Map(subjects, func(s *inventory.Subject) *bootstrapv1.TalosConfig { return s.TalosConfig })...)
	hosts := sets.New(xslices.Map(subjects, func(s *inventory.Subject) *infrastructurev1.TalosHost { return s.Host(set) })...)

	filtered := *set
	filtered.TalosConfigs = xslices.Filter(set.TalosConfigs, configs.Has)
	filtered.TalosHosts = xslices.Filter(set.TalosHosts, hosts.Has)

	return &filtered
}

func subjectsIn(set *manifest.Set, cluster *clusterv1.Cluster) []*inventory.Subject {
	subjects, _, _ := inventory.Subjects(set) // The page of a machine reports its unresolved references.

	return fleet.SubjectsOf(subjects, cluster)
}

// groupIdentical groups the machines that differ only in their names. A group's key is the Ref of its first machine.
func groupIdentical(subjects []*inventory.Subject) map[manifest.Ref][]*inventory.Subject {
	groups := map[manifest.Ref][]*inventory.Subject{}
	firsts := map[string]manifest.Ref{}

	for _, subject := range subjects {
		key := subject.Ref.String()

		// Control-plane machines are checked against each other, and machines on hosts against their host. A name with a dot
		// or of great length may not be a valid hostname.
		machine := subject.Machine
		names := subject.Machine.Name + subject.Machine.InfrastructureName
		plainNames := !strings.Contains(names, ".") && max(len(machine.Name), len(machine.InfrastructureName)) <= validation.DNS1123LabelMaxLength

		if subject.Ref.Kind == fleet.KindMachine && !machine.ControlPlane && machine.Labels[infrastructurev1.HostLabel] == "" && plainNames {
			machine.Name = ""
			machine.InfrastructureName = ""
			config := subject.TalosConfig

			inputs, _ := json.Marshal([]any{machine, config.Spec, config.Annotations, config.Status.ConfigContract}) // API types always encode.
			key = string(inputs)
		}

		firsts[key] = cmp.Or(firsts[key], subject.Ref)
		groups[firsts[key]] = append(groups[firsts[key]], subject)
	}

	return groups
}

// touchesName reports whether the result for a group's first machine mentions its name, and so may not fit the others.
func (c comparison) touchesName(diff analysis.MachineDiff, group []*inventory.Subject) bool {
	if len(group) < 2 {
		return false
	}

	parts := []any{diff.Changes, diff.Notes}
	machine := group[0].Machine

	for _, finding := range c.findings {
		if slices.Contains(finding.Machines, machine.Name) {
			parts = append(parts, finding.Object, finding.Document, finding.Message)
		}
	}

	text := fmt.Sprint(parts...)

	return strings.Contains(strings.ToLower(text), "hostname") || strings.Contains(text, machine.Name) || strings.Contains(text, machine.InfrastructureName)
}
