// SPDX-License-Identifier: Apache-2.0

package talosconfig_test

import (
	"encoding/base64"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	clientconfig "github.com/siderolabs/talos/pkg/machinery/client/config"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// running returns a test environment with a cluster whose single machine has its config.
func running(t *testing.T) *world {
	t.Helper()

	w := newCluster(t)
	w.machine("w-1", worker, "")
	w.ready("w-1")
	w.expectSecretsMatchBundle()

	return w
}

// awaitEvent waits for an event on the Cluster whose note contains all the strings.
func (w *world) awaitEvent(reason string, texts ...string) {
	w.t.Helper()
	w.Eventually(func(g Gomega) {
		list := &eventsv1.EventList{}
		g.Expect(admin.List(w.t.Context(), list, client.InNamespace(w.namespace))).To(Succeed())

		var notes []string

		for _, event := range list.Items {
			if event.Regarding.Kind == "Cluster" && event.Reason == reason {
				notes = append(notes, event.Note)
			}
		}

		g.Expect(notes).To(ContainElement(And(contains(texts...)...)))
	}).Should(Succeed())
}

// A deleted cluster-wide Secret is restored from the secrets bundle (ownSecrets[0]) even if no machine is waiting for
// it. Its data must be the same, except for the talosconfig, which gets a new client certificate.
func TestDeletedSecretsAreRestoredFromTheBundle(t *testing.T) {
	w := running(t)

	for _, name := range ownSecrets[1:] {
		before := w.stored(name)

		if after := w.recreated(before); name != "c-talosconfig" {
			w.Expect(after.Data).To(Equal(before.Data), name)
		}
	}

	w.expectSecretsMatchBundle()
}

// A restored backup has no owner references, and clusterctl move depends on them. The Cluster becomes the owner again,
// under its new UID.
func TestSecretsRestoredFromBackupRegainTheirOwnerReference(t *testing.T) {
	w := running(t)

	owner := &clusterv1.Cluster{}
	w.change(owner, "c", func() { owner.Spec.Paused = new(true) })

	for _, name := range ownSecrets {
		secret := &corev1.Secret{}
		w.change(secret, name, func() {
			secret.OwnerReferences = nil
			secret.Labels = nil
		})
	}

	w.change(owner, "c", func() { owner.Spec.Paused = nil })
	w.expectSecretsMatchBundle()
}

// talosconfig builds a talosconfig with an endpoint, as a user or another tool would.
func talosconfig(w *world, bundle *secrets.Bundle, begins time.Time, life time.Duration) []byte {
	data, err := secrets.Talosconfig(bundle, "c", []string{"192.0.2.1"}, life, begins)
	w.Expect(err).NotTo(HaveOccurred())

	return data
}

func parsed(w *world) *clientconfig.Config {
	secret := w.stored("c-talosconfig")

	config, err := clientconfig.FromBytes(secret.Data["talosconfig"])
	w.Expect(err).NotTo(HaveOccurred())

	return config
}

// Renewing the talosconfig's certificate needs no watch event, and preserves what the user added to the file.
func TestTalosconfigIsRenewedAtHalfLife(t *testing.T) {
	w := running(t)

	// Issue a client certificate that is valid from the start time of the new CA, and reaches half of its lifetime in three seconds.
	authority, err := w.opened().Certs.OS.GetCert()
	w.Expect(err).NotTo(HaveOccurred())

	begins := time.Now()
	half := begins.Add(3 * time.Second)
	life := 2*half.Sub(authority.NotBefore) - begins.Sub(authority.NotBefore)

	old, err := clientconfig.FromBytes(talosconfig(w, w.opened(), begins, life))
	w.Expect(err).NotTo(HaveOccurred())

	old.Contexts["c"].Nodes = []string{"192.0.2.7"}
	old.Contexts["other"] = &clientconfig.Context{Endpoints: []string{"192.0.2.9"}}
	old.Context = "other"

	data, err := old.Bytes()
	w.Expect(err).NotTo(HaveOccurred())

	secret := &corev1.Secret{}
	w.change(secret, "c-talosconfig", func() { secret.Data["talosconfig"] = data })

	w.Eventually(func() string { return parsed(w).Contexts["c"].Crt }).ShouldNot(Equal(old.Contexts["c"].Crt))
	// Allow one second of tolerance, because certificate times are truncated to seconds.
	w.Expect(time.Now()).To(BeTemporally(">", half.Add(-time.Second)), "not before half of its life is over")
	w.awaitEvent("TalosconfigRenewed", "Secret c-talosconfig", "its client certificate is past half its lifetime")

	now := parsed(w)
	w.Expect(now.Context).To(Equal("other"))
	w.Expect(now.Contexts["other"]).To(Equal(old.Contexts["other"]))
	w.Expect(now.Contexts["c"].Nodes).To(Equal([]string{"192.0.2.7"}))
	w.Expect(now.Contexts["c"].Endpoints).To(Equal([]string{"192.0.2.1"}))
	w.Expect(now.Contexts["c"].Key).NotTo(Equal(old.Contexts["c"].Key))
	w.Expect(now.Contexts["c"].CA).To(Equal(base64.StdEncoding.EncodeToString(w.opened().Certs.OS.Crt)))
}

func TestDeletedTalosconfigGetsANewCertificate(t *testing.T) {
	w := running(t)
	before := parsed(w).Contexts["c"]

	w.recreateTalosconfig()

	after := parsed(w).Contexts["c"]
	w.Expect(after.Crt).NotTo(Equal(before.Crt))
	w.Expect(after.CA).To(Equal(before.CA))
	w.stays()
}

// recreateTalosconfig deletes the talosconfig Secret, and waits for a new one.
func (w *world) recreateTalosconfig() {
	w.t.Helper()

	w.delete(&corev1.Secret{}, "c-talosconfig")
	w.Eventually(read[corev1.Secret](w, "c-talosconfig")).Should(HaveField("Data", HaveKey("talosconfig")))
}

// stays forces a reconcile of the cluster's Secrets by deleting one, and checks that the talosconfig Secret was not rewritten.
func (w *world) stays() {
	w.t.Helper()

	before := w.stored("c-talosconfig")
	w.delete(&corev1.Secret{}, "c-proxy")
	w.expectSecretsMatchBundle()
	w.Expect(w.stored("c-talosconfig").ResourceVersion).To(Equal(before.ResourceVersion))
}

// If the cluster's talosconfig Secret already exists without data, Ichor writes a talosconfig into it. That has no
// endpoints here, because the cluster has no control-plane Machine.
func TestEmptyTalosconfigSecretIsFilled(t *testing.T) {
	w := newWorld(t)
	w.create(`{apiVersion: v1, kind: Secret, metadata: {name: c-talosconfig}}`)
	w.bundle()
	w.cluster()
	w.create(clusterConfigYAML)
	w.machine("w-1", worker, "")
	w.ready("w-1")
	w.expectSecretsMatchBundle()
	w.Eventually(read[corev1.Secret](w, "c-talosconfig")).Should(HaveField("Data", HaveKeyWithValue("talosconfig", Not(BeEmpty()))))
	w.Expect(parsed(w).Contexts).To(HaveKey("c"))
	w.Expect(parsed(w).Contexts["c"].Endpoints).To(BeEmpty(), "no address is invented: a virtual one must never be an endpoint")
}

// A talosconfig that the user wrote is replaced only once it is deleted, and does not block rendering machine configs.
func TestUserWrittenTalosconfigIsPreserved(t *testing.T) {
	w := newWorld(t)
	w.bundle()
	w.cluster()

	other := w.otherBundle()

	theirs := talosconfig(w, other, time.Now(), time.Hour)
	w.secret("c-talosconfig", map[string]string{"talosconfig": string(theirs), "notes": "user data"})
	w.create(clusterConfigYAML)
	w.machine("w-1", worker, "")
	w.ready("w-1")
	w.awaitEvent("ClusterSecretsFault", "secret c-talosconfig", `key "talosconfig"`, "certificate authority", "delete the Secret")
	w.expectSecretsMatchBundle()

	secret := w.stored("c-talosconfig")
	w.Expect(secret.Data["talosconfig"]).To(Equal(theirs))

	w.recreateTalosconfig()
	w.Expect(parsed(w).Contexts["c"].CA).To(Equal(base64.StdEncoding.EncodeToString(w.opened().Certs.OS.Crt)))
}

// Other Talos providers in the same management cluster use the same Secret names as Ichor. Cluster c has a secrets
// bundle but none of Ichor's objects, so Ichor must neither modify that bundle nor derive Secrets from it.
func TestClustersOfOtherProvidersAreLeftAlone(t *testing.T) {
	w := newWorld(t)
	w.bundle()
	w.cluster()

	before := w.stored("c-talos")

	// Once a cluster created later has been reconciled, the manager has seen the other provider's cluster too.
	w.create(strings.ReplaceAll(clusterYAML, "name: c", "name: d"))
	w.create(strings.ReplaceAll(clusterConfigYAML, "c}", "d}"))

	bundle, err := sharedBundle()
	w.Expect(err).NotTo(HaveOccurred())
	w.secret("d-talos", map[string]string{secrets.BundleKey: encode(w, bundle)})
	w.Expect(admin.Create(t.Context(), forCluster(w.namespace, "d"))).To(Succeed())
	w.Eventually(read[corev1.Secret](w, "d-talosconfig")).ShouldNot(BeNil())

	w.Expect(w.stored("c-talos").ResourceVersion).To(Equal(before.ResourceVersion))
	w.none("c-ca", "c-etcd", "c-proxy", "c-sa", "c-talosconfig")
}

const acceptedCAsYAML = clusterConfigYAML + "  acceptedCAsSecretRef: {name: roots}\n"

// Additional CAs that nodes must trust during a CA rotation appear in the configs of new machines. If one is invalid,
// the error identifies it without quoting its content.
func TestAcceptedCAsReachNewMachines(t *testing.T) {
	w := newWorld(t)
	w.bundle()
	w.cluster()

	next := w.otherBundle()

	w.secret("roots", map[string]string{"talos.crt": "hunter2-hunter2", "kubernetes.crt": string(next.Certs.K8s.Crt)})
	w.create(acceptedCAsYAML)
	w.machine("cp-1", controlPlane, "")
	w.machine("w-1", worker, "")

	for _, name := range []string{"cp-1", "w-1"} {
		message := w.condition(name, rendered, "InvalidReference", contains("TalosClusterConfig c", "acceptedCAsSecretRef", "roots", "talos.crt")...)
		w.Expect(message).NotTo(ContainSubstring("hunter2"))
	}

	// The manager must notice the change although the user's Secret has no label.
	secret := &corev1.Secret{}
	w.change(secret, "roots", func() {
		secret.Data["talos.crt"] = next.Certs.OS.Crt
		secret.Data["aggregator.crt"] = next.Certs.K8sAggregator.Crt
	})

	encoded := base64.StdEncoding.EncodeToString(next.Certs.OS.Crt)
	line := strings.Split(strings.TrimSpace(string(next.Certs.K8s.Crt)), "\n")[1]
	aggregator := strings.Split(strings.TrimSpace(string(next.Certs.K8sAggregator.Crt)), "\n")[1]

	w.Expect(string(w.ready("cp-1").Data["value"])).To(And(ContainSubstring(encoded), ContainSubstring(line), ContainSubstring(aggregator)))
	w.Expect(string(w.ready("w-1").Data["value"])).To(And(ContainSubstring(encoded), ContainSubstring(line), Not(ContainSubstring(aggregator))))

	// New machines get the current trusted CAs; existing machines keep theirs.
	w.change(secret, "roots", func() { delete(secret.Data, "talos.crt") })
	w.machine("w-2", worker, "")
	w.Expect(string(w.ready("w-2").Data["value"])).NotTo(ContainSubstring(encoded))
	w.Expect(string(w.ready("w-1").Data["value"])).To(ContainSubstring(encoded))
}
