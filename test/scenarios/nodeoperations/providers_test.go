// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// A cluster must survive a move, an upgrade and an evacuation on a provider that behaves like vSphere and KubeVirt. Its
// addresses come late from a guest agent, can include the virtual IP, and can change or vanish. A live migration
// changes a label.
func TestProviderWithChangingAddressesAndLabels(t *testing.T) {
	l := newLifecycle(t)

	vip, _, err := l.Farm.Balance(machines.Cluster{ObjectKey: l.Key(scenario.Cluster), Fidelity: infrav1.FidelityFull}, "", 0)
	l.Expect(err).NotTo(HaveOccurred())

	l.Step("create with late addresses", func() {
		l.Create(l.patch("vip", `{kind: Layer2VIPConfig, layer2VIPConfig: {name: `+vip+`, link: eth0}}`).Role(bootstrapv1.MachineRoleControlPlane))
		l.create(infrav1.SimMachineSpec{AddressSource: infrav1.AddressSourceGuestAgent, Hypervisor: "a"}, bootstrapv1.TalosClusterConfigSpec{})

		first := l.firstMachine()
		l.Eventually(l.SimMachine).WithArguments(first).Should(HaveField("Status.Addresses", ConsistOf(HaveField("Address", first))))
		l.scale(3, 1)
		l.hasAddresses(first, vip, l.Node(first).Address(), first)
	})
	l.Step("a live migration changes only the Node's label", func() {
		for _, name := range l.all() {
			l.editSim(name, func(spec *infrav1.SimMachineSpec) { spec.Hypervisor = "b" })
			l.Eventually(l.kubernetesNode).WithArguments(name).Should(HaveField("Labels", HaveKeyWithValue(infrav1.HypervisorLabel, "b")))
		}
	})
	l.Step("move", l.move)
	l.Step("a worker returns at another address", func() {
		name := l.workers[0]
		old := l.Node(name).Address()

		l.Expect(l.Farm.Recreate(l.Ctx, l.machine(name).Spec.ProviderID, bootImage)).To(Succeed())
		l.Expect(l.Node(name).Address()).NotTo(Equal(old))
		l.hasAddresses(name, l.Node(name).Address(), name)
	})
	l.Step("upgrade while each reboot drops the addresses and the virtual IP moves", func() {
		holder := l.World().VIPHolder().Name()

		l.setVersion(talos114)
		l.hasAddresses(holder, holder)
		l.upgrade()
	})
	l.Step("evacuate without guest agents", func() {
		for _, name := range l.all() {
			l.editSim(name, func(spec *infrav1.SimMachineSpec) { spec.Faults.NoAddress = true })
			l.hasAddresses(name, name)
		}

		l.evacuate()
	})
	l.DeleteCluster()
}

// A cluster must survive a move, an upgrade and an evacuation on a provider that behaves like Hetzner Cloud and
// Proxmox. It limits the size of user data, and reports addresses only at creation, so a move loses them. Its Nodes are
// linked by a cloud controller, which needs the pod network.
func TestProviderWithACloudControllerAndNoAddressesAfterAMove(t *testing.T) {
	l := newLifecycle(t)

	l.Step("user data above the limit is reported, and a new Machine gets the corrected config", func() {
		var settings bootstrapv1.TalosClusterConfigSpec

		settings.Network.CNI.Type = bootstrapv1.CNINone
		settings.Talos.CloudProvider = bootstrapv1.CloudProviderExternal
		manifest := `{apiVersion: v1, kind: ConfigMap, metadata: {name: large, namespace: default}, data: {a: ` + strings.Repeat("x", 32<<10) + `}}`

		l.Create(l.patch("large", `{kind: KubeInlineManifestConfig, kubeInlineManifestConfig: {name: large, manifest: "`+manifest+`"}}`))
		l.create(infrav1.SimMachineSpec{
			AddressSource: infrav1.AddressSourceCreation, ProviderIDSource: infrav1.ProviderIDSourceDeployment, MaxUserDataBytes: 32 << 10,
		}, settings)
		l.AwaitCondition(&controlplanev1.TalosControlPlane{}, "cp", controlplanev1.MachinesReadyCondition, metav1.ConditionFalse, "the limit is 32768")
		l.Plans(controlplanev1.PlanWaitingForMachineReason, "the limit is 32768")
		l.Expect(l.World().Nodes()).To(BeEmpty())

		l.Delete(&bootstrapv1.TalosConfigPatch{}, "large")
		l.Delete(&clusterv1.Machine{}, l.firstMachine())
	})
	l.Step("scaling waits for the pod network", func() {
		first := l.firstMachine()

		// Add-on providers wait for this condition before they install a network plugin.
		l.AwaitCondition(l.object(), scenario.Cluster, clusterv1.ClusterControlPlaneInitializedCondition, metav1.ConditionTrue)
		l.setReplicas(3, 0)
		l.NodesAreReady(1, first)
		l.Steady()
		l.Plans(controlplanev1.PlanWaitingForMachineReason, first+" has no Node yet")
		l.Expect(l.ControlPlaneMachines()).To(HaveLen(1))

		flannel := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "kube-flannel-cfg"}}
		l.Expect(l.Workload().Create(l.Ctx, flannel)).To(Succeed())
		l.scale(3, 1)
	})
	l.Step("move", l.move)
	l.Step("upgrade", l.upgrade)
	l.Expect(scenario.List(l, &clusterv1.MachineList{}).Items).To(HaveEach(HaveField("Status.Addresses", BeEmpty())))
	l.Step("evacuate", l.evacuate)
	l.DeleteCluster()
}

// A cluster must survive a move, an upgrade and an evacuation on a provider that behaves like Tinkerbell and Metal3. It
// substitutes the provider ID into the bootstrap data, and remediates an unhealthy Machine with a power cycle instead
// of replacing it.
func TestProviderThatSubstitutesDataAndRemediatesByRebooting(t *testing.T) {
	l := newLifecycle(t)

	l.Step("create with nothing but the placeholder to link the Nodes", func() {
		l.Create(l.patch("id", `{kind: KubeletConfig, kubeletConfig: {extraArgs: {provider-id: [PROVIDER_ID]}}}`))
		l.create(infrav1.SimMachineSpec{
			ProviderIDSource: infrav1.ProviderIDSourcePlaceholder, ProvisionedWhen: infrav1.ProvisionedWhenNodeRegistered,
		}, bootstrapv1.TalosClusterConfigSpec{})
		l.scale(3, 1)
	})
	l.Step("move", l.move)
	l.Step("a power cycle keeps the Machine and its etcd member", func() {
		template := &infrav1.SimRemediationTemplate{ObjectMeta: metav1.ObjectMeta{Name: "reboot"}}
		template.Spec.Raw = []byte(`{"template":{}}`)

		check := builder.HealthCheck(scenario.Cluster, "reboot")
		check[0].(*clusterv1.MachineHealthCheck).Spec.Remediation.TemplateRef = clusterv1.MachineHealthCheckRemediationTemplateReference{
			APIVersion: infrav1.GroupVersion.String(), Kind: "SimRemediationTemplate", Name: template.Name,
		}
		l.Create(builder.These{template}, check)

		node := l.Node(l.controlPlanes[0])
		member := node.EtcdMemberID()

		node.SetFaults(talossim.Faults{NodeNotReady: true})
		l.Eventually(l.kubernetesNode).WithArguments(node.Name()).
			Should(HaveField("Spec.Taints", ContainElement(HaveField("Key", corev1.TaintNodeOutOfService))))
		node.SetFaults(talossim.Faults{})

		// The invariants fail if the upgrade does not wait for the node.
		l.setVersion(talos114)
		l.AwaitCondition(&controlplanev1.TalosControlPlane{}, "cp", controlplanev1.RemediatingCondition, metav1.ConditionFalse, node.Name()+": unhealthy")
		l.Node(l.controlPlanes[1]).SetFaults(talossim.Faults{NeverReady: talos114})
		l.Eventually(node.Boots).Should(Equal(2))
		l.Gone(&infrav1.SimRemediation{}, node.Name())
		l.Eventually(node.EtcdMemberID).Should(Equal(member))
	})
	l.Step("a node that returns slowly from its upgrade is not remediated", func() {
		slow := l.Node(l.controlPlanes[1])

		l.Eventually(slow.Version).Should(Equal(talos114))
		l.AwaitCondition(&clusterv1.Machine{}, slow.Name(), clusterv1.MachineNodeReadyCondition, metav1.ConditionFalse)
		l.Consistently(slow.On, "20s", "1s").Should(BeTrue()) // A MachineHealthCheck runs at most every 15 seconds.
		slow.SetFaults(talossim.Faults{})
		l.upgrade()
		l.Expect(slow.Boots()).To(Equal(2))
	})
	l.Step("evacuate", l.evacuate)
	l.Step("a config change keeps the provider ID", func() {
		name := l.controlPlanes[0]

		l.Create(l.patch("pods", `{kind: KubeletConfig, kubeletConfig: {extraArgs: {max-pods: ["99"]}}}`))
		l.configured(And(ContainSubstring("max-pods"), ContainSubstring(l.machine(name).Spec.ProviderID)), name)
	})
	l.DeleteCluster()
}
