// SPDX-License-Identifier: Apache-2.0

package talosconfig_test

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

const registryPassword = "correct-horse-battery-staple"

const registryYAML = clusterConfigYAML + `
  registries:
  - host: registry.example.com
    username: puller
    authSecretRef: {name: registry}
`

const patchYAML = `
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: sysctls}
spec:
  layer: Cluster
  clusterSelector: {matchLabels: {site: lab}}
  documents:
  - kind: SysctlConfig
    sysctlConfig: {params: {vm.max_map_count: "262144"}}
`

// End to end: a cluster with only Machines gets its secrets, each Machine gets its config, and Cluster API copies the
// data Secret names.
// contract: the data Secret has the name, label, type, owner and key that the infrastructure provider expects.
func TestEachMachineGetsADataSecretWithItsRenderedConfig(t *testing.T) {
	w := newWorld(t)
	w.secret("registry", map[string]string{"password": registryPassword})
	w.cluster()
	w.create(registryYAML)
	w.create(patchYAML)
	w.machine("cp-1", controlPlane, "")
	w.machine("w-1", worker, "")

	for name, machineType := range map[string]string{"cp-1": "controlplane", "w-1": "worker"} {
		secret := w.ready(name)
		config := w.config(name)

		w.Expect(secret.Type).To(Equal(clusterv1.ClusterSecretType))
		w.Expect(secret.Labels).To(HaveKeyWithValue(clusterv1.ClusterNameLabel, "c"))
		w.Expect(secret.OwnerReferences).To(ConsistOf(ownerOf(config)))
		w.Expect(secret.Annotations).To(HaveKeyWithValue(bootstrapv1.ConfigContractAnnotation, "v1.14"))
		w.Expect(secret.Data).To(HaveLen(1))

		rendered, err := configloader.NewFromBytes(secret.Data["value"])
		w.Expect(err).NotTo(HaveOccurred())
		w.Expect(rendered.Machine().Type().String()).To(Equal(machineType))
		w.Expect(string(secret.Data["value"])).To(And(ContainSubstring(registryPassword), ContainSubstring("vm.max_map_count")))

		// Choosing a config contract does not imply an installation. A machine that boots from a platform image must not
		// install on disk "".
		w.Expect(string(secret.Data["value"])).NotTo(Or(contains("UnattendedInstallConfig", "install:", "installer")...))

		status := config.Status
		w.Expect(status.DataSecretName).To(Equal(name))
		w.Expect(status.ConfigContract).To(Equal("v1.14"))
		w.Expect(status.RenderedHash).To(HaveLen(64))
		w.Expect(status.ObservedGeneration).To(Equal(config.Generation))
		w.Expect(status.Inputs).To(ContainElements(
			bootstrapv1.RenderedInput{Kind: "Machine", Name: name, Generation: ptr.To[int64](1), Layer: "Base"},
			bootstrapv1.RenderedInput{Kind: "TalosClusterConfig", Name: "c", Generation: ptr.To[int64](1), Layer: "System"},
			bootstrapv1.RenderedInput{Kind: "Secret", Name: "registry", Layer: "System"},
			bootstrapv1.RenderedInput{Kind: "TalosConfigPatch", Name: "sysctls", Generation: ptr.To[int64](1), Layer: "Cluster"},
		))

		w.handedOver(name)
	}

	// The cluster-wide Secrets match each other and are owned by the Cluster, so that a move includes them.
	bundleSecret := w.stored("c-talos")

	bundle, pinned, err := secrets.FromSecret(bundleSecret, nil)
	w.Expect(err).NotTo(HaveOccurred())
	w.Expect(pinned.String()).To(Equal("v1.14"))

	for _, name := range ownSecrets {
		secret := w.stored(name)
		w.Expect(secret.OwnerReferences).To(ConsistOf(w.clusterOwner()), name)
		w.Expect(secret.Labels).To(HaveKeyWithValue(clusterv1.ClusterNameLabel, "c"), name)
		w.Expect(secret.Type).To(Equal(clusterv1.ClusterSecretType), name)
		w.Expect(secrets.CheckSupplied(bundle, "c", secret)).To(Succeed(), name)
	}
}

// events returns the reasons of the events about an object.
func (w *world) events(name string) func() []string {
	return func() []string {
		list := &eventsv1.EventList{}
		if err := admin.List(w.t.Context(), list, client.InNamespace(w.namespace)); err != nil {
			return nil
		}

		var reasons []string

		for _, event := range list.Items {
			if event.Regarding.Name == name {
				reasons = append(reasons, event.Reason)
			}
		}

		return reasons
	}
}

// A TalosConfig needs one write for its data Secret and one for its status, and none afterwards.
func TestTalosConfigBecomesReadyWithOneSecretAndOneStatusWrite(t *testing.T) {
	w := newWorldAlone(t)
	w.bundle()
	w.cluster()
	w.create(clusterConfigYAML)
	w.machine("first", worker, "")
	w.ready("first")
	w.rests()

	w.create(bareMachine("second"))

	// Wait until the manager has cached the Machine. Otherwise it would make an extra status write to report waiting for
	// the Machine.
	machine := &clusterv1.Machine{}
	w.get(machine, "second")
	w.seen(machine)

	before := len(traffic.in(w.namespace))
	w.ownedConfig("second", "Machine", machine)
	w.ready("second")

	// The test records a request when its response arrives, which can be after the write is visible.
	w.Eventually(func() []string { return traffic.in(w.namespace)[before:] }).Should(Equal([]string{
		// The manager lists these three kinds directly from the API server, because its caches may be stale.
		"GET talosclusterconfigs",
		"GET talosstorages",
		"GET talosconfigpatches",
		"POST secrets",
		"PUT talosconfigs/second/status",
	}))

	before = len(traffic.in(w.namespace))

	w.reconcileAgain("first")
	w.reconcileAgain("second")
	w.Expect(traffic.in(w.namespace)[before:]).To(BeEmpty(), "nothing changed, so nothing is read live or written")
}

// The Machine reports that Talos does not support its Kubernetes version, and gets no bootstrap data.
func TestUnsupportedKubernetesVersionBlocksBootstrap(t *testing.T) {
	w := newCluster(t)
	w.create(strings.Replace(bareMachine("w-1"), "v1.36.1", "v1.28.3", 1))

	machine := &clusterv1.Machine{}
	w.ownedConfig("w-1", "Machine", machine)
	w.Eventually(func() string {
		w.get(machine, "w-1")

		return conditions.GetMessage(machine, clusterv1.MachineBootstrapConfigReadyCondition)
	}).Should(And(contains("v1.28.3", "v1.14.1")...))

	w.Expect(conditions.IsFalse(w.config("w-1"), bootstrapv1.TalosConfigReadyCondition)).To(BeTrue())
	w.Expect(machine.Spec.Bootstrap.DataSecretName).To(BeNil())
	w.none("w-1")
}
