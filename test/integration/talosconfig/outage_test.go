// SPDX-License-Identifier: Apache-2.0

package talosconfig_test

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

const overcommitYAML = `
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: overcommit}
spec:
  layer: Cluster
  clusterName: c
  documents: [{kind: Config, config: {machine: {sysctls: {vm.overcommit_memory: "2"}}}}]
`

// A patch that breaks an outage rule blocks the config of a new Machine (w-1). Once a joined node records that it runs
// the patch, the patch is evidently survivable, so the next Machine (w-2) gets its config.
func TestOutageCausingPatchBlocksNewMachinesUnlessANodeAlreadyRunsIt(t *testing.T) {
	w := newClusterWithoutBundle(t)
	w.machine("cp-1", controlPlane, "")
	w.ready("cp-1")

	w.create(overcommitYAML)
	w.machine("w-1", worker, "")
	w.condition("w-1", bootstrapv1.TalosConfigConfigRenderedCondition, bootstrapv1.TalosConfigValidationFailedReason, ContainSubstring("[rule: kubelet-sysctl]"))

	machine := &clusterv1.Machine{}
	w.change(machine, "cp-1", func() {
		machine.Annotations = map[string]string{bootstrapv1.RunningInputsAnnotation: `[{"kind":"TalosConfigPatch","name":"overcommit","generation":1}]`}
	})
	w.changeStatus(machine, "cp-1", func() { machine.Status.NodeRef.Name = "cp-1" })

	w.machine("w-2", worker, "")
	w.Expect(string(w.ready("w-2").Data["value"])).To(ContainSubstring("vm.overcommit_memory"))
}

// Upgrading Ichor must not block new machines because of a rule that is newer than the cluster. The patch is rejected
// while the bundle records the rule as known, and accepted once the bundle looks like one from an earlier release.
func TestNewerRuleDoesNotBlockTheOnlyWorkerOrAMachinePool(t *testing.T) {
	w := newClusterWithoutBundle(t)
	w.machine("cp-1", controlPlane, "")
	w.ready("cp-1")

	machine := &clusterv1.Machine{}
	w.changeStatus(machine, "cp-1", func() { machine.Status.NodeRef.Name = "cp-1" })

	w.create(strings.Replace(overcommitYAML, "layer: Cluster", "layer: Role\n  role: Worker", 1))
	w.machine("w-1", worker, "")
	w.condition("w-1", bootstrapv1.TalosConfigConfigRenderedCondition, bootstrapv1.TalosConfigValidationFailedReason, ContainSubstring("[rule: kubelet-sysctl]"))

	// An earlier release created the bundle without the annotation.
	bundle := &corev1.Secret{}
	w.change(bundle, "c-talos", func() { delete(bundle.Annotations, bootstrapv1.KnownRulesAnnotation) })

	w.machine("w-2", worker, "")
	w.Expect(string(w.ready("w-2").Data["value"])).To(ContainSubstring("vm.overcommit_memory"))
	w.Expect(string(w.pool().Data["value"])).To(ContainSubstring("vm.overcommit_memory"))
}

func TestDuplicateHostnameBlocksRenderingUntilOnePatchIsDeleted(t *testing.T) {
	const hostname = `
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: %s}
spec:
  layer: Machine
  clusterName: c
  machineSelector: {matchExpressions: [{key: cluster.x-k8s.io/control-plane, operator: %s}]}
  documents: [{kind: HostnameConfig, hostnameConfig: {hostname: copied}}]
`

	w := newClusterWithoutBundle(t)
	w.create(fmt.Sprintf(hostname, "first", "Exists"))
	w.create(fmt.Sprintf(hostname, "second", "DoesNotExist"))
	w.machine("cp-1", controlPlane, "")
	w.ready("cp-1")

	w.machine("w-1", worker, "")
	w.condition("w-1", bootstrapv1.TalosConfigConfigRenderedCondition, bootstrapv1.TalosConfigValidationFailedReason, ContainSubstring("also the hostname of cp-1"))

	w.delete(&bootstrapv1.TalosConfigPatch{}, "first")
	w.ready("w-1")
}
