// SPDX-License-Identifier: Apache-2.0

package storage_test

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// reportsEvacuation waits until "Status Reason: message" of a Machine's condition matches a regular expression.
func reportsEvacuation(c *bubble.Cluster, machine, pattern string) {
	c.T.Helper()
	c.RunUntil(machine+" reports "+pattern, func() bool {
		condition := conditions.Get(c.Machine(machine), controlplanev1.MachineStorageEvacuatedCondition)

		return condition != nil && regexp.MustCompile("^"+pattern).MatchString(fmt.Sprintf("%s %s: %s", condition.Status, condition.Reason, condition.Message))
	})
}

func leaseEntries(c *bubble.Cluster) map[string]disruption.Entry {
	return nodeopstest.Must(disruption.Read(c.Ctx, c.API, bubble.Get(c, bubble.ClusterName, &clusterv1.Cluster{}))).Entries
}

// untouched requires that a Machine holds no disruption lease, and that its Longhorn node is unmodified.
func untouched(c *bubble.Cluster, sim bubble.LonghornSim, name string) {
	c.T.Helper()
	c.Expect(leaseEntries(c)).NotTo(HaveKey(name))
	c.Expect(nodeopstest.Must(sim.State(c.Ctx)).Nodes[name]).To(And(
		HaveField("Spec.AllowScheduling", true), HaveField("Spec.EvictionRequested", false), HaveField("Annotations", BeEmpty())))
}

func exists(c *bubble.Cluster, name string) bool {
	return slices.ContainsFunc(c.Machines(), func(m clusterv1.Machine) bool { return m.Name == name })
}

// Each worker holds the only replica of a volume, which must move before its Machine is deleted. That evacuation waits
// while Longhorn is unreadable, another deletion has the lease, or rebuilds are disabled. reportsEvacuation waits for
// the Machine's condition, and untouched checks that no eviction is requested for the node.
func TestObstaclesAndQueuedDeletionsDelayAnEvacuation(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		sim := c.InstallLonghorn("cp1", []string{"w1"}, []string{"w2"})
		c.ProtectMachines(c.API)
		sim.StallRebuilds(true)

		sim.Forbid(true)
		c.DeleteMachine("w1")
		reportsEvacuation(c, "w1", "Unknown StorageUnknown: Cannot read Longhorn")
		untouched(c, sim, "w1")
		sim.Forbid(false)
		reportsEvacuation(c, "w1", "False Evacuating")

		c.DeleteMachine("w2")
		reportsEvacuation(c, "w2", "False WaitingForDisruptionLease: .*held by w1 .position 1")
		untouched(c, sim, "w2")

		// An evacuation that becomes infeasible is undone.
		bubble.Must(sim.SetSetting(c.Ctx, model.SettingConcurrentRebuildPerNode, "0"))
		reportsEvacuation(c, "w1", "False EvacuationBlocked: .*concurrent-replica-rebuild-per-node-limit")
		untouched(c, sim, "w1")

		// The pre-terminate hook evacuates by itself.
		c.EditMachines("w2", func(m *clusterv1.Machine) { delete(m.Annotations, controlplanev1.StoragePreDrainHookAnnotation) })
		c.RunFor(5 * bubble.Tick)
		c.Expect(conditions.GetReason(c.Machine("w2"), clusterv1.MachineDeletingCondition)).To(Equal(clusterv1.MachineDeletingWaitingForPreTerminateHookReason))
		bubble.Must(sim.SetSetting(c.Ctx, model.SettingConcurrentRebuildPerNode, "5"))
		sim.StallRebuilds(false)
		c.RunUntil("both workers are gone", func() bool { return len(c.Machines()) == 1 })
	})
}

func TestMachineDeletionWaitsWhileAnUpgradeHoldsTheDisruptionLease(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		sim := c.InstallLonghorn("cp1", []string{"w1", "w2"})
		c.ProtectMachines(c.API)
		c.EachTick(func() { c.Expect(len(leaseEntries(c))).To(BeNumerically("<=", 1)) })

		// The upgrade of w2 holds the disruption lease until its replica is rebuilt.
		sim.StallRebuilds(true)
		c.SetTalos("w2", bubble.TalosNext)
		c.RunTo("w2", nodeops.StepDrain)
		c.DeleteMachine("w1")
		reportsEvacuation(c, "w1", "False WaitingForDisruptionLease: .*held by w2")
		c.RunTo("w2", nodeops.StepHeal)
		c.RunFor(5 * bubble.Tick)
		untouched(c, sim, "w1")

		sim.StallRebuilds(false)
		c.RunUntil("w1 is gone", func() bool { return !exists(c, "w1") })
		c.Upgraded("w2")
	})
}

// aroundWrites returns a client that leaves each write to a function.
func aroundWrites(api client.WithWatch, around func(ctx context.Context, write func() error) error) client.Client {
	return interceptor.NewClient(api, interceptor.Funcs{
		Create: func(ctx context.Context, _ client.WithWatch, object client.Object, options ...client.CreateOption) error {
			return around(ctx, func() error { return api.Create(ctx, object, options...) })
		},
		Update: func(ctx context.Context, _ client.WithWatch, object client.Object, options ...client.UpdateOption) error {
			return around(ctx, func() error { return api.Update(ctx, object, options...) })
		},
		Patch: func(ctx context.Context, _ client.WithWatch, object client.Object, patch client.Patch, options ...client.PatchOption) error {
			return around(ctx, func() error { return api.Patch(ctx, object, patch, options...) })
		},
		SubResourcePatch: func(ctx context.Context, _ client.Client, _ string, object client.Object, patch client.Patch, options ...client.SubResourcePatchOption) error {
			return around(ctx, func() error { return api.Status().Patch(ctx, object, patch, options...) })
		},
	})
}

// A deleted worker holds the only replica of a volume. Each manager dies at its first write, alternately before the
// write and before its reply. The evacuation and the deletion must still finish, and release the disruption lease.
func TestManagerKilledAtEachStepCompletesTheEvacuation(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		var (
			injecting, dead atomic.Bool
			kills           atomic.Int32
		)

		c.InstallLonghorn("cp1", []string{"w1"})
		c.ProtectMachines(aroundWrites(c.API, func(ctx context.Context, write func() error) error {
			if !injecting.Load() {
				return write()
			}

			if !dead.Swap(true) && kills.Add(1)%2 == 0 {
				_ = write()
			}

			<-ctx.Done()

			return ctx.Err()
		}))

		injecting.Store(true)
		c.DeleteMachine("w1")

		for done := func() bool { return !exists(c, "w1") && len(leaseEntries(c)) == 0 }; !done(); c.StartManager() {
			c.Expect(kills.Load()).To(BeNumerically("<", 60), "the deletion makes no progress")
			c.RunUntil("the manager dies", func() bool { return dead.Load() || done() })
			c.KillManager()
			dead.Store(false)
		}

		// Acquiring and releasing the disruption lease, and writing the condition and two hooks, take at least five writes.
		c.Expect(kills.Load()).To(BeNumerically(">=", 2*5))
	})
}
