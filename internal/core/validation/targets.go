// SPDX-License-Identifier: Apache-2.0

package validation

import (
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

func (r *Report) clusterTargets(target bootstrapv1.ClusterTargeting) {
	spec := field.NewPath("spec")

	if target.ClusterName != "" {
		r.objectName(spec.Child("clusterName"), "Cluster", target.ClusterName)
	}

	r.selector(spec.Child("clusterSelector"), target.ClusterSelector)
}

func (r *Report) machineTargets(target bootstrapv1.MachineTargeting) {
	r.selector(field.NewPath("spec", "machineSelector"), target.MachineSelector)
}

// Selector size limits. They bound the cost of validating and reporting each value.
const (
	maxRequirements   = 64
	maxSelectorValues = 256
)

func (r *Report) selector(path *field.Path, selector *metav1.LabelSelector) {
	if selector == nil {
		return
	}

	if n := len(selector.MatchLabels) + len(selector.MatchExpressions); n > maxRequirements {
		r.fail(path, fmt.Sprintf("has %d requirements, at most %d are allowed: give the objects a common label and select by that", n, maxRequirements))

		return
	}

	values := 0
	for _, requirement := range selector.MatchExpressions {
		values += len(requirement.Values)
	}

	if values > maxSelectorValues {
		r.fail(path.Child("matchExpressions"), fmt.Sprintf("has %d values, at most %d are allowed: give the objects a common label and select by that", values, maxSelectorValues))

		return
	}

	r.addErrors(metav1validation.ValidateLabelSelector(selector, metav1validation.LabelSelectorValidationOptions{}, path))
}

func (r *Report) objectName(path *field.Path, kind, name string) {
	if faults := validation.IsDNS1123Subdomain(name); len(faults) > 0 {
		r.fail(path, fmt.Sprintf("not a valid %s name: %s", kind, strings.Join(faults, "; ")))
	}
}
