// SPDX-License-Identifier: Apache-2.0

package topology

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/exp/topology/scope"
)

func (e *expansion) blueprint() *scope.ClusterBlueprint {
	spec := &e.class.Spec
	blueprint := &scope.ClusterBlueprint{
		Topology: e.cluster.Spec.Topology, ClusterClass: e.class,
		InfrastructureClusterTemplate: e.template(spec.Infrastructure.TemplateRef),
		ControlPlane:                  &scope.ControlPlaneBlueprint{Template: e.template(spec.ControlPlane.TemplateRef)},
		MachineDeployments:            map[string]*scope.MachineDeploymentBlueprint{},
		MachinePools:                  map[string]*scope.MachinePoolBlueprint{},
	}

	if blueprint.HasControlPlaneInfrastructureMachine() {
		blueprint.ControlPlane.InfrastructureMachineTemplate = e.template(spec.ControlPlane.MachineInfrastructure.TemplateRef)
	}

	for _, each := range spec.Workers.MachineDeployments {
		blueprint.MachineDeployments[each.Class] = &scope.MachineDeploymentBlueprint{
			Metadata: each.Metadata, BootstrapTemplate: e.template(each.Bootstrap.TemplateRef), InfrastructureMachineTemplate: e.template(each.Infrastructure.TemplateRef),
		}
	}

	for _, each := range spec.Workers.MachinePools {
		blueprint.MachinePools[each.Class] = &scope.MachinePoolBlueprint{
			Metadata: each.Metadata, BootstrapTemplate: e.template(each.Bootstrap.TemplateRef), InfrastructureMachinePoolTemplate: e.template(each.Infrastructure.TemplateRef),
		}
	}

	return blueprint
}

// template returns a class's template or, if it is missing, a placeholder whose spec changes with the template's name.
func (e *expansion) template(ref clusterv1.ClusterClassTemplateReference) *unstructured.Unstructured {
	if found := e.lookup(ref); found != nil {
		return found
	}

	unchecked := "its content is"
	if isIchorAPI(ref.APIVersion) {
		e.lacksIchorTemplate = true
		unchecked = "the Cluster's machines are"
	}

	e.note("%s %s of ClusterClass %s is not in the input, so %s not checked: add its manifest", ref.Kind, ref.Name, e.class.Name, unchecked)

	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": ref.APIVersion, "kind": ref.Kind, "metadata": map[string]any{"name": ref.Name},
		"spec": map[string]any{"template": map[string]any{"spec": map[string]any{"placeholderFor": ref.Name}}},
	}}
}
