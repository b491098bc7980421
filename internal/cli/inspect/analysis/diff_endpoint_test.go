// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"testing"

	. "github.com/onsi/gomega"
)

func TestEditedEndpointIsShownAsAMove(t *testing.T) {
	g := NewWithT(t)
	after := controlPlaneWith(g, `{apiVersion: cluster.x-k8s.io/v1beta2, kind: Cluster, metadata: {name: lab}, spec: {
	  controlPlaneEndpoint: {host: api.example.com, port: 6443}, controlPlaneRef: {apiGroup: controlplane.ichor.maesh.dev, kind: TalosControlPlane, name: cp}}}`)

	g.Expect(CompareFiles(controlPlaneWith(g), after, true)).To(HaveEach(HaveField("Effect", EffectUnchanged)))
	g.Expect(after.Findings.All()).To(ContainElement(HaveField("Message", MatchRegexp(`three phases.*accept https://api.example.com:6443`))))
}
