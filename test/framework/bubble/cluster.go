// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	. "github.com/onsi/gomega"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/klog/v2"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/framework/plantest"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// CertificateTime is the time at which a bubble starts.
var CertificateTime = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// The settings of each cluster.
const (
	// Tick is how often the harness acts as the other controllers, and checks the invariants.
	Tick = 2 * time.Second

	pollInterval, healthInterval = 10 * time.Second, 20 * time.Second

	// horizon limits each wait.
	horizon = 10 * time.Minute

	// TimeoutSeconds is the timeout of a drain, a hook and a reboot.
	TimeoutSeconds = 60

	ClusterName = "c"

	TalosFirst      = "v1.14.0"
	TalosNext       = "v1.14.1"
	TalosLast       = "v1.14.2"
	kubernetesFirst = "v1.35.4"
	KubernetesNext  = "v1.36.1"

	// Schematic has the system extension Extension.
	Schematic = "0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e"
	Extension = "qemu-guest-agent"
)

// Timing is shorter than the default, because each poll costs CPU time.
var Timing = nodeops.Timing{
	Settle: 10 * time.Second, Stability: 12 * time.Second, CallGrace: 10 * time.Second, Tolerance: 10 * time.Second,
	TryTimeout: 40 * time.Second, RestartTimeout: 80 * time.Second, RetryDelay: time.Minute, Watch: 90 * time.Second,
}

var (
	// Bundle returns the secrets bundle that all clusters start with.
	Bundle = sync.OnceValue(func() *secrets.Bundle {
		return nodeopstest.Must(secrets.New(machinerysecrets.NewFixedClock(CertificateTime), version.Newest(), secrets.WithECDSAServiceAccountKey()))
	})

	// namespaces gives each cluster its own series of the metrics.
	namespaces atomic.Int64
)

// Must panics if there is an error.
func Must(err error) { nodeopstest.Must(0, err) }

// Main runs the tests of a package, without logs and with the settings that save CPU time.
func Main(m *testing.M) {
	Must(os.Setenv("GODEBUG", "tlsmlkem=0"))
	ctrl.SetLogger(logr.Discard())
	klog.SetLogger(logr.Discard())
	debug.SetGCPercent(400)

	// The default handlers limit their rate by the real time at which the process started.
	utilruntime.ErrorHandlers = nil

	m.Run()
}

// Shape describes a cluster. Its Machines are cp1, cp2 and so on, and w1, w2 and so on.
type Shape struct {
	// ControlPlanes defaults to one. Several have a virtual IP as their endpoint.
	ControlPlanes, Workers int

	// Talos defaults to TalosFirst.
	Talos string

	// UKI gives the nodes sd-boot instead of GRUB.
	UKI bool

	// Disks are those of a node, by its name. The default is only a system disk.
	Disks map[string][]talossim.Disk

	// Prepare changes the objects from which the nodes get their first config.
	Prepare func(*Cluster)
}

// Cluster is a workload cluster of simulated Talos nodes, with the real Reconciler on a fake management API.
type Cluster struct {
	*WithT

	// LonghornSettings are those of a later InstallLonghorn.
	LonghornSettings map[string]string

	// MayBeOffline names a Longhorn volume whose downtime the user accepts.
	MayBeOffline string

	T   *testing.T
	Ctx context.Context //nolint:containedctx // It is the test's.

	// API is the management API, and Kubernetes an administrator's access to the workload cluster that no outage affects.
	API, Kubernetes client.WithWatch

	Namespace string
	World     *talossim.World
	Network   *network
	Audit     *audit

	disks map[string][]talossim.Disk
	uki   bool

	// tasks run at each tick.
	tasks []func()

	// replacesMachines is true for a ControlPlane, whose calls belong to no node operation and whose endpoint is a load balancer.
	replacesMachines bool

	// reconciler adds the reconciler under test to a new manager.
	reconciler func(context.Context, ctrl.Manager, *talos.Pool) error

	// options changes the Reconciler of the next manager. stopManager is nil while none runs.
	options     func(*nodeoperations.Reconciler)
	stopManager func()

	// hasInsisted is true once the user has insisted on a change.
	hasInsisted atomic.Bool

	// writes counts the manager's updates and patches.
	writes atomic.Int64

	// managementDelay runs before the manager's requests to the management API that no cache serves.
	managementDelay atomic.Pointer[func(context.Context)]

	// breakpoint is where the executor is to wait for the test.
	breakpoint atomic.Pointer[breakpoint]
}

// breakpoint holds the executor right after it has stored a step.
type breakpoint struct {
	machine         string
	step            nodeops.Step
	reached, resume chan struct{}
}

// Run runs a test in a bubble. It starts with a cluster that is up to date, and must end with one.
func (s Shape) Run(t *testing.T, test func(*Cluster)) {
	t.Helper()

	inBubble(t, func(c *Cluster) {
		c.start(s)
		test(c)
		c.Converge()
	})
}

func (c *Cluster) start(s Shape) {
	c.reconciler = c.nodeOperations
	c.provision(s)
	c.StartManager()
	c.Converge()
}

// inBubble runs a test in parallel, with a cluster that has neither objects nor nodes.
func inBubble(t *testing.T, test func(*Cluster)) {
	t.Helper()
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		// Time stops when the test ends, and the simulated API may still be delaying a write.
		t.Cleanup(func() { <-time.After(time.Minute) })

		c := &Cluster{WithT: NewWithT(t), T: t, Ctx: t.Context(), Namespace: fmt.Sprint("test-", namespaces.Add(1)), API: newManagementAPI()}
		c.Network, c.Audit = newNetwork(c), newAudit(c)
		c.World = talossim.ForTest(t, talossim.Options{
			Kubernetes: true, Network: c.Network, WrapAPI: c.Network.wrapAPI, KubeletTick: 3 * time.Second, NodeMonitorGrace: 20 * time.Second,
			Schematics: map[string][]string{Schematic: {"siderolabs/" + Extension}},
		})

		t.Cleanup(func() {
			c.KillManager()

			if t.Failed() {
				t.Logf("The plan is %+v. The transcript is:\n%s", c.Plan().Summary, c.Audit.Transcript())
			}
		})

		test(c)
	})
}

// EachTick adds a task that runs at each tick, while the manager and the nodes wait.
func (c *Cluster) EachTick(task func()) { c.tasks = append(c.tasks, task) }

// Resume releases an executor that waits at the breakpoint.
func (c *Cluster) Resume() {
	if b := c.breakpoint.Load(); b != nil && b.isReached() {
		c.breakpoint.Store(nil)
		close(b.resume)
	}
}

// step lets one tick pass, unless the executor reaches the breakpoint first.
func (c *Cluster) step() {
	var reached chan struct{}
	if b := c.breakpoint.Load(); b != nil {
		reached = b.reached
	}

	select {
	case <-reached:
		return
	case <-time.After(Tick):
	}

	synctest.Wait()

	for _, task := range c.tasks {
		task()
	}

	c.Audit.checkCluster()
}

// RunUntil lets time pass until a condition holds, and fails the test if that takes too long.
func (c *Cluster) RunUntil(what string, done func() bool) {
	c.T.Helper()

	c.Resume()

	for deadline := time.Now().Add(horizon); time.Now().Before(deadline) && !c.T.Failed(); {
		if c.step(); done() {
			return
		}
	}

	c.T.Fatalf("Gave up waiting until %s", what)
}

// RunFor lets time pass.
func (c *Cluster) RunFor(duration time.Duration) {
	c.T.Helper()

	end := time.Now().Add(duration)
	c.RunUntil("the time has passed", func() bool { return !time.Now().Before(end) })
}

// RunTo returns as soon as a Machine's step is stored. Its executor waits until the test waits again.
func (c *Cluster) RunTo(machine string, step nodeops.Step) {
	c.T.Helper()

	b := &breakpoint{machine: machine, step: step, reached: make(chan struct{}), resume: make(chan struct{})}
	if previous := c.breakpoint.Swap(b); previous != nil {
		close(previous.resume)
	}

	c.RunUntil(fmt.Sprintf("%s is at step %q", machine, step), b.isReached)
}

func (b *breakpoint) isReached() bool {
	select {
	case <-b.reached:
		return true
	default:
		return false
	}
}

// Reports waits until the plan has a reason, and a message with all the parts.
func (c *Cluster) Reports(reason string, parts ...string) {
	c.T.Helper()

	c.RunUntil(fmt.Sprintf("the plan reports %s with %q", reason, parts), func() bool {
		plan := c.Plan()

		return plan.Reason == reason && containsAll(plan.Message, parts)
	})
}

// Stops waits until a failure has stopped the rollout, and no operation runs.
func (c *Cluster) Stops(parts ...string) {
	c.T.Helper()
	c.Reports(controlplanev1.OperationFailedReason, append(parts, "The rollout is stopped: correct the desired version or config, or run 'clusterctl ichor retry")...)
	c.RunUntil("no operation runs", c.idle)
}

// StaysPut requires that no operation starts or advances for longer than any retry is delayed, and that the manager
// stops writing.
func (c *Cluster) StaysPut() {
	c.T.Helper()

	reason := c.Plan().Reason
	transcript := c.Audit.Transcript()
	c.RunFor(Timing.RetryDelay)

	writes := c.writes.Load()
	c.RunFor(pollInterval + healthInterval)
	c.Expect(c.writes.Load()).To(Equal(writes), "the manager keeps writing")
	c.Expect(c.Plan().Reason).To(Equal(reason))
	c.Expect(c.Audit.Transcript()).To(Equal(transcript))
}

func (c *Cluster) idle() bool {
	return len(c.lease().Entries) == 0 && !slices.ContainsFunc(c.Machines(), func(m clusterv1.Machine) bool { return stateOf(&m).Running() })
}

// Converge waits until all nodes are up to date and in service.
func (c *Cluster) Converge() {
	c.T.Helper()

	outOfService := func(n *talossim.Node) bool {
		return n.State() != talossim.NodeReady || !bytes.Equal(n.Config(), n.ActiveConfig()) || c.Cordoned(n.Name()) || c.Tainted(n.Name())
	}

	c.RunUntil("the cluster has converged", func() bool {
		plan := c.Plan()
		upToDate := plan.Reason == controlplanev1.PlanUpToDateReason && plan.UpToDate == len(c.World.Nodes())

		return upToDate && c.idle() && !slices.ContainsFunc(c.World.Nodes(), outOfService)
	})
}

func (c *Cluster) key(name string) client.ObjectKey {
	return client.ObjectKey{Namespace: c.Namespace, Name: name}
}

func (c *Cluster) meta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: c.Namespace, Name: name, Labels: map[string]string{clusterv1.ClusterNameLabel: ClusterName}}
}

// Get reads an object of the management cluster.
func Get[T client.Object](c *Cluster, name string, object T) T {
	Must(c.API.Get(c.Ctx, c.key(name), object))

	return object
}

// Machine reads a Machine.
func (c *Cluster) Machine(name string) *clusterv1.Machine { return Get(c, name, &clusterv1.Machine{}) }

// Machines lists the Machines by name.
func (c *Cluster) Machines() []clusterv1.Machine {
	list := &clusterv1.MachineList{}
	Must(c.API.List(c.Ctx, list))

	return list.Items
}

// Mistyped is the value with which a story damages a record. Any other unreadable one is Ichor's own error.
const Mistyped = "hold"

func stateOf(machine *clusterv1.Machine) nodeops.State {
	state, err := nodeops.StateOf(machine)

	for _, name := range state.Unreadable {
		if machine.Annotations[name] != Mistyped {
			Must(err)
		}
	}

	return state
}

// Plan reads the published plan.
func (c *Cluster) Plan() schedule.Plan {
	return nodeopstest.Must(plantest.Read(c.Ctx, c.API, &clusterv1.Cluster{ObjectMeta: c.meta(ClusterName)}))
}

func (c *Cluster) lease() *disruption.Lease {
	return nodeopstest.Must(disruption.Read(c.Ctx, c.API, &clusterv1.Cluster{ObjectMeta: c.meta(ClusterName)}))
}

// Nodes returns the nodes whose names start with a prefix.
func (c *Cluster) Nodes(prefix string) []*talossim.Node {
	return slices.DeleteFunc(c.World.Nodes(), func(n *talossim.Node) bool { return !strings.HasPrefix(n.Name(), prefix) })
}

// Node returns a Machine's node.
func (c *Cluster) Node(name string) *talossim.Node { return c.Nodes(name)[0] }

// Count returns how many of the nodes match.
func Count(nodes []*talossim.Node, matches func(*talossim.Node) bool) int {
	return len(nodes) - len(slices.DeleteFunc(slices.Clone(nodes), matches))
}

// Stores returns a test of whether a node's stored config contains a text.
func Stores(text string) func(*talossim.Node) bool {
	return func(n *talossim.Node) bool { return bytes.Contains(n.Config(), []byte(text)) }
}

// Runs returns a test of whether a node's active config contains a text.
func Runs(text string) func(*talossim.Node) bool {
	return func(n *talossim.Node) bool { return bytes.Contains(n.ActiveConfig(), []byte(text)) }
}

func (c *Cluster) kubernetesNode(name string) *corev1.Node {
	node := &corev1.Node{}
	Must(client.IgnoreNotFound(c.Kubernetes.Get(c.Ctx, client.ObjectKey{Name: name}, node)))

	return node
}

// Cordoned reports whether a Node is unschedulable.
func (c *Cluster) Cordoned(name string) bool { return c.kubernetesNode(name).Spec.Unschedulable }

// Tainted reports whether a Node has the taint of a pending reboot.
func (c *Cluster) Tainted(name string) bool {
	return slices.Contains(c.kubernetesNode(name).Spec.Taints, corev1.Taint{Key: controlplanev1.RebootPendingTaint, Effect: corev1.TaintEffectPreferNoSchedule})
}

// Metric returns the values of the cluster's series of a gauge.
func (c *Cluster) Metric(name string) []float64 {
	var values []float64

	for _, family := range nodeopstest.Must(ctrlmetrics.Registry.Gather()) {
		for _, series := range family.GetMetric() {
			if family.GetName() == name && strings.Contains(series.String(), strconv.Quote(c.Namespace)) {
				values = append(values, series.GetGauge().GetValue())
			}
		}
	}

	return values
}
