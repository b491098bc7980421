// SPDX-License-Identifier: Apache-2.0

package validation

import (
	"strconv"
	"strings"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// TalosConfigPatch validates the targeting, documents and deletions of a TalosConfigPatch.
func TalosConfigPatch(object *bootstrapv1.TalosConfigPatch) Report {
	report := TalosConfigPatchTargets(object)
	warnings, err := machineconfig.ParsePatch(object).Review()

	report.addConfigErrors(err)
	report.Rendered = warnings

	// Some kinds have a different name in Ichor's API than in Talos.
	for i := range report.Faults {
		fault := &report.Faults[i]
		if index, ok := documentIndex(fault.Field); ok && index < len(object.Spec.Documents) {
			fault.Kind = string(object.Spec.Documents[index].Kind)
		}
	}

	return report.done()
}

// TalosConfigPatchForTalos returns the errors of a new or changed patch in a cluster with the given Talos version.
func TalosConfigPatchForTalos(object *bootstrapv1.TalosConfigPatch, talos version.Talos) []Fault {
	report := &Report{}
	report.addConfigErrors(machineconfig.ParsePatch(object).CheckForTalos(talos))

	return report.done().Faults
}

// TalosConfigPatchTargets validates only the targeting of a TalosConfigPatch.
func TalosConfigPatchTargets(object *bootstrapv1.TalosConfigPatch) Report {
	report := &Report{}
	report.clusterTargets(object.Spec.ClusterTargeting)
	report.machineTargets(object.Spec.MachineTargeting)

	return report.done()
}

func documentIndex(path string) (int, bool) {
	text, isDocument := strings.CutPrefix(path, "spec.documents[")
	index, err := strconv.Atoi(strings.TrimSuffix(text, "]"))

	return index, isDocument && err == nil
}
