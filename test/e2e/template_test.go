// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"cmp"
	"context"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/test/framework/clusterctl"
)

// generatesClusters generates cluster manifests from the templates with clusterctl, and checks that the API server and
// webhooks accept them.
func generatesClusters(t *testing.T, w *clusterctl.World) {
	for flavor, kinds := range map[string]map[string]int{
		"": {
			"Cluster": 1, "SimCluster": 1, "TalosClusterConfig": 1, "TalosControlPlane": 1, "MachineDeployment": 1, "TalosConfigTemplate": 1, "SimMachineTemplate": 2,
		},
		"topology": {
			"Cluster": 1, "TalosClusterConfig": 1,
			// clusterctl generate also outputs the ClusterClass that the Cluster references, with its templates.
			"ClusterClass": 1, "TalosControlPlaneTemplate": 1, "TalosConfigTemplate": 1, "SimClusterTemplate": 1, "SimMachineTemplate": 2,
		},
	} {
		t.Run("flavor "+flavor, func(t *testing.T) {
			g := NewWithT(t)

			arguments := []string{
				"cluster", "generated", "--infrastructure", "sim:" + clusterctl.Version, "--target-namespace", "default",
				"--kubernetes-version", "v1.36.1", "--control-plane-machine-count", "3", "--worker-machine-count", "2",
			}
			if flavor != "" {
				arguments = append(arguments, "--flavor", flavor)
			}

			manifests, err := w.Generate(t.Context(), arguments...)
			g.Expect(err).NotTo(HaveOccurred())

			objects, err := management.DecodeYAML([]byte(manifests))
			g.Expect(err).NotTo(HaveOccurred())

			found := map[string]int{}

			for _, object := range objects {
				found[object.GetKind()]++
				g.Expect(object.GetNamespace()).To(Equal("default"), "%s %s", object.GetKind(), object.GetName())
			}

			g.Expect(found).To(Equal(kinds))

			slices.SortStableFunc(objects, func(a, b *unstructured.Unstructured) int {
				return cmp.Compare(isCluster(a), isCluster(b))
			})

			for _, object := range objects {
				// Really create the ClusterClass and its templates, because validating the Cluster needs them. The Cluster is
				// created only as a dry run, so that nothing is provisioned.
				if flavor == "topology" && object.GetKind() != "Cluster" {
					g.Expect(w.Client().Create(t.Context(), object, client.FieldValidation("Strict"))).To(Succeed(), "%s %s", object.GetKind(), object.GetName())
					t.Cleanup(func() { g.Expect(w.Client().Delete(context.WithoutCancel(t.Context()), object)).To(Succeed()) })

					continue
				}

				// Cluster API's webhooks see a new class only after a delay.
				g.Eventually(func() error {
					return w.Client().Create(t.Context(), object.DeepCopy(), client.DryRunAll, client.FieldValidation("Strict"))
				}, waitTimeout, time.Second/4).Should(Succeed(), "%s %s", object.GetKind(), object.GetName())
			}

			if flavor == "" {
				g.Expect(objects).To(ContainElement(withReplicas("TalosControlPlane", 3)))
				g.Expect(objects).To(ContainElement(withReplicas("MachineDeployment", 2)))
			}
		})
	}
}

// isCluster returns a sort key: 1 for the Cluster, which is created last, and 0 for other objects.
func isCluster(object *unstructured.Unstructured) int {
	if object.GetKind() == "Cluster" {
		return 1
	}

	return 0
}

func withReplicas(kind string, replicas int) OmegaMatcher {
	spec := HaveKeyWithValue("replicas", BeNumerically("==", replicas))

	return And(HaveField("GetKind()", kind), HaveField("Object", HaveKeyWithValue("spec", spec)))
}
