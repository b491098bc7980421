// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"testing"

	. "github.com/onsi/gomega"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/config/bootstrap/crd"
)

// The CEL rule that secretsRef needs clusterName must not lock objects that predate it. Each case gives the spec before
// and after an update, and whether it is rejected: only if it newly combines secretsRef with clusterSelector.
func TestSecretsRefWithClusterSelectorIsRejectedOnlyWhenNewlyCombined(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)

	rules, err := Load(crd.Bases())
	g.Expect(err).NotTo(HaveOccurred())

	v, err := rules.kinds[bootstrapv1.GroupVersion.WithKind("TalosClusterConfig")].validators()
	g.Expect(err).NotTo(HaveOccurred())

	parse := func(spec string) map[string]any {
		object := map[string]any{}
		g.Expect(yaml.Unmarshal([]byte("apiVersion: bootstrap.ichor.maesh.dev/v1alpha1\nkind: TalosClusterConfig\nspec: "+spec), &object)).To(Succeed())

		return object
	}

	for name, test := range map[string]struct {
		before, after string
		refused       bool
	}{
		"already present":      {"{clusterSelector: {}, secretsRef: {name: s}}", "{clusterSelector: {}, secretsRef: {name: s}, certSANs: [a]}", false},
		"removed":              {"{clusterSelector: {}, secretsRef: {name: s}}", "{clusterSelector: {}}", false},
		"one Cluster is named": {"{clusterSelector: {}, secretsRef: {name: s}}", "{clusterName: a, secretsRef: {name: s}}", false},
		"added":                {"{clusterSelector: {}}", "{clusterSelector: {}, secretsRef: {name: s}}", true},
		"selector added":       {"{clusterName: a, secretsRef: {name: s}}", "{clusterSelector: {}, secretsRef: {name: s}}", true},
		"added for a Cluster":  {"{clusterName: a}", "{clusterName: a, secretsRef: {name: s}}", false},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			errs, _ := v.rules.Validate(t.Context(), nil, v.structural, parse(test.after), parse(test.before), celconfig.RuntimeCELCostBudget)
			if test.refused {
				g.Expect(errs).To(ConsistOf(MatchError(ContainSubstring("secretsRef needs clusterName"))), name)
			} else {
				g.Expect(errs).To(BeEmpty(), name)
			}
		})
	}
}
