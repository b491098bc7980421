// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/maesh-dev/ichor/test/framework/installation"
)

// With the namespaced kustomize overlay, a manager has its full RBAC permissions only in its own namespace, and
// cluster-wide only the few roles listed here. The test catches a ClusterRoleBinding that the overlay failed to
// convert.
func TestNamespacedOverlayConfinesPermissions(t *testing.T) {
	tests := map[string]struct {
		provider installation.Provider

		// everywhere lists the roles that apply cluster-wide.
		everywhere []string
	}{
		"bootstrap":      {provider: installation.Bootstrap, everywhere: []string{"system:auth-delegator"}},
		"controlplane":   {provider: installation.ControlPlane, everywhere: []string{"system:auth-delegator", "ichor-controlplane-definitions-role"}},
		"infrastructure": {provider: installation.Infrastructure, everywhere: []string{"system:auth-delegator"}},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			whole, err := installation.Build(t.Context(), root, test.provider.Directory+"/default")
			g.Expect(err).NotTo(HaveOccurred())

			overlay, err := installation.Build(t.Context(), root, test.provider.Directory+"/namespaced")
			g.Expect(err).NotTo(HaveOccurred())

			g.Expect(bound(g, overlay, test.provider, "")).To(ConsistOf(test.everywhere))
			g.Expect(bound(g, overlay, test.provider, "my-clusters")).To(ConsistOf(bound(g, whole, test.provider, "")), "the same permissions, in the namespace")
		})
	}
}

// bound returns the roles that objects bind to the manager in the namespace. If namespace is empty, it returns the
// roles bound cluster-wide.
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
