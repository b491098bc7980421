// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/controller"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/taloscontrolplane"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// GracePeriod is how long a node may be unreachable before the conditions of its Machine become unknown.
const GracePeriod = 40 * time.Second

// ControlPlane is a Cluster under the reconciler of the TalosControlPlane, instead of that of node operations. Its
// first Machines are cp1, cp2 and so on. It replaces Machines to update them, and its endpoint is a load balancer.
type ControlPlane struct {
	*Cluster

	// Watch checks the invariants.
	Watch *invariants.Watch

	templates       map[string]Template
	creationFailure atomic.Pointer[error]
}

// RunControlPlane runs a test in a bubble. It starts with a control plane that has settled.
func RunControlPlane(t *testing.T, replicas int, test func(*ControlPlane)) {
	t.Helper()

	inBubble(t, func(c *Cluster) {
		p := &ControlPlane{Cluster: c, templates: map[string]Template{}}
		c.reconciler = p.setUp
		c.replacesMachines = true
		p.provision(replicas)

		p.Watch = invariants.Start(c.Ctx, invariants.Options{
			Client: c.API, Namespace: c.Namespace, Nodes: c.World.Nodes, Transcript: c.World.Transcript, Bootstraps: c.World.Bootstraps,
		})
		c.T.Cleanup(p.Watch.Stop)
		c.T.Cleanup(func() {
			if c.T.Failed() {
				c.T.Log(p.Describe())
			}
		})

		c.StartManager()
		p.Settled(replicas)
		test(p)
		p.check()
	})
}

func (p *ControlPlane) setUp(ctx context.Context, mgr ctrl.Manager, pool *talos.Pool) error {
	api := interceptor.NewClient(mgr.GetClient().(client.WithWatch), interceptor.Funcs{Apply: p.applyFromManager})
	reconciler := &taloscontrolplane.Reconciler{
		Client: api, APIReader: api, Metadata: mgr.GetCache(), Recorder: p.Audit, Secrets: p.Keeper(), ClusterCache: p.Network, Talos: pool,
		Clock: clock.RealClock{}, GracePeriod: GracePeriod, HealthInterval: healthInterval, PollInterval: pollInterval,
	}

	return reconciler.SetupWithManager(ctx, mgr, controller.Options{})
}

// FailCreation fails the manager's requests to create an infrastructure machine from now on.
func (p *ControlPlane) FailCreation(err error) { p.creationFailure.Store(&err) }

func (p *ControlPlane) applyFromManager(ctx context.Context, api client.WithWatch, applied runtime.ApplyConfiguration, options ...client.ApplyOption) error {
	object := applied.(client.Object)
	creates := object.GetObjectKind().GroupVersionKind().Kind == "SimMachine" && object.GetUID() == ""

	if err := p.creationFailure.Load(); err != nil && creates {
		return *err
	}

	return api.Apply(ctx, applied, options...)
}

func (p *ControlPlane) check() {
	p.T.Helper()
	p.Audit.checkNoSecret("a status", p.Describe())

	if err := p.Watch.Check(p.Ctx); err != nil {
		p.Audit.Never(true, "%v", err)
	}
}

// Object reads the TalosControlPlane.
func (p *ControlPlane) Object() *controlplanev1.TalosControlPlane {
	return Get(p.Cluster, ClusterName, &controlplanev1.TalosControlPlane{})
}

// Change changes the spec of the TalosControlPlane, and leaves its status to the reconciler.
func (p *ControlPlane) Change(change func(*controlplanev1.TalosControlPlaneSpec)) {
	edit(p.Cluster, ClusterName, &controlplanev1.TalosControlPlane{}, func(tcp *controlplanev1.TalosControlPlane) { change(&tcp.Spec) }, func() {})
}

// Scale sets the replicas.
func (p *ControlPlane) Scale(replicas int32) {
	p.Change(func(spec *controlplanev1.TalosControlPlaneSpec) { spec.Replicas = &replicas })
}

// Names returns the names of the Machines, the oldest first.
func (p *ControlPlane) Names() []string {
	machines := p.Machines()
	slices.SortStableFunc(machines, func(a, b clusterv1.Machine) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })

	names := make([]string, len(machines))
	for i := range machines {
		names[i] = machines[i].Name
	}

	return names
}

// Added waits until a Machine beyond a number of older ones has its node, and returns its name.
func (p *ControlPlane) Added(older int) string {
	p.T.Helper()
	p.RunUntil("a Machine is added", func() bool { return len(p.World.Nodes()) > older })

	return p.Names()[older]
}

// Gone waits until a Machine no longer exists.
func (p *ControlPlane) Gone(name string) {
	p.T.Helper()
	p.RunUntil(name+" is gone", func() bool { return !slices.Contains(p.Names(), name) })
}

// The conditions of a control plane that has settled.
var (
	trueWhenSettled = []string{
		controlplanev1.AvailableCondition, controlplanev1.InitializedCondition, controlplanev1.CertificatesAvailableCondition,
		controlplanev1.EtcdClusterHealthyCondition, controlplanev1.ControlPlaneComponentsHealthyCondition,
		controlplanev1.MachinesReadyCondition, controlplanev1.MachinesUpToDateCondition,
	}
	falseWhenSettled = []string{
		controlplanev1.RollingOutCondition, controlplanev1.ScalingUpCondition, controlplanev1.ScalingDownCondition,
		controlplanev1.RemediatingCondition, controlplanev1.DeletingCondition, clusterv1.PausedCondition,
	}
)

// Settled waits until that many Machines are available and up to date, and requires that etcd has as many voters. It
// returns Names.
func (p *ControlPlane) Settled(replicas int) []string {
	p.T.Helper()

	p.RunUntil(fmt.Sprint(replicas, " Machines have settled"), func() bool {
		tcp := p.Object()
		counts := []*int32{tcp.Status.Replicas, tcp.Status.ReadyReplicas, tcp.Status.AvailableReplicas, tcp.Status.UpToDateReplicas}

		return tcp.Status.ObservedGeneration == tcp.Generation && tcp.Status.Plan.Action == "None" &&
			!slices.ContainsFunc(counts, func(count *int32) bool { return int(ptr.Deref(count, -1)) != replicas }) &&
			!slices.ContainsFunc(trueWhenSettled, func(name string) bool { return !conditions.IsTrue(tcp, name) }) &&
			!slices.ContainsFunc(falseWhenSettled, func(name string) bool { return !conditions.IsFalse(tcp, name) })
	})

	p.Expect(p.Machines()).To(And(HaveLen(replicas), HaveEach(HaveField("Annotations", HaveKey(controlplanev1.PreTerminateHookAnnotation)))))
	p.Expect(p.Etcd().Members).To(And(HaveLen(replicas), HaveEach(HaveField("IsLearner", false))))
	p.check()

	return p.Names()
}

// Etcd returns what the oldest running member knows.
func (p *ControlPlane) Etcd() talossim.EtcdView {
	return nodeopstest.Must(first(p.World.Nodes(), (*talossim.Node).EtcdRuns).AskEtcd(p.Ctx))
}

func containsAll(text string, parts []string) bool {
	return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) })
}

// Plans waits until status.plan has a reason, and a message with all the parts. An empty reason matches any.
func (p *ControlPlane) Plans(reason string, parts ...string) {
	p.T.Helper()

	p.RunUntil(fmt.Sprintf("the control plane plans %s with %q", reason, parts), func() bool {
		plan := p.Object().Status.Plan

		return plan.Reason == cmp.Or(reason, plan.Reason) && containsAll(plan.Message, parts)
	})
}

// Shows waits until a condition has a status, and a message with all the parts. The object is a Machine, or ClusterName
// for the control plane.
func (p *ControlPlane) Shows(object, condition string, status metav1.ConditionStatus, parts ...string) {
	p.T.Helper()

	p.RunUntil(fmt.Sprintf("%s of %s is %s with %q", condition, object, status, parts), func() bool {
		found := conditions.Get(p.Object(), condition)
		if object != ClusterName {
			found = conditions.Get(p.Machine(object), condition)
		}

		return found != nil && found.Status == status && containsAll(found.Message, parts)
	})
}

// Holds requires that exactly these Machines stay, that none is being deleted, and that the manager stops writing.
func (p *ControlPlane) Holds(names ...string) {
	p.T.Helper()
	p.RunFor(GracePeriod + healthInterval)

	tcp := p.Object()
	machines := p.Machines()
	p.RunFor(pollInterval + healthInterval)
	p.Expect(p.Object()).To(Equal(tcp), "the manager keeps writing")
	p.Expect(p.Machines()).To(And(Equal(machines), HaveEach(HaveField("DeletionTimestamp", BeNil()))))
	p.Expect(p.Names()).To(ConsistOf(names))
}

// Describe returns the conditions of the Machines and of the control plane, and the plan.
func (p *ControlPlane) Describe() string {
	var text strings.Builder

	describe := func(title string, all []metav1.Condition) {
		fmt.Fprintln(&text, title)

		slices.SortFunc(all, func(a, b metav1.Condition) int { return cmp.Compare(a.Type, b.Type) })

		for _, c := range all {
			fmt.Fprintln(&text, strings.TrimSuffix(fmt.Sprintf("  %s %s %s: %s", c.Type, c.Status, c.Reason, c.Message), ": "))
		}
	}

	for _, name := range p.Names() {
		describe("Machine "+name, p.Machine(name).Status.Conditions)
	}

	status := p.Object().Status
	describe("TalosControlPlane", status.Conditions)
	fmt.Fprintf(&text, "  plan %s %s: %s\n", status.Plan.Action, status.Plan.Reason, status.Plan.Message)

	return text.String()
}
