// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// This file does the work of Cluster API's Machine controller, and of the bootstrap and infrastructure providers, for a
// ControlPlane.

// FirstTemplate names the Template of the first Machines, which has no faults.
const FirstTemplate = "first"

// Template describes the machines of an infrastructure template.
type Template struct {
	Faults talossim.Faults

	// NoAddress leaves the node's address out of its Machine's. SharedAddress is one that the Machine gets in addition.
	NoAddress     bool
	SharedAddress string
}

// UseTemplate switches the control plane to an infrastructure template, which it creates if the name is new.
func (p *ControlPlane) UseTemplate(name string, template Template) {
	if _, exists := p.templates[name]; !exists {
		// Equal templates would cause no rollout.
		object := &infrav1.SimMachineTemplate{ObjectMeta: p.meta(name)}
		object.Spec.Template.Spec.Hypervisor = name
		p.Create(object)
	}

	p.templates[name] = template

	p.Change(func(spec *controlplanev1.TalosControlPlaneSpec) {
		spec.MachineTemplate.Spec.InfrastructureRef = infrastructureRef("SimMachineTemplate", name)
	})
}

func infrastructureRef(kind, name string) clusterv1.ContractVersionedObjectReference {
	return clusterv1.ContractVersionedObjectReference{APIGroup: infrav1.GroupVersion.Group, Kind: kind, Name: name}
}

func (p *ControlPlane) provision(replicas int) {
	p.createCluster(Shape{ControlPlanes: replicas, Talos: TalosFirst})

	for _, resource := range []string{"simmachines.", "simmachinetemplates."} {
		Must(p.API.Create(p.Ctx, &apiextensionsv1.CustomResourceDefinition{ObjectMeta: metav1.ObjectMeta{
			Name: resource + infrav1.GroupVersion.Group, Labels: map[string]string{clusterv1.GroupVersion.String(): infrav1.GroupVersion.Version},
		}}))
	}

	cluster := &clusterv1.Cluster{}
	Edit(p.Cluster, ClusterName, cluster, func(cluster *clusterv1.Cluster) { cluster.Status.Initialization.InfrastructureProvisioned = new(true) })
	nodeopstest.Must(p.Keeper().Keep(p.Ctx, cluster))

	p.UseTemplate(FirstTemplate, Template{})
	p.EditControlPlane(func(tcp *controlplanev1.TalosControlPlane) {
		Must(ctrl.SetControllerReference(cluster, tcp, scheme))

		tcp.Status.Conditions = nil
		tcp.Spec.MachineNaming.Template = "cp-{{ .random }}"
		tcp.Spec.TalosConfigSpec.Hostname.Source = bootstrapv1.HostnameSourceMachineName
		tcp.Spec.Rollout.Strategy.Type = controlplanev1.RollingUpdateRollout
	})

	for i := range replicas {
		name := fmt.Sprint("cp", i+1)
		infrastructure := &infrav1.SimMachine{ObjectMeta: p.meta(name)}
		infrastructure.Annotations = map[string]string{
			clusterv1.TemplateClonedFromNameAnnotation:      FirstTemplate,
			clusterv1.TemplateClonedFromGroupKindAnnotation: "SimMachineTemplate." + infrav1.GroupVersion.Group,
		}

		p.Create(infrastructure)
		p.CreateMachine(name, TalosFirst)
		Edit(p.Cluster, name, &bootstrapv1.TalosConfig{}, func(config *bootstrapv1.TalosConfig) { config.Spec = p.Object().Spec.TalosConfigSpec })
		p.EditMachines(name, func(m *clusterv1.Machine) {
			m.Annotations = map[string]string{controlplanev1.PreTerminateHookAnnotation: ""}
			m.Spec.InfrastructureRef = infrastructureRef("SimMachine", name)
		})
	}

	p.startNodes()
	p.EachTick(p.syncMachines)
}

func (p *ControlPlane) syncMachines() {
	nodes := &corev1.NodeList{}
	Must(p.Kubernetes.List(p.Ctx, nodes))

	for _, machine := range p.Machines() {
		if len(p.Nodes(machine.Name)) == 0 && machine.DeletionTimestamp.IsZero() {
			p.startMachine(&machine)

			continue
		}

		changed := machine.DeepCopy()
		p.reportNode(changed, nodes.Items)

		if !machine.DeletionTimestamp.IsZero() {
			p.advanceDeletion(changed)
		}

		if equality.Semantic.DeepEqual(&machine, changed) {
			continue
		}

		if err := p.API.Update(p.Ctx, changed); !apierrors.IsConflict(err) {
			Must(client.IgnoreNotFound(err))
		}
	}
}

// startMachine links a new Machine with its objects, and boots its node.
func (p *ControlPlane) startMachine(machine *clusterv1.Machine) {
	own := func(object client.Object) {
		object.SetOwnerReferences(nil)
		Must(ctrl.SetControllerReference(machine, object, scheme))
	}

	infrastructure := &infrav1.SimMachine{}
	Edit(p.Cluster, machine.Name, client.Object(infrastructure), own)
	Edit(p.Cluster, machine.Name, &bootstrapv1.TalosConfig{}, func(config *bootstrapv1.TalosConfig) {
		own(config)
		config.Status.ConfigContract = nodeopstest.Must(version.ParseTalos(TalosFirst)).Contract().String()
	})

	template := p.templates[infrastructure.Annotations[clusterv1.TemplateClonedFromNameAnnotation]]
	node := nodeopstest.Must(p.World.NewNode(talossim.NodeOptions{Name: machine.Name, Image: "factory.talos.dev/metal-installer/" + Schematic + ":" + TalosFirst}))
	node.SetFaults(template.Faults)

	Edit(p.Cluster, machine.Name, machine, func(m *clusterv1.Machine) {
		m.Finalizers = []string{clusterv1.MachineFinalizer}
		m.Spec.ProviderID = m.Name

		if template.SharedAddress != "" {
			m.Status.Addresses = clusterv1.MachineAddresses{{Type: clusterv1.MachineInternalIP, Address: template.SharedAddress}}
		}

		if !template.NoAddress {
			m.Status.Addresses = append(m.Status.Addresses, clusterv1.MachineAddress{Type: clusterv1.MachineInternalIP, Address: node.Address()})
		}
	})

	node.SetUserData(nodeopstest.Must(machineconfig.Render(p.inputOf(machine))).Bytes)

	if err := node.PowerOn(p.Ctx); template.Faults.BootFails == "" {
		Must(err)
	}
}

// reportNode links a Machine with its Node, and sets the conditions that follow from it and from the readiness gates.
func (p *ControlPlane) reportNode(machine *clusterv1.Machine, nodes []corev1.Node) {
	hostname := machine.Name
	if simulated := p.Nodes(machine.Name); len(simulated) > 0 {
		hostname = cmp.Or(simulated[0].Faults().Hostname, hostname)
	}

	i := slices.IndexFunc(nodes, func(node corev1.Node) bool { return node.Name == hostname })
	if i >= 0 {
		machine.Status.NodeRef.Name = hostname
		machine.Status.NodeInfo = &nodes[i].Status.NodeInfo
	}

	isClosed := func(gate clusterv1.MachineReadinessGate) bool { return !conditions.IsTrue(machine, gate.ConditionType) }
	nodeReady := i >= 0 && health.NodeReady(&nodes[i])
	ready := nodeReady && machine.DeletionTimestamp.IsZero() && !slices.ContainsFunc(machine.Spec.ReadinessGates, isClosed)

	setCondition(machine, clusterv1.MachineNodeReadyCondition, nodeReady)
	setCondition(machine, clusterv1.MachineNodeHealthyCondition, nodeReady)
	setCondition(machine, clusterv1.MachineReadyCondition, ready)
	setCondition(machine, clusterv1.MachineAvailableCondition, ready)
}

func setCondition(machine *clusterv1.Machine, name string, holds bool) {
	condition := metav1.Condition{Type: name, Status: metav1.ConditionTrue, Reason: name}
	if !holds {
		condition.Status = metav1.ConditionFalse
		condition.Reason = "Not" + name
	}

	conditions.Set(machine, condition)
}

// advanceDeletion takes a Machine through a drain of one tick and its pre-terminate hooks, and then removes what belongs to it.
func (p *ControlPlane) advanceDeletion(machine *clusterv1.Machine) {
	deleting := metav1.Condition{Type: clusterv1.MachineDeletingCondition, Status: metav1.ConditionTrue}

	switch {
	case !conditions.Has(machine, deleting.Type):
		deleting.Reason = clusterv1.MachineDeletingDrainingNodeReason
	case annotations.HasWithPrefix(clusterv1.PreTerminateDeleteHookAnnotationPrefix, machine.Annotations):
		deleting.Reason = clusterv1.MachineDeletingWaitingForPreTerminateHookReason
	default:
		deleting.Reason = clusterv1.MachineDeletingDeletionCompletedReason
		machine.Finalizers = nil

		for _, node := range p.Nodes(machine.Name) {
			p.destroy(machine, node)
		}
	}

	conditions.Set(machine, deleting)
}

func (p *ControlPlane) destroy(machine *clusterv1.Machine, node *talossim.Node) {
	for _, member := range p.Etcd().Members {
		isListed := member.GetId() == node.EtcdMemberID() || strings.Contains(strings.Join(member.GetPeerUrls(), ""), node.Address()+":")
		p.Audit.Never(isListed, "Machine %s loses its machine while its etcd member is listed", machine.Name)
	}

	Must(errors.Join(
		node.Destroy(),
		p.API.Delete(p.Ctx, &infrav1.SimMachine{ObjectMeta: p.meta(machine.Name)}),
		p.API.Delete(p.Ctx, &bootstrapv1.TalosConfig{ObjectMeta: p.meta(machine.Name)}),
	))

	if machine.Status.NodeRef.IsDefined() {
		Must(p.Kubernetes.Delete(p.Ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: machine.Status.NodeRef.Name}}))
	}
}
