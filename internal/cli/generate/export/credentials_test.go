// SPDX-License-Identifier: Apache-2.0

package export

import (
	"fmt"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/test/framework/slips"
)

func TestObjectsWithACredentialAreWithheld(t *testing.T) {
	g := NewWithT(t)
	c := &collector{}

	const variables = "{kind: EnvironmentConfig, environmentConfig: {variables: {https_proxy: "

	for _, text := range []string{
		"{kind: TalosConfigPatch, metadata: {name: login}, spec: {documents: [" + variables + "'bob:hunter2@proxy:3128'}}}]}}",
		"{kind: TalosConfigPatch, metadata: {name: open}, spec: {documents: [" + variables + "'proxy:3128'}}}]}}",
		"{kind: ConfigMap, metadata: {name: files}, data: {db.env: DB_PASSWORD=hunter2, motd: hello}}",
	} {
		object := &unstructured.Unstructured{}
		g.Expect(yaml.Unmarshal([]byte(text), &object.Object)).To(Succeed())

		c.Objects = append(c.Objects, object)
	}

	c.withhold()

	g.Expect(c.errs).To(HaveEach(Succeed()))
	g.Expect(c.Objects).To(ConsistOf(HaveField("GetName()", "open")))
	g.Expect(c.Withheld).To(ConsistOf("TalosConfigPatch login (EnvironmentConfig /variables/https_proxy)", "ConfigMap files (key db.env)"))
}

// Export reads what the API server has stored, so a slip counts only if the server would accept the patch.
func TestOneSlipInAStoredPatchNeverExportsItsPassword(t *testing.T) {
	g := NewWithT(t)
	rules := admission.Embedded()
	stored := 0

	for _, text := range slips.PatchDocuments {
		for _, version := range slips.Versions(text) {
			object := &unstructured.Unstructured{}
			if yaml.Unmarshal([]byte(slips.PatchHead+version), &object.Object) != nil {
				continue
			}

			object.SetNamespace("default")

			rejections, err := rules.Check(object.Object)
			g.Expect(err).NotTo(HaveOccurred())

			if len(rejections) > 0 {
				continue
			}

			stored++

			c := &collector{Result: Result{Objects: []*unstructured.Unstructured{object}}}
			c.withhold()

			written, err := yaml.Marshal(c.Objects)
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(fmt.Sprint(string(written), c.Withheld, c.errs)).NotTo(ContainSubstring(slips.Password), "seed %d:\n%s", *slips.Seed, version)
		}
	}

	g.Expect(stored).To(BeNumerically(">", len(slips.PatchDocuments)), "some patches with a slip are accepted")
}
