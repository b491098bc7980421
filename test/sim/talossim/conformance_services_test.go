// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/cosi-project/runtime/pkg/safe"
	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc/codes"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	sourceServices = "Talos source: internal/app/machined/pkg/system, APIStart, APIStop, APIRestart"
	kubeletPatch   = "apiVersion: v1alpha1\nkind: KubeletConfig\nextraArgs: {v: \"4\"}\n"
)

// statusOf returns a node's stage, readiness and unmet conditions.
func statusOf(s *subject) string {
	found, err := safe.StateGetByID[*runtimeres.MachineStatus](s.ctx, s.as(role.Reader).COSI, runtimeres.MachineStatusID)
	if err != nil {
		return err.Error() // it reboots
	}
	status := found.TypedSpec()
	var unmet []string
	for _, each := range status.Status.UnmetConditions {
		unmet = append(unmet, each.Name+": "+each.Reason)
	}
	return fmt.Sprintf("%s %t %v", status.Stage, status.Status.Ready, unmet)
}

func serviceOf(s *subject, id string) *machine.ServiceInfo {
	response, err := s.as(role.Reader).ServiceList(s.ctx)
	s.Expect(err).NotTo(HaveOccurred())

	for _, service := range response.GetMessages()[0].GetServices() {
		if service.GetId() == id {
			return service
		}
	}

	return nil
}

func stateOf(s *subject, id string) string { return serviceOf(s, id).GetState() }

// kubeletStops returns the events with which the kubelet was stopped in this boot.
func kubeletStops(s *subject) []*machine.ServiceEvent {
	return slices.DeleteFunc(serviceOf(s, "kubelet").GetEvents().GetEvents(), func(e *machine.ServiceEvent) bool { return e.GetState() != "Stopping" })
}

var serviceClaims = []claim{
	{
		behavior: "a control-plane node is booting until its etcd is bootstrapped", source: "Talos source: v1alpha1 sequencer, StartAllServices; constants, BootTimeout",
		options: subjectOptions{bare: true},
		check: func(_ *testing.T, s *subject) {
			stage := func() string {
				status := resourceOf[*runtimeres.MachineStatus](s, runtimeres.MachineStatusID)
				return status.TypedSpec().Stage.String()
			}
			s.Consistently(stage, "100ms", "20ms").Should(Equal("booting"))
			s.Expect(s.as(role.Admin).Bootstrap(s.ctx, &machine.BootstrapRequest{})).To(Succeed())
			s.Eventually(stage, wait, "5ms").Should(Equal("running"))
		},
	},
	{
		behavior: "a node is booting but ready while an extension's service waits", source: "Talos source: v1alpha1 sequencer, StartAllServices; runtime, MachineStatusController; " +
			"siderolabs/talos issues 11838, 14373",
		options: subjectOptions{image: "factory.talos.dev/metal-installer/" + schematic + ":v1.14.1"},
		check: func(_ *testing.T, s *subject) {
			s.Eventually(func() string { return statusOf(s) }, wait, "5ms").Should(Equal("running true []"))
			s.node.SetFaults(talossim.Faults{ServiceWaits: "iscsi-tools"})
			s.Expect(stateOf(s, "ext-iscsid")).To(Equal("Waiting"))
			s.Expect(statusOf(s)).To(Equal("running true []"), "it has booted")
			s.Expect(s.as(role.Operator).Reboot(s.ctx)).To(Succeed())
			s.Eventually(func() string { return statusOf(s) }, wait, "5ms").Should(Equal("booting true []"))
			s.Expect(stateOf(s, "ext-iscsid")).To(Equal("Waiting"))
			s.node.SetFaults(talossim.Faults{})
			s.Eventually(func() string { return statusOf(s) }, wait, "5ms").Should(Equal("running true []"))
		},
	},
	{
		behavior: "a node whose Kubernetes Node is not ready keeps running and reports why", source: "Talos source: runtime, MachineStatusController, nodeReadyCheck",
		options: subjectOptions{faults: talossim.Faults{NodeNotReady: true}},
		check: func(_ *testing.T, s *subject) {
			s.Eventually(func() string { return statusOf(s) }, wait, "5ms").Should(MatchRegexp(`^running false \[nodeReady: node ".+" is not ready\]$`))
			s.node.SetFaults(talossim.Faults{})
			s.Eventually(func() string { return statusOf(s) }, wait, "5ms").Should(Equal("running true []"))
		},
	},
	{
		behavior: "an operator can restart the kubelet", source: sourceServices,
		check: func(_ *testing.T, s *subject) {
			s.Expect(s.as(role.Reader).ServiceRestart(s.ctx, "kubelet")).Error().To(code(codes.PermissionDenied))
			s.Expect(s.as(role.Operator).ServiceRestart(s.ctx, "kubelet")).NotTo(BeNil())
			s.Expect(kubeletStops(s)).To(HaveLen(1))
		},
	},
	{
		behavior: "only a change of its config restarts the kubelet", source: "Talos source: internal/app/machined/pkg/controllers/k8s, KubeletServiceController",
		check: func(_ *testing.T, s *subject) {
			s.Expect(patchNow(s, schedulerPatch)).To(Succeed())
			s.Expect(kubeletStops(s)).To(BeEmpty())
			s.Expect(patchNow(s, kubeletPatch)).To(Succeed())
			s.Expect(kubeletStops(s)).To(HaveLen(1))
		},
	},
}
