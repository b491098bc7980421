// SPDX-License-Identifier: Apache-2.0

package extension

import (
	"context"
	"encoding/json"
	"errors"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	hooksv1 "sigs.k8s.io/cluster-api/api/runtime/hooks/v1alpha1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/nodeops/inplace"
)

// CanUpdateMachine returns patches for the changes that can be made in place. Any other change replaces the Machine.
func (e *Extension) CanUpdateMachine(ctx context.Context, request *hooksv1.CanUpdateMachineRequest, response *hooksv1.CanUpdateMachineResponse) {
	var current, desired bootstrapv1.TalosConfig

	machine := &request.Desired.Machine

	accepted, err := decodeIchorConfigs(machine, request.Current.BootstrapConfig, request.Desired.BootstrapConfig, &current, &desired)
	if accepted {
		accepted, err = e.accepts(ctx, machine, &current.Spec, &desired.Spec, func(m *clusterv1.Machine) bool { return m.Name == request.Current.Machine.Name })
	}

	if accepted {
		response.MachinePatch, response.BootstrapConfigPatch, err = patches("/spec", machine.Spec.Version, &current.Spec, &desired.Spec)
	}

	respond(response, err)
}

// CanUpdateMachineSet is CanUpdateMachine for the templates of a MachineSet.
func (e *Extension) CanUpdateMachineSet(ctx context.Context, request *hooksv1.CanUpdateMachineSetRequest, response *hooksv1.CanUpdateMachineSetResponse) {
	var current, desired bootstrapv1.TalosConfigTemplate

	from, to := &current.Spec.Template.Spec, &desired.Spec.Template.Spec
	set := &request.Desired.MachineSet
	machine := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: set.Namespace, Labels: set.Spec.Template.Labels}, Spec: set.Spec.Template.Spec}

	accepted, err := decodeIchorConfigs(machine, request.Current.BootstrapConfigTemplate, request.Desired.BootstrapConfigTemplate, &current, &desired)
	if accepted {
		accepted, err = e.accepts(ctx, machine, from, to, func(m *clusterv1.Machine) bool { return isOwnedBy(m, &request.Current.MachineSet) })
	}

	if accepted {
		response.MachineSetPatch, response.BootstrapConfigTemplatePatch, err = patches("/spec/template/spec", machine.Spec.Version, from, to)
	}

	respond(response, err)
}

// decodeIchorConfigs decodes a request's current and desired bootstrap objects, and reports whether both are Ichor's.
func decodeIchorConfigs(machine *clusterv1.Machine, rawCurrent, rawDesired runtime.RawExtension, current, desired runtime.Object) (bool, error) {
	if machine.Spec.Bootstrap.ConfigRef.APIGroup != bootstrapv1.GroupVersion.Group {
		return false, nil
	}

	err := errors.Join(json.Unmarshal(rawCurrent.Raw, current), json.Unmarshal(rawDesired.Raw, desired))

	return err == nil && current.GetObjectKind().GroupVersionKind() == desired.GetObjectKind().GroupVersionKind(), err
}

// isOwnedBy compares names, because the objects in a request have no UID.
func isOwnedBy(machine *clusterv1.Machine, set *clusterv1.MachineSet) bool {
	owner := metav1.GetControllerOfNoCopy(machine)

	return owner != nil && owner.Kind == "MachineSet" && owner.Name == set.Name
}

// patches returns JSON patches that set the Machine's version and, if it differs, the TalosConfig's spec at specPath.
func patches(specPath, version string, current, desired *bootstrapv1.TalosConfigSpec) (machine, config hooksv1.Patch, err error) {
	set := func(path string, value any) (hooksv1.Patch, error) {
		encoded, err := json.Marshal([]map[string]any{{"op": "add", "path": path, "value": value}})

		return hooksv1.Patch{PatchType: hooksv1.JSONPatchType, Patch: encoded}, err
	}

	machine, err = set(specPath+"/version", version)

	if err == nil && !equality.Semantic.DeepEqual(current, desired) {
		config, err = set(specPath, desired)
	}

	return machine, config, err
}

// accepts reports whether the Machines that affected selects can be updated in place from current to desired.
func (e *Extension) accepts(ctx context.Context, machine *clusterv1.Machine, current, desired *bootstrapv1.TalosConfigSpec, affected func(*clusterv1.Machine) bool,
) (bool, error) {
	cluster, tcp, err := e.controlPlaneOf(ctx, machine)
	if tcp == nil {
		return false, err
	}

	machines, err := objects.Machines(ctx, e.Client, client.ObjectKeyFromObject(cluster))
	if err != nil {
		return false, err
	}

	plan, err := disruption.ReadPlan(ctx, e.Client, cluster)
	if err != nil {
		return false, err
	}

	var workers []*clusterv1.Machine

	for i := range machines {
		if affected(&machines[i]) {
			workers = append(workers, &machines[i])
		}
	}

	return inplace.Accepts(tcp, inplace.Update{Current: current, Desired: desired, Labels: machine.Labels, Workers: inplace.WorkersOf(workers, plan)}), nil
}

// controlPlaneOf returns no TalosControlPlane after an error, or if the Cluster has another provider's control plane.
func (e *Extension) controlPlaneOf(ctx context.Context, machine *clusterv1.Machine) (*clusterv1.Cluster, *controlplanev1.TalosControlPlane, error) {
	cluster := &clusterv1.Cluster{}
	tcp := &controlplanev1.TalosControlPlane{}

	err := e.Client.Get(ctx, client.ObjectKey{Namespace: machine.Namespace, Name: machine.Spec.ClusterName}, cluster)
	if err != nil || cluster.Spec.ControlPlaneRef.APIGroup != controlplanev1.GroupVersion.Group {
		return nil, nil, err
	}

	if err := e.Client.Get(ctx, client.ObjectKey{Namespace: machine.Namespace, Name: cluster.Spec.ControlPlaneRef.Name}, tcp); err != nil {
		return nil, nil, err
	}

	return cluster, tcp, nil
}
