// SPDX-License-Identifier: Apache-2.0

package extension

import (
	"context"
	"encoding/json"
	"errors"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	hooksv1 "sigs.k8s.io/cluster-api/api/runtime/hooks/v1alpha1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

// CanUpdateMachine returns patches for the changes that can be made in place. Cluster API replaces the Machine if others remain.
func (e *Extension) CanUpdateMachine(ctx context.Context, request *hooksv1.CanUpdateMachineRequest, response *hooksv1.CanUpdateMachineResponse) {
	var current, desired bootstrapv1.TalosConfig

	managed, err := e.accepts(ctx, &request.Desired.Machine, func(m *clusterv1.Machine) bool { return m.Name == request.Current.Machine.Name })
	if managed {
		err = errors.Join(json.Unmarshal(request.Current.BootstrapConfig.Raw, &current), json.Unmarshal(request.Desired.BootstrapConfig.Raw, &desired))
	}

	if managed && err == nil && current.TypeMeta == desired.TypeMeta {
		response.MachinePatch, response.BootstrapConfigPatch, err = patches("/spec", request.Desired.Machine.Spec.Version, &current.Spec, &desired.Spec)
	}

	respond(response, err)
}

// CanUpdateMachineSet is CanUpdateMachine for the templates of a MachineSet.
func (e *Extension) CanUpdateMachineSet(ctx context.Context, request *hooksv1.CanUpdateMachineSetRequest, response *hooksv1.CanUpdateMachineSetResponse) {
	var current, desired bootstrapv1.TalosConfigTemplate

	set := &request.Desired.MachineSet
	machine := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: set.Namespace, Labels: set.Spec.Template.Labels}, Spec: set.Spec.Template.Spec}

	managed, err := e.accepts(ctx, machine, func(m *clusterv1.Machine) bool { return isOwnedBy(m, &request.Current.MachineSet) })
	if managed {
		err = errors.Join(
			json.Unmarshal(request.Current.BootstrapConfigTemplate.Raw, &current), json.Unmarshal(request.Desired.BootstrapConfigTemplate.Raw, &desired))
	}

	if managed && err == nil && current.TypeMeta == desired.TypeMeta {
		response.MachineSetPatch, response.BootstrapConfigTemplatePatch, err = patches(
			"/spec/template/spec", machine.Spec.Version, &current.Spec.Template.Spec, &desired.Spec.Template.Spec)
	}

	respond(response, err)
}

// isOwnedBy compares names, because the objects in a request have no UID.
func isOwnedBy(machine *clusterv1.Machine, set *clusterv1.MachineSet) bool {
	owner := metav1.GetControllerOfNoCopy(machine)

	return owner != nil && owner.Kind == "MachineSet" && owner.Name == set.Name
}

func patches(spec, version string, current, desired *bootstrapv1.TalosConfigSpec) (machine, config hooksv1.Patch, err error) {
	set := func(path string, value any) (hooksv1.Patch, error) {
		encoded, err := json.Marshal([]map[string]any{{"op": "add", "path": path, "value": value}})

		return hooksv1.Patch{PatchType: hooksv1.JSONPatchType, Patch: encoded}, err
	}

	machine, err = set(spec+"/version", version)

	if err == nil && !equality.Semantic.DeepEqual(current, desired) && controlplane.ConfigChangesInPlace(current, desired) {
		config, err = set(spec, desired)
	}

	return machine, config, err
}
