// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// StartMaintenance requests a maintenance.
func (c *Cluster) StartMaintenance(prefix string, mode controlplanev1.MaintenanceMode, duration time.Duration) {
	c.Request(prefix, func(spec *controlplanev1.TalosNodeSpec) {
		spec.Maintenance = controlplanev1.NodeMaintenance{Mode: mode, DurationSeconds: int32(duration.Seconds()), Reason: "new memory"}
	})
}

// EndMaintenance removes the request for a maintenance.
func (c *Cluster) EndMaintenance(prefix string) {
	c.Request(prefix, func(spec *controlplanev1.TalosNodeSpec) { spec.Maintenance = controlplanev1.NodeMaintenance{} })
}

// RequestShutdown requests the shutdown of the cluster. A deadline of zero means none.
func (c *Cluster) RequestShutdown(deadline time.Duration) {
	c.EditControlPlane(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.Shutdown = controlplanev1.ShutdownSpec{Time: metav1.Now().Rfc3339Copy()}
		if deadline > 0 {
			tcp.Spec.Shutdown.Deadline = metav1.NewTime(time.Now().Add(deadline))
		}
	})
}

// CancelShutdown removes the request for a shutdown.
func (c *Cluster) CancelShutdown() {
	c.EditControlPlane(func(tcp *controlplanev1.TalosControlPlane) { tcp.Spec.Shutdown = controlplanev1.ShutdownSpec{} })
}

// Shutdown reads the record of the cluster's shutdown.
func (c *Cluster) Shutdown() power.Record {
	return power.RecordOf(Get(c, ClusterName, &controlplanev1.TalosControlPlane{}))
}

// RunToShutdown is RunTo for a step of the cluster's shutdown or start.
func (c *Cluster) RunToShutdown(step power.Step) { c.RunTo(ClusterName, nodeops.Step(step)) }

// SwitchOn powers nodes on, as their user does.
func (c *Cluster) SwitchOn(prefix string) {
	for _, node := range c.Nodes(prefix) {
		Must(node.PowerOn(c.Ctx))
	}
}

// checkClusterShutdown checks a node that is switched off with its cluster.
func (a *audit) checkClusterShutdown(node *talossim.Node, machine *clusterv1.Machine) {
	record := a.Shutdown()

	a.Never(!metav1.HasAnnotation(machine.ObjectMeta, clusterv1.MachineSkipRemediationAnnotation), "%s is switched off while it can be remediated", node.Name())
	a.Never(node.ControlPlane() && record.Step != power.StepControlPlane, "%s is switched off at step %s", node.Name(), record.Step)
	a.Never(record.Step.Before(power.StepWorkers), "%s is switched off at step %s", node.Name(), record.Step)
}
