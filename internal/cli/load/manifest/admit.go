// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/parallel"
)

// admit returns why the API server would reject the object. An error means that its CRD is invalid.
func (o *Object) admit(rules *admission.Rules) ([]admission.Finding, error) {
	if o.admitted {
		return nil, nil
	}

	findings, err := rules.Check(o.content)
	o.admitted = err == nil && len(findings) == 0

	return findings, err
}

// admitAll checks the objects of Ichor's kinds on all processors, so that Set.add checks only the rejected ones again.
func admitAll(objects []*Object, rules *admission.Rules) {
	strict := xslices.Filter(objects, func(object *Object) bool {
		k, _ := kindOf(object.GVK)

		return k.strict
	})

	// Set.add reports the findings and the errors.
	_, _ = parallel.Map(strict, func(object *Object) ([]admission.Finding, error) { return object.admit(rules) })
}
