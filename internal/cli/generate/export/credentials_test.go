// SPDX-License-Identifier: Apache-2.0

package export

import (
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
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
