// SPDX-License-Identifier: Apache-2.0

package scenario

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// Machines waits until the namespace has count Machines, each with an address, and returns them.
func (s *Scenario) Machines(count int) []clusterv1.Machine {
	s.t.Helper()

	list := &clusterv1.MachineList{}

	s.Eventually(func(g Gomega) {
		g.Expect(s.Client.List(s.Ctx, list, client.InNamespace(s.Namespace))).To(Succeed())
		g.Expect(len(list.Items)).To(Equal(count), "Machines in the namespace%s", s.plans())

		for i := range list.Items {
			g.Expect(list.Items[i].Status.Addresses).NotTo(BeEmpty(), "%s: %s", list.Items[i].Name, Describe(&list.Items[i]))
		}
	}).Should(Succeed())

	return list.Items
}

// plans formats the plans of the namespace's TalosControlPlanes for failure messages.
func (s *Scenario) plans() string {
	list := &controlplanev1.TalosControlPlaneList{}
	if err := s.Client.List(s.Ctx, list, client.InNamespace(s.Namespace)); err != nil {
		return ": " + err.Error()
	}

	var text strings.Builder
	for i := range list.Items {
		fmt.Fprintf(&text, "\nTalosControlPlane %s: %s: %s", list.Items[i].Name, list.Items[i].Status.Plan.Reason, list.Items[i].Status.Plan.Message)
	}

	return text.String()
}

// ControlPlanes returns the Machines that have the control-plane label.
func ControlPlanes(machines []clusterv1.Machine) []clusterv1.Machine {
	return slices.DeleteFunc(slices.Clone(machines), func(machine clusterv1.Machine) bool { return !util.IsControlPlaneMachine(&machine) })
}

// Node returns the simulated node of the named Machine or SimMachine. The node must exist.
func (s *Scenario) Node(name string) *talossim.Node {
	s.t.Helper()

	machine, err := s.Machine(s.Ctx, s.Key(name))
	s.Expect(err).NotTo(HaveOccurred())

	return machine.Node
}

// SimMachine reads a SimMachine.
func (s *Scenario) SimMachine(g Gomega, name string) *infrav1.SimMachine {
	object := &infrav1.SimMachine{}
	g.Expect(s.Client.Get(s.Ctx, s.Key(name), object)).To(Succeed())

	return object
}

// Ready waits until a SimMachine is provisioned, so that its node exists, and its Ready condition has the given reason.
func (s *Scenario) Ready(name, reason string) *infrav1.SimMachine {
	s.t.Helper()

	var object *infrav1.SimMachine

	s.Eventually(func(g Gomega) {
		object = s.SimMachine(g, name)
		condition := conditions.Get(object, infrav1.ReadyCondition)
		g.Expect(condition).NotTo(BeNil())
		g.Expect(condition.Reason).To(Equal(reason), condition.Message)
		// Cluster API's patch helper writes conditions before other fields.
		g.Expect(ptr.Deref(object.Status.Initialization.Provisioned, false)).To(BeTrue())
		g.Expect(object.Spec.ProviderID).NotTo(BeEmpty())
	}).Should(Succeed())

	return object
}

// ExactConfigs checks that each node runs the config from its data Secret, byte for byte.
func (s *Scenario) ExactConfigs(machines []clusterv1.Machine) {
	s.t.Helper()

	for _, machine := range machines {
		secret := &corev1.Secret{}
		s.Expect(s.Client.Get(s.Ctx, s.Key(*machine.Spec.Bootstrap.DataSecretName), secret)).To(Succeed())

		node := s.Node(machine.Spec.InfrastructureRef.Name)
		maintenance, refusal := node.Maintenance()
		s.Expect(refusal).NotTo(HaveOccurred(), machine.Name)
		s.Expect(maintenance).To(BeFalse(), machine.Name)
		// A failure must not print the config.
		s.Expect(string(node.Config()) == string(secret.Data["value"])).To(BeTrue(), "%s runs with another config than that of its Secret", machine.Name)
	}
}

// Address returns a Machine's own address. That is its last internal IP, because shared addresses are listed first.
func Address(machine clusterv1.Machine) string {
	own := ""

	for _, each := range machine.Status.Addresses {
		if each.Type == clusterv1.MachineInternalIP {
			own = each.Address
		}
	}

	return own
}

// Describe formats an object's conditions, one per line.
func Describe(object client.Object) string {
	getter, ok := object.(conditions.Getter)
	if !ok {
		return ""
	}

	var text strings.Builder
	for _, condition := range getter.GetConditions() {
		fmt.Fprintf(&text, "\n%s=%s %s: %s", condition.Type, condition.Status, condition.Reason, condition.Message)
	}

	return text.String()
}

// explainFailure logs the state of the control planes and Machines if the test has failed.
func (s *Scenario) explainFailure() {
	if !s.t.Failed() {
		return
	}

	ctx := context.WithoutCancel(s.Ctx)
	controlPlanes := &controlplanev1.TalosControlPlaneList{}
	machines := &clusterv1.MachineList{}
	if err := errors.Join(s.Client.List(ctx, controlPlanes, client.InNamespace(s.Namespace)), s.Client.List(ctx, machines, client.InNamespace(s.Namespace))); err != nil {
		s.t.Log(err)
	}

	for _, tcp := range controlPlanes.Items {
		s.t.Logf("plan: %+v%s", tcp.Status.Plan, Describe(&tcp))
	}

	for _, machine := range machines.Items {
		s.t.Logf("Machine %s %v%s", machine.Name, machine.Annotations, Describe(&machine))
	}
}
