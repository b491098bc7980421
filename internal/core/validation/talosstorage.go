// SPDX-License-Identifier: Apache-2.0

package validation

import (
	"cmp"
	"fmt"
	"slices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// TalosStorage validates a TalosStorage. The contract of its machines is unknown, so it reports only errors that occur
// with every supported contract.
func TalosStorage(object *bootstrapv1.TalosStorage) Report {
	report := &Report{}
	report.clusterTargets(object.Spec.ClusterTargeting)
	report.machineTargets(object.Spec.MachineTargeting)

	var common []*storage.Error

	for i, contract := range version.Supported() {
		preparation, err := storage.Prepare(object, contract)
		faults := storage.Errors(err)

		if i == 0 {
			common = faults
			for _, warning := range preparation.Warnings {
				report.Rendered = append(report.Rendered, fmt.Sprintf("TalosStorage %s: %s", object.Name, warning))
			}
		}

		common = slices.DeleteFunc(common, func(known *storage.Error) bool {
			return !slices.ContainsFunc(faults, func(fault *storage.Error) bool { return fault.Error() == known.Error() })
		})
	}

	for _, fault := range common {
		report.Faults = append(report.Faults, Fault{Field: cmp.Or(fault.Field, "spec"), Message: fault.Err.Error()})
	}

	return report.done()
}
