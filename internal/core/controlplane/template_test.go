// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"cmp"
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

// Switching to an infrastructure template with another name but equal content must not replace a Machine. record is the
// Machine's annotation, as template name/digest. kind, template and digest describe the template that the spec names
// now, and recorded is the record that MatchedTemplate returns, if any.
func TestInfrastructureTemplatesAreComparedByContent(t *testing.T) {
	t.Parallel()

	// The Machine was cloned from the SimMachineTemplate a.
	for name, test := range map[string]struct {
		record, kind, template, digest string

		outdated bool
		recorded string
	}{
		"an equal template":                    {record: "a/1", template: "b", digest: "1", recorded: "b/1"},
		"another template":                     {record: "a/1", template: "b", digest: "2", outdated: true},
		"an equal template of another kind":    {record: "a/1", kind: "OtherMachineTemplate", template: "b", digest: "1", outdated: true},
		"its own template is edited":           {record: "a/1", template: "a", digest: "2", recorded: "a/1"},
		"an equal template is converted later": {record: "b/1", template: "b", digest: "2", recorded: "b/1"},
		"an equal template is missing later":   {record: "b/1", template: "b"},
		"no record yet":                        {template: "a", digest: "1", recorded: "a/1"},
		"no record, and another name":          {template: "b", digest: "1", outdated: true},
		"nothing is known of the content":      {template: "b", outdated: true},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			spec := &controlplanev1.TalosControlPlaneSpec{}

			want := &spec.MachineTemplate.Spec.InfrastructureRef
			*want = clusterv1.ContractVersionedObjectReference{APIGroup: "example.com", Kind: cmp.Or(test.kind, "SimMachineTemplate"), Name: test.template}

			stored := controlplane.Stored{Machine: &clusterv1.Machine{}, TemplateDigest: test.digest, InfrastructureAnnotations: map[string]string{
				clusterv1.TemplateClonedFromNameAnnotation: "a", clusterv1.TemplateClonedFromGroupKindAnnotation: "SimMachineTemplate.example.com",
			}}
			stored.Machine.Annotations = map[string]string{controlplanev1.InfrastructureTemplateAnnotation: test.record}

			g.Expect(len(controlplane.Differences(spec, stored, now)) > 0).To(Equal(test.outdated), name)

			recorded := ""
			if record, ok := controlplane.MatchedTemplate(*want, stored); ok {
				recorded = record.String()
			}

			g.Expect(recorded).To(Equal(test.recorded), name)
		})
	}
}
