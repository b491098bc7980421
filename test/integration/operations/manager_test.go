// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/controller/metrics"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/permissions"
	"github.com/maesh-dev/ichor/test/sim/ipamsim"
)

// maxEvents bounds the number of events in the test. Each missing input may get its own event, and an error that cannot
// be written to the status is repeated with backoff.
const maxEvents = 50

// The installed manager exercises all its features. It has exactly the RBAC permissions that it needs, and its metrics,
// logs and events are correct, complete, free of secrets and not repeated.
func TestBootstrapManagerHasExactRBACAndCorrectMetricsLogsAndEvents(t *testing.T) {
	g := NewWithT(t)
	m := start(t, "whole", managerUser, "--leader-elect", "--leader-elect-namespace="+systemNamespace, "--v=5")
	w := newTenant(t, "whole")

	work(w)
	waitForReports(t, w) // Until then, a patch may still report the errors that work has corrected.

	scraper := newScraper(t)
	text := m.scrape(scraper)

	t.Run("metrics", func(t *testing.T) { checkMetrics(t, text) })
	t.Run("diagnostics", func(t *testing.T) { checkDiagnostics(t, m, scraper) })

	events := eventsOf(w)

	t.Run("events", func(t *testing.T) {
		g := NewWithT(t)
		g.Expect(events).NotTo(HaveKey(ContainSubstring("DataSecretCreated")), "what is as it should be is no event")
		g.Expect(events).To(HaveKeyWithValue("TalosConfig w-2: Warning DataSecretRecreated", BeEquivalentTo(1)))
		g.Expect(events).To(HaveKeyWithValue("Cluster c: Normal SecretsBundleCreated", BeEquivalentTo(1)))
		g.Expect(events).To(HaveKeyWithValue("TalosConfig pool: Normal DataSecretUpdated", BeNumerically(">=", 1)))
		g.Expect(events).To(HaveKeyWithValue("TalosConfig w-1: Warning InvalidReference", BeNumerically(">=", 3)), "each change of the error is reported")

		// Each event corresponds to an action or a wait in this test. An event storm would have hundreds.
		total := int32(0)
		for _, count := range events {
			total += count
		}

		g.Expect(total).To(BeNumerically("<=", maxEvents), "%v", events)
	})

	log, err := m.Log()
	g.Expect(err).NotTo(HaveOccurred())
	t.Run("logs", func(t *testing.T) { checkLog(t, w, log) })
	t.Run("secrets", func(t *testing.T) { checkSecrets(t, w) })

	g.Expect(m.Stop()).To(Succeed())

	t.Run("a manager that finds everything done writes nothing", func(t *testing.T) { checkSteady(t, w, events) })

	requests, err := cluster.Requests(managerUser)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(len(requests)).To(BeNumerically(">", 100))

	granted, faults := permissions.Granted(components.Others, installation.Bootstrap.Account)
	g.Expect(faults).To(BeEmpty())
	g.Expect(len(granted)).To(BeNumerically(">", 20))
	g.Expect(permissions.Compare(granted, requests)).To(BeEmpty(), "config/bootstrap/rbac grants exactly the permissions that the manager needs")
}

// work exercises every feature of the bootstrap manager.
func work(w *tenant) {
	// A Machine waits for its registry Secret. The Secret is first missing, then invalid, then invalid in another way, and
	// then invalid in the first way again.
	w.machine("w-1")
	w.faulty("w-1", "InvalidReference", `"registry"`)

	for _, values := range []map[string]string{{"auth": "aWNob3I6aWNob3I="}, {"nothing": "of-use"}, {"auth": "aWNob3I6aWNob3I="}} {
		w.secret("registry", values)
		words := `"auth"`

		if values["auth"] == "" {
			words = "password"
		}

		w.faulty("w-1", "InvalidReference", words)
	}

	w.create(builder.References("c", "storage"))
	w.secret("registry", map[string]string{"password": "hunter2-hunter2"})
	w.faulty("w-1", "InvalidReference", `"wireguard"`)
	w.secret(builder.WireguardSecret, map[string]string{builder.WireguardKey: "yAnz5TF+lXXJte14tji3zlMNq+hd2rYUIgJBgB3fBmk="})
	w.ready("w-1")

	// Create a MachinePool, whose config is updated when its inputs change.
	w.pool("pool")
	w.ready("pool")
	w.secret("registry", map[string]string{"password": "hunter3-hunter3"})
	w.Eventually(func() string { return string(w.ready("pool").Data["value"]) }).Should(ContainSubstring("hunter3-hunter3"))

	// Claim an address, and delete bootstrap data before the machine has joined.
	w.machine("w-2", func(config *bootstrapv1.TalosConfig) { ipamsim.Claim(&config.Spec) })
	w.Eventually(func() (map[string]string, error) { return ipamsim.Allocate(w.t.Context(), admin, w.namespace) }).Should(HaveKey("w-2-data"))

	first := w.ready("w-2")
	w.Expect(admin.Delete(w.t.Context(), first)).To(Succeed())
	w.Eventually(func(g Gomega) {
		again := first.DeepCopy()
		g.Expect(admin.Get(w.t.Context(), client.ObjectKeyFromObject(first), again)).To(Succeed())
		g.Expect(again.UID).NotTo(Equal(first.UID))
	}).Should(Succeed())

	// A data Secret and a cluster-wide Secret lose their labels, as in a restore.
	data := w.ready("w-2")
	w.Expect(admin.Patch(w.t.Context(), data, client.RawPatch("application/merge-patch+json",
		[]byte(`{"metadata":{"labels":{"cluster.x-k8s.io/cluster-name":"x"}}}`)))).To(Succeed())
	w.Eventually(func(g Gomega) {
		g.Expect(admin.Get(w.t.Context(), client.ObjectKeyFromObject(data), data)).To(Succeed())
		g.Expect(data.Labels).To(HaveKeyWithValue("cluster.x-k8s.io/cluster-name", "c"))
	}).Should(Succeed())

	pauseAndResume(w, "w-2")
	repeatEvent(w)

	// Poll for the expected events, because the manager records them only after it has changed the objects.
	w.Eventually(func() map[string]int32 { return eventsOf(w) }).Should(And(
		HaveKey("TalosConfig w-2: Warning DataSecretRecreated"), HaveKey("TalosConfig pool: Normal DataSecretUpdated")))
	w.Eventually(func() map[string]int32 { return eventsOf(w) }).Should(HaveKeyWithValue("TalosConfig w-1: Warning InvalidReference", BeNumerically(">=", 3)))
}

// pauseAndResume has the manager patch the status of a TalosConfig, which it otherwise replaces.
func pauseAndResume(w *tenant, name string) {
	config := get(w, name, &bootstrapv1.TalosConfig{})
	annotate := func(value string) {
		patch := `{"metadata":{"annotations":{"cluster.x-k8s.io/paused":` + value + `}}}`
		w.Expect(admin.Patch(w.t.Context(), config, client.RawPatch("application/merge-patch+json", []byte(patch)))).To(Succeed())
	}

	annotate(`""`)
	w.awaitCondition(config, name, "Paused", "Paused")
	annotate("null")
	w.awaitCondition(config, name, "Paused", "NotPaused")
}

const frozenYAML = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: frozen}
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: whole}}
    resourceRules:
    - {apiGroups: [bootstrap.ichor.maesh.dev], apiVersions: ["*"], operations: [UPDATE], resources: [talosconfigs/status]}
  validations:
  - expression: "!has(object.status.conditions) || !object.status.conditions.exists(c, c.type == 'ConfigRendered')"
    message: this status is frozen
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: frozen}
spec: {policyName: frozen, validationActions: [Deny]}
`

// repeatEvent blocks status writes, so that the manager reports the same error twice for one object version, which
// creates an event series.
func repeatEvent(w *tenant) {
	policy, err := management.DecodeYAML([]byte(frozenYAML))
	w.Expect(err).NotTo(HaveOccurred())
	w.Expect(cluster.Apply(w.t.Context(), policy...)).To(Succeed())

	// Retry until the admission policy that blocks status writes has taken effect.
	w.Eventually(func() error {
		config := get(w, "w-1", &bootstrapv1.TalosConfig{})

		return admin.Status().Update(w.t.Context(), config, client.DryRunAll)
	}).Should(MatchError(ContainSubstring("this status is frozen")))

	w.machine("w-3", func(config *bootstrapv1.TalosConfig) {
		config.Spec.PatchRefs = []bootstrapv1.PatchReference{{Name: "nowhere"}}
	})
	w.Eventually(func() map[string]int32 { return eventsOf(w) }).Should(HaveKeyWithValue("TalosConfig w-3: Warning InvalidReference", BeNumerically(">=", 2)))

	for _, each := range policy {
		w.Expect(admin.Delete(w.t.Context(), each)).To(Succeed())
	}

	w.faulty("w-3", "InvalidReference", `"nowhere"`)
	w.Expect(admin.Delete(w.t.Context(), &bootstrapv1.TalosConfig{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "w-3"}})).To(Succeed())
}

// eventsOf counts the events in the namespace by object, type and reason.
func eventsOf(w *tenant) map[string]int32 {
	list := &eventsv1.EventList{}
	w.Expect(admin.List(w.t.Context(), list, client.InNamespace(w.namespace))).To(Succeed())

	counts := map[string]int32{}

	for _, event := range list.Items {
		count := int32(1)
		if event.Series != nil {
			count = event.Series.Count
		}

		counts[fmt.Sprintf("%s %s: %s %s", event.Regarding.Kind, event.Regarding.Name, event.Type, event.Reason)] += count
	}

	return counts
}

// kinds maps each controller to the kind that it reconciles.
var kinds = map[string]client.ObjectList{
	"clustersecrets":     &clusterv1.ClusterList{},
	"talosconfig":        &bootstrapv1.TalosConfigList{},
	"talosclusterconfig": &bootstrapv1.TalosClusterConfigList{},
	"talosconfigpatch":   &bootstrapv1.TalosConfigPatchList{},
}

// enough is the number of reconciles that each object must get while nothing changes.
const enough = 3

// checkSteady starts a second manager after the first, lets it reconcile every object several times, and checks that it
// writes nothing.
func checkSteady(t *testing.T, w *tenant, events map[string]int32) {
	g := NewWithT(t)

	before, err := cluster.Requests(managerUser)
	g.Expect(err).NotTo(HaveOccurred())

	want := map[string]any{}

	for controller, list := range kinds {
		g.Expect(admin.List(t.Context(), list)).To(Succeed())
		g.Expect(meta.LenList(list)).To(BeNumerically(">", 0), controller)
		want[controller] = BeNumerically(">=", enough*meta.LenList(list))
	}

	// This manager's client lists before it watches, as with an API server without streaming lists.
	m := startWith(t, []string{"KUBE_FEATURE_WatchListClient=false"}, "again", managerUser,
		"--insecure-diagnostics", "--sync-period=2s")
	g.Eventually(m.reconciles, waitTimeout, interval).Should(HaveLen(len(kinds)), "a controller that the test does not know")

	for controller := range kinds {
		g.Eventually(m.reconciles, waitTimeout, interval).Should(HaveKeyWithValue(controller, want[controller]))
	}

	g.Expect(m.metrics()).NotTo(MatchRegexp(`(?m)^controller_runtime_reconcile_errors_total{controller="\w+"} [1-9]`))

	g.Expect(m.Stop()).To(Succeed())
	g.Expect(eventsOf(w)).To(Equal(events))

	requests, err := cluster.Requests(managerUser)
	g.Expect(err).NotTo(HaveOccurred())

	reads := map[string]int{}

	for _, request := range requests[len(before):] {
		// Skip other tests' requests, and the watches and lists that fill the manager's caches.
		if request.Namespace != w.namespace || request.Verb == "watch" || (request.Verb == "list" && !request.Live()) {
			continue
		}

		g.Expect(request.Live()).To(BeTrue(), "nothing is written: %s", request.URI)

		reads[request.URI]++
	}

	// A new manager has no cached renders, so it may read an input once for each of four objects: the pool's TalosConfig,
	// the TalosClusterConfig and two TalosConfigPatches.
	for uri, count := range reads {
		g.Expect(count).To(BeNumerically("<=", 4), "nothing is read live again: %s", uri)
	}
}

// reconciles returns the number of completed reconciles per controller.
func (m *manager) reconciles() (map[string]int, error) { return installation.Reconciles(m.metrics()) }

// waitForReports waits until the TalosConfigPatches' status is stable for longer than the batching delay.
func waitForReports(t *testing.T, w *tenant) {
	versions := func(g Gomega) map[string]string {
		list := &bootstrapv1.TalosConfigPatchList{}
		g.Expect(admin.List(t.Context(), list, client.InNamespace(w.namespace))).To(Succeed())

		found := map[string]string{}
		for _, patch := range list.Items {
			found[patch.Name] = patch.ResourceVersion
		}

		return found
	}

	NewWithT(t).Eventually(func(g Gomega) {
		g.Consistently(versions, "7s", interval).Should(Equal(versions(g)))
	}, waitTimeout, interval).Should(Succeed())
}

// checkMetrics checks that the manager exports exactly the documented Ichor metrics, with their types and labels.
func checkMetrics(t *testing.T, text string) {
	g := NewWithT(t)
	known := map[string]bool{}

	for _, metric := range metrics.Table() {
		known[metric.Name] = true
		g.Expect(text).To(ContainSubstring("# TYPE "+metric.Name+" "+string(metric.Type)+"\n"), metric.Name)
		g.Expect(text).To(ContainSubstring("# HELP "+metric.Name+" "+metric.Help+"\n"), metric.Name)
	}

	for line := range strings.Lines(text) {
		name, _, ok := strings.Cut(strings.TrimPrefix(line, "# TYPE "), " ")
		if ok && strings.HasPrefix(line, "# TYPE ichor_") {
			g.Expect(known).To(HaveKey(name), "a metric that the table does not have")
		}

		if strings.HasPrefix(line, "ichor_") {
			g.Expect(line).NotTo(Or(ContainSubstring("w-1"), ContainSubstring("w-2")), "no label names a machine")
		}
	}

	for series, want := range map[string]any{
		`ichor_bootstrap_data_secrets_written_total{action="Created"}`:                                         BeEquivalentTo(3),
		`ichor_bootstrap_data_secrets_written_total{action="Recreated"}`:                                       BeEquivalentTo(1),
		`ichor_bootstrap_data_secrets_written_total{action="Claimed"}`:                                         BeEquivalentTo(1),
		`ichor_bootstrap_data_secrets_written_total{action="Regenerated"}`:                                     BeNumerically(">=", 1),
		`ichor_bootstrap_secrets_bundles_created_total`:                                                        BeEquivalentTo(1),
		`ichor_bootstrap_renders_total{reason="Rendered",result="Success"}`:                                    BeNumerically(">=", 4),
		`ichor_bootstrap_renders_total{reason="InvalidReference",result="Failure"}`:                            BeNumerically(">=", 4),
		`ichor_bootstrap_render_duration_seconds_count`:                                                        BeNumerically(">=", 4),
		`ichor_bootstrap_object_conditions{condition="Ready",kind="TalosConfig",reason="Ready",status="True"}`: BeNumerically(">=", 3),
		`ichor_bootstrap_secrets_bundle_state{cluster="c",namespace="whole",state="Available"}`:                BeEquivalentTo(1),
		`controller_runtime_max_concurrent_reconciles{controller="talosconfig"}`:                               BeNumerically(">", 1),
		expirySeries(secrets.TalosconfigClient):                                                                BeNumerically(">", float64(metav1.Now().Unix())),
		expirySeries(secrets.TalosAuthority):                                                                   BeNumerically(">", float64(metav1.Now().Unix())),
	} {
		g.Expect(valueOf(text, series)).To(want.(OmegaMatcher), series)
	}
}

func expirySeries(certificate string) string {
	return fmt.Sprintf(`ichor_bootstrap_certificate_expiry_timestamp_seconds{certificate=%q,cluster="c",namespace="whole"}`, certificate)
}

// clientset is for calls that controller-runtime's client does not support.
func clientset(t *testing.T) kubernetes.Interface {
	t.Helper()

	set, err := kubernetes.NewForConfig(cluster.Config())
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	return set
}
