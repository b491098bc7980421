// SPDX-License-Identifier: Apache-2.0

package talosconfig_test

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

const poolYAML = `
apiVersion: cluster.x-k8s.io/v1beta2
kind: MachinePool
metadata: {name: pool, labels: {cluster.x-k8s.io/cluster-name: c}}
spec:
  clusterName: c
  replicas: 2
  template:
    metadata: {labels: {node.cluster.x-k8s.io/pool: spot}}
    spec:
      clusterName: c
      version: v1.36.1
      bootstrap:
        configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfig, name: pool}
      infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: GenericInfrastructureMachinePool, name: pool}
`

// pool creates a MachinePool with its TalosConfig, and waits for the data Secret.
func (w *world) pool() *corev1.Secret {
	w.t.Helper()
	w.create(poolYAML)
	w.ownedConfig("pool", "MachinePool", &clusterv1.MachinePool{})

	return w.ready("pool")
}

// One Secret serves all future instances of a MachinePool, so it is updated when an input changes, and only then.
// contract: a MachinePool can own a TalosConfig too.
// contract: a change of any input of a MachinePool is written into its Secret in place.
func TestMachinePoolSecretIsUpdatedWhenItsInputsChange(t *testing.T) {
	w := newRegistryCluster(t, registryYAML)

	first := w.pool()
	w.Expect(string(first.Data["value"])).To(And(ContainSubstring("node.cluster.x-k8s.io/pool: spot"), ContainSubstring(registryPassword)))
	w.Expect(w.config("pool").Status.Inputs).To(ContainElement(And(
		HaveField("Kind", "MachinePool"), HaveField("Name", "pool"), HaveField("Layer", "Base"), HaveField("Generation", HaveValue(BeNumerically(">", 0))))))

	secret := &corev1.Secret{}
	becomes := func(what string) {
		t.Helper()
		w.Eventually(func(g Gomega) {
			g.Expect(admin.Get(t.Context(), client.ObjectKey{Namespace: w.namespace, Name: "pool"}, secret)).To(Succeed())
			g.Expect(string(secret.Data["value"])).To(ContainSubstring(what))
			g.Expect(w.config("pool").Status.RenderedHash).To(Equal(secret.Annotations[bootstrapv1.RenderedHashAnnotation]))
		}).Should(Succeed())
		w.Expect(secret.UID).To(Equal(first.UID), "changed in place")
	}

	// A patch, a referenced Secret, the TalosClusterConfig and the pool's version are each an input.
	w.create(patchYAML)
	becomes("vm.max_map_count")
	w.Eventually(w.events("pool")).Should(ContainElement("DataSecretUpdated"))
	w.Expect(w.config("pool").Status.Inputs).To(ContainElement(HaveField("Name", "sysctls")))

	changeRegistry(map[string]string{"password": "after-the-rotation"})(w)
	becomes("after-the-rotation")

	clusterConfig := &bootstrapv1.TalosClusterConfig{}
	w.change(clusterConfig, "c", func() { clusterConfig.Spec.CertSANs = []string{"added.example.com"} })
	becomes("added.example.com")

	owner := &clusterv1.MachinePool{}
	w.change(owner, "pool", func() { owner.Spec.Template.Spec.Version = "v1.36.2" })
	becomes("v1.36.2")

	// Deleting the patch removes its settings.
	w.delete(&bootstrapv1.TalosConfigPatch{}, "sysctls")
	w.awaitData("pool", Not(ContainSubstring("vm.max_map_count")))

	secret = w.stored("pool")

	// The MachinePool keeps its Talos config contract: changing the cluster's default affects only new machines.
	w.change(clusterConfig, "c", func() { clusterConfig.Spec.Talos.ConfigContract = "v1.13" })

	// Scaling the MachinePool does not change its config, so the manager must not rewrite the data Secret or read any object twice.
	w.change(owner, "pool", func() { owner.Spec.Replicas = new(int32(3)) })
	w.reconcileAgain("pool")
	w.Expect(w.ready("pool").Data).To(Equal(secret.Data))
	w.Expect(secret.Annotations[bootstrapv1.RenderedHashAnnotation]).To(Equal(w.config("pool").Status.RenderedHash))
	since := w.rests()
	w.reconcileAgain("pool")
	w.Expect(since()).To(BeEmpty())
	w.Expect(w.config("pool").Status.ConfigContract).To(Equal("v1.14"))

	// A config contract set in the TalosConfig applies to the pool's new instances and stays pinned. A contract that the
	// instances' Talos version cannot read is rejected.
	config := &bootstrapv1.TalosConfig{}
	w.change(config, "pool", func() { config.Spec.ConfigContract = "v1.13" })
	w.Eventually(func() string { return w.config("pool").Status.ConfigContract }).Should(Equal("v1.13"))
	w.get(secret, "pool")
	w.Expect(secret.UID).To(Equal(first.UID))
	w.Expect(secret.Annotations).To(HaveKeyWithValue(bootstrapv1.ConfigContractAnnotation, "v1.13"))
	w.Expect(secret.Annotations[bootstrapv1.RenderedHashAnnotation]).To(Equal(w.config("pool").Status.RenderedHash))

	w.change(config, "pool", func() { config.Spec.ConfigContract = "" })
	w.reconcileAgain("pool")
	w.Expect(w.ready("pool").Data).To(Equal(secret.Data))

	w.change(clusterConfig, "c", func() { clusterConfig.Spec.Talos.Version = "v1.13.4" })
	w.change(config, "pool", func() { config.Spec.ConfigContract = "v1.14" })
	w.condition("pool", rendered, "RenderFailed", ContainSubstring("v1.14"))
	w.Expect(w.config("pool").Status.ConfigContract).To(Equal("v1.13"))
}

// A render error is reported on the MachinePool's TalosConfig. Meanwhile new instances boot from the last valid config.
func TestPoolKeepsItsSecretWhenTheRenderFails(t *testing.T) {
	w := newRegistryCluster(t, registryYAML)

	before := w.pool()

	w.delete(&corev1.Secret{}, "registry")
	w.condition("pool", rendered, "InvalidReference", ContainSubstring(`secret "registry" does not exist`))

	config := w.config("pool")
	w.Expect(conditions.IsTrue(config, dataSecret)).To(BeTrue())
	w.Expect(config.Status.DataSecretName).To(Equal("pool"))
	w.Expect(config.Status.RenderedHash).To(Equal(before.Annotations[bootstrapv1.RenderedHashAnnotation]))

	// The render error is memoized, so another reconcile reads nothing again.
	w.reconcileAgain("pool")
	since := w.rests()
	w.reconcileAgain("pool")
	w.Expect(since()).To(BeEmpty())

	w.Expect(w.stored("pool").ResourceVersion).To(Equal(before.ResourceVersion))

	w.secret("registry", map[string]string{"password": registryPassword})
	w.Expect(w.ready("pool").ResourceVersion).To(Equal(before.ResourceVersion), "the same config is not written again")
}

// All instances of a MachinePool share one machine config, so the config must not contain the name of any one instance.
// contract: the bootstrap data of a MachinePool is valid for every instance.
func TestMachineNameAsHostnameIsRejectedForAMachinePool(t *testing.T) {
	w := newCluster(t)

	before := w.pool()

	config := &bootstrapv1.TalosConfig{}
	w.change(config, "pool", func() { config.Spec.Hostname.Source = bootstrapv1.HostnameSourceMachineName })
	w.condition("pool", rendered, "RenderFailed", ContainSubstring("all machines of a MachinePool share one config"))

	w.Expect(w.stored("pool").ResourceVersion).To(Equal(before.ResourceVersion))
}

// A TalosStorage that selects a MachinePool breaks the rule data-loss, so the pool keeps its existing data Secret. Once
// the selector excludes the pool, it is ready again with unchanged data.
func TestLonghornDisksDoNotReachAMachinePool(t *testing.T) {
	w := newCluster(t)

	before := w.pool()

	w.create(`
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosStorage
metadata: {name: longhorn}
spec: {clusterName: c, preset: longhorn-v1, volume: {type: Directory}}
`)
	w.condition("pool", rendered, "ValidationFailed", And(ContainSubstring("MachinePool pool"), ContainSubstring("[rule: data-loss]")))
	w.Expect(conditions.IsTrue(w.config("pool"), dataSecret)).To(BeTrue())

	storage := &bootstrapv1.TalosStorage{}
	w.change(storage, "longhorn", func() {
		storage.Spec.MachineSelector = &metav1.LabelSelector{MatchLabels: map[string]string{"storage": "longhorn"}}
	})
	w.Expect(w.ready("pool").Data).To(Equal(before.Data))
}

func TestMachinePoolSecretIsRestoredIfItsValueOrHashAnnotationIsRemoved(t *testing.T) {
	w := newCluster(t)

	before := w.pool()
	secret := &corev1.Secret{}

	for name, damage := range map[string]func(){
		"no value": func() { secret.Data = map[string][]byte{"other": []byte("kept")} },
		"no hash":  func() { delete(secret.Annotations, bootstrapv1.RenderedHashAnnotation) },
	} {
		t.Run(name, func(t *testing.T) {
			w.change(secret, "pool", damage)
			w.Eventually(func(g Gomega) {
				now := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "pool"}}
				g.Expect(admin.Get(t.Context(), client.ObjectKeyFromObject(now), now)).To(Succeed())
				g.Expect(now.Data["value"]).To(Equal(before.Data["value"]))
				g.Expect(now.Annotations).To(HaveKeyWithValue(bootstrapv1.RenderedHashAnnotation, before.Annotations[bootstrapv1.RenderedHashAnnotation]))
			}).Should(Succeed(), name)
		})
	}

	w.Eventually(w.events("pool")).Should(ContainElement("DataSecretUpdated"))
}

// A pool Secret that an older Ichor rendered differently is kept until an input changes: upgrading Ichor must not
// replace the instances of every pool. Neither must a move, which changes every UID and resource version.
func TestPoolSecretSurvivesAnIchorUpgradeAndAMove(t *testing.T) {
	w := newRegistryCluster(t, registryYAML)
	w.create(patchYAML)

	fingerprint := w.pool().Annotations[bootstrapv1.InputsFingerprintAnnotation]
	w.Expect(fingerprint).To(MatchRegexp("^[0-9a-f]{64}$"))

	const older = "version: v1alpha1 # as an older Ichor wrote it\n"

	hash := sha256.Sum256([]byte(older))
	secret := &corev1.Secret{}
	w.change(secret, "pool", func() {
		secret.Data["value"] = []byte(older)
		secret.Annotations[bootstrapv1.RenderedHashAnnotation] = hex.EncodeToString(hash[:])
	})

	// Recreate the Secret with the same content but a new UID.
	w.delete(&corev1.Secret{}, "registry")
	w.secret("registry", map[string]string{"password": registryPassword})
	w.reconcileAgain("pool")
	w.Eventually(func() string { return w.config("pool").Status.RenderedHash }).Should(Equal(hex.EncodeToString(hash[:])))

	after := w.ready("pool")
	w.Expect(string(after.Data["value"])).To(Equal(older))
	w.Expect(after.ResourceVersion).To(Equal(secret.ResourceVersion))

	// A new registry password is a changed input, so the Secret is rewritten.
	changeRegistry(map[string]string{"password": "another-one"})(w)
	w.Eventually(func() string { w.get(after, "pool"); return string(after.Data["value"]) }).Should(ContainSubstring("another-one"))
	w.Expect(after.Annotations[bootstrapv1.InputsFingerprintAnnotation]).To(And(MatchRegexp("^[0-9a-f]{64}$"), Not(Equal(fingerprint))))
	w.Eventually(w.events("pool")).Should(ContainElement("DataSecretUpdated"))
}

// Managers of different builds can render different configs from the same inputs. Even if the other manager overwrites
// every config that differs from its own, this one writes once per input change, so the two do not fight over the
// Secret.
func TestManagersOfDifferentBuildsDoNotFightOverAPoolSecret(t *testing.T) {
	w := newCluster(t)

	secret := w.pool()

	// other is the config that a manager of another Ichor build writes.
	other := func() {
		value := "version: v1alpha1 # of another build, after " + secret.Annotations[bootstrapv1.RenderedHashAnnotation] + "\n"
		hash := sha256.Sum256([]byte(value))

		w.change(secret, "pool", func() {
			secret.Data["value"] = []byte(value)
			secret.Annotations[bootstrapv1.RenderedHashAnnotation] = hex.EncodeToString(hash[:])
			secret.Annotations[bootstrapv1.InputsFingerprintAnnotation] = strings.Repeat("0", 64)
		})
	}

	for _, change := range []func(){func() {}, func() { w.create(patchYAML) }} {
		change()
		w.Eventually(func() string {
			w.get(secret, "pool")
			return secret.Annotations[bootstrapv1.InputsFingerprintAnnotation]
		}).ShouldNot(HavePrefix("0000"))
		w.reconcileAgain("pool")

		written := traffic.count(w.sent("PATCH", "pool"))
		other()

		version := secret.ResourceVersion

		w.Eventually(func() string { return w.config("pool").Status.RenderedHash }).Should(
			Equal(secret.Annotations[bootstrapv1.RenderedHashAnnotation]), "the status describes the stored config")
		w.reconcileAgain("pool")
		w.reconcileAgain("pool")
		w.Expect(w.ready("pool").ResourceVersion).To(Equal(version))
		w.Expect(traffic.count(w.sent("PATCH", "pool"))).To(Equal(written))
	}
}

// An error that affects a pool's future instances is reported while it lasts, even if the pool has not changed.
func TestMachinePoolConfigReportsAMismatchedCAOrLostSecretsBundle(t *testing.T) {
	w := newCluster(t)
	w.machine("w-1", worker, "")
	w.ready("w-1")

	before := w.pool()
	bundle := encode(w, w.opened())

	other := w.otherBundle()

	secret := &corev1.Secret{}
	w.change(secret, "c-ca", func() {
		secret.Data = map[string][]byte{"tls.crt": other.Certs.K8s.Crt, "tls.key": other.Certs.K8s.Key}
	})
	w.condition("pool", bundleOK, "Mismatch", contains("secret c-ca", "certificate authority")...)

	w.delete(&corev1.Secret{}, "c-ca")
	w.ready("pool")
	w.Expect(conditions.IsTrue(w.config("pool"), bundleOK)).To(BeTrue())

	w.delete(&corev1.Secret{}, "c-talos")
	w.condition("pool", bundleOK, "Missing", contains("secret c-talos does not exist", "MachinePool pool")...)
	w.Expect(conditions.IsTrue(w.config("pool"), dataSecret)).To(BeTrue(), "the Secret still exists")

	// The TalosConfig of w-1 also reports the lost bundle, but stays Ready because its data Secret already exists.
	w.reconcileAgain("w-1")
	w.Eventually(func() string { return conditions.GetReason(w.config("w-1"), bundleOK) }).Should(Equal("Missing"))
	w.Expect(conditions.IsTrue(w.config("w-1"), bootstrapv1.TalosConfigReadyCondition)).To(BeTrue())

	w.secret("c-talos", map[string]string{"bundle": bundle})
	w.Expect(w.ready("pool").Data).To(Equal(before.Data))
	w.reconcileAgain("w-1")
	w.Eventually(func() bool { return conditions.IsTrue(w.config("w-1"), bundleOK) }).Should(BeTrue())
}

// An immutable data Secret cannot be updated. The error is reported once, and deleting the Secret fixes it.
func TestImmutablePoolSecretIsReported(t *testing.T) {
	w := newCluster(t)
	w.pool()

	secret := &corev1.Secret{}
	w.change(secret, "pool", func() { secret.Immutable = new(true) })
	w.create(patchYAML)
	w.condition("pool", rendered, "RenderFailed", contains("secret pool", "is immutable", "delete it")...)

	w.delete(&corev1.Secret{}, "pool")
	w.Expect(string(w.ready("pool").Data["value"])).To(ContainSubstring("vm.max_map_count"))
}
