// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

func (c *cluster) holdOf(machine string) string {
	return conditions.GetMessage(c.machine(machine), controlplanev1.MachineStorageEvacuatedCondition)
}

// followWayOut does what the command at the end of a Machine's hold does.
func (c *cluster) followWayOut(machine string) {
	_, arguments, found := strings.Cut(c.holdOf(machine), "kubectl annotate -n "+c.Namespace+" machines.cluster.x-k8s.io "+machine+" ")
	c.Expect(found).To(BeTrue(), c.holdOf(machine))

	c.edit(machine, func(meta *metav1.ObjectMeta) {
		for argument := range strings.FieldsSeq(arguments) {
			delete(meta.Annotations, strings.TrimSuffix(argument, "-"))
		}
	})
}

// The machine looks as if it were lost: it has failed its health check, is not ready, and its Node is deleted.
func TestStoppedMachineKeepsItsVolumesUntilTheCommandOfItsHoldIsRun(t *testing.T) {
	c := parallel(t, shape{workers: 1})
	c.Watch.Pause(invariants.Disturbances)

	for i := range 9 {
		c.putLocalVolume(fmt.Sprint("cache-", i), "w1")
	}

	c.Power("w1", infrav1.PowerOff)
	c.AwaitCondition(&clusterv1.Machine{}, "w1", clusterv1.MachineInfrastructureReadyCondition, metav1.ConditionFalse)
	c.Expect(c.kubernetes.Delete(c.Ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: c.nodeName("w1")}})).To(Succeed())

	check := builder.HealthCheck(scenario.Cluster, "check")[0].(*clusterv1.MachineHealthCheck) //nolint:forcetypeassert // what the builder makes
	check.Spec.Selector = *named("w1")
	c.Create(builder.These{check})
	c.AwaitCondition(&clusterv1.Machine{}, "w1", clusterv1.MachineHealthCheckSucceededCondition, metav1.ConditionFalse)
	c.StartDeletion(&clusterv1.Machine{}, "w1")

	c.Eventually(c.holdOf).WithArguments("w1").Should(ContainSubstring("9 volumes block"))
	c.Consistently(c.holdOf).WithArguments("w1").WithTimeout(tier.ByClock(3*time.Second, time.Minute)).Should(ContainSubstring("[pv-cache-0 pv-cache-1 "))

	for i := range 9 {
		c.Expect(c.holdOf("w1")).To(ContainSubstring("default/cache-%d", i))
	}

	c.Accept(c.holdOf("w1"))
	c.Gone(&clusterv1.Machine{}, "w1")
}

func TestHoldNamesACommandThatEndsItWhileTheWorkloadAPIIsDown(t *testing.T) {
	c := parallel(t, shape{workers: 2})
	c.Watch.Pause(invariants.Disturbances)
	c.Watch.Pause(invariants.Quorum)
	c.putLocalVolume("scratch", "w1")
	c.Eventually(c.machine).WithArguments("w2").Should(HaveField("Annotations", HaveKey(controlplanev1.StoragePreTerminateHookAnnotation)))

	c.Power(c.controlPlanes[0], infrav1.PowerOff)
	c.AwaitCondition(&clusterv1.Machine{}, c.controlPlanes[0], clusterv1.MachineInfrastructureReadyCondition, metav1.ConditionFalse)
	c.StartDeletion(&clusterv1.Machine{}, "w2")

	c.Eventually(c.holdOf).WithArguments("w2").Should(ContainSubstring("restore access to the workload cluster"))
	c.Expect(c.holdOf("w2")).NotTo(ContainSubstring("Longhorn's"), "the cluster never had it")

	c.followWayOut("w2")
	c.eventually(func(g Gomega) {
		g.Expect(scenario.List(c, &clusterv1.MachineList{}).Items).NotTo(ContainElement(Satisfy(func(m clusterv1.Machine) bool {
			return m.Name == "w2" && strings.HasSuffix(conditions.GetReason(&m, clusterv1.MachineDeletingCondition), "Hook")
		})))
	})
}
