// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func (r *reader) usesCAPD() {
	var running sync.WaitGroup
	defer running.Wait()

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()

	r.run("CLUSTER_TOPOLOGY=true clusterctl init --config clusterctl.yaml --infrastructure docker --wait-providers")

	nodes := capdNodes{World: r.newNetwork(talossim.Options{Kubernetes: true}), api: r.home.Client(), image: r.bootImage()}

	running.Go(func() {
		wait.UntilWithContext(ctx, func(ctx context.Context) {
			if err := nodes.sync(ctx); err != nil {
				GinkgoLogr.Error(err, "Failed to sync the simulated nodes, retrying")
			}
		}, time.Second/2)
	})

	isAvailable := func(controlPlanes, workers int) {
		r.eventually("kubectl get taloscontrolplane,machinedeployment capd -o jsonpath='{..status.replicas} {..status.availableReplicas}'").
			Should(Equal(fmt.Sprint(controlPlanes, workers, controlPlanes, workers)))
		r.run("kubectl wait cluster capd --for=condition=Available --timeout=3m", "clusterctl get kubeconfig capd >capd.kubeconfig")
		Expect(strings.Count(r.run("kubectl --kubeconfig capd.kubeconfig get nodes -o name"), "node/")).To(Equal(controlPlanes + workers))
		Eventually(nodes.Nodes, time.Minute).Should(HaveLen(controlPlanes + workers))
		Expect(slices.DeleteFunc(nodes.Nodes(), func(node *talossim.Node) bool { return !node.EtcdRuns() })).To(HaveLen(controlPlanes))
	}

	By("creating the cluster")
	createRSAAuthorities(ctx, Default, r.home.Client(), client.ObjectKey{Namespace: "default", Name: "capd"})
	r.follow("CONTROL_PLANE_ENDPOINT_HOST=192.0.2.10 clusterctl generate cluster capd --from '" + must(filepath.Abs("testdata/cluster-template-capd.yaml")) + "' >capd.yaml")
	r.eventually("kubectl apply -f capd.yaml").Should(ContainSubstring("devcluster")) // CAPD's webhooks have just started.
	isAvailable(1, 1)

	for _, replicas := range []int{3, 1} {
		By(fmt.Sprint("scaling the control plane and the workers to ", replicas))
		r.run(fmt.Sprint("kubectl scale taloscontrolplane,machinedeployment capd --replicas ", replicas))
		isAvailable(replicas, replicas)
	}

	By("deleting the cluster")
	r.run("kubectl delete cluster capd")
	r.eventually("kubectl get machines,devmachines,devclusters,talosconfigs,taloscontrolplanes -o name").Should(BeEmpty())
	Expect(nodes.Bootstraps()).To(Equal(1))
}

// capdNodes runs a simulated Talos node for each Machine that CAPD has provisioned. CAPD's in-memory backend itself
// reads no bootstrap data and reports no address.
type capdNodes struct {
	*talossim.World

	api   client.Client
	image string
}

func (c capdNodes) sync(ctx context.Context) error {
	list := &clusterv1.MachineList{}
	if err := c.api.List(ctx, list); err != nil {
		return err
	}

	nodes := map[string]*talossim.Node{}
	for _, node := range c.Nodes() {
		nodes[node.Name()] = node
	}

	for _, machine := range list.Items {
		if machine.Spec.ProviderID != "" && len(machine.Status.Addresses) == 0 && machine.DeletionTimestamp.IsZero() {
			if err := c.provide(ctx, &machine, nodes[machine.Name]); err != nil {
				return err
			}
		}

		if err := c.release(ctx, &machine, nodes[machine.Name]); err != nil {
			return err
		}
	}

	return nil
}

// nodeFinalizer keeps a DevMachine until its node is destroyed. A node that outlived it could register its deleted Node again.
const nodeFinalizer = "test.ichor.maesh.dev/node"

// release destroys the node of a deleted DevMachine, and gives any other the finalizer.
func (c capdNodes) release(ctx context.Context, machine *clusterv1.Machine, node *talossim.Node) error {
	object := devMachineOf(machine)
	if err := c.api.Get(ctx, client.ObjectKeyFromObject(object), object); err != nil {
		return client.IgnoreNotFound(err)
	}

	deleted := object.GetDeletionTimestamp() != nil
	if deleted && node != nil {
		return node.Destroy()
	}

	change := controllerutil.AddFinalizer
	if deleted {
		change = controllerutil.RemoveFinalizer
	}

	if !change(object, nodeFinalizer) {
		return nil
	}

	return c.api.Update(ctx, object)
}

func devMachineOf(machine *clusterv1.Machine) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(clusterv1.GroupVersionInfrastructure.WithKind("DevMachine"))
	object.SetNamespace(machine.Namespace)
	object.SetName(machine.Spec.InfrastructureRef.Name)

	return object
}

// provide boots a node from the Machine's bootstrap data unless it has one, and reports its address on the DevMachine.
func (c capdNodes) provide(ctx context.Context, machine *clusterv1.Machine, node *talossim.Node) (err error) {
	if node == nil {
		data := &corev1.Secret{}
		if err := c.api.Get(ctx, client.ObjectKey{Namespace: machine.Namespace, Name: *machine.Spec.Bootstrap.DataSecretName}, data); err != nil {
			return err
		}

		if node, err = c.Start(ctx, talossim.NodeOptions{Name: machine.Name, Image: c.image, ProviderID: machine.Spec.ProviderID}, data.Data["value"]); err != nil {
			return err
		}
	}

	return c.api.Status().Patch(ctx, devMachineOf(machine),
		client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"status":{"addresses":[{"type":"InternalIP","address":%q}]}}`, node.Address())))
}
