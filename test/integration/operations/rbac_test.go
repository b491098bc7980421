// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	authorizationv1 "k8s.io/api/authorization/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/bootstrap/setup"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

const managerRole = "ichor-bootstrap-manager-role"

// take removes verbs on a resource from the manager's ClusterRole, and returns a function that restores them.
func (w *tenant) take(resource string, verbs ...string) (give func()) {
	w.t.Helper()

	role := &rbacv1.ClusterRole{}
	w.Expect(admin.Get(w.t.Context(), client.ObjectKey{Name: managerRole}, role)).To(Succeed())

	whole := slices.Clone(role.DeepCopy().Rules)
	group := ""

	for i := range role.Rules {
		if rule := &role.Rules[i]; slices.Contains(rule.Resources, resource) {
			left := slices.DeleteFunc(slices.Clone(rule.Verbs), func(verb string) bool { return slices.Contains(verbs, verb) })
			group = rule.APIGroups[0]
			rule.Verbs = left
		}
	}

	role.Rules = slices.DeleteFunc(role.Rules, func(rule rbacv1.PolicyRule) bool { return len(rule.Verbs) == 0 })
	w.Expect(admin.Update(w.t.Context(), role)).To(Succeed())

	give = func() {
		ctx := context.WithoutCancel(w.t.Context())
		w.Expect(admin.Get(ctx, client.ObjectKey{Name: managerRole}, role)).To(Succeed())
		role.Rules = whole
		w.Expect(admin.Update(ctx, role)).To(Succeed())
	}
	w.t.Cleanup(give)

	// Wait, because a ClusterRole change takes a moment to become effective.
	name, subresource, _ := strings.Cut(resource, "/")
	for _, verb := range verbs {
		w.Eventually(func(g Gomega) bool {
			review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
				User: managerUser, Groups: installation.Bootstrap.Groups(),
				ResourceAttributes: &authorizationv1.ResourceAttributes{Namespace: w.namespace, Verb: verb, Group: group, Resource: name, Subresource: subresource},
			}}
			g.Expect(admin.Create(w.t.Context(), review)).To(Succeed())

			return review.Status.Allowed
		}).Should(BeFalse(), verb)
	}

	return give
}

// steady checks that no object is written while the manager keeps retrying. Each must have been read before.
func (w *tenant) steady(objects ...client.Object) {
	w.t.Helper()

	versions := func() (all []string) {
		for _, object := range objects {
			all = append(all, get(w, object.GetName(), object).GetResourceVersion())
		}

		return all
	}

	w.Consistently(versions, tier.Pick("3s", "5s"), "200ms").Should(Equal(versions()), "an object is written for each try")
}

// Each of the "without" steps revokes some of the manager's RBAC permissions and restores them. The manager must report
// the missing permission once on each waiting object, and then resume. Throughout, the secrets bundle and the already
// rendered machine w-1 must stay unchanged.
func TestManagerReportsRevokedPermissionsAndResumesOnceRestored(t *testing.T) {
	w := newTenant(t, "permissions").withRegistry()
	w.secret(builder.WireguardSecret, map[string]string{builder.WireguardKey: "yAnz5TF+lXXJte14tji3zlMNq+hd2rYUIgJBgB3fBmk="})
	w.create(builder.References("c", "storage"))

	m := w.startWithoutLists()
	before := w.ready("w-1")
	w.pool("pool")
	w.ready("pool")

	bundle := get(w, secrets.BundleName("c"), &corev1.Secret{})
	machine := get(w, "w-1", &bootstrapv1.TalosConfig{})

	w.withoutReads()
	w.withoutCreates()
	w.withoutPatches()
	w.withoutStatus()
	w.withoutTheRest()

	w.Expect(get(w, "w-1", &corev1.Secret{}).ResourceVersion).To(Equal(before.ResourceVersion), "a machine keeps what it was given")

	after := get(w, secrets.BundleName("c"), &corev1.Secret{})
	w.Expect(after.UID).To(Equal(bundle.UID))
	w.Expect(after.Data).To(Equal(bundle.Data))

	now := get(w, "w-1", &bootstrapv1.TalosConfig{})
	w.Expect(now.ResourceVersion).To(Equal(machine.ResourceVersion), "%v", now.Status.Conditions)
	w.Expect(m.Stop()).To(Succeed())
}

// startWithoutLists checks that a manager that may not list a kind logs that kind, acts on nothing, and exits if the
// wait times out. It returns a manager that has just been given the permission, with Machine w-1 waiting.
func (w *tenant) startWithoutLists() *manager {
	give := w.take("secrets", "list", "watch")
	w.ends()

	// Keep the production rate limits: at most one reconcile per object per second, with exponential backoff.
	m := startWith(w.t, nil, "permissions", managerUser, "--leader-elect=false", "--insecure-diagnostics")
	w.machine("w-1")

	w.Eventually(m.Log).Should(And(ContainSubstring("Failed to watch"), ContainSubstring("cannot list resource")))
	w.Consistently(func() error {
		return admin.Get(w.t.Context(), w.key("w-1"), &corev1.Secret{})
	}, "3s", "200ms").Should(MatchError(ContainSubstring("not found")))

	give()

	return m
}

const mayNotRead = "the controller is not allowed to read Secret registry (Forbidden): restore the RBAC permissions"

func (w *tenant) withoutReads() {
	give := w.take("secrets", "get")

	// Change the Secret while the manager cannot read it.
	w.secret("registry", map[string]string{"password": "hunter3-hunter3"})
	w.machine("w-2")

	machine := &bootstrapv1.TalosConfig{}
	pool := &bootstrapv1.TalosConfig{}
	config := &bootstrapv1.TalosClusterConfig{}

	w.awaitCondition(machine, "w-2", "DataSecretAvailable", "NotAvailable", mayNotRead)
	w.awaitCondition(machine, "w-2", "Ready", "NotReady", mayNotRead)
	w.awaitCondition(pool, "pool", "ConfigRendered", "RenderFailed", mayNotRead)
	w.awaitCondition(config, "c", "Ready", "NotRead", mayNotRead)
	w.awaitCondition(config, "c", "RegistriesResolved", "NotRead", mayNotRead)
	w.awaitCondition(&bootstrapv1.TalosConfigPatch{}, "references", "Valid", "NotRead", "is not allowed to read Secret")
	w.steady(machine, pool, config)

	give()
	w.Eventually(func() string { return string(w.ready("pool").Data["value"]) }).Should(ContainSubstring("hunter3-hunter3"))
	w.awaitCondition(machine, "w-2", "Ready", "Ready")
	w.awaitCondition(config, "c", "Ready", "Ready")
	w.awaitCondition(&bootstrapv1.TalosConfigPatch{}, "references", "Ready", "Ready")
}

func (w *tenant) withoutCreates() {
	give := w.take("secrets", "create")
	machine := &bootstrapv1.TalosConfig{}
	w.machine("w-3")
	w.awaitCondition(machine, "w-3", "DataSecretAvailable", "NotAvailable", "The API server rejected Secret w-3", "cannot create resource")
	w.steady(machine)
	give()
	w.awaitCondition(machine, "w-3", "Ready", "Ready")
}

func (w *tenant) withoutPatches() {
	give := w.take("secrets", "patch")
	pool := &bootstrapv1.TalosConfig{}
	w.secret("registry", map[string]string{"password": "hunter4-hunter4"})
	w.awaitCondition(pool, "pool", "ConfigRendered", "RenderFailed", "The API server rejected the update of Secret pool: Forbidden", "missing RBAC permissions")
	w.steady(pool)
	give()
	w.Eventually(func() string { return string(w.ready("pool").Data["value"]) }).Should(ContainSubstring("hunter4-hunter4"))
	w.awaitCondition(pool, "pool", "Ready", "Ready")
}

func (w *tenant) withoutStatus() {
	give := w.take("talosconfigs/status", "update")
	w.machine("w-4")
	w.Eventually(func() map[string]int32 { return eventsOf(w) }).Should(HaveKeyWithValue("TalosConfig w-4: Warning StatusRefused", BeEquivalentTo(1)))

	config := get(w, "w-4", &bootstrapv1.TalosConfig{})
	w.Expect(config.Status.Conditions).To(BeEmpty())
	give()
	w.awaitCondition(config, "w-4", "Ready", "Ready")
	w.Expect(eventsOf(w)).To(HaveKeyWithValue("TalosConfig w-4: Warning StatusRefused", BeEquivalentTo(1)), "it is reported once")
}

// withoutTheRest checks that a running manager still produces bootstrap data while it may not record events, or list
// and watch Secrets.
func (w *tenant) withoutTheRest() {
	give := w.take("events", "create", "patch")
	w.machine("w-5")
	w.ready("w-5")
	give()

	// A running manager keeps working without list and watch on Secrets, because its open watches continue. Only a newly
	// started manager would be blocked.
	give = w.take("secrets", "list", "watch")
	w.machine("w-6")
	w.ready("w-6")
	give()
	w.secret("registry", map[string]string{"password": "hunter6-hunter6"})
	w.Eventually(func() string { return string(w.ready("pool").Data["value"]) }).Should(ContainSubstring("hunter6-hunter6"))
}

// ends runs an in-process manager with a short cache sync timeout, and checks that it exits. The manager's error names
// the first kind whose cache it waited for, and its log names the kind that it may not list.
func (w *tenant) ends() {
	w.t.Helper()

	config, err := cluster.UserConfig(managerUser, installation.Bootstrap.Groups()...)
	w.Expect(err).NotTo(HaveOccurred())

	webhooks, err := cluster.NewWebhookServer()
	w.Expect(err).NotTo(HaveOccurred())

	options := setup.NewOptions()
	options.HealthAddress = "0"
	options.LeaderElect = false
	options.WebhookPort = webhooks.Port
	options.WebhookCertDir = webhooks.CertDir
	options.Diagnostics.DiagnosticsAddress = "0"
	options.Diagnostics.InsecureDiagnostics = true
	options.Diagnostics.TLSMinVersion = "VersionTLS12"

	mgr, err := setup.NewManager(w.t.Context(), config, options, func(o *ctrl.Options) {
		o.Controller.CacheSyncTimeout = 2 * time.Second
		o.Controller.SkipNameValidation = new(true)
	})
	w.Expect(err).NotTo(HaveOccurred())

	ctx, cancel := context.WithTimeout(w.t.Context(), waitTimeout)
	defer cancel()

	err = mgr.Start(ctx)
	w.Expect(ctx.Err()).NotTo(HaveOccurred(), "it ends by itself")
	w.Expect(err).To(MatchError(ContainSubstring("timed out waiting for cache to be synced")))
}

// The test revokes the leader's permission to access leases. It must exit and log why, because it may no longer be the
// only leader. Once the permission is restored, the next manager takes over and renders a waiting machine.
func TestLeaderExitsWhenItCannotRenewItsLease(t *testing.T) {
	w := newTenant(t, "leases").withRegistry()
	first := start(t, "leases-first", managerUser, elect...)
	w.Eventually(first.leads).Should(BeTrue())

	role := &rbacv1.Role{}
	key := client.ObjectKey{Namespace: systemNamespace, Name: "ichor-bootstrap-leader-election-role"}
	w.Expect(admin.Get(t.Context(), key, role)).To(Succeed())

	original := role.DeepCopy()
	role.Rules = slices.DeleteFunc(role.Rules, func(rule rbacv1.PolicyRule) bool { return slices.Contains(rule.Resources, "leases") })
	w.Expect(role.Rules).NotTo(HaveLen(len(original.Rules)))
	w.Expect(admin.Update(t.Context(), role)).To(Succeed())

	restoreRole := func() {
		ctx := context.WithoutCancel(t.Context())
		w.Expect(admin.Get(ctx, key, role)).To(Succeed())
		role.Rules = original.Rules
		w.Expect(admin.Update(ctx, role)).To(Succeed())
	}
	t.Cleanup(restoreRole)

	w.Eventually(first.Done()).WithTimeout(time.Minute).Should(BeClosed())

	log, err := first.Log()
	w.Expect(err).NotTo(HaveOccurred())
	w.Expect(log).To(And(ContainSubstring("leader election lost"), ContainSubstring("cannot get resource")))
	w.machine("w-1")
	restoreRole()

	second := start(t, "leases-second", managerUser, elect...)
	w.ready("w-1")
	w.Expect(second.Stop()).To(Succeed())
	w.Expect(admin.Get(t.Context(), client.ObjectKey{Namespace: systemNamespace, Name: "ichor-bootstrap-manager-leader-election"}, &coordinationv1.Lease{})).To(Succeed())
}
