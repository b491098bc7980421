// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"testing"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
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

// A reset keeps Talos on its disk. The management cluster has no runtime extension, which would accept the change in place.
func TestNewInstallDiskOfWorkersErasesNoHostUntilTheUserAsks(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityInMemory)
	l.Watch.Pause(invariants.Disturbances)
	l.create(1, 1)

	// The patches of init set the install disk, so they must not select the new pool.
	for _, patch := range scenario.List(l, &bootstrapv1.TalosConfigPatchList{}).Items {
		l.Patch(&patch, patch.Name, func() {
			patch.Spec.Layer = "Pool"
			patch.Spec.MachineSelector = &metav1.LabelSelector{
				MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "pool", Operator: metav1.LabelSelectorOpDoesNotExist}},
			}
		})
	}

	node := l.Boot(talossim.NodeOptions{Name: "two", Disks: []talossim.Disk{{Name: "vda", Size: 20 << 30}, {Name: "vdb", Size: 200 << 30}}})
	host := builder.Host("two", node.Address())
	host.Labels = map[string]string{"pool": "two"}
	withoutSurge := scenario.Get(l, "c-workers", &clusterv1.MachineDeployment{}).Spec.Rollout

	l.Create(builder.These{host}, builder.Workers(cluster, "two", 1).Label("pool", "two").
		On(builder.Hosts{HostSelector: &metav1.LabelSelector{MatchLabels: host.Labels}}).
		Config(func(spec *bootstrapv1.TalosConfigSpec) {
			spec.Install.Disk = "/dev/vda"
			spec.Platform = bootstrapv1.PlatformMetal
		}).
		With(func(deployment *clusterv1.MachineDeployment) { deployment.Spec.Rollout = withoutSurge }))
	l.UpToDate(3)

	next := &bootstrapv1.TalosConfigTemplate{Spec: scenario.Get(l, "two", &bootstrapv1.TalosConfigTemplate{}).Spec}
	next.Name = "next"
	next.Spec.Template.Spec.Install.Disk = "/dev/vdb"
	l.Create(builder.These{next})

	deployment := &clusterv1.MachineDeployment{}
	l.Patch(deployment, "two", func() { deployment.Spec.Template.Spec.Bootstrap.ConfigRef.Name = "next" })
	l.AwaitCondition(&clusterv1.Machine{}, l.MachineOn("two"), controlplanev1.MachineDeletionAllowedCondition, metav1.ConditionFalse)
	l.Expect(node.CallCount("Reset")).To(BeZero())

	l.Step("after a deletion by the user, the host says how to move Talos", func() {
		l.Delete(&clusterv1.Machine{}, l.MachineOn("two"))
		l.HostIs("two", infrastructurev1.HostClaimed, infrastructurev1.ConfigUnsuitableReason, "has Talos on /dev/vda", "selects /dev/vdb")
	})
}
