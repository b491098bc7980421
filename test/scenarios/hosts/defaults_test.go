// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"testing"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// The management cluster has no runtime extension.
func TestKubernetesUpgradeOfAClusterFromInitErasesNoHost(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityInMemory)
	l.create(1, 1, "--kubernetes-version", "v1.36.1")
	worker := l.MachineOn(firstWorker)

	controlPlane := &controlplanev1.TalosControlPlane{}
	l.Patch(controlPlane, "c-control-plane", func() { controlPlane.Spec.Version = "v1.36.2" })
	l.Eventually(func() *clusterv1.Machine { return scenario.Get(l, worker, &clusterv1.Machine{}) }).Should(HaveField("Status.NodeInfo.KubeletVersion", "v1.36.2"))
	l.UpToDate(2)

	l.Expect(l.MachineOn(firstWorker)).To(Equal(worker))
	l.Expect(l.nodes[firstWorker].CallCount("Reset")).To(BeZero())

	l.Step("the Cluster cannot be given another control plane", func() {
		for _, edit := range []func(*clusterv1.ContractVersionedObjectReference){
			func(ref *clusterv1.ContractVersionedObjectReference) { ref.Name = "another" },
			func(ref *clusterv1.ContractVersionedObjectReference) { ref.APIGroup = "controlplane.cluster.x-k8s.io" },
		} {
			before := scenario.Get(l, cluster, &clusterv1.Cluster{})
			after := before.DeepCopy()
			edit(&after.Spec.ControlPlaneRef)

			err := l.Client.Patch(l.Ctx, after, client.MergeFrom(before))
			l.Expect(err).To(And(MatchError(apierrors.IsForbidden, "is forbidden"), MatchError(ContainSubstring("spec.controlPlaneRef"))))
		}
	})
}
