// SPDX-License-Identifier: Apache-2.0

package changes_test

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
)

func clusterOf(c *bubble.Cluster) *clusterv1.Cluster {
	return bubble.Get(c, c.Machine("w1").Spec.ClusterName, &clusterv1.Cluster{})
}

// mistype writes a value that is not JSON into one of the cluster's ConfigMaps.
func mistype(c *bubble.Cluster, name func(cluster string) string, key string) {
	cluster := clusterOf(c)
	bubble.Must(client.IgnoreAlreadyExists(c.API.Create(c.Ctx, disruption.NewConfigMap(cluster, name(cluster.Name)))))

	stored := bubble.Get(c, name(cluster.Name), &corev1.ConfigMap{})
	stored.Data = map[string]string{key: bubble.Mistyped}
	bubble.Must(c.API.Update(c.Ctx, stored))
}

// harmLater applies a patch to both workers, calls damage, and then lets w1 fail with that patch.
func harmLater(c *bubble.Cluster, damage func()) {
	c.Patch("harm", "w", bubble.Sysctl)
	c.Converge()
	damage()
	failsWith(c, "w1", bubble.SysctlMark)
	c.RunUntil("w1 has taken the change back", func() bool { return !bubble.Stores(bubble.SysctlMark)(c.Node("w1")) })
}

func TestDamagedRecordHoldsOnlyItsOwnNode(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		c.Annotate("w1", controlplanev1.OperationFailedAnnotation, bubble.Mistyped)
		c.RestartManagerAfter(0)
		c.Patch("sysctl", "w", bubble.Sysctl)
		c.RunUntil("w2 has the change", func() bool { return bubble.Stores(bubble.SysctlMark)(c.Node("w2")) })
		c.Reports(controlplanev1.PlanRecordInvalidReason, controlplanev1.OperationFailedAnnotation, "Machine w1")
		c.Expect(bubble.Stores(bubble.SysctlMark)(c.Node("w1"))).To(BeFalse())
		c.Expect(c.Machine("w1").Annotations).To(HaveKeyWithValue(controlplanev1.OperationFailedAnnotation, bubble.Mistyped))

		c.Retry()
	})
}

func TestDamagedRecordHoldsNoTakeBackElsewhere(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		harmLater(c, func() { c.Annotate("w2", controlplanev1.OperationFailedAnnotation, bubble.Mistyped) })

		c.EditMachines("w2", func(m *clusterv1.Machine) { delete(m.Annotations, controlplanev1.OperationFailedAnnotation) })
		c.RunUntil("w2 has taken the change back", func() bool { return !bubble.Stores(bubble.SysctlMark)(c.Node("w2")) })
		c.DeletePatch("harm")
	})
}

func TestDamagedLeaseEntryIsRebuiltAndItsOperationFinishes(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		boots := c.Node("w1").Boots()

		c.RequestReboot("w1")
		c.RunTo("w1", nodeops.StepVerify)
		mistype(c, disruption.Name, "w1")
		c.Converge()
		c.Expect(c.Node("w1").Boots()).To(Equal(boots + 1))
		c.Expect(c.Cordoned("w1")).To(BeFalse())
	})
}

func TestDamagedFailureOfADeletedMachineHoldsOnlyPlannedWork(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		discard := func() {
			c.Expect(disruption.ReadFailedChanges(c.Ctx, c.API, clusterOf(c))).To(
				HaveKeyWithValue("gone", nodeops.FailedChange{Unreadable: bubble.Mistyped, MachineDeleted: true}))
			c.Request("cp1", func(spec *controlplanev1.TalosNodeSpec) { spec.Retry += "1" })
		}

		mistype(c, disruption.FailedChangesName, "gone")
		c.RequestReboot("w1")
		c.Reports(controlplanev1.PlanRecordInvalidReason, "deleted Machine gone", "-failed-changes", "retry")
		c.StaysPut()

		discard()
		c.Converge()

		harmLater(c, func() { mistype(c, disruption.FailedChangesName, "gone") })
		discard()
		c.DeletePatch("harm")
	})
}
