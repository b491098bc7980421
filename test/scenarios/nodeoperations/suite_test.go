// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/plantest"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	talos112, talos113, talos114 = "v1.12.11", "v1.13.9", "v1.14.1"

	// kubernetesVersion is supported by all three Talos versions in these tests.
	kubernetesVersion = "v1.35.4"
)

var (
	suite     *scenario.Suite
	schematic = strings.Repeat("a", 64)
)

func TestMain(m *testing.M) {
	tier.PreferVirtual()
	scenario.Main(m, &suite, stage.Options{
		Machines:         machines.Options{Schematics: map[string][]string{schematic: {"iscsi-tools"}}},
		CAPIFeatureGates: map[string]bool{"ClusterTopology": true, "RuntimeSDK": true, "InPlaceUpdates": true},
	})
}

// shape describes a test cluster. The defaults are one control-plane Machine, Talos 1.13 and the in-memory Kubernetes API.
type shape struct {
	controlPlanes, workers int
	talos                  string
	full                   bool
	network                bootstrapv1.NetworkSpec
}

// cluster is a running test cluster. Its workers are named w1, w2 and so on, and have the labels role=worker and name=NAME.
type cluster struct {
	*scenario.Scenario

	t                      *testing.T
	controlPlanes, workers []string
	kubernetes             client.Client

	mu    *sync.Mutex
	calls *[]string
}

// parallel creates a cluster and marks the test as parallel.
func parallel(t *testing.T, s shape) *cluster {
	t.Helper()
	t.Parallel()

	return newCluster(t, s)
}

func newCluster(t *testing.T, s shape) *cluster {
	t.Helper()

	created := suite.New(t)

	return await(t, created, create(created, s))
}

// create creates the objects of a cluster, and returns its description with the defaults filled in.
func create(created *scenario.Scenario, s shape) shape {
	s.controlPlanes = max(s.controlPlanes, 1)
	s.talos = cmp.Or(s.talos, talos113)
	sim := builder.Sim{Fidelity: infrav1.FidelityInMemory, MachineSpec: infrav1.SimMachineSpec{Image: "ghcr.io/siderolabs/installer:" + s.talos}}

	if s.full {
		sim.Fidelity = infrav1.FidelityFull
	}

	created.Create(builder.Cluster(scenario.Cluster).On(sim).
		Config(func(spec *bootstrapv1.TalosClusterConfigSpec) {
			spec.Talos.Version = s.talos
			spec.Network = s.network
		}).
		ControlPlane(builder.ControlPlane(scenario.Cluster, "cp", int32(s.controlPlanes)).On(sim).With(func(tcp *controlplanev1.TalosControlPlane) {
			tcp.Spec.Version = kubernetesVersion
			tcp.Spec.NodeOperations.ReadyTimeoutSeconds = 60
		})))

	// Ichor changes the newest Machine first, and breaks ties by name. Both rules must give the same order.
	for i := s.workers; i > 0; i-- {
		created.Create(worker(fmt.Sprintf("w%d", i)).On(sim))
	}

	return s
}

func worker(name string) *builder.MachineBuilder {
	return builder.Machine(scenario.Cluster, name).Label("role", "worker").Label("name", name).
		With(func(m *clusterv1.Machine) { m.Spec.Version = kubernetesVersion })
}

// await waits until a new cluster is up to date, and starts recording the calls that change its nodes.
func await(t *testing.T, created *scenario.Scenario, s shape) *cluster {
	t.Helper()

	c := &cluster{Scenario: created, t: t, mu: &sync.Mutex{}, calls: &[]string{}}
	ctx := context.WithoutCancel(c.Ctx)

	t.Cleanup(func() {
		c.Expect(client.IgnoreNotFound(suite.Client.Delete(ctx, c.object()))).To(Succeed())
	})

	c.Settled(s.controlPlanes)

	for _, machine := range c.Machines(s.controlPlanes + s.workers) {
		if util.IsControlPlaneMachine(&machine) {
			c.controlPlanes = append(c.controlPlanes, machine.Name)
		} else {
			c.workers = append(c.workers, machine.Name)
		}

		c.Node(machine.Name).OnCall(func(_ context.Context, method string, request any) { c.record(machine.Name, method, request) })
	}

	c.upToDate()
	c.kubernetes = c.Workload()

	return c
}

func (c *cluster) record(machine, method string, request any) {
	switch request := request.(type) {
	case *machineapi.ApplyConfigurationRequest:
		method = request.GetMode().String()
	case *machineapi.RebootRequest:
		if request.GetMode() != machineapi.RebootRequest_DEFAULT {
			method = request.GetMode().String()
		}
	case *machineapi.UpgradeRequest, *machineapi.RollbackRequest:
	default:
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	*c.calls = append(*c.calls, machine+" "+method)
}

// changes returns the Talos calls that changed a node (apply, reboot, legacy upgrade and rollback) since the previous
// call to changes. Each entry is a Machine name and a call, such as "w1 Reboot".
func (c *cluster) changes() []string {
	c.mu.Lock()
	defer c.mu.Unlock()

	calls := *c.calls
	*c.calls = nil

	return calls
}

// installs counts how often the Talos installer was run on a machine through LifecycleService. Calls that only check
// for a running installer are not counted.
func (c *cluster) installs(machine string) int {
	return len(slices.DeleteFunc(c.Node(machine).Calls(), func(call talossim.Call) bool {
		return call.Method != "LifecycleService/Upgrade" || call.Code == "InvalidArgument" || call.Code == "FailedPrecondition"
	}))
}

func (c *cluster) all() []string { return slices.Concat(c.controlPlanes, c.workers) }

func (c *cluster) object() *clusterv1.Cluster {
	return &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: scenario.Cluster}}
}

func (c *cluster) machine(name string) *clusterv1.Machine {
	return scenario.Get(c, name, &clusterv1.Machine{})
}

func (c *cluster) nodeName(machine string) string { return c.machine(machine).Status.NodeRef.Name }

func (c *cluster) cordoned(machine string) bool {
	node := &corev1.Node{}
	c.Eventually(func() error { return c.kubernetes.Get(c.Ctx, client.ObjectKey{Name: c.nodeName(machine)}, node) }).Should(Succeed())

	return node.Spec.Unschedulable
}

func (c *cluster) plan() schedule.Plan {
	plan, err := plantest.Read(c.Ctx, c.Client, c.object())
	c.Expect(err).NotTo(HaveOccurred())

	return plan
}

// eventually waits for assertions, and reports the plan if they fail.
func (c *cluster) eventually(assert func(Gomega)) {
	c.t.Helper()
	c.Eventually(assert).Should(Succeed(), func() string { return c.run("plan") })
}

// reports waits until the NodeOperations condition has a reason, and a message with all the parts.
func (c *cluster) reports(reason string, parts ...string) {
	c.t.Helper()
	c.eventually(func(g Gomega) {
		tcp := c.ControlPlane()
		g.Expect(conditions.GetReason(tcp, controlplanev1.NodeOperationsCondition)).To(Equal(reason))

		for _, part := range parts {
			g.Expect(conditions.GetMessage(tcp, controlplanev1.NodeOperationsCondition)).To(ContainSubstring(part))
		}
	})
}

func (c *cluster) atStep(machine string, step nodeops.Step) {
	c.t.Helper()
	c.eventually(func(g Gomega) { g.Expect(nodeops.StateOf(c.machine(machine))).To(HaveField("Record.Step", step)) })
}

// upToDate waits until every Machine is up to date, no node operation is in progress and nothing holds the disruption lease.
func (c *cluster) upToDate() {
	c.t.Helper()
	c.eventually(func(g Gomega) {
		g.Expect(c.plan().UpToDate).To(Equal(len(c.all())))
		g.Expect(disruption.Read(c.Ctx, c.Client, c.object())).To(HaveField("Entries", BeEmpty()))
		g.Expect(c.ControlPlane().Status.Plan.Reason).To(Equal(controlplanev1.PlanUpToDateReason))

		for _, name := range c.all() {
			g.Expect(c.machine(name).Annotations).NotTo(Or(HaveKey(controlplanev1.OperationAnnotation), HaveKey(clusterv1.MachineSkipRemediationAnnotation)))
		}
	})
}

// upgraded waits until the nodes run a version, the cluster is up to date and the nodes are back in service.
func (c *cluster) upgraded(version string, names ...string) {
	c.t.Helper()

	for _, name := range names {
		c.eventually(func(g Gomega) { g.Expect(c.Node(name).Version()).To(Equal(version), name) })
	}

	c.upToDate()

	for _, name := range names {
		c.Expect(c.cordoned(name)).To(BeFalse(), name)
	}
}

func (c *cluster) setConfig(change func(*bootstrapv1.TalosClusterConfigSpec)) {
	config := &bootstrapv1.TalosClusterConfig{}
	c.Patch(config, scenario.Cluster, func() { change(&config.Spec) })
}

func (c *cluster) setVersion(version string) {
	c.setConfig(func(spec *bootstrapv1.TalosClusterConfigSpec) {
		spec.Talos.Version = version
		spec.Talos.Pools = nil
	})
}

// setTarget pins some workers to their own Talos version or schematic.
func (c *cluster) setTarget(target nodeops.System, workers ...string) {
	c.setConfig(func(spec *bootstrapv1.TalosClusterConfigSpec) {
		spec.Talos.Pools = []bootstrapv1.TalosPool{{Name: "pool", MachineSelector: named(workers...), Version: target.Version, SchematicID: target.Schematic}}
	})
}

func (c *cluster) upgradeWorkers() { c.setTarget(nodeops.System{Version: talos114}, c.workers...) }

func named(workers ...string) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "name", Operator: metav1.LabelSelectorOpIn, Values: workers}}}
}

// configure changes spec.nodeOperations, and waits until the manager has seen the change.
func (c *cluster) configure(change func(*controlplanev1.NodeOperationsSpec)) {
	tcp := c.ControlPlane()
	c.Patch(tcp, tcp.Name, func() { change(&tcp.Spec.NodeOperations) })
	c.eventually(func(g Gomega) { g.Expect(c.ControlPlane().Status.ObservedGeneration).To(Equal(tcp.Generation)) })
}

// first makes the given worker the first to be upgraded.
func (c *cluster) first(worker string) {
	c.configure(func(spec *controlplanev1.NodeOperationsSpec) {
		spec.Pools = []controlplanev1.NodeOperationsPool{{Name: "first", MachineSelector: named(worker)}}
		spec.Order.Pools = []string{"first"}
	})
}

func (c *cluster) edit(machine string, change func(*metav1.ObjectMeta)) {
	object := &clusterv1.Machine{}
	c.Patch(object, machine, func() { change(&object.ObjectMeta) })
}

func (c *cluster) patch(name string, documents ...string) *builder.PatchBuilder {
	parsed := make([]machineconfigv1alpha1.Document, len(documents))

	for i, document := range documents {
		c.Expect(yaml.UnmarshalStrict([]byte(document), &parsed[i])).To(Succeed())
	}

	return builder.Patch(scenario.Cluster, name, parsed...)
}

// run runs the CLI against the management cluster and returns its output.
func (c *cluster) run(args ...string) string {
	output, _ := c.Ichor(args...)

	return output
}

// each returns every combination of a Machine name and a Talos call, such as "w1 Reboot", for comparison with the
// result of changes.
func each(names []string, calls ...string) []string {
	var all []string

	for _, name := range names {
		for _, call := range calls {
			all = append(all, name+" "+call)
		}
	}

	return all
}
