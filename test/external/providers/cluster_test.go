// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package providers_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/plantest"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/sim/factorysim"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
	"github.com/maesh-dev/ichor/test/sim/talossim"
	"github.com/maesh-dev/ichor/test/tools"
)

const (
	controlPlanes = 3

	firstTalos, nextTalos           = "v1.14.0", "v1.14.1"
	firstKubernetes, nextKubernetes = "v1.35.4", "v1.36.1"

	templates = "../../../templates/"

	// resync replaces a provider's ten minutes, after which it notices changes that cause no event.
	resync = 10 * time.Second
)

// infrastructure fakes what lies between a provider and the simulated machines. One goroutine calls it, and retries after errors.
type infrastructure interface {
	// sync boots and destroys machines as the provider has requested.
	sync(ctx context.Context, api client.Client) error

	// providerID returns what the cloud controller manager sets on a Node.
	providerID(ctx context.Context, workload client.Client, node string) (string, error)
}

// hardware holds the simulated machines, which are named after their Machines.
type hardware struct {
	*talossim.World

	// schematic is the ID of the image that new machines boot.
	schematic atomic.Pointer[string]
}

func (h *hardware) boot(ctx context.Context, name, address string, userData []byte) error {
	image := "factory.example.com/installer/" + *h.schematic.Load() + ":" + firstTalos

	node, err := h.Start(ctx, talossim.NodeOptions{Name: name, Address: address, Image: image}, userData)
	if err == nil {
		node.UseVIPAsEndpoint()
	}

	return err
}

// node returns nil if there is no such machine.
func (h *hardware) node(name string) *talossim.Node {
	for _, node := range h.Nodes() {
		if node.Name() == name {
			return node
		}
	}

	return nil
}

// cluster is the cluster under test.
type cluster struct {
	*scenario.Scenario

	t              *testing.T
	hardware       *hardware
	infrastructure infrastructure
	stopFakes      func()
	factory        *factorysim.Factory
	longhorn       *scenario.Longhorn

	// variables are those of the template, as NAME=VALUE.
	variables []string

	// The state that converged waits for.
	workers           int32
	talos, kubernetes string
	extensions        []string
}

func newCluster(t *testing.T) *cluster {
	provider := providers[*providerName]
	c := &cluster{
		t: t, workers: 2, talos: firstTalos, kubernetes: firstKubernetes, extensions: provider.extensions,
		factory: factorysim.Start(t, slices.Concat(provider.extensions, longhornExtensions)...),
	}
	c.use(suite.New(t))
	c.startProvider(c.Stage)

	key := c.Key(scenario.Cluster)
	vip, _, err := c.Farm.Balance(machines.Cluster{ObjectKey: key, Fidelity: infrav1.FidelityInMemory}, "", 0)
	c.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() { c.Expect(c.Farm.CloseCluster(key)).To(Succeed()) })

	c.variables = []string{"CONTROL_PLANE_ENDPOINT_HOST=" + vip, "TALOS_VERSION=" + c.talos, "IMAGE_FACTORY_URL=" + c.factory.URL}
	c.hardware = &hardware{World: c.World()}
	c.hardware.schematic.Store(new(schematicID(c.extensions)))
	c.infrastructure = provider.start(c)
	c.startFakes()

	return c
}

// use selects the management cluster.
func (c *cluster) use(s *scenario.Scenario) {
	c.Scenario = s
	c.SetDefaultEventuallyTimeout(*stepTimeout)
	c.SetDefaultEventuallyPollingInterval(time.Second)
}

// startProvider runs the provider's manager with its own RBAC permissions and webhooks.
func (c *cluster) startProvider(on *stage.Stage) {
	installed, err := on.Install(c.Ctx, components.WithoutPods())
	c.Expect(err).NotTo(HaveOccurred())
	c.Expect(on.AwaitAggregatedRoles(c.Ctx, components.Others)).To(Succeed())

	manager, err := on.StartProvider(c.Ctx, harness.ProviderOptions{
		Name: *providerName, Program: input("manager"), Kubeconfig: installed.Kubeconfig, Webhooks: installed.Webhooks,
		Args: append([]string{"--leader-elect=false", "--sync-period=" + resync.String()}, providers[*providerName].flags...),
		Env:  []string{"POD_NAMESPACE=" + installed.Namespace},
	})
	c.Expect(err).NotTo(HaveOccurred())
	c.t.Cleanup(func() {
		if c.t.Failed() {
			c.Expect(on.ShowLogs(c.t.Output())).To(Succeed())
		}

		c.Expect(manager.Stop()).To(Succeed())
	})
}

// startFakes runs the infrastructure for the current management cluster.
func (c *cluster) startFakes() {
	var running sync.WaitGroup

	api := c.Client
	key := c.Key(scenario.Cluster)
	ctx, cancel := context.WithCancel(c.Ctx)

	running.Go(func() {
		wait.UntilWithContext(ctx, func(ctx context.Context) {
			if err := errors.Join(c.infrastructure.sync(ctx, api), c.initializeNodes(ctx, api, key)); err != nil {
				ctrl.Log.Error(err, "Failed to sync the fake infrastructure, retrying")
			}
		}, time.Second)
	})

	c.stopFakes = func() {
		cancel()
		running.Wait()
	}
	c.t.Cleanup(c.stopFakes)
}

// initializeNodes sets the provider ID of new Nodes. Source: k8s.io/cloud-provider, controllers/node, syncNode.
func (c *cluster) initializeNodes(ctx context.Context, api client.Client, key client.ObjectKey) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()

	workload, err := stage.Kubernetes(ctx, api, key)
	if err != nil {
		return client.IgnoreNotFound(err)
	}

	nodes := &corev1.NodeList{}
	if err := workload.List(ctx, nodes); err != nil {
		return err
	}

	for _, node := range nodes.Items {
		if node.Spec.ProviderID != "" {
			continue
		}

		if node.Spec.ProviderID, err = c.infrastructure.providerID(ctx, workload, node.Name); err != nil {
			return err
		}

		node.Spec.Taints = slices.DeleteFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == "node.cloudprovider.kubernetes.io/uninitialized" })

		if err := workload.Update(ctx, &node); err != nil {
			return err
		}
	}

	return nil
}

func (c *cluster) generate(file string) []*unstructured.Unstructured {
	command, err := tools.ClusterctlCommand(c.Ctx, c.t.TempDir(), "generate", "cluster", scenario.Cluster,
		"--from", templates+file, "--target-namespace", c.Namespace,
		"--kubernetes-version", c.kubernetes, "--control-plane-machine-count", "3", "--worker-machine-count", "2")
	c.Expect(err).NotTo(HaveOccurred())

	command.Env = append(command.Env, c.variables...)
	manifests, err := output(command)
	c.Expect(err).NotTo(HaveOccurred())

	return c.decode(string(manifests))
}

func (c *cluster) decode(manifests string) []*unstructured.Unstructured {
	objects, err := management.DecodeYAML([]byte(manifests))
	c.Expect(err).NotTo(HaveOccurred())

	return objects
}

func (c *cluster) create(objects ...*unstructured.Unstructured) {
	for _, object := range objects {
		object.SetNamespace(c.Namespace)
		c.Expect(c.Client.Create(c.Ctx, object, client.FieldValidation("Strict"))).To(Succeed())
	}
}

// run creates the cluster, runs the selected steps and deletes it. After each step, it must converge and the invariants
// must hold.
func (c *cluster) run(objects []*unstructured.Unstructured, names ...string) {
	if *onlySteps != "" {
		selected := strings.Split(*onlySteps, ",")
		for _, name := range selected {
			c.Expect(steps).To(HaveKey(name), "-steps")
		}

		names = slices.DeleteFunc(names, func(name string) bool { return !slices.Contains(selected, name) })
	}

	c.step("create", func() {
		c.create(objects...)
		c.converged()
	})

	for _, name := range names {
		c.step(name, func() {
			steps[name](c)
			c.converged()
		})
	}

	c.step("delete", c.delete)
}

func (c *cluster) step(name string, do func()) {
	start := time.Now()

	c.Step(name, do)
	c.t.Logf("%s passed in %s", name, time.Since(start).Round(time.Second))
}

// converged waits until all Machines are available, their nodes run what was requested, and Ichor has nothing left to do.
func (c *cluster) converged() {
	count := controlPlanes + int(c.workers)

	c.Eventually(func(g Gomega) {
		all := scenario.List(c, &clusterv1.MachineList{}).Items
		g.Expect(len(all)).To(Equal(count), "Machines")
		g.Expect(len(c.hardware.Nodes())).To(Equal(count), "simulated machines")

		for _, m := range all {
			node := c.hardware.node(m.Name)
			g.Expect(node != nil && conditions.IsTrue(&m, clusterv1.MachineAvailableCondition)).To(BeTrue(), "%s%s", m.Name, scenario.Describe(&m))
			g.Expect(m.Status.Addresses).To(ContainElement(HaveField("Address", node.Address())), m.Name)
			g.Expect(m.Status.NodeInfo).To(HaveField("KubeletVersion", c.kubernetes), m.Name)
			g.Expect(node.Version()).To(Equal(c.talos), m.Name)
			g.Expect(node.Extensions()).To(ConsistOf(c.extensions), m.Name)
		}

		object := scenario.Get(c, scenario.Cluster, &clusterv1.Cluster{})
		g.Expect(plantest.Read(c.Ctx, c.Client, object)).To(HaveField("UpToDate", count))
		g.Expect(disruption.Read(c.Ctx, c.Client, object)).To(HaveField("Entries", BeEmpty()))
		g.Expect(conditions.IsTrue(object, clusterv1.ClusterAvailableCondition)).To(BeTrue(), scenario.Describe(object))
		c.volumesAreWhole(g)
	}).Should(Succeed(), func() string {
		plan, _ := c.Ichor("plan")

		return plan + c.hardware.Transcript()
	})
	c.Settled(controlPlanes)
}

func (c *cluster) volumesAreWhole(g Gomega) {
	if c.longhorn == nil {
		return
	}

	c.Expect(c.longhorn.Violations()).To(BeEmpty())

	state, err := c.longhorn.State(c.Ctx)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(state.Volumes).NotTo(BeEmpty())

	for name, volume := range state.Volumes {
		g.Expect(state.UsableCopies(name)).To(HaveLen(volume.Spec.NumberOfReplicas), name)
	}
}

func (c *cluster) workerNames() (names []string) {
	for _, m := range scenario.List(c, &clusterv1.MachineList{}).Items {
		if !util.IsControlPlaneMachine(&m) {
			names = append(names, m.Name)
		}
	}

	return names
}

// changesNoNode requires that no machine is created, configured, rebooted or destroyed because of do.
func (c *cluster) changesNoNode(do func()) {
	before := c.hardware.Transcript()

	do()
	c.converged()
	c.Consistently(func() string { return strings.TrimPrefix(c.hardware.Transcript(), before) }, resync, time.Second).Should(BeEmpty())
}
