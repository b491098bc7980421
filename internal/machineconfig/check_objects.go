// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"errors"

	"github.com/siderolabs/talos/pkg/machinery/cel/celenv"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/expression"
	"github.com/maesh-dev/ichor/internal/version"
)

// firstUnattended is the minor of the first config contract that has the install settings in a document of their own: disks by
// expression, and no kernel arguments.
const firstUnattended = 14

// CheckClusterConfig says what is wrong with a TalosClusterConfig whatever machine it is for, one Error for each fault, and what is
// probably not meant. Of the Secrets that it refers to only the names are looked at. No error has a value of a URL.
func CheckClusterConfig(object *bootstrapv1.TalosClusterConfig) (warnings []string, err error) {
	layer := &system{in: &Input{Contract: version.Newest(), Machine: Machine{ControlPlane: true}}}
	err = errors.Join(layer.registries(object), layer.cni(object), reservedUses(object))

	return layer.warnings, err
}

// CheckInstall says what is wrong with a TalosConfig's install settings: an expression that is none, and what the config contract has
// no place for. The contract may be unset, if it is not known; source is the object and path of the settings.
func CheckInstall(source Source, install bootstrapv1.InstallSpec, contract version.Contract) error {
	fault := func(field string, err error) error {
		return &Error{Reason: ReasonRenderFailed, Source: source, Field: field, Err: err}
	}

	var faults []error

	if install.DiskSelector != "" {
		if _, err := expression.ParseSelector(install.DiskSelector, celenv.DiskLocator()); err != nil {
			faults = append(faults, fault("diskSelector", notExpression(err)))
		}
	}

	if !contract.IsZero() {
		if install.DiskSelector != "" && !contract.AtLeast(firstUnattended) {
			faults = append(faults, fault("diskSelector", noExpressions(contract)))
		}

		if len(install.ExtraKernelArgs) > 0 && contract.AtLeast(firstUnattended) {
			faults = append(faults, fault("extraKernelArgs", noKernelArgs(contract)))
		}
	}

	return errors.Join(faults...)
}
