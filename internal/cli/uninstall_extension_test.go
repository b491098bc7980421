// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"os"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/cli/command/uninstall"
)

// All clusters share Ichor's ExtensionConfig, so only a real uninstall of every Cluster in all namespaces deletes it.
// Another provider's ExtensionConfig always stays.
func TestUninstallDeletesTheExtensionConfig(t *testing.T) {
	for name, test := range map[string]struct {
		command uninstall.Options
		deleted bool
	}{
		"all namespaces": {uninstall.Options{AllNamespaces: true}, true},
		"a dry run":      {uninstall.Options{AllNamespaces: true, DryRun: true}, false},
		"one Cluster":    {uninstall.Options{AllNamespaces: true, Cluster: "c"}, false},
		"one namespace":  {uninstall.Options{}, false},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			scheme := runtime.NewScheme()
			g.Expect(clusterv1.AddToScheme(scheme)).To(Succeed())

			manifest, err := os.ReadFile("../../config/extension/extensionconfig.yaml")
			g.Expect(err).NotTo(HaveOccurred())

			own := &unstructured.Unstructured{}
			other := &unstructured.Unstructured{}
			g.Expect(yaml.Unmarshal(manifest, own)).To(Succeed())
			g.Expect(yaml.Unmarshal([]byte(strings.ReplaceAll(string(manifest), "ichor", "other")), other)).To(Succeed())

			c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(own, other).Build()
			exists := func(config *unstructured.Unstructured) bool {
				return c.Get(t.Context(), client.ObjectKeyFromObject(config), config.DeepCopy()) == nil
			}

			g.Expect(test.command.Run(t.Context(), c, "team", &strings.Builder{})).To(Succeed())
			g.Expect(exists(own)).To(Equal(!test.deleted))
			g.Expect(exists(other)).To(BeTrue())
		})
	}
}
