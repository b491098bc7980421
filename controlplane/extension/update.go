// SPDX-License-Identifier: Apache-2.0

package extension

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	hooksv1 "sigs.k8s.io/cluster-api/api/runtime/hooks/v1alpha1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

const retryAfterSeconds = 5

// UpdateMachine reports the progress of an update. Cluster API has already changed the specs, which starts the node operation.
func (e *Extension) UpdateMachine(ctx context.Context, request *hooksv1.UpdateMachineRequest, response *hooksv1.UpdateMachineResponse) {
	done, err := e.updated(ctx, &request.Desired)
	if err == nil && !done {
		response.RetryAfterSeconds = retryAfterSeconds
		response.Message = "Waiting for the node to run the new config; see clusterctl ichor plan"
	}

	respond(response, err)
}

func (e *Extension) updated(ctx context.Context, desired *hooksv1.UpdateMachineRequestObjects) (bool, error) {
	machine, config, desiredConfig := &clusterv1.Machine{}, &bootstrapv1.TalosConfig{}, &bootstrapv1.TalosConfig{}

	if err := errors.Join(
		json.Unmarshal(desired.BootstrapConfig.Raw, desiredConfig),
		e.Client.Get(ctx, client.ObjectKeyFromObject(&desired.Machine), machine),
		e.Client.Get(ctx, client.ObjectKey{Namespace: desired.Machine.Namespace, Name: desired.Machine.Spec.Bootstrap.ConfigRef.Name}, config),
	); err != nil {
		return false, err
	}

	state, err := nodeops.StateOf(machine)
	if err != nil {
		return false, err
	}

	if state.Failure.Kind == nodeops.KindConfig {
		return false, fmt.Errorf("the update of Machine %s failed; see clusterctl ichor plan", machine.Name)
	}

	cacheCurrent := machine.Spec.Version == desired.Machine.Spec.Version && equality.Semantic.DeepEqual(config.Spec, desiredConfig.Spec)

	return cacheCurrent && runs(machine, machineconfig.KindMachine, machine) && runs(machine, machineconfig.KindTalosConfig, config), nil
}

// runs reports whether a Machine's node runs a config that was rendered from the current generation of an object.
func runs(machine *clusterv1.Machine, kind string, object client.Object) bool {
	var inputs []bootstrapv1.RenderedInput

	return json.Unmarshal([]byte(machine.Annotations[bootstrapv1.RunningInputsAnnotation]), &inputs) == nil &&
		slices.ContainsFunc(inputs, func(input bootstrapv1.RenderedInput) bool {
			return input.Kind == kind && ptr.Deref(input.Generation, 0) == object.GetGeneration()
		})
}
