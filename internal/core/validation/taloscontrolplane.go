// SPDX-License-Identifier: Apache-2.0

package validation

import (
	"fmt"
	"strings"

	apimachineryvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// templateSuffix ends every template kind. Removing it yields the machine kind.
const templateSuffix = "Template"

// TalosControlPlane validates a TalosControlPlane.
func TalosControlPlane(object *controlplanev1.TalosControlPlane) Report {
	report := &Report{}
	path := field.NewPath("spec")
	spec := &object.Spec

	report.kubernetes(path.Child("version"), spec.Version, spec.TalosConfigSpec.ConfigContract)
	report.addErrors(spec.MachineTemplate.ObjectMeta.Validate(path.Child("machineTemplate", "metadata")))

	machine := path.Child("machineTemplate", "spec")
	report.infrastructureTemplate(machine.Child("infrastructureRef"), spec.MachineTemplate.Spec.InfrastructureRef)
	report.taints(machine.Child("taints"), spec.MachineTemplate.Spec.Taints)

	report.configSpec(path.Child("talosConfigSpec"), &spec.TalosConfigSpec)
	report.machineNaming(path.Child("machineNaming", "template"), spec.MachineNaming.Template)
	report.nodeOperations(path.Child("nodeOperations"), &spec.NodeOperations)
	report.rotate(path.Child("rotate"), object)

	return report.done()
}

// rotate rejects a request beside its retired annotation, which would count again once the field is removed.
func (r *Report) rotate(path *field.Path, object *controlplanev1.TalosControlPlane) {
	for _, ca := range secrets.CAs() {
		if request := ca.RequestOn(object); *request.Value != "" && object.Annotations[request.Retired] != "" {
			r.fail(path.Child(request.Field), "this field replaces the annotation "+request.Retired+": remove the annotation")
		}
	}
}

// TalosControlPlaneTemplate validates a TalosControlPlaneTemplate.
func TalosControlPlaneTemplate(object *controlplanev1.TalosControlPlaneTemplate) Report {
	report := &Report{}
	template := field.NewPath("spec", "template")
	path := template.Child("spec")
	spec := &object.Spec.Template.Spec

	report.addErrors(object.Spec.Template.ObjectMeta.Validate(template.Child("metadata")))
	report.addErrors(spec.MachineTemplate.ObjectMeta.Validate(path.Child("machineTemplate", "metadata")))
	report.taints(path.Child("machineTemplate", "spec", "taints"), spec.MachineTemplate.Spec.Taints)
	report.configSpec(path.Child("talosConfigSpec"), &spec.TalosConfigSpec)
	report.machineNaming(path.Child("machineNaming", "template"), spec.MachineNaming.Template)
	report.nodeOperations(path.Child("nodeOperations"), &spec.NodeOperations)

	return report.done()
}

// kubernetes rejects a version that no Talos release compatible with the contract supports. The actual Talos version is
// set in another object and may be newer than the contract.
func (r *Report) kubernetes(path *field.Path, text, configContract string) {
	kubernetes, err := version.ParseKubernetes(text)
	if err != nil {
		r.fail(path, err.Error())

		return
	}

	// An invalid contract is reported on its own field. The zero value is older than every contract.
	contract, _ := version.ParseContract(configContract)

	if err := version.CheckKubernetesOfAny(contract, kubernetes); err != nil {
		r.fail(path, err.Error())
	}
}

// infrastructureTemplate rejects a reference that cannot be an infrastructure machine template.
func (r *Report) infrastructureTemplate(path *field.Path, ref clusterv1.ContractVersionedObjectReference) {
	kind := strings.TrimSuffix(ref.Kind, templateSuffix)
	if kind == ref.Kind || kind == "" {
		r.fail(path.Child("kind"), fmt.Sprintf("must be a machine template kind ending in %s, such as Metal3Machine%[1]s, because it is cloned for each Machine", templateSuffix))
	}

	if group, _, _ := strings.Cut(ref.APIGroup, "."); group == "bootstrap" || group == "controlplane" || ref.APIGroup == clusterv1.GroupVersion.Group {
		r.fail(path.Child("apiGroup"), "must be the group of an infrastructure provider, such as infrastructure.cluster.x-k8s.io; bootstrap "+
			"settings belong in talosConfigSpec")
	}
}

// machineNaming rejects a template that cannot produce a valid Machine name.
func (r *Report) machineNaming(path *field.Path, text string) {
	if err := controlplane.CheckNaming(text); err != nil {
		r.fail(path, err.Error())
	}
}

// Taints that Cluster API or Kubernetes manages.
const (
	outOfServiceTaint   = "node.kubernetes.io/out-of-service"
	kubernetesTaints    = "node.kubernetes.io/"
	cloudProviderTaints = "node.cloudprovider.kubernetes.io/"
	masterTaint         = "node-role.kubernetes.io/master"
)

// taints rejects taints that Cluster API would reject on every new Machine.
func (r *Report) taints(path *field.Path, taints []clusterv1.MachineTaint) {
	if len(taints) > 0 {
		r.warn(path, "Machine taints require the Cluster API feature gate MachineTaintPropagation, or Machine creation fails; without the gate, "+
			"taint Nodes with a TalosConfigPatch")
	}

	for i, taint := range taints {
		key := path.Index(i).Child("key")

		if faults := apimachineryvalidation.IsQualifiedName(taint.Key); len(faults) > 0 {
			r.fail(key, strings.Join(faults, "; "))
		}

		switch {
		case taint.Key == clusterv1.NodeUninitializedTaint.Key, taint.Key == clusterv1.NodeOutdatedRevisionTaint.Key:
			r.fail(key, "is managed by Cluster API: remove it here")
		case strings.HasPrefix(taint.Key, kubernetesTaints) && taint.Key != outOfServiceTaint, strings.HasPrefix(taint.Key, cloudProviderTaints):
			r.fail(key, "is managed by Kubernetes: use a key of your own")
		case taint.Key == masterTaint:
			r.fail(key, "is no longer used by Kubernetes, and Cluster API rejects it: use node-role.kubernetes.io/control-plane")
		}
	}
}
