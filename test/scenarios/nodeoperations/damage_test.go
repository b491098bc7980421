// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

func TestDamagedLeaseDoesNotKeepADeadControlPlaneAvailable(t *testing.T) {
	c := parallel(t, shape{controlPlanes: 3, workers: 1})
	c.Watch.Pause(invariants.Disturbances)
	c.Watch.Pause(invariants.Quorum)

	lease := disruption.NewConfigMap(scenario.Get(c, scenario.Cluster, &clusterv1.Cluster{}), disruption.Name(scenario.Cluster))
	c.Expect(client.IgnoreAlreadyExists(c.Client.Create(c.Ctx, lease))).To(Succeed())

	stored := &corev1.ConfigMap{}
	c.Patch(stored, lease.Name, func() { stored.Data = map[string]string{"w1": "hold"} })

	c.Power(c.controlPlanes[0], infrav1.PowerOff)
	c.Power(c.controlPlanes[1], infrav1.PowerOff)
	c.eventually(func(g Gomega) {
		g.Expect(conditions.IsTrue(c.ControlPlane(), clusterv1.AvailableCondition)).To(BeFalse())
	})
}

// Both the dead Machine and a worker have a record that cannot be read.
func TestDamagedRecordsDoNotStopTheRepairOfTheControlPlane(t *testing.T) {
	c := parallel(t, shape{controlPlanes: 3, workers: 1})
	dead := c.controlPlanes[0]

	c.Watch.Pause(invariants.Disturbances)
	c.edit("w1", func(meta *metav1.ObjectMeta) { meta.Annotations[controlplanev1.OperationHistoryAnnotation] = "{oops" })
	c.edit(dead, func(meta *metav1.ObjectMeta) { meta.Annotations[controlplanev1.OperationAnnotation] = "{oops" })
	c.Power(dead, infrav1.PowerOff)
	c.Create(builder.HealthCheck(scenario.Cluster, "check"))

	c.eventually(func(g Gomega) {
		g.Expect(c.ControlPlaneMachines()).To(And(HaveLen(3), Not(ContainElement(HaveField("Name", dead)))))
	})
}
