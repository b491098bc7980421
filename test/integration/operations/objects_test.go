// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"slices"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
)

// tenant is a test namespace with a Cluster named "c". No core manager runs, so the test does Cluster API's work itself.
type tenant struct {
	*WithT

	t         *testing.T
	namespace string
}

// newTenant creates the namespace and a provisioned Cluster.
func newTenant(t *testing.T, namespace string) *tenant {
	t.Helper()

	w := &tenant{WithT: NewWithT(t), t: t, namespace: namespace}
	w.SetDefaultEventuallyTimeout(waitTimeout)
	w.SetDefaultEventuallyPollingInterval(interval)

	// The namespace may exist, because several tests share the one that the kustomize overlays use.
	made := admin.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}})
	w.Expect(client.IgnoreAlreadyExists(made)).To(Succeed())
	w.create(builder.Cluster("c").With(func(cluster *clusterv1.Cluster) {
		cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: "c.example.com", Port: 6443}
	}).Config(func(config *bootstrapv1.TalosClusterConfigSpec) {
		config.Registries = []bootstrapv1.Registry{{
			Host: "registry.example.com", Username: "ichor", AuthSecretRef: &corev1.LocalObjectReference{Name: "registry"},
		}}
	}))

	owner := get(w, "c", &clusterv1.Cluster{})

	// Use a patch, because a manager may write to the Cluster at the same time.
	before := owner.DeepCopy()
	owner.Status.Initialization.InfrastructureProvisioned = new(true)
	w.Expect(admin.Status().Patch(t.Context(), owner, client.MergeFrom(before))).To(Succeed())

	return w
}

// withRegistry creates the Secret of the cluster's registry.
func (w *tenant) withRegistry() *tenant {
	w.t.Helper()
	w.secret("registry", map[string]string{"password": "hunter2-hunter2"})

	return w
}

func (w *tenant) create(builders ...builder.Builder) {
	w.t.Helper()

	for _, object := range builder.Objects(builders...) {
		object.SetNamespace(w.namespace)
		w.Expect(admin.Create(w.t.Context(), object)).To(Succeed(), "%T %s", object, object.GetName())
	}
}

// get reads an object that must exist in the tenant's namespace.
func get[T client.Object](w *tenant, name string, object T) T {
	w.t.Helper()
	w.Expect(admin.Get(w.t.Context(), w.key(name), object)).To(Succeed())

	return object
}

func (w *tenant) key(name string) client.ObjectKey {
	return client.ObjectKey{Namespace: w.namespace, Name: name}
}

// secret creates a Secret, or replaces its values.
func (w *tenant) secret(name string, values map[string]string) {
	w.t.Helper()

	for key, value := range values {
		search.Wrote(value, name+" "+key)
	}

	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: name}}
	w.Eventually(func() error {
		err := admin.Get(w.t.Context(), client.ObjectKeyFromObject(secret), secret)
		if client.IgnoreNotFound(err) != nil {
			return err
		}

		secret.Data = nil
		secret.StringData = values

		if err == nil {
			return admin.Update(w.t.Context(), secret)
		}

		return admin.Create(w.t.Context(), secret)
	}).Should(Succeed())
}

// labelled returns an option that sets a label on a TalosConfig before it is created.
func labelled(key, value string) func(*bootstrapv1.TalosConfig) {
	return func(config *bootstrapv1.TalosConfig) { config.Labels[key] = value }
}

// machine creates a Machine and the TalosConfig that it owns.
func (w *tenant) machine(name string, change ...func(*bootstrapv1.TalosConfig)) {
	w.t.Helper()
	w.owned(builder.Machine("c", name), change...)
}

// pool creates a MachinePool and the TalosConfig that it owns.
func (w *tenant) pool(name string, change ...func(*bootstrapv1.TalosConfig)) {
	w.t.Helper()
	w.owned(builder.Pool("c", name, 1), change...)
}

// owned creates a builder's objects and, as Cluster API would, makes the last one, a Machine or MachinePool, the owner
// of the TalosConfig.
func (w *tenant) owned(of builder.Builder, change ...func(*bootstrapv1.TalosConfig)) {
	w.t.Helper()

	objects := of.Objects()
	slices.Reverse(objects)

	owner := objects[0]
	kind := owner.GetObjectKind().GroupVersionKind() // the API server's response omits it

	for _, object := range objects {
		if config, ok := object.(*bootstrapv1.TalosConfig); ok {
			config.Labels = map[string]string{clusterv1.ClusterNameLabel: "c"}
			config.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(owner, kind)}

			for _, each := range change {
				each(config)
			}
		}

		object.SetNamespace(w.namespace)
		w.Expect(admin.Create(w.t.Context(), object)).To(Succeed(), "%T %s", object, object.GetName())
	}
}

// ready waits until the TalosConfig is ready, and returns its data Secret.
func (w *tenant) ready(name string) *corev1.Secret {
	w.t.Helper()

	config := &bootstrapv1.TalosConfig{}
	w.awaitCondition(config, name, "Ready", "Ready")

	return get(w, config.Status.DataSecretName, &corev1.Secret{})
}

// awaitCondition waits until the condition of an object has the reason and a message with all the strings.
func (w *tenant) awaitCondition(object client.Object, name, conditionType, reason string, texts ...string) {
	w.t.Helper()

	status := Equal(metav1.ConditionTrue)
	if reason != "Ready" && reason != "Paused" {
		status = Not(status)
	}

	fields := And(HaveField("Type", conditionType), HaveField("Status", status), HaveField("Reason", reason))

	for _, text := range texts {
		fields = And(fields, HaveField("Message", ContainSubstring(text)))
	}

	w.Eventually(func() (client.Object, error) {
		return object, admin.Get(w.t.Context(), w.key(name), object)
	}).Should(HaveField("Status.Conditions", ContainElement(fields)))
}

// faulty waits until rendering fails with the given reason and text.
func (w *tenant) faulty(name, reason, words string) {
	w.t.Helper()
	w.awaitCondition(&bootstrapv1.TalosConfig{}, name, bootstrapv1.TalosConfigConfigRenderedCondition, reason, words)
}

// untouched checks that no manager has written the TalosConfig or its Secret.
func (w *tenant) untouched(name string) {
	w.t.Helper()

	w.Expect(get(w, name, &bootstrapv1.TalosConfig{}).Status).To(Equal(bootstrapv1.TalosConfigStatus{}), name)
	w.Expect(admin.Get(w.t.Context(), w.key(name), &corev1.Secret{})).To(Satisfy(apierrors.IsNotFound), name)
}
