// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"fmt"
	"os"
	"regexp"
	"testing"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
)

// ciliumChart has the shape of the chart's output: a generated key, Helm's label without a release, and the port of KubePrism.
const ciliumChart = `---
# Source: cilium/templates/cilium-ca-secret.yaml
{apiVersion: v1, kind: Secret, metadata: {name: cilium-ca, namespace: kube-system}, stringData: {ca.key: key-of-%[1]s}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: cilium, namespace: kube-system, labels: {app.kubernetes.io/managed-by: Helm}}
spec:
  selector: {matchLabels: {app: cilium}}
  template:
    metadata: {labels: {app: cilium}}
    spec:
      containers:
      - name: agent
        image: quay.io/cilium/cilium:%[1]s
        env: [{name: KUBERNETES_SERVICE_HOST, value: localhost}, {name: KUBERNETES_SERVICE_PORT, value: "7445"}]
`

// The test creates a cluster from the two YAML examples in docs/how-to/cilium.md, with a small manifest in place of the
// chart. Cilium must be the only DaemonSet in kube-system, without kube-proxy or Flannel. Editing the manifest's Secret
// must upgrade it.
func TestClusterOfTheCiliumPageStartsWithoutKubeProxyAndUpgradesCilium(t *testing.T) {
	s := suite.New(t)
	t.Parallel()

	page, err := os.ReadFile("../../../docs/how-to/cilium.md")
	s.Expect(err).NotTo(HaveOccurred())

	blocks := regexp.MustCompile("(?s)```yaml\n(.*?) *```").FindAllSubmatch(page, -1)
	s.Expect(blocks).To(HaveLen(2))

	config := &bootstrapv1.TalosClusterConfig{}
	patch := &bootstrapv1.TalosConfigPatch{}
	s.Expect(yaml.UnmarshalStrict(blocks[0][1], config)).To(Succeed())
	s.Expect(yaml.UnmarshalStrict(blocks[1][1], patch)).To(Succeed())

	patch.Spec.ClusterName = scenario.Cluster
	chart := func(version string) map[string][]byte {
		return map[string][]byte{"manifest": fmt.Appendf(nil, ciliumChart, version)}
	}
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "cilium"}, Data: chart("v1.18.0")}

	s.Create(builder.These{secret.DeepCopy(), patch})
	c := await(t, s, create(s, shape{controlPlanes: 1, talos: talos114, network: config.Spec.Network}))

	runsOnly := func(image string) {
		c.eventually(func(g Gomega) {
			sets := &appsv1.DaemonSetList{}
			g.Expect(c.Workload().List(c.Ctx, sets, client.InNamespace(metav1.NamespaceSystem))).To(Succeed())
			g.Expect(sets.Items).To(ConsistOf(HaveField("Spec.Template.Spec.Containers", ConsistOf(HaveField("Image", image)))))
		})
		c.upToDate()
	}

	runsOnly("quay.io/cilium/cilium:v1.18.0")

	flannel := client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: "kube-flannel-cfg"}
	c.Expect(c.Workload().Get(c.Ctx, flannel, &corev1.ConfigMap{})).To(MatchError(ContainSubstring("not found")))

	c.Patch(secret, "cilium", func() { secret.Data = chart("v1.18.1") })
	runsOnly("quay.io/cilium/cilium:v1.18.1")
}
