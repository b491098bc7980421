// SPDX-License-Identifier: Apache-2.0

package kubesim

import (
	"net/http"
	"net/url"
	"os"
	"testing"

	. "github.com/onsi/gomega"
	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

// These shipped policies need the authorizer and optional fields, as the API server has them.
func TestShippedPoliciesOnMetadataHaveTheVerdictsOfTheAPIServer(t *testing.T) {
	const (
		reboot = "{annotations: {controlplane.ichor.maesh.dev/reboot: a}}"
		term   = "{annotations: {controlplane.ichor.maesh.dev/take-over: term-1}}"
		uid    = "{annotations: {controlplane.ichor.maesh.dev/take-over: 0b5e6f0c}}"
	)

	for name, test := range map[string]struct {
		policy, before, after string
		mayDelete, allowed    bool
	}{
		"no annotations":             {policy: "retired_annotations", before: "{}", after: "{}", allowed: true},
		"a stored one":               {policy: "retired_annotations", before: reboot, after: reboot, allowed: true},
		"a new one":                  {policy: "retired_annotations", before: "{}", after: reboot},
		"a stored term":              {policy: "retired_annotations", before: term, after: term, allowed: true},
		"a new term":                 {policy: "retired_annotations", before: uid, after: term},
		"a take-over with a UID":     {policy: "retired_annotations", before: term, after: uid, allowed: true},
		"the same metadata":          {policy: "node_metadata", before: "{labels: {a: b}}", after: "{labels: {a: b}}", allowed: true},
		"a finalizer of an operator": {policy: "node_metadata", before: "{}", after: "{finalizers: [a]}"},
		"a finalizer of an admin":    {policy: "node_metadata", before: "{}", after: "{finalizers: [a]}", mayDelete: true, allowed: true},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			policy := &registrationv1.ValidatingAdmissionPolicy{}
			before := &unstructured.Unstructured{}
			after := &unstructured.Unstructured{}

			manifest, err := os.ReadFile("../../../config/controlplane/policy/" + test.policy + ".yaml")
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(yaml.Unmarshal(manifest, policy)).To(Succeed())
			g.Expect(yaml.Unmarshal([]byte("metadata: "+test.before), &before.Object)).To(Succeed())
			g.Expect(yaml.Unmarshal([]byte("metadata: "+test.after), &after.Object)).To(Succeed())

			w := &webhook{}
			r := &request{Request: &http.Request{URL: &url.URL{}}, allowedVerbs: func() map[string]bool { return map[string]bool{"delete": test.mayDelete} }}
			is := func(value bool, expression string) bool {
				return evaluatesTo(value, w.compile(expression), r, admissionv1.Update, after, before)
			}

			valid := true
			for _, validation := range policy.Spec.Validations {
				valid = is(true, validation.Expression) && valid
			}

			exempt := is(false, policy.Spec.MatchConditions[0].Expression)

			g.Expect(w.invalid).NotTo(HaveOccurred())
			g.Expect(exempt || valid).To(Equal(test.allowed))
		})
	}
}
