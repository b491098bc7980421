// SPDX-License-Identifier: Apache-2.0

package validation

import (
	"cmp"
	"fmt"

	"k8s.io/apimachinery/pkg/util/validation/field"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// ChangeOfTemplate returns the error for any change to a template's spec.
func ChangeOfTemplate() field.ErrorList {
	return field.ErrorList{field.Forbidden(field.NewPath("spec"), "templates are immutable: create a new template and reference it instead")}
}

// ChangeOfRenderedConfig rejects the changes to a TalosConfig that cannot take effect on its running machine. pinned is
// the machine's config contract.
func ChangeOfRenderedConfig(was, is bootstrapv1.TalosConfigSpec, pinned string) field.ErrorList {
	var errs field.ErrorList

	path := field.NewPath("spec")
	refuse := func(at *field.Path, same bool, why string) {
		if !same {
			errs = append(errs, field.Forbidden(at, why))
		}
	}

	refuse(path.Child("install"), installs(was) == installs(is), "the disk can be edited, but the section cannot be added or removed: replace the machine")
	refuse(path.Child("hostname", "source"), hostnameSource(was) == hostnameSource(is),
		"the machine's Node cannot be renamed: replace the machine")

	// Adopted bootstrap data has no pinned contract.
	if pinned != "" {
		contract := is.ConfigContract
		refuse(path.Child("configContract"), contract == was.ConfigContract || contract == pinned || contract == "", fmt.Sprintf(
			"the machine's config contract is pinned to %s: use that value, or replace the machine", pinned))
	}

	return errs
}

func installs(spec bootstrapv1.TalosConfigSpec) bool {
	return spec.Install.Disk != "" || spec.Install.DiskSelector != ""
}

func hostnameSource(spec bootstrapv1.TalosConfigSpec) bootstrapv1.HostnameSource {
	return cmp.Or(spec.Hostname.Source, bootstrapv1.HostnameSourceAutomatic)
}
