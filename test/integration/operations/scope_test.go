// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"slices"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/test/framework/installation"
)

// exampleNamespace is the namespace that the kustomize overlay config/bootstrap/namespaced watches.
const exampleNamespace = "my-clusters"

// A namespaced manager also needs RBAC permissions only in that namespace.
//
// contract: a manager with --namespace reconciles only that namespace, and one with --watch-filter only labeled objects.
func TestManagerRespectsNamespaceAndWatchFilter(t *testing.T) {
	g := NewWithT(t)
	w := newTenant(t, exampleNamespace).withRegistry()
	elsewhere := newTenant(t, "elsewhere").withRegistry()
	user := installNamespaced(t, installation.Bootstrap)

	elsewhere.machine("labelled", labelled(clusterv1.WatchLabel, "mine"))
	w.machine("unlabelled")
	w.machine("another", labelled(clusterv1.WatchLabel, "theirs"))

	// Run with Cluster API's default feature gates, as in production. Some of those features track what the cache has
	// seen, which must also work if the cache covers only one namespace.
	m := startWith(t, nil, "namespaced", user, "--namespace="+exampleNamespace, "--watch-filter=mine", "--insecure-diagnostics")

	// The manager completes all its work, and its first write does not block later ones.
	w.machine("mine", labelled(clusterv1.WatchLabel, "mine"))
	w.pool("pool", labelled(clusterv1.WatchLabel, "mine"))
	w.ready("mine")
	w.ready("pool")
	w.secret("registry", map[string]string{"password": "hunter4-hunter4"})
	w.Eventually(func() string { return string(w.ready("pool").Data["value"]) }).Should(ContainSubstring("hunter4-hunter4"))
	w.machine("later", labelled(clusterv1.WatchLabel, "mine"))
	w.ready("later")

	w.untouched("unlabelled")
	w.untouched("another")
	elsewhere.untouched("labelled")
	g.Expect(m.created()).To(BeEquivalentTo(3))
	g.Expect(m.metrics()).NotTo(MatchRegexp(`(?m)^controller_runtime_reconcile_errors_total{controller="\w+"} [1-9]`))
	g.Expect(m.Stop()).To(Succeed())

	expectOnlyNamespacedRequests(g, user)
}

// installNamespaced binds the roles of a provider's namespaced overlay to a separate ServiceAccount, because the
// default one already has cluster-wide permissions. It returns that account's user name.
func installNamespaced(t *testing.T, provider installation.Provider) string {
	t.Helper()

	g := NewWithT(t)
	account := "namespaced-" + provider.Namespace

	overlay, err := installation.Build(t.Context(), root, provider.Directory+"/namespaced")
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(deploymentOf(g, overlay).Spec.Template.Spec.Containers).
		To(ConsistOf(HaveField("Args", ContainElement("--namespace="+exampleNamespace))))

	bindings := installation.RBACObjects(overlay)
	for _, component := range bindings {
		rename(g, component, account)
	}

	g.Expect(cluster.Apply(t.Context(), bindings...)).To(Succeed())

	return "system:serviceaccount:" + provider.Namespace + ":" + account
}

// expectOnlyNamespacedRequests checks that no request was forbidden, and that all were for exampleNamespace or a
// cluster-wide resource.
func expectOnlyNamespacedRequests(g *WithT, user string, clusterWide ...string) {
	requests, err := cluster.Requests(user)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(requests).NotTo(BeEmpty())

	for _, request := range requests {
		g.Expect(request.Forbidden()).To(BeFalse(), "%s %s", request.Verb, request.URI)

		if request.Resource != "" && !slices.Contains(clusterWide, request.Resource) {
			g.Expect(request.Namespace).To(Equal(exampleNamespace), "%s %s", request.Verb, request.URI)
		}
	}
}

// rename points a ServiceAccount or role binding at another account, and prefixes the binding's name so that the
// default one survives.
func rename(g *WithT, component *unstructured.Unstructured, account string) {
	if component.GetKind() == "ServiceAccount" {
		component.SetName(account)

		return
	}

	subjects, found, err := unstructured.NestedSlice(component.Object, "subjects")
	g.Expect(err).NotTo(HaveOccurred())

	if !found {
		return
	}

	for i := range subjects {
		g.Expect(unstructured.SetNestedField(subjects[i].(map[string]any), account, "name")).To(Succeed())
	}

	g.Expect(unstructured.SetNestedSlice(component.Object, subjects, "subjects")).To(Succeed())
	component.SetName(account + "-" + component.GetName())
}
