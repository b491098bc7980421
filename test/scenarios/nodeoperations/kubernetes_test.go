// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	appsv1 "k8s.io/api/apps/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/intstr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const nextKubernetes = "v1.36.1"

func manifests(g Gomega, path string) []*unstructured.Unstructured {
	content, err := os.ReadFile("../../../" + path)
	g.Expect(err).NotTo(HaveOccurred())

	objects, err := management.DecodeYAML(content)
	g.Expect(err).NotTo(HaveOccurred())

	return objects
}

func (c *cluster) registerExtension() {
	c.Expect(installation.RegisterExtension(c.Ctx, c.ManagementCluster, "../../..", c.Namespace)).To(Succeed())
}

// runKubernetes reports whether the Machines have finished their update to a version.
func (c *cluster) runKubernetes(version string, names ...string) bool {
	return !slices.ContainsFunc(names, func(name string) bool {
		m := c.machine(name)

		return m.Spec.Version != version || m.Status.NodeInfo.KubeletVersion != version || metav1.HasAnnotation(m.ObjectMeta, clusterv1.UpdateInProgressAnnotation)
	})
}

func (c *cluster) kubeProxyImage() string {
	proxy := &appsv1.DaemonSet{}
	c.Expect(c.kubernetes.Get(c.Ctx, client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: "kube-proxy"}, proxy)).To(Succeed())

	return proxy.Spec.Template.Spec.Containers[0].Image
}

// An in-place upgrade changes nothing while an image cannot be pulled. It then takes two passes on the only node, each
// of which applies a config in try mode (TRY) and confirms it (NO_REBOOT). kube-proxy must end at the new version too.
func TestKubernetesIsUpgradedInPlaceWithoutAReboot(t *testing.T) {
	tier.OnlyLong(t) // CI has the upgrade path, and TestKubernetesUpgradeWaitsForItsImagesAndNeedsNoReboot.
	tier.AlsoReal(t)

	c := parallel(t, shape{full: true})
	node := c.Node(c.controlPlanes[0])
	tcp := &controlplanev1.TalosControlPlane{}

	node.SetFaults(talossim.Faults{ImageMissing: "kubelet:" + nextKubernetes})
	c.Patch(tcp, "cp", func() {
		tcp.Spec.Version = nextKubernetes
		tcp.Spec.Rollout.Strategy.Type = controlplanev1.InPlaceRollout
	})
	c.reports(controlplanev1.OperationPostponedReason, "failed to pull", "kubelet:"+nextKubernetes)
	c.Expect(c.changes()).To(BeEmpty())

	node.SetFaults(talossim.Faults{})
	c.eventually(func(g Gomega) { g.Expect(c.runKubernetes(nextKubernetes, c.all()...)).To(BeTrue()) })
	c.Settled(1)
	c.Expect(c.changes()).To(And(HaveLen(2*2), HaveEach(MatchRegexp(" (TRY|NO_REBOOT)$"))))
	c.Expect(c.kubeProxyImage()).To(HaveSuffix(nextKubernetes))
}

// Raising a topology's version must upgrade three control-plane nodes and the workers in place, without a reboot or a
// new Machine, even if the manager is killed at each step. The first pass changes one image on each control-plane node,
// the API server's. Only the second brings all five.
func TestKubernetesIsUpgradedInPlaceThroughAClusterClass(t *testing.T) {
	created := suite.New(t)
	replicas := tier.Pick(2, 5)

	for _, object := range manifests(created, "templates/sim/clusterclass-ichor.yaml") {
		switch object.GetKind() {
		case "SimClusterTemplate":
			created.Expect(unstructured.SetNestedField(object.Object, "Full", "spec", "template", "spec", "fidelity")).To(Succeed())
		case "ClusterClass":
			created.Expect(unstructured.SetNestedField(object.Object, "cp", "spec", "controlPlane", "naming", "template")).To(Succeed())
		}

		created.Create(builder.These{object})
	}

	// Without surge, Cluster API creates no extra Machine for an in-place update.
	workers := clusterv1.MachineDeploymentTopology{Class: "worker", Name: "workers", Replicas: new(int32(replicas))}
	workers.Rollout.Strategy.Type = clusterv1.RollingUpdateMachineDeploymentStrategyType
	workers.Rollout.Strategy.RollingUpdate.MaxSurge = new(intstr.FromInt32(0))
	workers.Rollout.Strategy.RollingUpdate.MaxUnavailable = new(intstr.FromInt32(2))

	created.Create(builder.Cluster(scenario.Cluster).Topology(clusterv1.Topology{
		ClassRef: clusterv1.ClusterClassRef{Name: "ichor"}, Version: kubernetesVersion, ControlPlane: clusterv1.ControlPlaneTopology{Replicas: new(int32(3))},
		Workers: clusterv1.WorkersTopology{MachineDeployments: []clusterv1.MachineDeploymentTopology{workers}},
		Variables: []clusterv1.ClusterVariable{
			{Name: "rolloutStrategy", Value: apiextensionsv1.JSON{Raw: []byte(`"InPlace"`)}},
			{Name: "talosVersion", Value: apiextensionsv1.JSON{Raw: []byte(`"` + builder.TalosVersion + `"`)}},
		},
	}))

	c := await(t, created, shape{controlPlanes: 3, workers: replicas})

	// Record how many images of the new Kubernetes version each applied config has. All API servers must precede the rest.
	newImages := make(chan int, 100)

	for _, name := range c.controlPlanes {
		c.Node(name).OnCall(func(_ context.Context, _ string, request any) {
			if apply, ok := request.(*machineapi.ApplyConfigurationRequest); ok && apply.GetMode() == machineapi.ApplyConfigurationRequest_NO_REBOOT {
				newImages <- strings.Count(string(apply.GetData()), ":"+nextKubernetes)
			}
		})
	}

	c.Step("upgrade while the manager is killed at each step", func() {
		object := &clusterv1.Cluster{}
		steps := c.killAtEachStep(
			func() { c.Patch(object, scenario.Cluster, func() { object.Spec.Topology.Version = nextKubernetes }) },
			func() bool { return c.runKubernetes(nextKubernetes, c.all()...) }, c.registerExtension)

		c.Expect(steps).To(ContainElements(each([]string{"cp kube-apiserver", "cp kube-controller-manager", "worker kubelet"}, "Pull", "Apply", "Try")))
		c.Settled(3)
		c.Machines(3 + replicas)
		c.Expect(c.kubeProxyImage()).To(HaveSuffix(nextKubernetes))
		c.Expect(c.changes()).To(HaveEach(MatchRegexp(" (TRY|NO_REBOOT)$")))

		for _, images := range []int{1, 1, 1, 5, 5, 5} {
			c.Expect(newImages).To(Receive(Equal(images)))
		}
	})
}
