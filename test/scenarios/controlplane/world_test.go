// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// scenario is a namespace with Cluster c and its control plane cp, whose invariants are checked.
type scenario struct {
	*play.Scenario

	t *testing.T
}

func newScenario(t *testing.T) *scenario {
	t.Helper()

	s := &scenario{Scenario: suite.New(t), t: t}
	s.SetDefaultEventuallyPollingInterval(250 * time.Millisecond)

	return s
}

// parallel starts a scenario with the objects of builders, and marks the test as parallel.
func parallel(t *testing.T, builders ...builder.Builder) *scenario {
	t.Helper()

	s := newScenario(t)
	t.Parallel()
	s.Create(builders...)

	return s
}

// change reads the TalosControlPlane, changes it and patches it.
func (s *scenario) change(change func(*controlplanev1.TalosControlPlane)) {
	s.t.Helper()

	tcp := &controlplanev1.TalosControlPlane{}
	s.Patch(tcp, "cp", func() { change(tcp) })
}

func names(list []clusterv1.Machine) []string {
	out := make([]string, len(list))
	for i := range list {
		out[i] = list[i].Name
	}

	return out
}

// settled waits until the control plane has the given number of ready, up-to-date machines and no pending action. It
// checks the invariants and returns the Machines.
func (s *scenario) settled(replicas int) []clusterv1.Machine {
	s.t.Helper()

	list := s.Settled(replicas)
	s.check(list)

	return list
}

// check verifies the invariants: every Machine has its hook and dependents, every running machine has an etcd member,
// and etcd was bootstrapped once.
func (s *scenario) check(list []clusterv1.Machine) {
	s.t.Helper()

	for i := range list {
		s.Expect(list[i].Annotations).To(HaveKey(controlplanev1.PreTerminateHookAnnotation), list[i].Name)
		s.Expect(metav1.GetControllerOf(&list[i]).Kind).To(Equal("TalosControlPlane"))
		s.Expect(list[i].Spec.Bootstrap.ConfigRef.Name).To(Equal(list[i].Name))
		s.Expect(list[i].Spec.InfrastructureRef.Name).To(Equal(list[i].Name))
	}

	s.Voters(list, len(list))
	s.countBootstraps()
	s.Expect(s.Watch.Check(s.Ctx)).To(Succeed())
}

// countBootstraps checks that only one etcd cluster was ever created.
func (s *scenario) countBootstraps() {
	s.t.Helper()
	s.Expect(s.Bootstraps()).To(Equal(1), "number of etcd clusters created")
}

// leader returns the Machine whose node is the etcd leader.
func (s *scenario) leader(list []clusterv1.Machine) string {
	s.t.Helper()

	name := ""

	s.Eventually(func(g Gomega) {
		name = ""

		for i := range list {
			c, err := stage.Talos(s.Ctx, s.Client, s.Key("c"), play.Address(list[i]))
			g.Expect(err).NotTo(HaveOccurred())

			response, err := c.EtcdStatus(s.Ctx)
			g.Expect(c.Close()).To(Succeed())
			g.Expect(err).NotTo(HaveOccurred())

			if status := response.GetMessages()[0].GetMemberStatus(); status.GetLeader() == status.GetMemberId() {
				name = list[i].Name
			}
		}

		g.Expect(name).NotTo(BeEmpty(), "etcd has no leader")
	}).Should(Succeed())

	return name
}

// tearOutCluster force-deletes the Cluster while it is paused, which skips Cluster API's cleanup, and returns the deleted object.
func (s *scenario) tearOutCluster() *clusterv1.Cluster {
	s.t.Helper()

	cluster := &clusterv1.Cluster{}
	now := &clusterv1.Cluster{}
	s.Expect(s.Client.Get(s.Ctx, s.Key("c"), cluster)).To(Succeed())
	s.Patch(now, "c", func() { now.Spec.Paused = new(true) })
	s.Expect(s.Client.Delete(s.Ctx, now)).To(Succeed())
	s.Eventually(func() bool {
		err := s.Client.Patch(s.Ctx, now, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`)))

		return apierrors.IsNotFound(err)
	}).Should(BeTrue())

	return cluster
}

// clusterOf returns a Cluster with machines of the given fidelity and a TalosControlPlane that rolls out changes by replacement.
func clusterOf(fidelity infrav1.Fidelity, replicas int32) *builder.ClusterBuilder {
	return clusterOn(fidelity, infrav1.SimMachineSpec{}, replicas)
}

// clusterOn is like clusterOf, with the given simulated machine spec.
func clusterOn(fidelity infrav1.Fidelity, machines infrav1.SimMachineSpec, replicas int32) *builder.ClusterBuilder {
	return builder.Cluster(play.Cluster).On(builder.Sim{Fidelity: fidelity}).ControlPlane(replaced(machines, replicas))
}

func replaced(machines infrav1.SimMachineSpec, replicas int32) *builder.ControlPlaneBuilder {
	return builder.ControlPlane(play.Cluster, "cp", replicas).On(builder.Sim{MachineSpec: machines}).With(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.Rollout.Strategy.Type = controlplanev1.RollingUpdateRollout
	})
}

// neverBoots describes machines on which Talos never starts.
var neverBoots = infrav1.SimMachineSpec{Faults: infrav1.Faults{BootFails: ":" + builder.TalosVersion}}
