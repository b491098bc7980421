// SPDX-License-Identifier: Apache-2.0

package extension

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	hooksv1 "sigs.k8s.io/cluster-api/api/runtime/hooks/v1alpha1"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/inplace"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const retryAfterSeconds = 5

// UpdateMachine reports the progress of an update. Cluster API has already changed the specs, which starts the node operation.
func (e *Extension) UpdateMachine(ctx context.Context, request *hooksv1.UpdateMachineRequest, response *hooksv1.UpdateMachineResponse) {
	wait, err := e.waitFor(ctx, &request.Desired)
	if wait != "" {
		response.RetryAfterSeconds = retryAfterSeconds
		response.Message = wait
	}

	respond(response, err)
}

// waitFor returns what a Machine's in-place update still waits for, or "" if Cluster API may consider it done.
func (e *Extension) waitFor(ctx context.Context, desired *hooksv1.UpdateMachineRequestObjects) (string, error) {
	machine := &clusterv1.Machine{}
	config := &bootstrapv1.TalosConfig{}
	desiredConfig := &bootstrapv1.TalosConfig{}
	cluster, tcp, err := e.controlPlaneOf(ctx, &desired.Machine)

	if err := errors.Join(
		err,
		json.Unmarshal(desired.BootstrapConfig.Raw, desiredConfig),
		e.Client.Get(ctx, client.ObjectKeyFromObject(&desired.Machine), machine),
		e.Client.Get(ctx, client.ObjectKey{Namespace: desired.Machine.Namespace, Name: desired.Machine.Spec.Bootstrap.ConfigRef.Name}, config),
	); err != nil {
		return "", err
	}

	state, err := nodeops.StateOf(machine)
	if err != nil {
		return "", err
	}

	cacheCurrent := machine.Spec.Version == desired.Machine.Spec.Version && equality.Semantic.DeepEqual(config.Spec, desiredConfig.Spec)
	idle := tcp != nil && !state.Running()
	onlyReported := idle && inplace.OnlyReported(tcp, machine.Labels)
	held := idle && inplace.Held(cluster, tcp, machine, time.Now())
	plan := prose.PlanOf(machine.Namespace, machine.Spec.ClusterName)

	switch {
	case state.Failure.Kind == nodeops.KindConfig:
		return "", fmt.Errorf("the update of Machine %s failed; see %s", machine.Name, plan)
	case cacheCurrent && runsSpecs(machine, config):
		return "", nil
	case cacheCurrent && onlyReported && isSuperseded(machine):
		return "", nil
	case onlyReported:
		return "Waiting, because node operations only report the changes of this Machine; " + plan + " names the setting", nil
	case cacheCurrent && held:
		// End the update now, or Cluster API would count the Machine as unavailable until its window or stage. The
		// node still gets the change, because the specs already have it.
		return "", nil
	default:
		return "Waiting for the node to run the new config; see " + plan, nil
	}
}

// isSuperseded reports whether the MachineDeployment changed again during the update. Cluster API gives a Machine no
// other spec until its update ends, so the node would otherwise get a change that the user has already reverted.
//
// Cluster API sets both conditions at once. Without Updating, NotUpToDate would be the cause of this update.
func isSuperseded(machine *clusterv1.Machine) bool {
	upToDate := conditions.Get(machine, clusterv1.MachineUpToDateCondition)

	return conditions.IsTrue(machine, clusterv1.MachineUpdatingCondition) &&
		upToDate != nil && upToDate.Reason == clusterv1.MachineNotUpToDateReason && upToDate.ObservedGeneration == machine.Generation
}

func runsSpecs(machine *clusterv1.Machine, config *bootstrapv1.TalosConfig) bool {
	return runs(machine, machineconfig.KindMachine, machine) && runs(machine, machineconfig.KindTalosConfig, config)
}

// runs reports whether a Machine's node runs a config that was rendered from the current generation of an object.
func runs(machine *clusterv1.Machine, kind string, object client.Object) bool {
	var inputs []bootstrapv1.RenderedInput

	return json.Unmarshal([]byte(machine.Annotations[bootstrapv1.RunningInputsAnnotation]), &inputs) == nil &&
		slices.ContainsFunc(inputs, func(input bootstrapv1.RenderedInput) bool {
			return input.Kind == kind && ptr.Deref(input.Generation, 0) == object.GetGeneration()
		})
}
