// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

func TestAJoinedMachineWithoutAVersionHasThatOfItsKubelet(t *testing.T) {
	g := NewWithT(t)
	scheme := runtime.NewScheme()
	g.Expect(clusterv1.AddToScheme(scheme)).To(Succeed())

	machine := func(name, version string) *clusterv1.Machine {
		m := &clusterv1.Machine{ObjectMeta: metaOf(name, "", 1)}
		m.Labels = map[string]string{clusterv1.ClusterNameLabel: "c"}
		m.Spec.Version = version
		m.Status.NodeRef.Name = name
		m.Status.NodeInfo = &corev1.NodeSystemInfo{KubeletVersion: "v1.34.3"}

		return m
	}

	reader := &Reader{cache: fake.NewClientBuilder().WithScheme(scheme).WithObjects(machine("a", ""), machine("b", "v1.35.4")).Build()}

	members, err := reader.members(t.Context(), &clusterv1.Cluster{ObjectMeta: metaOf("c", "", 1)})
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(peersOf(members)).To(HaveExactElements(
		HaveField("Machine.KubernetesVersion", "v1.34.3"), HaveField("Machine.KubernetesVersion", "v1.35.4")))
}

// The newest control-plane version of Cluster c is v1.35.10, although v1.35.9 sorts later as text. The Machine with
// v1.36.0 is a worker, and does not count.
func TestControlPlaneVersionsAreComparedAsNumbers(t *testing.T) {
	machines := make([]clusterv1.Machine, 4)
	for i, version := range []string{"v1.36.0", "v1.35.9", "v1.35.10", "v1.35.8"} {
		machines[i].Spec = clusterv1.MachineSpec{ClusterName: "c", Version: version}
		machines[i].Labels = map[string]string{clusterv1.MachineControlPlaneLabel: ""}
	}

	machines[0].Labels = nil

	g := NewWithT(t)
	newest := newestControlPlaneVersions(machines)
	g.Expect(newest["c"].String()).To(Equal("v1.35.10"))
	g.Expect(newest["other"].String()).To(BeEmpty())
}
