// SPDX-License-Identifier: Apache-2.0

package up

import (
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

func TestRunEndsOnceItHasShutTheClusterDownAndWaitsIfItFindsItOff(t *testing.T) {
	for beganOff, want := range map[bool]any{false: done, true: working} {
		s := snapshot{cluster: &clusterv1.Cluster{}, beganOff: beganOff}
		s.plan.Reason = controlplanev1.ShutDownReason

		NewWithT(t).Expect(s.powerProgress()[0].activity).To(Equal(want))
		NewWithT(t).Expect(s.closingLine()).To(HavePrefix("All nodes are off"))
	}
}

func TestMaintenanceBlocksARunOnlyIfOtherWorkWaits(t *testing.T) {
	absent := schedule.Row{Step: nodeops.StepOutOfService, Blocker: nodeops.Blocker{Reason: controlplanev1.InMaintenanceReason}}

	var s snapshot

	NewWithT(t).Expect(s.maintenanceStatus(absent).activity).NotTo(Equal(blocked))

	s.plan.Nodes = []schedule.Row{absent, {Operation: nodeops.KindUpgrade}}
	NewWithT(t).Expect(s.maintenanceStatus(absent).activity).To(Equal(blocked))
}
