// SPDX-License-Identifier: Apache-2.0

package validation

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/validation/field"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// TalosConfig validates a TalosConfig.
func TalosConfig(object *bootstrapv1.TalosConfig) Report {
	report := &Report{}

	// Reject the name even before the Cluster exists. It would later find bootstrap data in one of its reserved Secrets.
	if cluster, reserved := secrets.ReservedFor(object.Name); reserved {
		report.fail(field.NewPath("metadata", "name"), fmt.Sprintf(
			"the bootstrap data Secret is named after the TalosConfig, and a Cluster %s reserves the Secret name %s: give it another name",
			cluster, object.Name))
	}

	report.configSpec(field.NewPath("spec"), &object.Spec)

	return report.done()
}

// TalosConfigTemplate validates a TalosConfigTemplate.
func TalosConfigTemplate(object *bootstrapv1.TalosConfigTemplate) Report {
	report := &Report{}
	template := field.NewPath("spec", "template")

	report.addErrors(object.Spec.Template.ObjectMeta.Validate(template.Child("metadata")))
	report.configSpec(template.Child("spec"), &object.Spec.Template.Spec)

	return report.done()
}

func (r *Report) configSpec(path *field.Path, spec *bootstrapv1.TalosConfigSpec) {
	contract := parseOptional(r, path.Child("configContract"), spec.ConfigContract, version.ParseContract)

	install := path.Child("install")
	r.addConfigErrors(machineconfig.CheckInstall(machineconfig.Source{Path: install.String()}, spec.Install, contract))

	if installs(*spec) && spec.Platform != "" && spec.Platform != bootstrapv1.PlatformMetal {
		r.warn(path.Child("platform"), fmt.Sprintf(
			"is %s, which does not install Talos, but install is set: remove one of them", spec.Platform))
	}

	for _, ref := range spec.PatchRefs {
		r.objectName(path.Child("patchRefs").Key(ref.Name).Child("name"), "TalosConfigPatch", ref.Name)
	}
}

// parseOptional parses a version or a config contract. It returns the zero value if text is empty or invalid.
func parseOptional[T any](r *Report, path *field.Path, text string, parse func(string) (T, error)) T {
	parsed, err := parse(text)
	if text != "" && err != nil {
		r.fail(path, err.Error())
	}

	return parsed
}
