// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// The first machine never boots. Before the cluster is initialized, switching to a working template does not replace
// that machine. Once the user requests remediation, the machine is replaced and etcd is bootstrapped on the new one.
func TestFirstMachineThatNeverBootsIsRemediated(t *testing.T) {
	s := parallel(t, clusterOn(infrav1.FidelityLight, neverBoots, 1))
	s.Eventually(func(g Gomega) {
		g.Expect(s.ControlPlaneMachines()).To(HaveLen(1))
		g.Expect(s.ControlPlane().Status.Plan.Reason).To(Equal(controlplanev1.PlanWaitingForMachineReason))
	}).Should(Succeed())

	first := s.ControlPlaneMachines()[0].Name

	s.template("better", infrav1.SimMachineSpec{})
	s.Steady()
	s.Expect(names(s.ControlPlaneMachines())).To(ConsistOf(first))

	s.Create(builder.HealthCheck(play.Cluster, "cp"))

	machine := &clusterv1.Machine{}
	s.Annotate(machine, first, clusterv1.RemediateMachineAnnotation, "")
	s.Gone(machine, first)
	s.bootstrappedOnce()

	second := s.ControlPlaneMachines()
	s.Expect(second).To(HaveLen(1))
	s.Expect(second[0].Annotations[controlplanev1.RemediationForAnnotation]).To(ContainSubstring(first))
	s.Expect(s.ControlPlane().Status.LastRemediation.Machine).To(Equal(first))
	s.Expect(s.Watch.Check(s.Ctx)).To(Succeed())
	s.DeleteCluster()
}

func TestFirstMachineWithAForeignCAIsReported(t *testing.T) {
	s := parallel(t, clusterOn(infrav1.FidelityLight, infrav1.SimMachineSpec{Faults: infrav1.Faults{WrongCA: true}}, 1))

	s.Plans(controlplanev1.PlanWaitingForMachineReason, "to start", "a different Talos CA than the one in the cluster's secrets bundle", "delete the Machine")
}
