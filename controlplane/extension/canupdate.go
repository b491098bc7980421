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
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/rollout"
)

// CanUpdateMachine returns patches for the changes that can be made in place. Cluster API replaces the Machine if others remain.
func (e *Extension) CanUpdateMachine(ctx context.Context, request *hooksv1.CanUpdateMachineRequest, response *hooksv1.CanUpdateMachineResponse) {
	var current, desired bootstrapv1.TalosConfig

	managed, err := e.manages(ctx, &request.Desired.Machine)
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

	managed, err := e.manages(ctx, machine)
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

// manages reports whether node operations are activated for a Machine and its pool is updated in place.
func (e *Extension) manages(ctx context.Context, machine *clusterv1.Machine) (bool, error) {
	if machine.Spec.Bootstrap.ConfigRef.APIGroup != bootstrapv1.GroupVersion.Group {
		return false, nil
	}

	cluster, tcp := &clusterv1.Cluster{}, &controlplanev1.TalosControlPlane{}

	err := e.Client.Get(ctx, client.ObjectKey{Namespace: machine.Namespace, Name: machine.Spec.ClusterName}, cluster)
	if err != nil || cluster.Spec.ControlPlaneRef.APIGroup != controlplanev1.GroupVersion.Group {
		return false, err
	}

	if err := e.Client.Get(ctx, client.ObjectKey{Namespace: machine.Namespace, Name: cluster.Spec.ControlPlaneRef.Name}, tcp); err != nil {
		return false, err
	}

	return tcp.NodeOperationsEnabled() && !nodeops.SettingsFor(tcp, machine).Replace, nil
}

func patches(spec, version string, current, desired *bootstrapv1.TalosConfigSpec) (machine, config hooksv1.Patch, err error) {
	set := func(path string, value any) (hooksv1.Patch, error) {
		encoded, err := json.Marshal([]map[string]any{{"op": "add", "path": path, "value": value}})

		return hooksv1.Patch{PatchType: hooksv1.JSONPatchType, Patch: encoded}, err
	}

	machine, err = set(spec+"/version", version)

	if err == nil && !equality.Semantic.DeepEqual(current, desired) && rollout.ConfigChangesInPlace(current, desired) {
		config, err = set(spec, desired)
	}

	return machine, config, err
}
