// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"context"
	"net/http"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/permissions"
)

// createControlPlane creates a paused control plane. A manager that reconciles it sets the Paused condition.
func createControlPlane(t *testing.T, namespace string, labels map[string]string) client.Object {
	t.Helper()

	g := NewWithT(t)
	g.Expect(client.IgnoreAlreadyExists(admin.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}))).To(Succeed())

	objects := builder.ControlPlane("c", "t", 1).With(func(controlPlane *controlplanev1.TalosControlPlane) {
		controlPlane.Namespace = namespace
		controlPlane.Name = ""
		controlPlane.GenerateName = "cp-"
		controlPlane.Labels = labels
		controlPlane.Annotations = map[string]string{clusterv1.PausedAnnotation: ""}
	}).Objects()
	made := objects[len(objects)-1]
	g.Expect(admin.Create(t.Context(), made)).To(Succeed())

	return made
}

// isReconciled reports whether a manager has set the control plane's Paused condition.
func isReconciled(ctx context.Context, g Gomega, object client.Object) bool {
	found := &controlplanev1.TalosControlPlane{}
	g.Expect(admin.Get(ctx, client.ObjectKeyFromObject(object), found)).To(Succeed())

	return len(found.Status.Conditions) > 0
}

// The installed manager elects a leader, authenticates metrics requests, leaks no secret and makes no forbidden request.
//
// contract: with leader election one manager works and another takes over, and diagnostics require authorization.
func TestControlPlaneManagerFailsOverAndProtectsMetricsWithShippedRBAC(t *testing.T) {
	g := NewWithT(t)
	user := installation.ControlPlane.User()
	namespace := installation.ControlPlane.Namespace
	flags := []string{"--leader-elect", "--leader-elect-namespace=" + namespace, "--leader-elect-lease-duration=10s", "--leader-elect-renew-deadline=8s", "--leader-elect-retry-period=500ms"}

	first := startControlPlane(t, "controlplane-first", user, flags...)
	scraper := newScraper(t)

	reconciled := func(object client.Object) {
		g.Eventually(func(g Gomega) bool { return isReconciled(t.Context(), g, object) }, waitTimeout, interval).Should(BeTrue())
	}

	reconciled(createControlPlane(t, "controlplanes", nil))
	g.Expect(valueOf(first.scrape(scraper), `leader_election_master_status{name="ichor-controlplane-manager-leader-election"}`)).To(BeEquivalentTo(1))
	g.Expect(first.scrape(scraper)).To(ContainSubstring(`controller="taloscontrolplane"`))
	g.Expect(first.get("https://", "/metrics", nil).Code).To(Or(Equal(http.StatusUnauthorized), Equal(http.StatusForbidden)))

	// Simulate a node failure: kill the leader, so that another manager takes over.
	second := startControlPlane(t, "controlplane-second", user, flags...)
	g.Expect(first.Kill()).To(Succeed())
	reconciled(createControlPlane(t, "controlplanes", nil))
	g.Expect(second.Stop()).To(Succeed())

	requests, err := cluster.Requests(user)
	g.Expect(err).NotTo(HaveOccurred())

	granted, faults := permissions.Granted(controlPlane.Others, installation.ControlPlane.Account)
	g.Expect(faults).To(BeEmpty(), "no wildcard")

	// Check for unused RBAC permissions only among those for leader election and metrics authentication. The tests in
	// test/scenarios/controlplane cover the permissions for managing machines.
	for _, fault := range permissions.Compare(granted, requests) {
		g.Expect(fault).NotTo(HavePrefix("missing: "))
		g.Expect(fault).NotTo(Or(ContainSubstring("authentication.k8s.io"), ContainSubstring("authorization.k8s.io"), ContainSubstring("in namespace "+namespace)))
	}
}

// contract: a manager with --namespace reconciles only that namespace, and one with --watch-filter only labeled objects.
func TestControlPlaneManagerRespectsNamespaceAndWatchFilter(t *testing.T) {
	g := NewWithT(t)
	labelled := map[string]string{"cluster.x-k8s.io/watch-filter": "mine"}
	mine := createControlPlane(t, exampleNamespace, labelled)
	theirs := createControlPlane(t, exampleNamespace, nil)
	elsewhere := createControlPlane(t, "controlplanes", labelled)
	user := installNamespaced(t, installation.ControlPlane)
	m := startControlPlane(t, "controlplane-namespaced", user, "--namespace="+exampleNamespace, "--watch-filter=mine", "--insecure-diagnostics")

	g.Eventually(func(g Gomega) bool { return isReconciled(t.Context(), g, mine) }, waitTimeout, interval).Should(BeTrue())
	later := createControlPlane(t, exampleNamespace, labelled)
	g.Eventually(func(g Gomega) bool { return isReconciled(t.Context(), g, later) }, waitTimeout, interval).Should(BeTrue())
	g.Expect(isReconciled(t.Context(), g, theirs)).To(BeFalse())
	g.Expect(isReconciled(t.Context(), g, elsewhere)).To(BeFalse())
	g.Expect(m.Stop()).To(Succeed())
	expectOnlyNamespacedRequests(g, user, "customresourcedefinitions")
}
