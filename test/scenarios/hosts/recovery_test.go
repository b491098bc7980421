// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"path/filepath"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// After the loss of the control plane and all management objects, the manifests, the secrets bundle and an etcd
// snapshot must bring the cluster back. The surviving worker must rejoin without a reboot or a new config. The test
// follows "Recover from Git" in docs/how-to/etcd-backup.md.
func TestManifestsBundleAndSnapshotBringALostClusterBack(t *testing.T) {
	tier.OnlyReal(t)
	t.Parallel()

	const controlPlane, renamed = "c-cp-1", "reinstalled"

	l := newLab(t, infrav1.FidelityFull)
	for _, name := range []string{controlPlane, firstWorker} {
		l.nodes[name] = l.Boot(talossim.NodeOptions{Name: name, Image: "ghcr.io/siderolabs/installer:" + nextTalos})
	}

	folder := l.Init("--endpoint", l.endpoint, "--control-plane", l.nodes[controlPlane].Address(), "--worker", l.nodes[firstWorker].Address())
	worker := l.nodes[firstWorker]
	snapshot := filepath.Join(t.TempDir(), "snapshot")
	bundle := &corev1.Secret{}

	etcd := func(command string) string {
		output, exit := l.Ichor("etcd", command, snapshot, "--timeout=3m")
		l.Expect(exit).To(BeZero(), output)

		return output
	}
	managed := func() {
		l.Settled(1)
		l.UpToDate(2)
		l.AwaitCondition(&controlplanev1.TalosControlPlane{}, l.ControlPlane().Name, controlplanev1.RolledOutCondition, metav1.ConditionTrue)
		l.Eventually(workload.ReadHolding).WithArguments(l.Ctx, l.Workload()).Should(HaveField("ID", string(scenario.Get(l, cluster, &clusterv1.Cluster{}).UID)))
	}

	l.Step("create and back up", func() {
		l.Apply(folder)
		managed()
		etcd("snapshot")

		scenario.Get(l, secrets.BundleName(cluster), bundle)
		bundle.ObjectMeta = metav1.ObjectMeta{Name: bundle.Name, Labels: bundle.Labels, Annotations: bundle.Annotations}
	})

	l.Step("lose the control plane and the Cluster", func() {
		for _, invariant := range []invariants.Invariant{invariants.Quorum, invariants.Disturbances, invariants.Bootstrap} {
			l.Watch.Pause(invariant)
		}

		l.editHost(controlPlane, func(host *infrastructurev1.TalosHost) { host.Spec.Release.Policy = infrastructurev1.ReleaseReset })
		l.Delete(&clusterv1.Cluster{}, cluster)
		l.Kubectl("delete", "--ignore-not-found", "-f", folder)
		l.Kubectl("delete", "secrets,configmaps", "--all")

		// Cluster API sees the deletion only after its health probe of the dead API server has timed out, which takes 5 seconds. If the
		// Cluster is back by then, it keeps its cache of Nodes, which is newer than the snapshot. A real outage outlasts that cache.
		time.Sleep(15 * time.Second) //nolint:forbidigo // No object shows that Cluster API has disconnected.

		// An automatic hostname changes with a reset, so the snapshot has another Node with the host's provider ID.
		l.nodes[controlPlane].SetFaults(talossim.Faults{Hostname: renamed})
	})

	l.Step("recover", func() {
		boots := worker.Boots()

		l.Create(builder.These{bundle})
		l.Apply(folder)
		l.Plans(controlplanev1.PlanControlPlaneLostReason)
		l.Expect(etcd("restore")).To(And(ContainSubstring("TalosHost %s still runs", firstWorker), Not(ContainSubstring("Failed"))))
		managed()

		nodes := &corev1.NodeList{}
		l.Expect(l.Workload().List(l.Ctx, nodes)).To(Succeed())
		l.Expect(nodes.Items).To(ConsistOf(HaveField("Name", renamed), HaveField("Name", firstWorker)))
		l.Expect(worker.Boots()).To(Equal(boots))
		l.Expect(worker.CallCount("ApplyConfiguration")).To(Equal(1))
		l.Expect(worker.CallCount("ServiceRestart")).To(Equal(1))
		l.Expect(l.Host(firstWorker).Annotations).NotTo(HaveKey(infrastructurev1.SurvivorAnnotation))

		plan, _ := l.Ichor("plan")
		l.Expect(plan).NotTo(ContainSubstring("would replace the Machines"), "workers without a version need no ExtensionConfig")
	})

	l.Step("a patch counts as rolled out once both nodes have it", func() {
		l.Create(builder.Patch(cluster, "sysctls", builder.Sysctl("vm.max_map_count", "262144")))
		l.AwaitCondition(&bootstrapv1.TalosConfigPatch{}, "sysctls", controlplanev1.RolledOutCondition, metav1.ConditionTrue)

		for name, node := range l.nodes {
			l.Expect(string(node.Config())).To(ContainSubstring("vm.max_map_count"), name)
		}
	})
}
