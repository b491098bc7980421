// SPDX-License-Identifier: Apache-2.0

package kubesim

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/google/cel-go/cel"
	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

type policyCheck struct {
	program cel.Program
	message string
}

// readAdmissionPolicies returns the ValidatingAdmissionPolicies that have a binding. Every binding denies, and every
// denial is Forbidden.
func (s *Server) readAdmissionPolicies() []*webhook {
	bound := map[string]bool{}
	for _, object := range s.all("validatingadmissionpolicybindings.admissionregistration.k8s.io") {
		bound[as[registrationv1.ValidatingAdmissionPolicyBinding](object.Unstructured).Spec.PolicyName] = true
	}

	var all []*webhook

	for _, object := range s.all("validatingadmissionpolicies.admissionregistration.k8s.io") {
		policy := as[registrationv1.ValidatingAdmissionPolicy](object.Unstructured)
		if !bound[policy.Name] {
			continue
		}

		w := &webhook{ValidatingWebhook: registrationv1.ValidatingWebhook{Name: policy.Name, MatchConditions: policy.Spec.MatchConditions}, phase: validating}
		w.compileConditions()

		for _, rule := range policy.Spec.MatchConstraints.ResourceRules {
			w.Rules = append(w.Rules, rule.RuleWithOperations)
		}

		for _, each := range policy.Spec.Validations {
			w.validations = append(w.validations, policyCheck{program: w.compile(each.Expression), message: each.Message})
		}

		all = append(all, w)
	}

	return all
}

func (w *webhook) validate(r *request, operation admissionv1.Operation, object, old *unstructured.Unstructured) error {
	for _, each := range w.validations {
		if !evaluatesTo(true, each.program, r, operation, object, old) {
			cause := cmp.Or(w.invalid, errors.New(each.message))

			return apierrors.NewForbidden(r.kind.resource, r.Name, fmt.Errorf("ValidatingAdmissionPolicy '%s' denied request: %w", w.Name, cause))
		}
	}

	return nil
}
