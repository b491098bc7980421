// SPDX-License-Identifier: Apache-2.0

package talosconfig_test

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// A data Secret is named after its TalosConfig. If that name is reserved for a cluster-wide Secret, such as
// <cluster>-ca, the reconciler creates no data Secret, even if admission accepted the TalosConfig.
func TestReservedSecretNamesAreRejected(t *testing.T) {
	w := newCluster(t)

	for _, name := range []string{"c-ca", "later-talos"} {
		w.machine(name, worker, "")
		w.condition(name, dataSecret, "NameReserved", contains("Secret name "+name, "is reserved by Cluster", "another name")...)
	}

	w.machine("w-1", worker, "")
	w.ready("w-1")
	w.expectSecretsMatchBundle()
	w.none("later-talos")
}

// A machine config stored under the name of a cluster-wide Secret is reported, and is neither used nor modified.
func TestBootstrapDataUnderAReservedSecretNameIsReported(t *testing.T) {
	t.Parallel()

	for _, name := range []string{"c-talos", "c-etcd"} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.create("{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfig, metadata: {name: " + name + "}}")

			secret := &corev1.Secret{
				ObjectMeta: metav1.ObjectMeta{
					Namespace: w.namespace, Name: name, Labels: map[string]string{clusterv1.ClusterNameLabel: "a"},
					OwnerReferences: []metav1.OwnerReference{ownerOf(w.config(name))},
				},
				Type: clusterv1.ClusterSecretType, StringData: map[string]string{"value": "version: v1alpha1"},
			}
			w.Expect(admin.Create(t.Context(), secret)).To(Succeed())

			w.cluster()
			w.create(clusterConfigYAML)
			w.machine("w-1", worker, "")
			w.condition("w-1", bundleOK, "Mismatch", contains("secret "+name, "holds the bootstrap data of TalosConfig "+name, "another name")...)

			w.Expect(w.stored(name).ResourceVersion).To(Equal(secret.ResourceVersion))

			w.delete(&corev1.Secret{}, name)
			w.ready("w-1")
			w.expectSecretsMatchBundle()
		})
	}
}

// Ichor neither owns nor overwrites a data Secret that a user wrote, with or without the cluster label.
func TestUserWrittenBootstrapDataIsPreserved(t *testing.T) {
	t.Parallel()

	tests := map[string]struct {
		name, machine string
		labels        map[string]string
	}{
		"machine":          {name: "w-1", machine: "Machine"},
		"machine, labeled": {name: "w-1", machine: "Machine", labels: map[string]string{clusterv1.ClusterNameLabel: "c"}},
		"of a pool":        {name: "pool", machine: "MachinePool"},
		"pool, labeled":    {name: "pool", machine: "MachinePool", labels: map[string]string{clusterv1.ClusterNameLabel: "c"}},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.bundle()

			secret := &corev1.Secret{
				ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: test.name, Labels: test.labels},
				StringData: map[string]string{"value": "by hand"},
			}
			w.Expect(admin.Create(t.Context(), secret)).To(Succeed())

			w.cluster()
			w.create(clusterConfigYAML)

			if test.machine == "Machine" {
				w.create(machineWithData("w-1", "w-1"))
				w.ownedConfig(test.name, test.machine, &clusterv1.Machine{})
			} else {
				w.create(poolYAML)

				pool := &clusterv1.MachinePool{}
				w.change(pool, test.name, func() { pool.Spec.Template.Spec.Bootstrap.DataSecretName = new(test.name) })
				w.ownedConfig(test.name, test.machine, pool)
			}

			w.ready(test.name)
			w.reconcileAgain(test.name)
			w.Expect(conditions.GetReason(w.config(test.name), rendered)).To(Equal(bootstrapv1.TalosConfigAdoptedReason))

			w.Expect(w.stored(test.name).ResourceVersion).To(Equal(secret.ResourceVersion))
		})
	}
}

// The cache selects Secrets by label, so it misses a data Secret that has lost the label. The reconciler must find that
// Secret anyway and restore its label, instead of treating it as deleted.
func TestUnlabeledSecretIsStillFound(t *testing.T) {
	w := newCluster(t)
	w.machine("w-1", worker, "")
	w.ready("w-1")

	machine := &clusterv1.Machine{}
	w.changeStatus(machine, "w-1", func() { machine.Status.NodeRef.Name = "w-1" })

	secret := &corev1.Secret{}
	w.change(secret, "w-1", func() { secret.Labels = nil })
	w.Eventually(func() map[string]string { w.get(secret, "w-1"); return secret.Labels }).Should(HaveKeyWithValue(clusterv1.ClusterNameLabel, "c"))
	w.Eventually(func() string { return conditions.GetReason(w.config("w-1"), dataSecret) }).Should(Equal("Available"))

	// A foreign Secret already has the name w-2. The reconciler must detect that without rendering the config or trying to
	// create the Secret.
	w.secret("w-2", map[string]string{"value": "foreign"})
	w.machine("w-2", worker, "")
	w.condition("w-2", dataSecret, "ForeignSecret")

	posts := "POST /api/v1/namespaces/" + w.namespace + "/secrets"
	before := traffic.count(posts)
	w.reconcileAgain("w-2")
	w.Expect(traffic.count(posts)).To(Equal(before))
}
