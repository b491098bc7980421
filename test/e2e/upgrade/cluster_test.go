// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package upgrade_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/cosi-project/runtime/pkg/safe"
	. "github.com/onsi/gomega"
	configres "github.com/siderolabs/talos/pkg/machinery/resources/config"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/clusterctl"
	"github.com/maesh-dev/ichor/test/framework/plantest"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

const (
	clusterName, controlPlaneName = "c", "cp"

	controlPlaneCount, workerCount = 3, 2
	nodeCount                      = controlPlaneCount + workerCount
)

// cluster is a simulated workload cluster in its own management cluster.
type cluster struct {
	*WithT

	t          *testing.T
	management *clusterctl.World
	client     client.Client
	object     *clusterv1.Cluster

	// upgraded is true once the new release is installed.
	upgraded bool
}

// newCluster installs the release in a checkout, and creates a cluster with it.
func newCluster(t *testing.T, checkout string) *cluster {
	t.Helper()

	c := &cluster{WithT: NewWithT(t), t: t}
	c.object = &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: clusterName}}
	c.SetDefaultEventuallyTimeout(4 * time.Minute)
	c.SetDefaultEventuallyPollingInterval(time.Second)

	var err error

	c.management, err = clusterctl.Start(t.Context(), clusterctl.Options{EarlierCheckout: checkout, FastRetry: true})
	c.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() {
		if t.Failed() {
			c.Expect(c.management.ShowLogs(t.Output())).To(Succeed())
		}

		c.Expect(c.management.Stop()).To(Succeed())
	})
	c.Expect(c.management.Init(t.Context(), clusterctl.EarlierVersion, "sim")).To(Succeed())

	admin, err := client.New(c.management.ManagementCluster.Config(), client.Options{Scheme: stage.NewScheme()})
	c.Expect(err).NotTo(HaveOccurred())

	c.client = client.NewNamespacedClient(admin, c.object.Namespace)

	c.create(
		builder.Cluster(clusterName).InMemory().ControlPlane(builder.ControlPlane(clusterName, controlPlaneName, controlPlaneCount)),
		builder.Workers(clusterName, "workers", workerCount),
	)

	c.Eventually(c.nodes).Should(HaveLen(nodeCount))

	return c
}

// create creates the builders' objects. It retries while a webhook is starting.
func (c *cluster) create(builders ...builder.Builder) {
	for _, object := range builder.Objects(builders...) {
		c.Eventually(func() error { return c.client.Create(c.t.Context(), object) }).Should(Succeed())
	}
}

func (c *cluster) upgradeIchor() {
	c.t.Log("Upgrade Ichor")

	target := "ichor:" + clusterctl.Version
	_, err := c.management.Run(c.t.Context(), "upgrade", "apply", "--bootstrap", target, "--control-plane", target, "--wait-providers")
	c.Expect(err).NotTo(HaveOccurred())

	c.upgraded = true
}

// node is the state that changes if a node is replaced, rebooted or reconfigured, or if its bootstrap data is rewritten.
type node struct {
	Machine                         types.UID
	BootID, ConfigHash, DataVersion string
}

// nodes returns the state of each node by Machine name.
func (c *cluster) nodes(g Gomega) map[string]node {
	nodes := map[string]node{}

	for _, machine := range c.machines(g) {
		g.Expect(machine.Status.GetTypedPhase()).To(Equal(clusterv1.MachinePhaseRunning), machine.Name)

		data := &corev1.Secret{}
		c.get(g, data, *machine.Spec.Bootstrap.DataSecretName)

		bootID, config := c.readNode(g, machine)
		nodes[machine.Name] = node{
			Machine: machine.UID, BootID: bootID, ConfigHash: fmt.Sprintf("%x", sha256.Sum256(config)), DataVersion: data.ResourceVersion,
		}
	}

	return nodes
}

// readNode returns a node's boot ID and active config.
func (c *cluster) readNode(g Gomega, machine clusterv1.Machine) (string, []byte) {
	ctx := c.t.Context()

	talos, err := stage.Talos(ctx, c.client, client.ObjectKeyFromObject(c.object), scenario.Address(machine))
	g.Expect(err).NotTo(HaveOccurred())

	boot, bootErr := safe.StateGet[*runtimeres.BootID](ctx, talos.COSI, runtimeres.NewBootID().Metadata())
	active, configErr := safe.StateGetByID[*configres.MachineConfig](ctx, talos.COSI, configres.ActiveID)
	g.Expect(errors.Join(bootErr, configErr, talos.Close())).To(Succeed())

	config, err := active.Container().Bytes()
	g.Expect(err).NotTo(HaveOccurred())

	return boot.TypedSpec().BootID, config
}

// createPatch sets a sysctl on all nodes, which needs no reboot.
func (c *cluster) createPatch(name, sysctl string) {
	c.create(builder.Patch(clusterName, name, builder.Sysctl(sysctl, "100")))
}

// awaitPatch waits until all nodes have a sysctl and the operations have ended.
func (c *cluster) awaitPatch(sysctl string) {
	c.Eventually(func(g Gomega) {
		for _, machine := range c.machines(g) {
			_, config := c.readNode(g, machine)
			g.Expect(bytes.Contains(config, []byte(sysctl))).To(BeTrue(), "%s lacks %s: %s", machine.Name, sysctl, c.plan(g).Message)
		}
	}).Should(Succeed())
	c.awaitIdle()
}

// awaitIdle waits until no operation is pending, running or failed, and the lease is free.
func (c *cluster) awaitIdle() {
	c.Eventually(func(g Gomega) {
		plan := c.plan(g)
		g.Expect(plan.UpToDate).To(Equal(nodeCount), plan.Message)
		g.Expect(c.lease(g)).To(BeEmpty())

		for _, machine := range c.machines(g) {
			g.Expect(machine.Annotations).NotTo(HaveKey(BeElementOf(controlplanev1.OperationAnnotation, controlplanev1.OperationFailedAnnotation)))
		}
	}).Should(Succeed())
}

// setNeverReady keeps a Machine's node unready while it runs an image with this suffix. An empty suffix clears the fault.
func (c *cluster) setNeverReady(machine *clusterv1.Machine, imageSuffix string) {
	faults := "null"
	if imageSuffix != "" {
		faults = fmt.Sprintf(`{"neverReady":%q}`, imageSuffix)
	}

	c.patch(&infrav1.SimMachine{}, machine.Spec.InfrastructureRef.Name, `{"spec":{"faults":%s}}`, faults)
}

func (c *cluster) annotate(object client.Object, name, key, value string) {
	c.patch(object, name, `{"metadata":{"annotations":{%q:%q}}}`, key, value)
}

// patch sends a merge patch, so that an old release receives no field that it does not know.
func (c *cluster) patch(object client.Object, name, format string, args ...any) {
	object.SetName(name)
	c.Expect(c.client.Patch(c.t.Context(), object, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, format, args...)))).To(Succeed())
}

func (c *cluster) get(g Gomega, object client.Object, name string) {
	g.Expect(c.client.Get(c.t.Context(), client.ObjectKey{Name: name}, object)).To(Succeed())
}

func (c *cluster) controlPlane(g Gomega) *controlplanev1.TalosControlPlane {
	controlPlane := &controlplanev1.TalosControlPlane{}
	c.get(g, controlPlane, controlPlaneName)

	return controlPlane
}

func (c *cluster) machines(g Gomega) []clusterv1.Machine {
	list := &clusterv1.MachineList{}
	g.Expect(c.client.List(c.t.Context(), list)).To(Succeed())

	return list.Items
}

func (c *cluster) workers() []*clusterv1.Machine {
	var workers []*clusterv1.Machine

	for _, machine := range c.machines(c) {
		if !util.IsControlPlaneMachine(&machine) {
			workers = append(workers, &machine)
		}
	}

	return workers
}

func (c *cluster) operationState(g Gomega, name string) nodeops.State {
	machine := &clusterv1.Machine{}
	c.get(g, machine, name)

	state, err := nodeops.StateOf(machine)
	g.Expect(err).NotTo(HaveOccurred())

	return state
}

func (c *cluster) lease(g Gomega) map[string]disruption.Entry {
	lease, err := disruption.Read(c.t.Context(), c.client, c.object)
	g.Expect(err).NotTo(HaveOccurred())

	return lease.Entries
}

// plan returns the published plan. Of an earlier release, which kept it in a ConfigMap, it reads only the summary.
func (c *cluster) plan(g Gomega) schedule.Plan {
	if !c.upgraded {
		var summary schedule.Summary

		published := &corev1.ConfigMap{}
		c.get(g, published, clusterName+"-node-plan")
		g.Expect(json.Unmarshal([]byte(published.Data["summary.json"]), &summary)).To(Succeed())

		return schedule.Plan{Summary: summary}
	}

	plan, err := plantest.Read(c.t.Context(), c.client, c.object)
	g.Expect(err).NotTo(HaveOccurred())

	return plan
}

const emptyPool = "empty"

// createEmptyPool creates a MachineDeployment without replicas, with a patch that breaks the rule kubelet-sysctl.
func (c *cluster) createEmptyPool() {
	c.create(
		builder.Workers(clusterName, emptyPool, 0).Label("pool", emptyPool),
		builder.Patch(clusterName, emptyPool, builder.Sysctl("vm.overcommit_memory", "2")).Pool("pool", emptyPool),
	)
}

// recordsKnownRules reports whether the release that created the cluster has listed its rules, which then block a new Machine.
func (c *cluster) recordsKnownRules() bool {
	bundle := &corev1.Secret{}
	c.get(c, bundle, secrets.BundleName(clusterName))

	return metav1.HasAnnotation(bundle.ObjectMeta, bootstrapv1.KnownRulesAnnotation)
}

// scaleUpEmptyPool waits until the pool's first Machine has bootstrap data.
func (c *cluster) scaleUpEmptyPool() {
	c.patch(&clusterv1.MachineDeployment{}, emptyPool, `{"spec":{"replicas":1}}`)
	c.Eventually(c.machines).Should(ContainElement(And(
		HaveField("Labels", HaveKeyWithValue("pool", emptyPool)),
		HaveField("Spec.Bootstrap.DataSecretName", Not(BeNil())),
	)))
}
