// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	clusterctlv1 "sigs.k8s.io/cluster-api/cmd/clusterctl/api/v1alpha3"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// The tests of this file restart the managers that all tests share, so they are not parallel.

// mover moves a cluster again and again. On the real clock, clusterctl moves it between two management clusters.
type mover struct {
	*cluster

	// other is the management cluster that does not have the objects. It is nil in virtual time.
	other *stage.Stage

	// judge sees the requests of the control-plane managers. It may be nil.
	judge func(scenario.Request) scenario.Fate
}

// newMover returns the mover of a cluster, and a function that moves it back to the suite's management cluster.
func newMover(c *cluster, judge func(scenario.Request) scenario.Fate) (_ *mover, moveBack func()) {
	m := &mover{cluster: c, judge: judge}
	m.intercept(c.Stage)

	if tier.Virtual {
		return m, func() {}
	}

	away, err := stage.Start(context.WithoutCancel(c.Ctx), stage.Options{Farm: suite.Farm})
	c.Expect(err).NotTo(HaveOccurred())

	c.t.Cleanup(func() { c.Expect(away.Stop()).To(Succeed()) })

	m.other = away
	m.intercept(away)

	return m, func() {
		if c.Stage == away && !c.t.Failed() {
			m.move(func() {})
		}
	}
}

func (m *mover) intercept(at *stage.Stage) {
	if m.judge != nil {
		m.At(at).Intercept(installation.ControlPlane, m.judge)
	}
}

// isMoving reports whether a management cluster has paused the Cluster, or no longer has it.
func isMoving(s *scenario.Scenario) bool {
	object := &clusterv1.Cluster{}

	return s.Client.Get(s.Ctx, s.Key(scenario.Cluster), object) != nil || ptr.Deref(object.Spec.Paused, false)
}

// move moves the cluster, and calls paused once the source has paused it.
func (m *mover) move(paused func()) {
	m.linked()

	if tier.Virtual {
		m.pauseForMove()
		m.AwaitCondition(&clusterv1.Cluster{}, scenario.Cluster, clusterv1.PausedCondition, metav1.ConditionTrue)
		paused()

		objects := m.takeObjects()
		m.intercept(m.Stage)
		m.Import(m.Stage, objects)

		return
	}

	ended := m.StartMove(m.other)
	m.Eventually(func() bool { return isMoving(m.Scenario) || len(ended) > 0 }).Should(BeTrue())
	paused()
	m.Expect(<-ended).To(Succeed())

	source := m.Stage
	m.Scenario = m.At(m.other)
	m.other = source
}

// linked waits for the status that clusterctl requires, and that the last move has dropped.
func (c *cluster) linked() {
	c.eventually(func(g Gomega) {
		g.Expect(conditions.IsTrue(scenario.Get(c, scenario.Cluster, &clusterv1.Cluster{}), clusterv1.ClusterControlPlaneInitializedCondition)).To(BeTrue())
		g.Expect(scenario.List(c, &clusterv1.MachineList{}).Items).To(HaveEach(HaveField("Status.NodeRef.Name", Not(BeEmpty()))))
	})
}

// upgradeUntilInstalling upgrades the workers, and returns once the installer of one runs. That ends when its fault is cleared.
func (c *cluster) upgradeUntilInstalling(machine string) {
	const method = "LifecycleService/Upgrade"

	var started atomic.Int32

	node := c.Node(machine)
	node.SetFaults(talossim.Faults{InstallHeld: true})
	node.OnCall(func(_ context.Context, called string, _ any) {
		if called == method {
			started.Add(1)
		}
	})

	c.upgradeWorkers()
	c.atStep(machine, nodeops.StepInstall)

	// A call that only checks for a running installer ends at once.
	c.Eventually(func() int {
		return int(started.Load()) - lists.Count(node.Calls(), func(call talossim.Call) bool { return call.Method == method })
	}).MustPassRepeatedly(3).Should(Equal(1))
}

// stepper lets operations advance by one new step at a time.
type stepper struct {
	mu    sync.Mutex
	steps []string

	// stopped is true from when a new step is stored until resume is called. Writes of further new steps are lost meanwhile.
	stopped bool
}

func (s *stepper) judge(request scenario.Request) scenario.Fate {
	s.mu.Lock()
	defer s.mu.Unlock()

	switch step := transition(request); {
	case step == "" || step == "lease" || slices.Contains(s.steps, step):
	case s.stopped && !request.Answered():
		return scenario.Drop
	case request.Stored():
		s.steps = append(s.steps, step)
		s.stopped = true
	}

	return scenario.Pass
}

// stoppedAt returns the step that waits for resume, or "".
func (s *stepper) stoppedAt() string {
	s.mu.Lock()
	defer s.mu.Unlock()

	if !s.stopped {
		return ""
	}

	return s.steps[len(s.steps)-1]
}

func (s *stepper) resume() {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.stopped = false
}

// CI moves at the steps of a worker, and the long tier also at those of a control-plane node.
func TestMoveAtEachStepOfAnUpgradeIsFollowedByACompleteUpgrade(t *testing.T) {
	c := newCluster(t, shape{controlPlanes: tier.Pick(1, 3), workers: 1})
	c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.ReadyTimeoutSeconds = 600 })

	steps := &stepper{}

	m, moveBack := newMover(c, steps.judge)
	defer moveBack()

	tier.Pick(c.upgradeWorkers, func() { c.setVersion(talos114) })()

	var movedAt []string

	// The worker goes last. An operation may also end before the cordon, if a move has left the cluster's state unknown.
	done := func() bool {
		return c.Node("w1").Version() == talos114 && !metav1.HasAnnotation(c.machine("w1").ObjectMeta, controlplanev1.OperationAnnotation)
	}

	for {
		c.Eventually(func() bool { return steps.stoppedAt() != "" || done() }).Should(BeTrue(), "after %v", movedAt)

		if steps.stoppedAt() == "" {
			break
		}

		movedAt = append(movedAt, steps.stoppedAt())
		m.move(steps.resume)
	}

	t.Log("moved at:", movedAt)
	c.linked()
	c.upgradedOnce(tier.Pick(c.workers, c.all())...)
	c.Expect(movedAt).To(ContainElements("worker Pull", "worker Drain", "worker Install", "worker Reboot", "worker Verify"))
}

func TestMoveWaitsWhileTheInstallerRuns(t *testing.T) {
	c := newCluster(t, shape{workers: 1})
	blocksMove := HaveField("Annotations", HaveKey(clusterctlv1.BlockMoveAnnotation))

	m, moveBack := newMover(c, nil)
	defer moveBack()

	c.upgradeUntilInstalling("w1")

	m.move(func() {
		c.Consistently(c.machine).WithArguments("w1").WithTimeout(tier.ByClock(3*time.Second, 30*time.Second)).Should(blocksMove)
		c.Node("w1").SetFaults(talossim.Faults{})
	})

	c.linked()
	c.upgradedOnce("w1")
	c.Expect(c.machine("w1")).NotTo(blocksMove)
}

// A move drops the deletion of w1. Hooks of the test hold that at the steps after the eviction.
func TestMoveAtEachStepOfAnEvacuationIsFollowedByACompleteUpgrade(t *testing.T) {
	const (
		beforeDrain = clusterv1.PreDrainDeleteHookAnnotationPrefix + "/test"
		afterDrain  = clusterv1.PreTerminateDeleteHookAnnotationPrefix + "/test"
	)

	c := newCluster(t, shape{workers: 3, full: true})
	sim := c.installLonghorn()
	c.addVolume(sim, "orders", "", "w1", "w2")

	m, moveBack := newMover(c, nil)
	defer moveBack()

	c.Annotate(&clusterv1.Machine{}, "w1", beforeDrain, "")
	c.Annotate(&clusterv1.Machine{}, "w1", afterDrain, "")

	has := func(hook string) OmegaMatcher { return HaveField("Annotations", HaveKey(hook)) }
	inService := func() {
		c.linked()
		c.eventually(func(g Gomega) {
			g.Expect(c.machine("w1")).To(And(has(controlplanev1.StoragePreDrainHookAnnotation), has(controlplanev1.StoragePreTerminateHookAnnotation)))
			g.Expect(c.machine("w1")).NotTo(has(controlplanev1.DrainAllowedAnnotation))
			g.Expect(sim.Node("w1")).To(And(HaveField("Spec.AllowScheduling", true), HaveField("Spec.EvictionRequested", false)))
			g.Expect(c.cordoned("w1")).To(BeFalse())
		})
		c.upToDate()
	}
	moveOnce := func(reached func(Gomega)) {
		inService()
		c.StartDeletion(&clusterv1.Machine{}, "w1")
		c.eventually(reached)
		m.move(func() {})
	}

	sim.StallRebuilds(true)
	moveOnce(func(g Gomega) { g.Expect(sim.Node("w1")).To(HaveField("Spec.EvictionRequested", true)) })
	inService()
	sim.StallRebuilds(false)

	moveOnce(func(g Gomega) { g.Expect(c.machine("w1")).NotTo(has(controlplanev1.StoragePreDrainHookAnnotation)) })
	c.edit("w1", func(meta *metav1.ObjectMeta) { delete(meta.Annotations, beforeDrain) })

	moveOnce(func(g Gomega) {
		g.Expect(c.machine("w1")).NotTo(has(controlplanev1.StoragePreTerminateHookAnnotation))
		g.Expect(c.cordoned("w1")).To(BeTrue())
	})
	c.edit("w1", func(meta *metav1.ObjectMeta) { delete(meta.Annotations, afterDrain) })
	inService()

	c.upgradeWorkers()
	c.upgradedOnce(c.workers...)
	c.intact(sim)
}
