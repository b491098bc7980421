// SPDX-License-Identifier: Apache-2.0

package invariants_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/role"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	apiwatch "k8s.io/apimachinery/pkg/watch"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// waitTimeout is the timeout for every wait.
const waitTimeout = 2 * time.Minute

// cluster is a set of simulated nodes with a Watch.
type cluster struct {
	*WithT
	*talossim.World

	t     *testing.T
	of    *talossim.Cluster
	watch *invariants.Watch
}

// newCluster starts control-plane nodes, bootstraps etcd on the first, and waits until all are voters.
func newCluster(t *testing.T, names ...string) *cluster {
	t.Helper()

	c := &cluster{WithT: NewWithT(t), World: talossim.ForTest(t, talossim.Options{}), t: t}
	c.SetDefaultEventuallyTimeout(waitTimeout)

	var err error
	c.of, err = talossim.NewCluster("c", "https://127.0.0.1:6443", "v1.14", "v1.36.1")
	c.Expect(err).NotTo(HaveOccurred())

	config, err := c.of.Config(machine.TypeControlPlane)
	c.Expect(err).NotTo(HaveOccurred())

	for _, name := range names {
		_, err := c.Start(t.Context(), talossim.NodeOptions{Name: name}, config)
		c.Expect(err).NotTo(HaveOccurred())
	}

	c.bootstrap(0)
	c.settle()

	c.rewatch(nil)

	return c
}

// rewatch starts a new Watch that reads the objects of namespace "ns" through a client, if there is one.
func (c *cluster) rewatch(objects client.WithWatch) {
	c.t.Helper()

	c.watch = invariants.Start(c.t.Context(), invariants.Options{
		Client: objects, Namespace: "ns", Nodes: c.Nodes, Transcript: c.Transcript, Bootstraps: c.Bootstraps,
	})
	c.t.Cleanup(c.watch.Stop)
	c.Expect(c.watch.Check(c.t.Context())).To(Succeed())
}

// startWithoutNodes starts a Watch of a cluster that has only a past: a transcript, and a number of etcd bootstraps.
func startWithoutNodes(t *testing.T, transcript string, bootstraps int, options invariants.Options) *invariants.Watch {
	options.Nodes = func() []*talossim.Node { return nil }
	options.Transcript = func() string { return transcript }
	options.Bootstraps = func() int { return bootstraps }

	watch := invariants.Start(t.Context(), options)
	t.Cleanup(watch.Stop)

	return watch
}

func holding(objects ...client.Object) *fake.ClientBuilder {
	return fake.NewClientBuilder().WithScheme(management.NewScheme()).WithObjects(objects...)
}

// violating matches the violations of a Watch if they include the fault, or if there is neither.
func violating(invariant invariants.Invariant, fault string) OmegaMatcher {
	if fault == "" {
		return BeEmpty()
	}

	return HaveKeyWithValue(invariant, ContainSubstring(fault))
}

// startWithoutEtcd adds a control-plane node whose etcd does not start by itself.
func (c *cluster) startWithoutEtcd(name string) *talossim.Node {
	c.t.Helper()

	config, err := c.of.Config(machine.TypeControlPlane)
	c.Expect(err).NotTo(HaveOccurred())

	node, err := c.NewNode(talossim.NodeOptions{Name: name})
	c.Expect(err).NotTo(HaveOccurred())
	node.SetFaults(talossim.Faults{EtcdNeverStarts: true})
	node.SetUserData(config)
	c.Expect(node.PowerOn(c.t.Context())).To(Succeed())

	return node
}

func (c *cluster) bootstrap(node int) {
	c.t.Helper()

	talos, err := c.of.Client(c.t.Context(), c.Nodes()[node], role.Admin)
	c.Expect(err).NotTo(HaveOccurred())
	// A node that already runs etcd rejects the call, but the call still counts.
	_ = talos.Bootstrap(c.t.Context(), &machineapi.BootstrapRequest{})
	c.Expect(talos.Close()).To(Succeed())
}

func (c *cluster) settle() {
	c.t.Helper()

	for _, node := range c.Nodes() {
		c.Eventually(node.State).Should(Equal(talossim.NodeReady), node.Name())
		c.Eventually(func() bool {
			view, err := node.AskEtcd(c.t.Context())

			return err == nil && !view.Learner
		}).Should(BeTrue(), "%s has a vote", node.Name())
	}
}

// broken returns the violated invariants.
func (c *cluster) broken() map[invariants.Invariant]string {
	c.t.Helper()

	return brokenOf(c.t, c.watch.Check(c.t.Context()))
}

func brokenOf(t *testing.T, err error) map[invariants.Invariant]string {
	t.Helper()

	broken := map[invariants.Invariant]string{}

	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, each := range joined.Unwrap() {
			fault, ok := errors.AsType[*invariants.Fault](each)
			if !ok {
				t.Fatal(each)
			}

			// One invariant may have several violations.
			broken[fault.Invariant] += fault.Text + "\n"
		}
	} else if err != nil {
		t.Fatal(err)
	}

	return broken
}

func TestCrashingNodesOneAtATimeViolatesNoInvariant(t *testing.T) {
	c := newCluster(t, "cp1", "cp2", "cp3")

	for _, node := range c.Nodes() {
		c.Expect(node.Crash(t.Context())).To(Succeed())
		c.settle()
	}

	c.Expect(c.broken()).To(BeEmpty())
}

// Powering off two of three nodes violates two invariants, and both are still reported after the nodes have returned.
func TestTwoNodesDownAtOnceViolateTheQuorumAndDisturbancesInvariants(t *testing.T) {
	c := newCluster(t, "cp1", "cp2", "cp3")

	for _, node := range c.Nodes()[1:] {
		node.PowerOff()
	}

	c.Eventually(c.watch.Most).Should(Equal(2))
	c.Eventually(c.broken).Should(HaveKey(invariants.Quorum))

	for _, node := range c.Nodes()[1:] {
		c.Expect(node.PowerOn(t.Context())).To(Succeed())
	}

	c.settle()
	c.Expect(c.broken()).To(And(HaveLen(2),
		HaveKeyWithValue(invariants.Disturbances, ContainSubstring("2 nodes at once, where 1 may be: cp2 (off), cp3 (off)")),
		HaveKeyWithValue(invariants.Quorum, ContainSubstring("of 3 members with a vote too few run: cp2, cp3 do not"))))
}

// The second bootstrap happens during the test, and the two nodes lose power after its context has ended, as in a
// teardown. Finish must report only the bootstrap. The cluster's own watch, whose context is still live, reports the
// power loss.
func TestFinishReportsTheViolationsOfTheTestButNotThoseOfItsTeardown(t *testing.T) {
	c := newCluster(t, "cp1", "cp2", "cp3")
	test, end := context.WithCancel(t.Context())
	watch := invariants.Start(test, invariants.Options{Nodes: c.Nodes, Transcript: c.Transcript, Bootstraps: c.Bootstraps})
	t.Cleanup(watch.Stop)

	c.Expect(watch.Check(test)).To(Succeed())
	c.bootstrap(1)
	end()

	for _, node := range c.Nodes()[1:] {
		node.PowerOff()
	}

	c.Eventually(watch.Most).Should(Equal(2))
	c.Eventually(c.watch.Most).Should(Equal(2))
	c.Expect(brokenOf(t, watch.Finish())).To(And(HaveLen(1), HaveKey(invariants.Bootstrap)))
	c.Expect(brokenOf(t, c.watch.Finish())).To(HaveKey(invariants.Disturbances), "the test of this watch has not ended")
}

// Two of three nodes lose power, which would violate two invariants. The test allows two disrupted nodes and pauses the
// quorum invariant, so nothing may be reported, even after it resumes. Most is the largest number of nodes that were
// disrupted at once.
func TestPausedInvariantRecordsNoViolation(t *testing.T) {
	c := newCluster(t, "cp1", "cp2", "cp3")

	c.watch.Allow(2)
	resume := c.watch.Pause(invariants.Quorum)

	for _, node := range c.Nodes()[1:] {
		node.PowerOff()
	}

	c.Eventually(c.watch.Most).Should(Equal(2))
	c.Expect(c.broken()).To(BeEmpty())

	for _, node := range c.Nodes()[1:] {
		c.Expect(node.PowerOn(t.Context())).To(Succeed())
	}

	c.settle()
	resume()
	c.Expect(c.broken()).To(BeEmpty())
}

// Scaling down is not a violation: a destroyed machine does not count as disrupted, and an etcd member that has left
// does not count toward quorum.
func TestScaleDownViolatesNoInvariant(t *testing.T) {
	c := newCluster(t, "cp1", "cp2", "cp3")

	for _, node := range c.Nodes()[1:] {
		c.leave(node)
		c.Expect(node.Destroy()).To(Succeed())
	}

	c.Expect(c.broken()).To(BeEmpty())
}

func TestDestroyingTwoOfThreeEtcdMembersViolatesTheQuorumInvariant(t *testing.T) {
	c := newCluster(t, "cp1", "cp2", "cp3")

	for _, node := range c.Nodes()[1:] {
		c.Expect(node.Destroy()).To(Succeed())
	}

	c.Eventually(c.broken).Should(HaveKeyWithValue(invariants.Quorum, ContainSubstring("of 3 members with a vote too few run")))
}

// The Watch reports a second etcd bootstrap in two ways: Bootstrap was called on several nodes, and two etcd clusters
// were created.
func TestSecondBootstrapIsDetected(t *testing.T) {
	c := newCluster(t, "cp1")

	// Keep the second node from joining before it is bootstrapped separately.
	c.startWithoutEtcd("cp2")
	c.bootstrap(1)
	c.Eventually(c.Bootstraps).Should(Equal(2), "the node has answered, and makes its cluster some moments later")

	c.Expect(c.watch.Check(t.Context())).To(MatchError(And(
		ContainSubstring("Bootstrap was called on several nodes: cp1, cp2"), ContainSubstring("etcd was bootstrapped 2 times"))))
}

// machineOf returns a control-plane Machine.
func machineOf(kind, name string, annotations map[string]string) *clusterv1.Machine {
	return &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{
		Namespace: "ns", Name: name, UID: "uid-of-machine", Annotations: annotations,
		OwnerReferences: []metav1.OwnerReference{{APIVersion: controlplanev1.GroupVersion.String(), Kind: kind, Name: "cp", UID: "u", Controller: new(true)}},
	}}
}

// A Machine of a TalosControlPlane must have its pre-terminate hook from its creation, or it could be deleted without
// leaving etcd. The invariant watches Machines, so it must report one that gets the hook only later. fault is the
// expected violation, if any.
func TestHookAddedAfterMachineCreationViolatesAnInvariant(t *testing.T) {
	hook := map[string]string{controlplanev1.PreTerminateHookAnnotation: ""}

	tests := map[string]struct {
		machine *clusterv1.Machine
		fault   string
	}{
		"with its hook":     {machine: machineOf("TalosControlPlane", "a", hook)},
		"of a MachineSet":   {machine: machineOf("MachineSet", "a", nil)},
		"made by hand":      {machine: &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "a"}}},
		"without its hook":  {machine: machineOf("TalosControlPlane", "a", nil), fault: "Machine a of TalosControlPlane cp was created without the annotation"},
		"with another hook": {machine: machineOf("TalosControlPlane", "a", map[string]string{"pre-terminate.delete.hook.machine.cluster.x-k8s.io/other": ""}), fault: "Machine a"},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			var watching atomic.Bool

			c := holding().WithInterceptorFuncs(interceptor.Funcs{
				Watch: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) (apiwatch.Interface, error) {
					defer watching.Store(true)

					return c.Watch(ctx, list, options...)
				},
			}).Build()
			watch := startWithoutNodes(t, "", 0, invariants.Options{Client: c, Namespace: "ns"})

			g.Eventually(watching.Load, waitTimeout).Should(BeTrue())
			g.Expect(c.Create(t.Context(), test.machine)).To(Succeed())

			// This Machine gets the pre-terminate hook only after it was created.
			current := test.machine.DeepCopy()
			current.Annotations = hook
			g.Expect(c.Update(t.Context(), current)).To(Succeed())

			// The watch delivers Machines in order, so once it reports this last Machine, it has checked the earlier ones too.
			last := machineOf("TalosControlPlane", "last", nil)
			last.UID = "another"
			g.Expect(c.Create(t.Context(), last)).To(Succeed())

			g.Eventually(func() error { return watch.Check(t.Context()) }, waitTimeout).Should(MatchError(ContainSubstring("Machine last")))

			err := watch.Check(t.Context())
			if test.fault == "" {
				g.Expect(err).NotTo(MatchError(ContainSubstring("Machine a")))
			} else {
				g.Expect(err).To(MatchError(ContainSubstring(test.fault)))
			}
		})
	}
}
