// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"errors"
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/bubble"
)

func withLabel(s *spec) { s.MachineTemplate.ObjectMeta.Labels = map[string]string{"tier": "gold"} }

func awaitLabel(p *bubble.ControlPlane) {
	p.T.Helper()
	p.RunUntil("cp1 has the label", func() bool { return p.Machine("cp1").Labels["tier"] == "gold" })
}

// A scale-up keeps failing to create its SimMachine. That must not keep a new label of the machine template from
// reaching the existing Machine, and the plan must keep reporting the failure.
func TestLabelsPropagateWhileMachineCreationFails(t *testing.T) {
	bubble.RunControlPlane(t, 1, func(p *bubble.ControlPlane) {
		p.FailCreation(errors.New("connection reset"))
		p.Scale(3)
		p.Plans("", "SimMachine")

		p.Change(withLabel)
		awaitLabel(p)
		p.Plans("", "SimMachine")
		p.Expect(p.Object().Status.Plan.Action).To(Equal("CreateMachine"))
		p.Expect(p.Names()).To(ConsistOf("cp1"))
	})
}

// contract: nothing is done while the Cluster is paused.
func TestLabelsPropagateOnlyAfterTheClusterIsUnpaused(t *testing.T) {
	bubble.RunControlPlane(t, 1, func(p *bubble.ControlPlane) {
		pause := func(paused bool) {
			bubble.Edit(p.Cluster, bubble.ClusterName, &clusterv1.Cluster{}, func(cluster *clusterv1.Cluster) { cluster.Spec.Paused = &paused })
		}

		pause(true)
		p.Plans(controlplanev1.PlanPausedReason)
		p.Shows(bubble.ClusterName, clusterv1.PausedCondition, metav1.ConditionTrue)

		p.Change(withLabel)
		p.Holds("cp1")
		p.Expect(p.Object().Status.ObservedGeneration).To(Equal(p.Object().Generation))
		p.Expect(p.Machine("cp1").Labels).NotTo(HaveKey("tier"))

		pause(false)
		awaitLabel(p)
	})
}
