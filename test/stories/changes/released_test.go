// SPDX-License-Identifier: Apache-2.0

package changes_test

import (
	"encoding/json"
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// storeAs9a1edbb7 removes what that release did not store: the new kinds, the requests, and the new keys of the records.
func storeAs9a1edbb7(c *bubble.Cluster) {
	for _, kind := range []client.Object{&controlplanev1.TalosNode{}, &controlplanev1.TalosHistory{}} {
		bubble.Must(c.API.DeleteAllOf(c.Ctx, kind, client.InNamespace(c.Namespace)))
	}

	c.EditControlPlane(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Status.NodeOperations = controlplanev1.NodeOperationsStatus{}
	})
	c.EditMachines("", func(m *clusterv1.Machine) {
		delete(m.Annotations, controlplanev1.RequestsAnnotation)

		for _, annotation := range []string{controlplanev1.OperationAnnotation, controlplanev1.OperationHistoryAnnotation} {
			var record map[string]json.RawMessage
			if json.Unmarshal([]byte(m.Annotations[annotation]), &record) != nil {
				continue
			}

			for _, key := range []string{"started", "account", "entries"} {
				delete(record, key)
			}

			m.Annotations[annotation] = string(nodeopstest.Must(json.Marshal(record)))
		}
	})
}

// When Ichor is upgraded, w1 is being drained for a requested reboot, and that of w2 is pending. w3 has a consent to
// overwrite a disk, and the reboot of w4 was served long ago.
func TestUpgradeOfIchorFinishesWhatWasRequestedAndTouchesNoOtherNode(t *testing.T) {
	bubble.Shape{Workers: 4, Disks: map[string][]talossim.Disk{"w3": dataDisks}}.Run(t, func(c *bubble.Cluster) {
		c.Request("w4", func(spec *controlplanev1.TalosNodeSpec) { spec.Reboot = "served" })
		c.RunTo("w4", nodeops.StepVerify)
		c.Converge()

		createStorage(c, "w3", `disk.serial == "used"`)
		c.Reports(controlplanev1.DiskHoldsDataReason)
		c.Request("w1", func(spec *controlplanev1.TalosNodeSpec) { spec.Reboot = "running" })
		c.RunTo("w1", nodeops.StepDrain)
		c.KillManager()

		storeAs9a1edbb7(c)

		for machine, request := range map[string]string{"w1": "running", "w2": "pending", "w4": "served"} {
			c.Annotate(machine, controlplanev1.RebootAnnotation, request)
		}

		c.Annotate("w3", controlplanev1.OverwriteDisksAnnotation, "used")
		c.StartManager()
		c.Converge()

		c.Expect(c.Order()).To(ConsistOf("w4", "w1", "w2", "w3"), "no operation is canceled or repeated")
		c.Expect(c.Node("w3").CallCount("ApplyConfiguration")).To(BeNumerically(">", 0))

		for machine, boots := range map[string]int{"cp1": 1, "w1": 2, "w2": 2, "w3": 1, "w4": 2} {
			c.Expect(c.Node(machine).Boots()).To(Equal(boots), machine)
			c.Expect(c.Machine(machine).Annotations).NotTo(Or(HaveKey(controlplanev1.RebootAnnotation), HaveKey(controlplanev1.OverwriteDisksAnnotation)))
		}
	})
}

func TestPendingRebootOfAnEarlierReleaseSurvivesANewTalosNodeAndCanBeCanceled(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		c.Lock("w1")
		c.Annotate("w1", controlplanev1.RebootAnnotation, "pending")
		c.Reports(controlplanev1.MachineLockedReason)

		bubble.Must(c.API.Delete(c.Ctx, bubble.Get(c, "w1", &controlplanev1.TalosNode{})))
		c.RestartManagerAfter(bubble.Tick)
		c.RunFor(3 * bubble.Tick)
		c.Reports(controlplanev1.MachineLockedReason)

		c.Request("w1", func(spec *controlplanev1.TalosNodeSpec) { spec.Reboot = "" })
		c.RunFor(bubble.Tick) // another reconciler delivers the request, which the unlock could overtake
		c.Unlock("w1")
		c.Converge()
		c.Expect(c.Order()).To(BeEmpty())
	})
}

func TestRetryIsInTheHistoryWithItsUser(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		c.RequestReboot("w1")
		c.RunTo("w1", nodeops.StepDrain)
		c.Abort("w1")
		c.Stops("aborted")
		c.Retry()
		c.Converge()

		c.Expect(c.Node("w1").Boots()).To(Equal(2))
		c.Expect(c.History()).To(ContainElement(And(HaveField("Kind", "Retry"), HaveField("Machine", "w1"), HaveField("RequestedBy", bubble.Operator))))
	})
}
