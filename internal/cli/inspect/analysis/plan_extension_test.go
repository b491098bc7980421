// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"errors"
	"os"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	runtimev1 "sigs.k8s.io/cluster-api/api/runtime/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// Without Ichor's runtime extension, Cluster API replaces workers for a Kubernetes upgrade. The plan warns of that and
// names the next missing step, which the test then takes: register the ExtensionConfig, let Cluster API discover it,
// and label the namespace. A pool that is replaced anyway needs no warning.
func TestPlanWarnsUntilTheExtensionServesTheWorkers(t *testing.T) {
	g := NewWithT(t)
	ctx := t.Context()
	scheme := runtime.NewScheme()
	g.Expect(errors.Join(corev1.AddToScheme(scheme), clusterv1.AddToScheme(scheme), runtimev1.AddToScheme(scheme))).To(Succeed())

	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(&clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{
		Namespace: "team", Name: "w1", Labels: map[string]string{clusterv1.ClusterNameLabel: "c", clusterv1.MachineDeploymentNameLabel: "workers"},
	}}).Build()

	tcp := &controlplanev1.TalosControlPlane{}
	config := &runtimev1.ExtensionConfig{}
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "team"}}
	warning := func() string {
		return ExtensionWarning(ctx, c, &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "c"}}, tcp)
	}

	tcp.Spec.NodeOperations.Pools = []controlplanev1.NodeOperationsPool{{MachineSelector: &metav1.LabelSelector{}, Strategy: controlplanev1.ReplacePool}}
	g.Expect(warning()).To(BeEmpty(), "the extension would decline")

	tcp.Spec.NodeOperations = controlplanev1.NodeOperationsSpec{Mode: controlplanev1.PlanOnlyMode}
	g.Expect(warning()).To(HavePrefix("Cannot check"), "the namespace is unreadable")

	g.Expect(c.Create(ctx, namespace)).To(Succeed())
	g.Expect(warning()).To(MatchRegexp("would replace the Machines of MachineDeployment workers.*EXP_RUNTIME_SDK.*EXP_IN_PLACE_UPDATES"))

	manifest, err := os.ReadFile("../../../../config/extension/extensionconfig.yaml")
	g.Expect(errors.Join(err, yaml.Unmarshal(manifest, config), c.Create(ctx, config))).To(Succeed())
	g.Expect(warning()).To(ContainSubstring("discovered no runtime extension"))

	config.Status.Handlers = []runtimev1.ExtensionHandler{{RequestHook: runtimev1.GroupVersionHook{Hook: "UpdateMachine"}}}
	g.Expect(c.Update(ctx, config)).To(Succeed())
	g.Expect(warning()).To(HaveSuffix("label the namespace to match controlplane.ichor.maesh.dev/in-place-updates=Enabled"))

	namespace.Labels = config.Spec.NamespaceSelector.MatchLabels
	g.Expect(c.Update(ctx, namespace)).To(Succeed())
	g.Expect(warning()).To(BeEmpty())
}
