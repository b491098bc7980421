// SPDX-License-Identifier: Apache-2.0

package installation_test

import (
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/maesh-dev/ichor/test/framework/installation"
)

// A namespaced manager has all permissions in its namespace, and elsewhere only on a few cluster-scoped objects. A binding that the overlay
// missed would still apply cluster-wide.
func TestNamespacedOverlayConfinesPermissions(t *testing.T) {
	tests := map[string]struct {
		provider installation.Provider

		// everywhere lists the roles that apply cluster-wide.
		everywhere []string
	}{
		"bootstrap":      {installation.Bootstrap, []string{"system:auth-delegator"}},
		"controlplane":   {installation.ControlPlane, []string{"system:auth-delegator", "ichor-controlplane-definitions-role"}},
		"infrastructure": {installation.Infrastructure, []string{"system:auth-delegator"}},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			root := filepath.Join("..", "..", "..")

			whole, err := installation.Build(t.Context(), root, test.provider.Directory+"/default")
			g.Expect(err).NotTo(HaveOccurred())

			overlay, err := installation.Build(t.Context(), root, test.provider.Directory+"/namespaced")
			g.Expect(err).NotTo(HaveOccurred())

			g.Expect(bound(g, overlay, test.provider, "")).To(ConsistOf(test.everywhere))
			g.Expect(bound(g, overlay, test.provider, "my-clusters")).To(ConsistOf(bound(g, whole, test.provider, "")), "the same permissions, in the namespace")
		})
	}
}

// bound returns the manager's roles in the namespace, or cluster-wide if it is empty.
func bound(g Gomega, objects []*unstructured.Unstructured, provider installation.Provider, namespace string) []string {
	kind := "ClusterRoleBinding"
	if namespace != "" {
		kind = "RoleBinding"
	}

	var roles []string

	for _, object := range objects {
		if object.GetKind() != kind || object.GetNamespace() != namespace {
			continue
		}

		g.Expect(object.Object["subjects"]).To(ConsistOf(And(
			HaveKeyWithValue("name", provider.Account), HaveKeyWithValue("namespace", provider.Namespace),
		)), object.GetName())

		role, _, err := unstructured.NestedString(object.Object, "roleRef", "name")
		g.Expect(err).NotTo(HaveOccurred())

		roles = append(roles, role)
	}

	return roles
}
