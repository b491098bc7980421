// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	talosclient "github.com/siderolabs/talos/pkg/machinery/client"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// The control plane reports a powered-off machine and an etcd alarm, recovers from each, and can then scale down.
func TestControlPlaneRecoversFromAnOutageAndAnEtcdAlarm(t *testing.T) {
	s := parallel(t)

	cp := &controlplanev1.TalosControlPlane{}

	var machines []string

	s.Step("create the cluster", func() {
		s.Create(builder.Cluster(play.Cluster).ControlPlane(builder.ControlPlane(play.Cluster, "cp", 3)), builder.Workers(play.Cluster, "workers", 1))
		machines = names(s.Settled(3))
		s.NodesAreReady(4)
	})
	s.Step("cut the power of a machine", func() {
		s.Power(machines[1], infrav1.PowerOff)
		s.NodesAreReady(4, machines[1])
		s.AwaitCondition(cp, "cp", controlplanev1.MachinesReadyCondition, metav1.ConditionFalse, machines[1])
		s.AwaitCondition(cp, "cp", controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionUnknown, machines[1])
		s.AwaitCondition(cp, "cp", controlplanev1.ControlPlaneComponentsHealthyCondition, metav1.ConditionUnknown, machines[1])
		s.AwaitCondition(cp, "cp", controlplanev1.AvailableCondition, metav1.ConditionTrue)
	})
	s.Step("power on again", func() {
		s.Power(machines[1], infrav1.PowerOn)
		s.Settled(3)
		s.NodesAreReady(4)
	})
	s.Step("raise an alarm", func() {
		s.Expect(s.Node(machines[0]).RaiseEtcdAlarm(machineapi.EtcdMemberAlarm_NOSPACE)).To(Succeed())
		s.AwaitCondition(cp, "cp", controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse, "NOSPACE")
		s.Plans(controlplanev1.PlanMachineUnhealthyReason, "NOSPACE")
	})
	s.Step("disarm the alarm", func() {
		s.Talosctl(s.Node(machines[0]).Address(), func(c *talosclient.Client) error {
			_, err := c.EtcdAlarmDisarm(s.Ctx)

			return err
		})
		s.Settled(3)
	})
	s.Step("scale down", func() {
		s.Patch(cp, "cp", func() { cp.Spec.Replicas = new(int32(1)) })
		s.Voters(s.Settled(1), 1)
		s.NodesAreReady(2)
	})
	s.Steady()
	s.DeleteCluster()
}
