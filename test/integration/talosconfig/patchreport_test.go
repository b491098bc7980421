// SPDX-License-Identifier: Apache-2.0

package talosconfig_test

import (
	"fmt"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/types"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// patchReports waits until a TalosConfigPatch has the condition for its current generation.
func (w *world) patchReports(name, conditionType, status, reason string, message ...types.GomegaMatcher) {
	w.t.Helper()
	w.Eventually(read[bootstrapv1.TalosConfigPatch](w, name)).Should(haveCurrentCondition(conditionType, status, reason, message))
}

// counts waits for the machine counts in the patch's status.
func (w *world) counts(name string, selected, applied int32) {
	w.t.Helper()
	w.Eventually(read[bootstrapv1.TalosConfigPatch](w, name)).
		Should(HaveField("Status.Machines", bootstrapv1.PatchMachinesStatus{Selected: &selected, Applied: &applied}))
}

// runs records which generation of the patch "sysctls" is applied on a machine's node.
func (w *world) runs(name string, generation int) {
	w.t.Helper()

	machine := &clusterv1.Machine{}
	w.change(machine, name, func() {
		metav1.SetMetaDataAnnotation(&machine.ObjectMeta, bootstrapv1.RunningInputsAnnotation,
			fmt.Sprintf(`[{"kind":"TalosConfigPatch","name":"sysctls","generation":%d,"layer":"Cluster"}]`, generation))
	})
}

// A patch's status must follow its machines as they are created, join and change. w.counts waits for the number of
// machines that the patch selects and the number that run it. w.patchReports waits for a condition: its type, status,
// reason and message. patchYAML is the patch "sysctls", for all machines.
func TestPatchStatusReportsMachineCountsEffectivenessAndErrors(t *testing.T) {
	w := newCluster(t)
	w.create(patchYAML)
	w.patchReports("sysctls", "Valid", "True", "Valid")
	w.patchReports("sysctls", "Effective", "Unknown", "NoMachines")
	w.counts("sysctls", 0, 0)

	// Create two workers that differ only in name, and a control-plane machine.
	w.machine("w-1", worker, `hostname: {source: MachineName}`)
	w.machine("w-2", worker, `hostname: {source: MachineName}`)
	w.machine("cp-1", controlPlane, "")
	w.ready("w-1")
	w.counts("sysctls", 3, 0)
	w.patchReports("sysctls", "Ready", "True", "Ready")
	w.patchReports("sysctls", "Effective", "True", "Effective")

	// Create a second patch that only repeats an existing setting, and therefore changes no machine's config.
	w.create(`
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: again}
spec:
  layer: Pool
  clusterName: c
  machineSelector: {matchLabels: {role: worker}}
  documents:
  - kind: SysctlConfig
    sysctlConfig: {params: {vm.max_map_count: "262144"}}
`)
	w.counts("again", 2, 0)
	w.patchReports("again", "Effective", "False", "ChangesNothing", Equal("Changes nothing on Machine w-1 and 1 similar"))
	w.patchReports("again", "Ready", "True", "Ready")

	// Without a record of its running config, a joined machine is assumed to run its bootstrap config.
	joined := &clusterv1.Machine{}
	w.changeStatus(joined, "w-1", func() { joined.Status.NodeRef.Name = "w-1" })
	w.counts("sysctls", 3, 1)
	w.counts("again", 2, 0)

	// Once a Machine records which patch generation its node runs, that record overrides its bootstrap config. The patch
	// counts as applied only on nodes that run its current generation.
	for i, name := range []string{"w-1", "w-2"} {
		w.runs(name, 2-i)
		w.counts("sysctls", 3, int32(i))
	}

	// Remove the role label from w-2, so that the patch "again" selects only w-1.
	machine := &clusterv1.Machine{}
	w.change(machine, "w-2", func() { delete(machine.Labels, "role") })
	w.counts("again", 1, 0)

	// Wait until the manager has stopped writing.
	since := w.rests()

	patch := &bootstrapv1.TalosConfigPatch{}
	w.change(patch, "again", func() { metav1.SetMetaDataAnnotation(&patch.ObjectMeta, "test.example.com/again", "1") })
	w.Consistently(since, 3*settle).Should(BeEmpty())
}

// A render error names the machine, layer, patch, document and field. An error caused by another object is attributed
// to that object.
func TestPatchErrorsNameTheirSource(t *testing.T) {
	w := newCluster(t)
	w.create(patchYAML)
	w.machine("w-1", worker, "")
	w.ready("w-1")
	w.create(`
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: tunnel}
spec:
  layer: Pool
  clusterName: c
  documents:
  - kind: WireguardConfig
    wireguardConfig:
      name: wg0
      privateKeySecretRef: {name: wireguard, key: private}
`)
	w.patchReports("tunnel", "Valid", "False", "Invalid",
		ContainSubstring("Machine w-1: Pool layer: TalosConfigPatch tunnel spec.documents[0]: WireguardConfig"), ContainSubstring(`secret "wireguard" does not exist`))
	w.patchReports("tunnel", "Ready", "False", "NotReady")
	w.patchReports("sysctls", "Valid", "False", "MachinesNotRendered", ContainSubstring("TalosConfigPatch tunnel"))

	w.secret("wireguard", map[string]string{"private": "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="})
	w.patchReports("tunnel", "Valid", "True", "Valid")
	w.patchReports("sysctls", "Valid", "True", "Valid")

	// Referenced objects are labeled for clusterctl move.
	w.Eventually(read[corev1.Secret](w, "wireguard")).Should(HaveField("Labels", HaveKey(moveLabel)))
}

// The annotation that overrides a validation rule takes effect although it does not change the patch's generation.
func TestAllowAnnotationUnblocksRendering(t *testing.T) {
	w := newCluster(t)
	w.create(`
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: etcd}
spec: {layer: Cluster, clusterName: c, documents: [{kind: Config, config: {cluster: {etcd: {extraArgs: {brand-new: ["1"]}}}}}]}
`)
	w.patchReports("etcd", "Valid", "True", "Valid")
	w.machine("cp-1", controlPlane, "")
	w.patchReports("etcd", "Valid", "False", bootstrapv1.TalosConfigPatchInvalidReason, ContainSubstring("[rule: etcd-config]"))

	patch := &bootstrapv1.TalosConfigPatch{}
	w.change(patch, "etcd", func() { metav1.SetMetaDataAnnotation(&patch.ObjectMeta, bootstrapv1.AllowAnnotation, "etcd-config") })
	w.ready("cp-1")
	w.patchReports("etcd", "Valid", "True", "Valid")
}
