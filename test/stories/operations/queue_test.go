// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// The first worker proves a change, the next ones fill all slots, and w9, the last by name, waits in the queue.
const queueWorkers = 1 + schedule.MaxLightOperations + 1

// The tries of all slots outlast two readings of the vitals, but not the interval at which the plan is written.
const (
	queueTolerance = 2 * time.Second
	tryDuration    = 150 * time.Millisecond
)

// tries counts the calls that try a config on a worker.
type tries struct {
	count, ofQueued atomic.Int64

	// atSecond runs before the second one, when all slots have just been filled.
	atSecond atomic.Pointer[func()]
}

func countTries(c *bubble.Cluster) *tries {
	t := &tries{}

	for _, node := range c.Nodes("w") {
		node.OnCall(func(_ context.Context, _ string, request any) {
			apply, ok := request.(*machineapi.ApplyConfigurationRequest)
			if !ok || apply.GetMode() != machineapi.ApplyConfigurationRequest_TRY {
				return
			}

			if node.Name() == "w9" {
				t.ofQueued.Add(1)
			}

			if run := t.atSecond.Load(); t.count.Add(1) == 2 && run != nil {
				(*run)()
			}

			time.Sleep(tryDuration) //nolint:forbidigo // The manager's watches overtake the call.
		})
	}

	return t
}

// unawareCache serves the Nodes during an outage, as Cluster API's cache does until its own probes have failed.
type unawareCache struct {
	clustercache.ClusterCache

	nodes client.Reader
}

func (c unawareCache) GetReader(context.Context, client.ObjectKey) (client.Reader, error) {
	return c.nodes, nil
}

// lists counts how often the manager has listed all Machines.
type lists struct {
	count atomic.Int64

	// atGrant holds the count at which each Machine got its first lease entry.
	atGrant sync.Map
}

func (l *lists) beforeGrant(machine string) any {
	count, _ := l.atGrant.Load(machine)

	return count
}

// within returns a channel with the number of lists from now until a time has passed.
func (l *lists) within(duration time.Duration) <-chan int64 {
	before := l.count.Load()
	counted := make(chan int64, 1)
	time.AfterFunc(duration, func() { counted <- l.count.Load() - before })

	return counted
}

func restartCountingLists(c *bubble.Cluster) *lists {
	l := &lists{}

	c.RestartManagerWith(func(r *nodeoperations.Reconciler) {
		r.OperationTiming.Tolerance = queueTolerance
		r.OperationTiming.Watch = r.OperationTiming.Settle // no rollout is blamed for what happens during the next
		r.ClusterCache = unawareCache{r.ClusterCache, c.Kubernetes}
		r.Client = interceptor.NewClient(r.Client.(client.WithWatch), interceptor.Funcs{
			List: func(ctx context.Context, api client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
				_, ofMachines := list.(*clusterv1.MachineList)
				if indexed := (&client.ListOptions{}).ApplyOptions(options).FieldSelector != nil; ofMachines && !indexed {
					l.count.Add(1)
				}

				return api.List(ctx, list, options...)
			},
			Update: func(ctx context.Context, api client.WithWatch, object client.Object, options ...client.UpdateOption) error {
				for _, machine := range disruption.Granted(&corev1.ConfigMap{}, object) {
					l.atGrant.LoadOrStore(machine, l.count.Load())
				}

				return api.Update(ctx, object, options...)
			},
		})
	})

	return l
}

// A limited number of workers run a light change at once, and w9 waits for a free slot. Normally it gets one without
// the scheduler listing all Machines again. That shortcut must not miss an obstacle that appears meanwhile: in each
// case, w9 must not try the change, and the plan must report the reason.
func TestQueuedWorkerGetsAFreeSlotUnlessAnythingElseHasChanged(t *testing.T) {
	bubble.Shape{Workers: queueWorkers}.Run(t, func(c *bubble.Cluster) {
		listed := restartCountingLists(c)
		tried := countTries(c)
		setOpen := useGate(c)
		patch := func(name string) {
			c.Patch(name, "w", fmt.Sprintf(`{kind: SysctlConfig, sysctlConfig: {params: {vm.%s: "1"}}}`, name))
		}

		setMode := func(mode controlplanev1.NodeOperationsMode) {
			c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Mode = mode })
		}

		var listsInOutage <-chan int64

		beginOutage := func() {
			c.Network.EndpointDown.Store(true)

			listsInOutage = listed.within(2 * tryDuration)
		}

		undo := func(name string) func() {
			return func() {
				c.Node("w1").SetFaults(talossim.Faults{})
				c.Network.EndpointDown.Store(false)
				c.DeletePatch(name)
			}
		}

		setOpen(true)
		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.CanaryPod.Mode = controlplanev1.CanaryPodDisabled })
		patch("first")
		c.Converge()
		c.Expect(listed.beforeGrant("w9")).To(Equal(listed.beforeGrant("w8")), "the scheduler reads only the Machines that have changed")

		for _, test := range []struct {
			name, reason string
			stop, resume func() // stop runs once all slots are filled; w9 must then get no try, and the plan has the reason
		}{
			{name: "gate", reason: gateClosed, stop: func() { setOpen(false) }, resume: func() { setOpen(true) }},
			{name: "lock", reason: controlplanev1.MachineLockedReason, stop: func() { c.Lock("w9") }, resume: func() { c.Unlock("w9") }},
			{name: "mode", reason: controlplanev1.PlanOnlyReason, stop: func() { setMode(controlplanev1.PlanOnlyMode) }, resume: func() { setMode("") }},
			{name: "input", reason: controlplanev1.ConfigInvalidReason, stop: func() { c.Patch("invalid", "w9", invalidHostname) }, resume: func() { c.DeletePatch("invalid") }},
			{name: "node", reason: controlplanev1.OperationFailedReason, stop: func() { c.Node("w1").SetFaults(talossim.Faults{NodeNotReady: true}) }, resume: undo("node")},
			{name: "endpoint", reason: controlplanev1.OperationFailedReason, stop: beginOutage, resume: undo("endpoint")},
		} {
			tried.count.Store(0)
			tried.ofQueued.Store(0)
			tried.atSecond.Store(&test.stop)
			patch(test.name)
			c.Reports(test.reason)
			c.Expect(tried.ofQueued.Load()).To(BeZero(), test.name)
			tried.atSecond.Store(nil)
			test.resume()
			c.Converge()
		}

		c.Expect(listsInOutage).To(Receive(BeNumerically(">", 0)), "an endpoint outage makes the scheduler list all Machines again")
	})
}

const invalidHostname = `{kind: HostnameConfig, hostnameConfig: {hostname: "not a name"}}`
