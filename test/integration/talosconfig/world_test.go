// SPDX-License-Identifier: Apache-2.0

package talosconfig_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/types"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/apimachinery/pkg/util/yaml"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// waitTimeout is the timeout for every expected event.
const waitTimeout = 2 * time.Minute

// world is a test environment: one namespace of the management cluster, with a Cluster named "c".
type world struct {
	*WithT
	t         *testing.T
	namespace string
}

// newWorld creates a test environment in a new namespace, and marks the test as parallel.
func newWorld(t *testing.T) *world {
	t.Helper()
	t.Parallel()

	return newWorldAlone(t)
}

// newCluster creates a test environment with a provisioned Cluster, its secrets bundle and its TalosClusterConfig.
func newCluster(t *testing.T) *world {
	t.Helper()

	w := newWorld(t)
	w.bundle()
	w.cluster()
	w.create(clusterConfigYAML)

	return w
}

// newClusterWithoutBundle is newCluster for tests in which Ichor generates the bundle.
func newClusterWithoutBundle(t *testing.T) *world {
	t.Helper()

	w := newWorld(t)
	w.cluster()
	w.create(clusterConfigYAML)

	return w
}

// newRegistryCluster is newCluster with the given TalosClusterConfig, and the registry's Secret to which that refers.
func newRegistryCluster(t *testing.T, config string) *world {
	t.Helper()

	w := newWorld(t)
	w.bundle()
	w.secret("registry", map[string]string{"password": registryPassword})
	w.cluster()
	w.create(config)

	return w
}

// newWorldAlone creates a test environment for a serial test: one that starts another manager, or that counts requests globally.
func newWorldAlone(t *testing.T) *world {
	t.Helper()

	w := &world{WithT: NewWithT(t), t: t}
	w.SetDefaultEventuallyTimeout(waitTimeout)
	w.SetDefaultEventuallyPollingInterval(50 * time.Millisecond)

	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "w-"}}
	w.Expect(admin.Create(t.Context(), namespace)).To(Succeed())
	w.namespace = namespace.Name

	return w
}

// create creates the objects of a YAML manifest in the test's namespace.
func (w *world) create(text string) {
	w.t.Helper()

	decoder := yaml.NewYAMLOrJSONDecoder(strings.NewReader(text), 4096)

	for {
		object := &unstructured.Unstructured{}
		if err := decoder.Decode(&object.Object); err != nil {
			return
		}

		object.SetNamespace(w.namespace)
		w.Expect(admin.Create(w.t.Context(), object)).To(Succeed(), "%s %s", object.GetKind(), object.GetName())
	}
}

func (w *world) delete(object client.Object, name string) {
	w.t.Helper()
	w.named(object, name)
	w.Expect(admin.Delete(w.t.Context(), object)).To(Succeed())
}

// get reads an object, which must exist.
func (w *world) get(object client.Object, name string) {
	w.t.Helper()
	w.named(object, name)
	w.Expect(admin.Get(w.t.Context(), client.ObjectKeyFromObject(object), object)).To(Succeed())
}

func (w *world) named(object client.Object, name string) {
	object.SetNamespace(w.namespace)
	object.SetName(name)
}

// seen waits until the manager's cache has the object as the test just wrote it. Otherwise the test's next write may
// arrive first.
func (w *world) seen(object client.Object) {
	w.t.Helper()
	w.Eventually(func(g Gomega) {
		cached, _ := object.DeepCopyObject().(client.Object)
		g.Expect(traffic.cache.Get(w.t.Context(), client.ObjectKeyFromObject(object), cached)).To(Succeed())

		order, err := resourceversion.CompareResourceVersion(cached.GetResourceVersion(), object.GetResourceVersion())
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(order).To(BeNumerically(">=", 0))
	}).Should(Succeed())
}

// change reads the named object into object, calls change to modify it, and updates it. It retries until the update succeeds.
func (w *world) change(object client.Object, name string, change func()) {
	w.t.Helper()
	w.update(object, name, change, func() error { return admin.Update(w.t.Context(), object) })
}

// changeStatus reads an object, changes its status and writes it.
func (w *world) changeStatus(object client.Object, name string, change func()) {
	w.t.Helper()
	w.update(object, name, change, func() error { return admin.Status().Update(w.t.Context(), object) })
}

func (w *world) update(object client.Object, name string, change func(), write func() error) {
	w.t.Helper()
	w.Eventually(func() error {
		w.named(object, name)

		if err := admin.Get(w.t.Context(), client.ObjectKeyFromObject(object), object); err != nil {
			return err
		}

		change()

		return write()
	}).Should(Succeed())
}

func (w *world) config(name string) *bootstrapv1.TalosConfig {
	w.t.Helper()

	config := &bootstrapv1.TalosConfig{}
	w.get(config, name)

	return config
}

// ready waits until the TalosConfig is ready, and returns its data Secret.
func (w *world) ready(name string) *corev1.Secret {
	w.t.Helper()
	w.Eventually(read[bootstrapv1.TalosConfig](w, name)).Should(And(
		haveCondition("Ready", "True"), HaveField("Status.Initialization.DataSecretCreated", HaveValue(BeTrue()))))

	return w.stored(name)
}

// handedOver waits until Cluster API has copied the name of the data Secret to the Machine.
func (w *world) handedOver(name string) {
	w.t.Helper()

	machine := &clusterv1.Machine{}
	w.Eventually(func() *string {
		w.get(machine, name)

		return machine.Spec.Bootstrap.DataSecretName
	}).Should(HaveValue(Equal(name)))
}

// condition waits until the named TalosConfig's condition is False with the given reason and a matching message, and
// returns the message.
func (w *world) condition(name, conditionType, reason string, message ...types.GomegaMatcher) string {
	w.t.Helper()

	var config *bootstrapv1.TalosConfig

	w.Eventually(func() (_ *bootstrapv1.TalosConfig, err error) {
		config, err = read[bootstrapv1.TalosConfig](w, name)()

		return config, err
	}).Should(And(
		haveCondition(conditionType, "False", HaveField("Reason", reason), HaveField("Message", And(message...))), haveCondition("Ready", "False")))

	return conditions.GetMessage(config, conditionType)
}

func haveCondition(conditionType, status string, fields ...types.GomegaMatcher) types.GomegaMatcher {
	return HaveField("Status.Conditions", ContainElement(And(HaveField("Type", conditionType), HaveField("Status", BeEquivalentTo(status)), And(fields...))))
}

// haveCurrentCondition also requires that the status describes the object's generation.
func haveCurrentCondition(conditionType, status, reason string, message []types.GomegaMatcher) types.GomegaMatcher {
	current := Satisfy(func(object client.Object) bool {
		observed, _ := HaveField("Status.ObservedGeneration", object.GetGeneration()).Match(object)

		return observed
	})

	return And(haveCondition(conditionType, status, HaveField("Reason", reason), HaveField("Message", And(message...))), current)
}

// read returns a function that reads an object, for polling.
func read[T any, P interface {
	*T
	client.Object
}](w *world, name string) func() (P, error) {
	return func() (P, error) {
		object := P(new(T))

		return object, admin.Get(w.t.Context(), client.ObjectKey{Namespace: w.namespace, Name: name}, object)
	}
}

// stored returns a Secret, which must exist.
func (w *world) stored(name string) *corev1.Secret {
	w.t.Helper()

	secret := &corev1.Secret{}
	w.get(secret, name)

	return secret
}

// awaitData waits until a data Secret has a matching machine config.
func (w *world) awaitData(name string, config types.GomegaMatcher) {
	w.t.Helper()
	w.Eventually(func() string { return string(w.stored(name).Data["value"]) }).Should(config)
}

// recreated deletes a Secret, and returns the one that takes its place.
func (w *world) recreated(secret *corev1.Secret) *corev1.Secret {
	w.t.Helper()
	w.delete(&corev1.Secret{}, secret.Name)
	w.Eventually(read[corev1.Secret](w, secret.Name)).ShouldNot(HaveField("UID", secret.UID))

	return w.stored(secret.Name)
}

// ownerOf returns the owner reference that a TalosConfig's data Secret must have.
func ownerOf(config *bootstrapv1.TalosConfig) metav1.OwnerReference {
	return metav1.OwnerReference{
		APIVersion: bootstrapv1.GroupVersion.String(), Kind: "TalosConfig", Name: config.Name, UID: config.UID, Controller: new(true),
	}
}

// clusterOwner returns the owner reference that the Cluster's secrets must have.
func (w *world) clusterOwner() metav1.OwnerReference {
	w.t.Helper()

	owner := &clusterv1.Cluster{}
	w.get(owner, "c")

	return metav1.OwnerReference{APIVersion: clusterv1.GroupVersion.String(), Kind: "Cluster", Name: owner.Name, UID: owner.UID}
}

// rests waits until the manager has been idle for longer than the batching delay, because other reconcilers react to
// newly created Secrets. It returns a function that lists the requests since then.
func (w *world) rests() (since func() []string) {
	w.t.Helper()

	sent := func() []string { return traffic.in(w.namespace) }
	before := len(w.awaitIdle(sent))

	return func() []string { return sent()[before:] }
}

// awaitIdle returns the requests once their number has not changed for longer than the batching delay.
func (w *world) awaitIdle(sent func() []string) []string {
	w.t.Helper()

	last := -1

	w.Eventually(func() int {
		before := last
		last = len(sent())

		return last - before
	}, waitTimeout, 4*settle).Should(BeZero())

	return sent()
}

// occurrences counts the lines that contain all the strings.
func occurrences(lines []string, texts ...string) (count int) {
	for _, line := range lines {
		if !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(line, text) }) {
			count++
		}
	}

	return count
}

// reconcileAgain triggers a reconcile of a TalosConfig with an irrelevant change, and waits for it to finish.
func (w *world) reconcileAgain(name string) {
	w.t.Helper()

	const again = "test.example.com/again"

	// Change it twice, because a reconcile that was already running may observe the first change.
	for range 2 {
		before := logs.size()
		reconciled := func() int { return occurrences(logs.lines(before), "Reconcile successful", w.namespace+"/"+name+`"`) }
		config := &bootstrapv1.TalosConfig{}
		w.change(config, name, func() {
			metav1.SetMetaDataAnnotation(&config.ObjectMeta, again, config.Annotations[again]+"again ")
		})
		w.Eventually(reconciled).ShouldNot(BeZero())
	}
}
