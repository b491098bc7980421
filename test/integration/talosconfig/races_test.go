// SPDX-License-Identifier: Apache-2.0

package talosconfig_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// sent returns "METHOD PATH" for a request for the named Secret in the test's namespace, or for the Secret collection
// if name is empty.
func (w *world) sent(method, name string) string {
	request := method + " /api/v1/namespaces/" + w.namespace + "/secrets"
	if name != "" {
		request += "/" + name
	}

	return request
}

// When two managers create a cluster's secrets concurrently, the winner's config contract also applies to the loser's
// first machine.
func TestFirstBundlePinsTheConfigContract(t *testing.T) {
	w := newClusterWithoutBundle(t)

	bundle, err := sharedBundle()
	w.Expect(err).NotTo(HaveOccurred())

	// The manager has chosen the Talos 1.14 config contract, but finds another manager's bundle when it tries to write its own.
	defer traffic.before(w.sent("POST", ""), func() {
		w.Expect(admin.Create(t.Context(), &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{
				Namespace: w.namespace, Name: "c-talos", Annotations: map[string]string{bootstrapv1.ConfigContractAnnotation: "v1.13"},
			},
			StringData: map[string]string{secrets.BundleKey: encode(w, bundle)},
		})).To(Succeed())
	})()

	w.machine("w-1", worker, "")
	w.Expect(w.ready("w-1").Annotations).To(HaveKeyWithValue(bootstrapv1.ConfigContractAnnotation, "v1.13"))
	w.Expect(w.config("w-1").Status.ConfigContract).To(Equal("v1.13"))
	w.expectSecretsMatchBundle()
}

// unreported adds the paused annotation to the object in a manifest. The object's own controller then does not read the
// Secrets that it references, so any such read comes from a render.
func unreported(text string) string {
	return strings.Replace(text, "metadata: {", `metadata: {annotations: {cluster.x-k8s.io/paused: ""}, `, 1)
}

// The Cluster is paused in the middle of a render: traffic.before runs its function just before the manager reads the
// Secret "registry". No data Secret may be written until the Cluster is unpaused.
func TestPauseDuringARenderPreventsTheWrite(t *testing.T) {
	w := newRegistryCluster(t, unreported(registryYAML))

	owner := &clusterv1.Cluster{}

	defer traffic.before(w.sent("GET", "registry"), func() {
		w.change(owner, "c", func() { owner.Spec.Paused = new(true) })

		// Once another TalosConfig in the cluster reports the pause, the manager's cache is known to hold the paused Cluster.
		w.machineOf("other")
		w.Eventually(func() bool { return conditions.IsTrue(w.config("other"), clusterv1.PausedCondition) }).Should(BeTrue())
	})()

	w.machine("w-1", worker, "")
	w.Eventually(func() bool { return conditions.IsTrue(w.config("w-1"), clusterv1.PausedCondition) }).Should(BeTrue())
	w.none("w-1")

	w.change(owner, "c", func() { owner.Spec.Paused = nil })
	w.ready("w-1")
}

// A Machine and TalosConfig that are recreated under the same names during a render get their own Secret. Nothing owned
// by the deleted objects remains.
func TestMachineRecreatedDuringARenderGetsItsOwnSecret(t *testing.T) {
	w := newRegistryCluster(t, unreported(registryYAML))

	var first, second types.UID

	defer traffic.before(w.sent("GET", "registry"), func() {
		first = w.config("w-1").UID

		w.delete(&clusterv1.Machine{}, "w-1")
		w.awaitGone(&clusterv1.Machine{}, "w-1")
		w.Expect(client.IgnoreNotFound(admin.Delete(t.Context(), &bootstrapv1.TalosConfig{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "w-1"}}))).To(Succeed())
		w.machineOf("w-1")
		second = w.config("w-1").UID

		// Once another TalosConfig in the cluster is reconciled, the manager's cache has the recreated one.
		w.machineOf("other")
		w.ready("other")
	})()

	w.machineOf("w-1")

	secret := w.ready("w-1")
	w.Expect(first).NotTo(BeEmpty())
	w.Expect(second).NotTo(Equal(first))
	w.Expect(secret.OwnerReferences).To(ConsistOf(HaveField("UID", second)))
}

func (w *world) patchList() string {
	return "GET /apis/bootstrap.ichor.maesh.dev/v1alpha1/namespaces/" + w.namespace + "/talosconfigpatches"
}

// A machine boots only once, so its config must include a patch that was created before it, even if the cache has not
// seen the patch yet.
func TestPatchCreatedRightBeforeItsMachineIsApplied(t *testing.T) {
	w := newCluster(t)

	defer traffic.before(w.patchList(), func() { w.create(patchYAML) })()

	w.machine("w-1", worker, "")
	w.Expect(string(w.ready("w-1").Data["value"])).To(ContainSubstring("vm.max_map_count"))
	w.Expect(w.config("w-1").Status.Inputs).To(ContainElement(HaveField("Name", "sysctls")))
}

// A first render lists the patches from the API server, because the cache may be stale. Renders that overlap must share
// such a list, so 12 Machines may cause at most 6 lists, and each must still get the patch.
func TestConcurrentRendersShareALiveListOfPatches(t *testing.T) {
	const many = 12

	// The delayed list blocks the manager's workers.
	w := newWorldAlone(t)
	w.bundle()
	w.cluster()
	w.create(clusterConfigYAML)
	w.create(patchYAML)

	// Delay the first Machine's list until the others exist, so that their renders overlap.
	before := traffic.count(w.patchList())
	defer traffic.before(w.patchList(), func() {
		for i := 1; i < many; i++ {
			w.machineOf(fmt.Sprintf("many-%d", i))
		}

		// The controller reconciles each object at most once a second, which would otherwise spread the renders out.
		<-time.After(2 * time.Second)
	})()

	w.machineOf("many-0")

	for i := range many {
		w.Expect(string(w.ready(fmt.Sprintf("many-%d", i)).Data["value"])).To(ContainSubstring("vm.max_map_count"))
	}

	w.Expect(traffic.count(w.patchList())-before).To(BeNumerically("<=", many/2), "lists of patches")
}

// The MachinePool is deleted in the middle of a render: traffic.before runs its function just before the manager reads
// the Secret "registry". No data Secret may be written, and nothing may block the deletion.
func TestPoolDeletedDuringARenderGetsNoSecret(t *testing.T) {
	w := newRegistryCluster(t, unreported(registryYAML))
	// Give the pool an infrastructure kind that Cluster API can query: it finishes deleting a MachinePool only after
	// seeing that the infrastructure object is gone.
	w.create(strings.Replace(poolYAML, "kind: GenericInfrastructureMachinePool", "kind: GenericInfrastructureMachine", 1))

	defer traffic.before(w.sent("GET", "registry"), func() {
		w.delete(&clusterv1.MachinePool{}, "pool")

		// Delete the TalosConfig, as Cluster API does along with the MachinePool.
		config := &bootstrapv1.TalosConfig{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "pool"}}
		w.Expect(client.IgnoreNotFound(admin.Delete(t.Context(), config))).To(Succeed())
		w.machineOf("other")
		w.ready("other")
	})()
	w.ownedConfig("pool", "MachinePool", &clusterv1.MachinePool{})

	w.Eventually(read[corev1.Secret](w, "other")).ShouldNot(BeNil())
	w.rests() // the render has ended
	w.none("pool")
	w.Expect(admin.Get(t.Context(), client.ObjectKey{Namespace: w.namespace, Name: "pool"}, &bootstrapv1.TalosConfig{})).
		To(MatchError(ContainSubstring("not found")), "nothing holds it")
	w.awaitGone(&clusterv1.MachinePool{}, "pool")
}

// machineOf creates a Machine that owns its TalosConfig from the start.
func (w *world) machineOf(name string) {
	w.t.Helper()
	w.create(bareMachine(name))
	w.ownedConfig(name, "Machine", &clusterv1.Machine{})
}

// A Secret derived from the secrets bundle is deleted during the first machine's render. In the end, all cluster-wide
// Secrets and the machine's config must match the same bundle.
func TestSecretsDeletedDuringCreationConverge(t *testing.T) {
	t.Parallel()

	for _, name := range []string{"c-ca", "c-sa"} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.cluster()
			w.create(unreported(registryYAML))
			w.secret("registry", map[string]string{"password": registryPassword})

			// Delete the Secret in the middle of the render, just before the registry Secret is read. All cluster-wide Secrets
			// exist by then.
			defer traffic.before(w.sent("GET", "registry"), func() { w.delete(&corev1.Secret{}, name) })()

			w.machine("w-1", worker, "")
			w.Expect(string(w.ready("w-1").Data["value"])).To(ContainSubstring(w.opened().TrustdInfo.Token))
			w.expectSecretsMatchBundle()
		})
	}
}

// If the bundle is deleted during a render and regenerated for another machine, the first machine does not boot with the old one.
func TestBundleReplacedDuringARenderIsNotUsed(t *testing.T) {
	w := newClusterWithoutBundle(t)
	w.create(unreported(tunnelYAML))
	w.secret("wireguard", map[string]string{"private": wireguardKey})

	first := ""

	defer traffic.before(w.sent("GET", "wireguard"), func() {
		first = w.opened().TrustdInfo.Token

		for _, name := range ownSecrets {
			w.delete(&corev1.Secret{}, name)
		}

		// Wait until the manager has seen the bundle's deletion.
		w.reports("c", "SecretsBundleAvailable", "False", "NotCreated")

		w.machine("w-2", worker, "")
		w.Expect(string(w.ready("w-2").Data["value"])).To(ContainSubstring(w.opened().TrustdInfo.Token))
	})()

	w.machine("w-1", worker, "")
	data := string(w.ready("w-1").Data["value"])

	w.Expect(first).NotTo(BeEmpty())
	w.Expect(w.opened().TrustdInfo.Token).NotTo(Equal(first))
	w.Expect(data).To(ContainSubstring(w.opened().TrustdInfo.Token))
	w.expectSecretsMatchBundle()
}

// The cluster has no TalosClusterConfig, so the Talos version is unknown and the render fails. Further reconciles with
// the same error must not log it again.
func TestErrorIsLoggedOnceAcrossReconciles(t *testing.T) {
	w := newWorld(t)
	w.bundle()
	w.cluster()
	w.machine("w-1", worker, "")
	w.condition("w-1", rendered, "ConfigContractUnknown")

	w.reconcileAgain("w-1")
	w.reconcileAgain("w-1")

	w.Expect(occurrences(logs.lines(0), "Reconciler error", w.namespace, "Talos version is not specified")).To(Equal(1))
}

const sharedSecretYAML = clusterConfigYAML + `
  secretsRef: {name: mine}
  registries:
  - {host: a.example.com, username: puller, authSecretRef: {name: registry}}
  - {host: b.example.com, username: puller, authSecretRef: {name: registry}}
`

// The test counts the manager's GET requests for each Secret. The first machine costs one read each of the registry's
// Secret and the user's secrets bundle ("mine"). A second machine costs only one more read of the registry's Secret.
func TestReconcileReadsEachSecretFromTheAPIServerAtMostOnce(t *testing.T) {
	w := newWorld(t)
	w.secret("registry", map[string]string{"password": registryPassword})
	w.userBundle("mine")
	w.cluster()
	w.create(unreported(sharedSecretYAML))

	reads := func() map[string]int {
		found := map[string]int{}

		for _, name := range append(ownSecrets, "registry", "mine") {
			found[name] = traffic.count(w.sent("GET", name))
		}

		return found
	}

	before := reads()

	w.machine("w-1", worker, "")
	w.ready("w-1")
	w.rests() // the cluster-wide Secrets follow

	first := reads()
	for _, name := range []string{"registry", "mine"} {
		w.Expect(first[name]-before[name]).To(Equal(1), name)
	}

	w.machine("w-2", worker, "")
	w.ready("w-2")

	for name, count := range reads() {
		want := 0
		if name == "registry" {
			want = 1
		}

		w.Expect(count-first[name]).To(Equal(want), name)
	}
}

// awaitGone waits until the finalizers of a deleted object have ended.
func (w *world) awaitGone(object client.Object, name string) {
	w.t.Helper()
	w.Eventually(func() error {
		return admin.Get(w.t.Context(), client.ObjectKey{Namespace: w.namespace, Name: name}, object)
	}).
		Should(Satisfy(apierrors.IsNotFound))
}
