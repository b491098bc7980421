// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"slices"
	"time"

	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/types"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/kubeconfig"
	"sigs.k8s.io/cluster-api/util/secret"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/installation"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

func replicas(n int32) func(*controlplanev1.TalosControlPlane) {
	return func(tcp *controlplanev1.TalosControlPlane) { tcp.Spec.Replicas = new(n) }
}

// loseStatus drops the control plane's status and its Machines' conditions, as a move does.
func (s *scenario) loseStatus() {
	s.t.Helper()

	tcp := s.ControlPlane()
	before := tcp.DeepCopy()
	tcp.Status = controlplanev1.TalosControlPlaneStatus{}
	s.Expect(s.Client.Status().Patch(s.Ctx, tcp, client.MergeFrom(before))).To(Succeed())

	for _, machine := range s.ControlPlaneMachines() {
		before := machine.DeepCopy()
		machine.Status.Conditions = nil
		s.Expect(s.Client.Status().Patch(s.Ctx, &machine, client.MergeFrom(before))).To(Succeed())
	}
}

// quiet checks that nothing is written and that nodes are left alone when there is nothing to do.
func (s *scenario) quiet() {
	s.t.Helper()

	state := func() []string {
		tcp := s.ControlPlane()
		all := []string{tcp.ResourceVersion}

		for _, machine := range s.ControlPlaneMachines() {
			all = append(all, machine.Name, machine.ResourceVersion)
		}

		return all
	}
	calls := func() int {
		n := 0
		for _, machine := range s.Stage.Machines(s.Key("c")) {
			n += len(machine.Node.Calls())
		}

		return n
	}

	// Wait for the state to settle first, because the last write may still trigger a reconcile.
	var before []string

	s.Eventually(func() bool {
		last := before
		before = state()

		return len(last) > 0 && slices.Equal(last, before)
	}).WithPolling(3 * time.Second).Should(BeTrue())

	asked := calls()
	begin := time.Now()

	s.Consistently(state).WithTimeout(8 * installation.HealthInterval).WithPolling(time.Second).Should(Equal(before))
	// The control-plane and the node operations controllers each probe a node once in each interval.
	const callsPerInterval = 15 + 14

	probes := 1 + int(time.Since(begin)/installation.HealthInterval)
	s.Expect(calls()-asked).To(BeNumerically("<=", callsPerInterval*probes*len(s.ControlPlaneMachines())), "nodes are probed too often")
}

// renewKubeconfig corrupts the kubeconfig and waits for the repair. It then deletes the Secret and expects a new one.
func (s *scenario) renewKubeconfig() {
	s.t.Helper()

	object := &corev1.Secret{}
	key := s.Key(secret.Name("c", secret.Kubeconfig))
	s.Expect(s.Client.Get(s.Ctx, key, object)).To(Succeed())
	s.Expect(object.Type).To(Equal(clusterv1.ClusterSecretType))

	config, err := clientcmd.Load(object.Data[secret.KubeconfigDataName])
	s.Expect(err).NotTo(HaveOccurred())

	server := config.Clusters["c"].Server
	config.Clusters["c"].Server = "https://elsewhere.example.com:6443"
	before := object.DeepCopy()
	object.Data[secret.KubeconfigDataName], err = clientcmd.Write(*config)
	s.Expect(err).NotTo(HaveOccurred())
	s.Expect(s.Client.Patch(s.Ctx, object, client.MergeFrom(before))).To(Succeed())

	s.Eventually(func(g Gomega) {
		content, err := kubeconfig.FromSecret(s.Ctx, s.Client, s.Key("c"))
		g.Expect(err).NotTo(HaveOccurred())

		config, err := clientcmd.Load(content)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(config.Clusters["c"].Server).To(Equal(server))
	}).Should(Succeed())

	s.Expect(s.Client.Get(s.Ctx, key, object)).To(Succeed())
	fixed := object.DeepCopy()
	s.Expect(s.Client.Delete(s.Ctx, object)).To(Succeed())

	s.Eventually(func() error { return s.Client.Get(s.Ctx, key, object) }).Should(Succeed())
	s.Expect(object.Data).To(HaveLen(1))
	s.Expect(object.Data).NotTo(Equal(fixed.Data))
	s.Expect(object.OwnerReferences).To(Equal(fixed.OwnerReferences))
	s.AwaitCondition(&controlplanev1.TalosControlPlane{}, "cp", controlplanev1.CertificatesAvailableCondition, metav1.ConditionTrue)
}

// bootstrappedOnce waits until etcd runs on the first machine, which is as far as a cluster without Kubernetes gets.
func (s *scenario) bootstrappedOnce() {
	s.t.Helper()

	s.Eventually(func(g Gomega) {
		tcp := s.ControlPlane()
		g.Expect(tcp.Status.Plan.Reason).To(Equal(controlplanev1.PlanWaitingForAPIServerReason), "%+v%s", tcp.Status.Plan, play.Describe(tcp))
		g.Expect(tcp.Annotations).To(HaveKey(controlplanev1.BootstrapAnnotation))
	}).Should(Succeed())

	s.countBootstraps()
}

// threeOf returns the only Machine, its TalosConfig and its SimMachine.
func (s *scenario) threeOf(g Gomega) []client.Object {
	machine := s.ControlPlaneMachines()[0]
	objects := []client.Object{&machine}

	for _, object := range []client.Object{&bootstrapv1.TalosConfig{}, &infrav1.SimMachine{}} {
		g.Expect(s.Client.Get(s.Ctx, s.Key(machine.Name), object)).To(Succeed())
		objects = append(objects, object)
	}

	return objects
}

// template switches the control plane to another infrastructure template.
func (s *scenario) template(name string, machines infrav1.SimMachineSpec) {
	s.t.Helper()
	s.Create(builder.These{builder.Sim{MachineSpec: machines}.Template(name)})
	s.change(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.MachineTemplate.Spec.InfrastructureRef.Name = name
	})
}

func containing(words []string) types.GomegaMatcher {
	all := make([]types.GomegaMatcher, 0, len(words))
	for _, word := range words {
		all = append(all, ContainSubstring(word))
	}

	return And(all...)
}
