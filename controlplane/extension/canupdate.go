// SPDX-License-Identifier: Apache-2.0

package extension

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	hooksv1 "sigs.k8s.io/cluster-api/api/runtime/hooks/v1alpha1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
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

// accepts reports whether node operations would bring the affected Machines to a desired state. Cluster API waits for an accepted update
// without limit, and replaces the Machines otherwise.
func (e *Extension) accepts(ctx context.Context, desired *clusterv1.Machine, affected func(*clusterv1.Machine) bool) (bool, error) {
	if desired.Spec.Bootstrap.ConfigRef.APIGroup != bootstrapv1.GroupVersion.Group {
		return false, nil
	}

	cluster, tcp := &clusterv1.Cluster{}, &controlplanev1.TalosControlPlane{}

	err := e.Client.Get(ctx, client.ObjectKey{Namespace: desired.Namespace, Name: desired.Spec.ClusterName}, cluster)
	if err != nil || cluster.Spec.ControlPlaneRef.APIGroup != controlplanev1.GroupVersion.Group {
		return false, err
	}

	err = e.Client.Get(ctx, client.ObjectKey{Namespace: desired.Namespace, Name: cluster.Spec.ControlPlaneRef.Name}, tcp)
	if err != nil || !nodeops.AppliesConfigs(tcp, desired) {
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

	// A Talos version that is too old is no reason to decline: it may be about to be raised, and a replacement would have it too.
	unchangeable := map[string]bool{}
	for _, row := range plan.Nodes {
		unchangeable[row.Machine] = row.Reason == controlplanev1.ConfigNotApplicableReason
	}

	return !slices.ContainsFunc(machines, func(m clusterv1.Machine) bool {
		return affected(&m) && (!nodeops.AppliesConfigs(tcp, &m) || unchangeable[m.Name])
	}), nil
}
