// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"testing"

	"github.com/cosi-project/runtime/pkg/safe"
	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func apiServerVersions(s *subject) map[string]string {
	var versions map[string]string

	s.Eventually(func(g Gomega) {
		pod, err := safe.StateGetByID[*k8s.StaticPod](s.ctx, s.as(role.Admin).COSI, k8s.APIServerID)
		g.Expect(err).NotTo(HaveOccurred())

		versions, _, err = unstructured.NestedStringMap(pod.TypedSpec().Pod, "metadata", "annotations")
		g.Expect(err).NotTo(HaveOccurred())
	}, wait).Should(Succeed())

	return versions
}

// movesOnly returns a conformance case in which a patch changes only the given one of the three version annotations on
// the API server's static pod.
func movesOnly(change, patch, annotation string) claim {
	return claim{
		behavior: change + " moves only " + annotation + " of the API server's pod",
		source:   "Talos source: controllers/k8s/control_plane_static_pod.go, manageAPIServer",
		options:  subjectOptions{image: image113, contract: "v1.13"},
		check: func(_ *testing.T, s *subject) {
			before := apiServerVersions(s)

			s.Expect(patchNow(s, patch)).To(Succeed())
			s.Eventually(func() string { return apiServerVersions(s)[annotation] }, wait).ShouldNot(Equal(before[annotation]))

			after := apiServerVersions(s)
			before[annotation] = after[annotation]
			s.Expect(after).To(And(HaveLen(3), Equal(before)))
		},
	}
}

var staticPodCases = []claim{
	movesOnly("a flag", "{cluster: {apiServer: {extraArgs: {request-timeout: 2m}}}}", constants.AnnotationStaticPodConfigVersion),
	movesOnly("an audit policy", "{cluster: {apiServer: {auditPolicy: {apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: None}]}}}}",
		constants.AnnotationStaticPodConfigFileVersion),
	movesOnly("a scheduler flag", `{cluster: {scheduler: {extraArgs: {v: "2"}}}}`, constants.AnnotationStaticPodConfigFileVersion),
	movesOnly("a certificate name", "{cluster: {apiServer: {certSANs: [api.example.com]}}}", constants.AnnotationStaticPodSecretsVersion),
}
