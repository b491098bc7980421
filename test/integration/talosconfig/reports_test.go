// SPDX-License-Identifier: Apache-2.0

package talosconfig_test

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// A CA Secret that conflicts with the bundle is reported and blocks new machines, until the user deletes it and Ichor
// recreates it. Each w.reports waits for a condition of the TalosClusterConfig "c": its type, status, reason and
// message.
func TestClusterConfigReportsAndClearsSecretErrors(t *testing.T) {
	w := newCluster(t)
	w.machine("w-1", worker, "")
	w.ready("w-1")
	w.reports("c", "SecretsBundleAvailable", "True", "Available")

	other := w.otherBundle()

	authority := &corev1.Secret{}
	w.change(authority, "c-ca", func() {
		authority.Data = map[string][]byte{"tls.crt": other.Certs.K8s.Crt, "tls.key": other.Certs.K8s.Key}
	})
	w.reports("c", "SecretsBundleAvailable", "False", "Mismatch", ContainSubstring(`secret c-ca: key "tls.crt": the certificate authority differs`))
	w.awaitEvent("ClusterSecretsFault", "secret c-ca", `key "tls.crt"`, "certificate authority differs")
	w.machine("w-2", worker, "")
	w.condition("w-2", bundleOK, "Mismatch", contains("secret c-ca", `key "tls.crt"`, "certificate authority")...)
	w.delete(authority, "c-ca")
	w.ready("w-2")
	w.expectSecretsMatchBundle()
	w.reports("c", "SecretsBundleAvailable", "True", "Available")

	for _, name := range secrets.AuthorityNames("c") {
		secret := &corev1.Secret{}
		w.change(secret, name, func() { delete(secret.Data, "tls.key"); delete(secret.Data, "tls.crt") })
		w.reports("c", "SecretsBundleAvailable", "False", "Mismatch", ContainSubstring("Cluster c: secret "+name+`: key "tls.`))
		w.reports("c", "Ready", "False", "NotReady", ContainSubstring("delete the Secret"))
		w.delete(secret, name)
		w.reports("c", "Ready", "True", "Ready")
	}

	// The TalosClusterConfig's status follows the Secrets that it references. Check it with a different bundle, with no
	// bundle reference, and with missing CAs.
	config := &bootstrapv1.TalosClusterConfig{}
	w.secret("other", map[string]string{"bundle": encode(w, other)})
	w.change(config, "c", func() { config.Spec.SecretsRef = &corev1.LocalObjectReference{Name: "other"} })
	w.reports("c", "SecretsBundleAvailable", "False", "Mismatch", ContainSubstring("spec.secretsRef"), ContainSubstring("other"))
	w.change(config, "c", func() { config.Spec.SecretsRef = nil })
	w.reports("c", "SecretsBundleAvailable", "True", "Available")
	w.change(config, "c", func() { config.Spec.AcceptedCAsSecretRef = &corev1.LocalObjectReference{Name: "roots"} })
	w.reports("c", "Ready", "False", "NotReady", ContainSubstring(`secret "roots" does not exist`))
	w.secret("roots", map[string]string{"talos.crt": string(other.Certs.OS.Crt)})
	w.reports("c", "Ready", "True", "Ready")
}

// Deleting the last machine that uses the lost secrets bundle allows a new one to be generated.
func TestLostBundleIsRegeneratedOnceUnused(t *testing.T) {
	w := newCluster(t)
	w.machine("w-1", worker, "")
	w.ready("w-1")

	w.handedOver("w-1")

	w.delete(&corev1.Secret{}, "c-talos")
	w.machine("w-2", worker, "")
	w.condition("w-2", bundleOK, "Missing", contains("Machine w-1")...)
	w.reports("c", "SecretsBundleAvailable", "False", "Missing", ContainSubstring("Machine w-1 of Cluster c already has bootstrap data"))

	// Delete the derived Secrets too, or they would be imported into the new bundle.
	for _, name := range secrets.AuthorityNames("c") {
		w.delete(&corev1.Secret{}, name)
	}

	w.delete(&clusterv1.Machine{}, "w-1")
	w.ready("w-2")
	w.reports("c", "SecretsBundleAvailable", "True", "Available")
}

// Secrets of an earlier Cluster with the same name are adopted as soon as a machine uses them.
func TestLeftoverSecretsAreAdoptedOnceAMachineUsesThem(t *testing.T) {
	w := newClusterWithoutBundle(t)

	bundle, err := sharedBundle()
	w.Expect(err).NotTo(HaveOccurred())

	secret := &corev1.Secret{StringData: map[string]string{secrets.BundleKey: encode(w, bundle)}}
	w.named(secret, "c-talos")
	// Make the bundle owned by a deleted Cluster of the same name. The owner reference has an unknown API version, so that
	// the garbage collector does not delete the Secret.
	secret.OwnerReferences = []metav1.OwnerReference{{APIVersion: "cluster.x-k8s.io/v1beta9", Kind: "Cluster", Name: "c", UID: "before"}}
	w.Expect(admin.Create(t.Context(), secret)).To(Succeed())
	w.machine("w-1", worker, "")
	w.reports("c", "SecretsBundleAvailable", "False", "Mismatch", ContainSubstring("belongs to an earlier Cluster c"))
	w.condition("w-1", bundleOK, "Mismatch", contains("earlier Cluster")...)

	// Create the data Secret as a restore from backup would.
	w.secret("restored", map[string]string{"value": "machine: {}"})
	w.create(machineWithData("restored", "restored"))
	w.ready("w-1")
	w.reports("c", "SecretsBundleAvailable", "True", "Available")
}

func TestSelectorsAreReevaluatedWhenClusterOrMachineLabelsChange(t *testing.T) {
	w := newWorld(t)
	w.bundle()
	w.cluster()
	w.create(strings.Replace(clusterConfigYAML, "clusterName: c", "clusterSelector: {matchLabels: {site: lab}}", 1))
	w.create(strings.Replace(patchYAML, "layer: Cluster", "layer: Cluster\n  machineSelector: {matchLabels: {role: worker}}", 1))
	w.machine("w-1", worker, "")
	w.ready("w-1")
	w.counts("sysctls", 1, 0)
	w.reports("c", "SecretsBundleAvailable", "True", "Available")

	// The Cluster is no longer selected.
	owner := &clusterv1.Cluster{}
	w.change(owner, "c", func() { owner.Labels["site"] = "store" })
	w.reports("c", "SecretsBundleAvailable", "False", "NoCluster", Equal("spec.clusterSelector selects none of the 1 Clusters in namespace "+w.namespace))
	w.patchReports("sysctls", "Effective", "Unknown", "NoCluster", ContainSubstring("spec.clusterSelector selects none"))
	w.counts("sysctls", 0, 0)

	// Restore the Cluster's label so that the patch selects it again. Then change the Machine's label so that the patch no
	// longer selects the Machine.
	w.change(owner, "c", func() { owner.Labels["site"] = "lab" })
	w.reports("c", "SecretsBundleAvailable", "True", "Available")
	w.counts("sysctls", 1, 0)

	machine := &clusterv1.Machine{}
	w.change(machine, "w-1", func() { machine.Labels["role"] = "idle" })
	w.counts("sysctls", 0, 0)
	w.patchReports("sysctls", "Effective", "Unknown", "NoMachines", Equal("Cluster c has no machine that machineSelector selects"))

	// Create a TalosClusterConfig with a misspelled Cluster name, and a patch that applies only by reference.
	config := &bootstrapv1.TalosClusterConfig{}
	patch := &bootstrapv1.TalosConfigPatch{}
	w.change(config, "c", func() {
		config.Spec.ClusterSelector = nil
		config.Spec.ClusterName = "cc"
	})
	w.reports("c", "SecretsBundleAvailable", "False", "NoCluster", ContainSubstring(`Cluster "cc" does not exist`))
	w.change(patch, "sysctls", func() {
		patch.Spec.ClusterSelector = nil
		patch.Spec.MachineSelector = nil
	})
	w.patchReports("sysctls", "Effective", "Unknown", "NoMachines", ContainSubstring("spec.patchRefs"))
}

// A paused object reports the pause for its latest generation, so that a tool which waits for observedGeneration is not
// blocked. It catches up when unpaused.
func TestPausedObjectsUpdateObservedGenerationAndResume(t *testing.T) {
	w := newCluster(t)
	w.create(patchYAML)
	w.machine("w-1", worker, "")
	w.ready("w-1")
	w.reports("c", "Paused", "False", "NotPaused")
	w.patchReports("sysctls", "Paused", "False", "NotPaused")

	pause := func(object metav1.Object) { object.SetAnnotations(map[string]string{clusterv1.PausedAnnotation: ""}) }

	config := &bootstrapv1.TalosConfig{}
	clusterConfig := &bootstrapv1.TalosClusterConfig{}
	patch := &bootstrapv1.TalosConfigPatch{}
	w.change(config, "w-1", func() { pause(config); config.Spec.PatchRefs = []bootstrapv1.PatchReference{{Name: "sysctls"}} })
	w.change(clusterConfig, "c", func() { pause(clusterConfig); clusterConfig.Spec.CertSANs = []string{"a.example.com"} })
	w.change(patch, "sysctls", func() { pause(patch); patch.Spec.Priority = new(int32(7)) })

	w.Eventually(read[bootstrapv1.TalosConfig](w, "w-1")).Should(And(
		HaveField("Status.ObservedGeneration", int64(2)), haveCondition("Paused", "True", HaveField("ObservedGeneration", int64(2)))))
	w.reports("c", "Paused", "True", "Paused", ContainSubstring("annotation"))
	w.patchReports("sysctls", "Paused", "True", "Paused", ContainSubstring("annotation"))

	w.change(clusterConfig, "c", func() { delete(clusterConfig.Annotations, clusterv1.PausedAnnotation) })
	w.change(patch, "sysctls", func() { delete(patch.Annotations, clusterv1.PausedAnnotation) })
	w.reports("c", "Paused", "False", "NotPaused")
	w.patchReports("sysctls", "Paused", "False", "NotPaused")
}

// Ichor labels the objects that a patch references, so that clusterctl move includes them. It does so only once, to
// avoid fighting another controller, and not while the Cluster is paused. The patch's Movable condition reports why a
// label is missing, including a lack of RBAC permission.
func TestReferencedObjectsAreLabeledForMove(t *testing.T) {
	w := newCluster(t)

	owner := &clusterv1.Cluster{}
	w.change(owner, "c", func() { owner.Spec.Paused = new(true) })
	w.seen(owner)
	w.secret("wireguard", map[string]string{"private": wireguardKey})
	w.create(tunnelYAML)
	w.patchReports("tunnel", "Movable", "False", "ClusterPaused", ContainSubstring("Secret wireguard: has no label"))

	secret := w.stored("wireguard")
	w.Expect(secret.Labels).NotTo(HaveKey(moveLabel))

	w.change(owner, "c", func() { owner.Spec.Paused = nil })
	w.patchReports("tunnel", "Movable", "True", "Movable")
	w.get(secret, "wireguard")
	w.Expect(secret.Labels).To(HaveKey(moveLabel))

	// Simulate another controller that removes the Secret's labels, including the clusterctl move label.
	w.change(secret, "wireguard", func() { secret.Labels = nil })
	w.patchReports("tunnel", "Movable", "False", "LabelRemoved", ContainSubstring("add it to the object's source manifest"))
	w.Expect(occurrences(traffic.in(w.namespace), "PATCH secrets/wireguard")).To(Equal(1))
	w.change(secret, "wireguard", func() { secret.Labels = map[string]string{"again": "1"} })
	w.patchReports("tunnel", "Ready", "True", "Ready")

	// The manager's RBAC permissions in this installation exclude ConfigMaps.
	w.create("{apiVersion: v1, kind: ConfigMap, metadata: {name: nfs}, data: {nfsmount.conf: 'nfsvers=4.1'}}")
	w.create(strings.NewReplacer("name: tunnel", "name: nfs", "kind: WireguardConfig", "kind: EtcFileConfig",
		"wireguardConfig: {name: wg0, privateKeySecretRef: {name: wireguard, key: private}, listenPort: 51820}",
		"etcFileConfig: {name: nfsmount.conf, mode: 420, contentsFrom: {configMapKeyRef: {name: nfs, key: nfsmount.conf}}}",
	).Replace(tunnelYAML))
	w.patchReports("nfs", "Movable", "False", "LabelRefused", ContainSubstring("ConfigMap nfs: has no label"), ContainSubstring("Forbidden"))
	w.patchReports("nfs", "Ready", "True", "Ready")

	config := &corev1.ConfigMap{}
	w.change(config, "nfs", func() { config.Labels = map[string]string{moveLabel: ""} })
	w.patchReports("nfs", "Movable", "True", "Movable")
	w.Expect(occurrences(traffic.in(w.namespace), "PATCH secrets/wireguard")).To(Equal(1))
}

// A patch is valid only while its machines' configs render. The test changes a machine's recorded contract to one that
// does not support its kernel arguments, which the patch's status must then report.
func TestPatchIsRevalidatedWhenAMachinesConfigContractChanges(t *testing.T) {
	w := newCluster(t)
	w.create(patchYAML)
	// Only the older Talos config contract supports kernel arguments.
	w.machine("w-1", worker, `configContract: v1.13
  install: {disk: /dev/sda, image: "factory.talos.dev/metal-installer/x:v1.14.1", extraKernelArgs: [quiet]}`)
	w.ready("w-1")
	w.counts("sysctls", 1, 0)
	w.patchReports("sysctls", "Valid", "True", "Valid")

	// The data Secret records the machine's contract.
	data := &corev1.Secret{}
	w.change(data, "w-1", func() { data.Annotations[bootstrapv1.ConfigContractAnnotation] = "v1.14" })
	w.patchReports("sysctls", "Valid", "False", "MachinesNotRendered", ContainSubstring("config contract v1.14 does not support kernel arguments"))
}

// Non-Latin text and lists of maximum length are reported within the size limit of a condition.
func TestLongAndNonLatinMessagesStayWithinTheConditionSizeLimit(t *testing.T) {
	w := newCluster(t)
	w.machine("w-1", worker, "")

	patch := &bootstrapv1.TalosConfigPatch{}
	w.named(patch, strings.Repeat("n", 253))

	documents := make([]string, 128)
	for i := range documents {
		documents[i] = fmt.Sprintf("{kind: SysctlConfig, sysctlConfig: {params: {kernel.x%d: '節🦀ü%d'}}}", i, i)
	}

	w.create(fmt.Sprintf("{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfigPatch, metadata: {name: %s, labels: {%s: %s}}, "+
		"spec: {layer: Cluster, clusterName: c, documents: [%s]}}",
		patch.Name, strings.Repeat("k", 63), strings.Repeat("v", 63), strings.Join(documents, ",")))
	w.counts(patch.Name, 1, 0)
	w.patchReports(patch.Name, "Ready", "True", "Ready")

	// Provoke the maximum number of errors, each of maximum length.
	for i := range documents {
		documents[i] = fmt.Sprintf("{kind: WireguardConfig, wireguardConfig: {name: wg%d, privateKeySecretRef: {name: %s, key: %s}}}",
			i, strings.Repeat("s", 253), strings.Repeat("k", 253))
	}

	w.create(fmt.Sprintf("{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfigPatch, metadata: {name: faults}, "+
		"spec: {layer: Cluster, clusterName: c, documents: [%s]}}", strings.Join(documents, ",")))
	w.patchReports("faults", "Valid", "False", "Invalid", ContainSubstring("does not exist"), ContainSubstring("more"))

	// A Machine that is deleted during a status update leaves nothing behind, and the other machines recover.
	machine := &clusterv1.Machine{}
	w.change(machine, "w-1", func() { metav1.SetMetaDataLabel(&machine.ObjectMeta, "a", "b") })
	w.delete(&bootstrapv1.TalosConfigPatch{}, "faults")
	w.patchReports(patch.Name, "Valid", "True", "Valid")
	w.patchReports(patch.Name, "Effective", "True", "Effective")
}
