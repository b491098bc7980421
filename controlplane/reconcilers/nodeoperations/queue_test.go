// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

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
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations"
	"github.com/maesh-dev/ichor/internal/disruption"
	"github.com/maesh-dev/ichor/internal/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/bubble"
)

// The first worker proves a change, the next ones fill all slots, and w9, the last by name, waits in the queue.
const queueWorkers = 1 + schedule.MaxLightOperations + 1

// tries counts the calls that try a config on a worker.
type tries struct {
	count atomic.Int64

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

			if run := t.atSecond.Load(); t.count.Add(1) == 2 && run != nil {
				(*run)()
			}

			time.Sleep(50 * time.Millisecond) //nolint:forbidigo // The manager's watches overtake the call.
		})
	}

	return t
}

// countListsBeforeGrants returns how often the manager had listed all Machines when one of them got its first lease entry.
func countListsBeforeGrants(c *bubble.Cluster) func(machine string) any {
	var (
		lists  atomic.Int64
		before sync.Map
	)

	c.RestartManagerWith(func(r *nodeoperations.Reconciler) {
		r.Client = interceptor.NewClient(r.Client.(client.WithWatch), interceptor.Funcs{
			List: func(ctx context.Context, api client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
				_, ofMachines := list.(*clusterv1.MachineList)
				if indexed := (&client.ListOptions{}).ApplyOptions(options).FieldSelector != nil; ofMachines && !indexed {
					lists.Add(1)
				}

				return api.List(ctx, list, options...)
			},
			Update: func(ctx context.Context, api client.WithWatch, object client.Object, options ...client.UpdateOption) error {
				for _, machine := range disruption.Granted(&corev1.ConfigMap{}, object) {
					before.LoadOrStore(machine, lists.Load())
				}

				return api.Update(ctx, object, options...)
			},
		})
	})

	return func(machine string) any {
		count, _ := before.Load(machine)

		return count
	}
}

func TestQueuedWorkerGetsAFreeSlotUnlessAnythingElseHasChanged(t *testing.T) {
	bubble.Shape{Workers: queueWorkers}.Run(t, func(c *bubble.Cluster) {
		const lastSlot = queueWorkers - 1

		listsBefore := countListsBeforeGrants(c)
		tried, setOpen := countTries(c), useGate(c)
		patch := func(name string) {
			c.Patch(name, "w", fmt.Sprintf(`{kind: SysctlConfig, sysctlConfig: {params: {vm.%s: "1"}}}`, name))
		}

		setMode := func(mode controlplanev1.NodeOperationsMode) {
			c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Mode = mode })
		}

		setOpen(true)
		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.CanaryPod.Mode = controlplanev1.CanaryPodDisabled })
		patch("first")
		c.Converge()
		c.Expect(listsBefore("w9")).To(Equal(listsBefore("w8")), "the scheduler reads only the Machines that have changed")

		for _, test := range []struct {
			name, reason string
			stop, resume func()
		}{
			{"gate", gateClosed, func() { setOpen(false) }, func() { setOpen(true) }},
			{"lock", controlplanev1.MachineLockedReason, func() { c.Lock("w9") }, func() { c.Unlock("w9") }},
			{"mode", controlplanev1.PlanOnlyReason, func() { setMode(controlplanev1.PlanOnlyMode) }, func() { setMode("") }},
			{"input", controlplanev1.ConfigInvalidReason, func() { c.Patch("invalid", "w9", invalidSysctl) }, func() { c.DeletePatch("invalid") }},
		} {
			tried.count.Store(0)
			tried.atSecond.Store(&test.stop)
			patch(test.name)
			c.Reports(test.reason)
			c.Expect(tried.count.Load()).To(BeNumerically("<=", lastSlot), test.name)
			tried.atSecond.Store(nil)
			test.resume()
			c.Converge()
		}
	})
}

const invalidSysctl = `{kind: HostnameConfig, hostnameConfig: {hostname: "not a name"}}`
