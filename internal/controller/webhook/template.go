// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/cluster-api/util/topology"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// ChangeOfTemplate is a Validator.Change that makes templates immutable. It allows the topology controller's dry runs, which
// decide whether to create a new template.
func ChangeOfTemplate[T client.Object](request admission.Request, _, after T) (field.ErrorList, []string) {
	if topology.IsDryRunRequest(request, after) {
		return nil, nil
	}

	return field.ErrorList{field.Forbidden(field.NewPath("spec"),
		"templates are immutable: create a new template and reference it instead")}, nil
}
