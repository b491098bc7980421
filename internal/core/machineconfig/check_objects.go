// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"errors"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/cel/celenv"
	"github.com/siderolabs/talos/pkg/machinery/config/config"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/expression"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// firstUnattended is the minor version of the first config contract with a separate install document. That document
// supports disk selector expressions but not kernel arguments.
const firstUnattended = 14

// CheckClusterConfig returns the machine-independent warnings and Errors of a TalosClusterConfig. It checks only the
// names of referenced Secrets. Errors never contain a URL.
func CheckClusterConfig(object *bootstrapv1.TalosClusterConfig) (warnings []string, err error) {
	layer := &system{in: &Input{Contract: version.Newest(), Machine: Machine{ControlPlane: true}}}
	err = errors.Join(layer.registries(object), layer.cni(object), reservedUses(object))

	return append(layer.warnings, registryWarnings(object, layer.contributions)...), err
}

// registryWarnings returns the problems of the registry settings. They only warn, because a patch may still fix them.
func registryWarnings(object *bootstrapv1.TalosClusterConfig, contributions []contribution) []string {
	var documents []config.Document

	for _, each := range contributions {
		if each.document != nil {
			documents = append(documents, each.document)
		}
	}

	return xslices.Map(rules.CheckRegistries(documents, registryHosts(object)), func(found rules.Finding) string {
		return newError(ReasonValidationFailed, registrySource(object, found.Document.Name), found).Error()
	})
}

// CheckInstall validates the disk selector and, if the contract is known, that it supports the install settings. The
// source locates the settings.
func CheckInstall(source Source, install bootstrapv1.InstallSpec, contract version.Contract) error {
	var errs []error

	if install.DiskSelector != "" {
		if _, err := expression.ParseSelector(install.DiskSelector, celenv.DiskLocator()); err != nil {
			errs = append(errs, renderError(source, "diskSelector", invalidSelectorError(err)))
		}
	}

	if !contract.IsZero() {
		if install.DiskSelector != "" && !contract.AtLeast(firstUnattended) {
			errs = append(errs, renderError(source, "diskSelector", selectorUnsupportedError(contract)))
		}

		if len(install.ExtraKernelArgs) > 0 && contract.AtLeast(firstUnattended) {
			errs = append(errs, renderError(source, "extraKernelArgs", kernelArgsUnsupportedError(contract)))
		}
	}

	return errors.Join(errs...)
}
