// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// A worker taint that Talos 1.13 cannot set is rejected when it is new or changed, and tolerated where it is already stored.
func TestUnsupportedWorkerTaintIsRejectedUnlessAlreadyStored(t *testing.T) {
	g := NewWithT(t)
	spec := func(value, more string) string {
		return "{layer: Role, role: Worker, clusterName: tainted, documents: [{kind: Config, config: {machine: {nodeTaints: {gpu: '" + value + ":NoSchedule'}}}}]" + more + "}"
	}
	update := func(spec string) error {
		return admin.Patch(t.Context(), object("TalosConfigPatch", "tainted", "{}"), mergePatch("{spec: "+spec+"}"), client.DryRunAll)
	}

	create(t, object("TalosConfigPatch", "tainted", spec("a", "")))
	create(t, object("TalosClusterConfig", "tainted", "{clusterName: tainted, talos: {version: v1.13.4}}"))
	create(t, &clusterv1.Cluster{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "tainted"},
		Spec:       clusterv1.ClusterSpec{ControlPlaneEndpoint: clusterv1.APIEndpoint{Host: "192.0.2.1", Port: 6443}},
	})

	rejected := MatchError(ContainSubstring("[rule: worker-taint]"))
	// The stored taint cannot get another value, but the patch's other fields can change.
	g.Eventually(update, time.Minute, 100*time.Millisecond).WithArguments(spec("b", "")).Should(rejected)
	g.Expect(update(spec("a", ", priority: 5"))).To(Succeed())

	// A new patch with the same taint needs the annotation that overrides the rule.
	fresh := object("TalosConfigPatch", "tainted-too", spec("a", ""))
	g.Expect(admin.Create(t.Context(), fresh, client.DryRunAll)).To(rejected)

	fresh.SetAnnotations(map[string]string{bootstrapv1.AllowAnnotation: "worker-taint"})
	g.Expect(admin.Create(t.Context(), fresh, client.DryRunAll)).To(Succeed())
}
