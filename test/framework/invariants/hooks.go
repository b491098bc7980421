// SPDX-License-Identifier: Apache-2.0

package invariants

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// controlPlaneKind is the owner kind of the Machines that must be created with Ichor's pre-terminate hook.
const controlPlaneKind = "TalosControlPlane"

// followMachines uses a watch to see each Machine as it was created, which polling could miss.
func (w *Watch) followMachines(ctx context.Context, management client.WithWatch) {
	for ctx.Err() == nil {
		machines, err := management.Watch(ctx, &clusterv1.MachineList{}, client.InNamespace(w.options.Namespace))
		if err == nil {
			stop := context.AfterFunc(ctx, machines.Stop)
			w.seeMachines(machines)

			if stop() {
				machines.Stop()
			}
		}

		// Retry after the watch expires or fails to start.
		select {
		case <-ctx.Done():
		case <-time.After(samplePeriod):
		}
	}
}

func (w *Watch) seeMachines(events watch.Interface) {
	for event := range events.ResultChan() {
		if machine, ok := event.Object.(*clusterv1.Machine); ok && event.Type == watch.Added {
			w.seeBirth(machine)
		}
	}
}

// seeBirth checks that a newly created control-plane Machine has the pre-terminate hook.
func (w *Watch) seeBirth(machine *clusterv1.Machine) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.born[string(machine.UID)] {
		return
	}

	w.born[string(machine.UID)] = true

	owner := metav1.GetControllerOf(machine)
	if owner == nil || owner.Kind != controlPlaneKind || owner.APIVersion != controlplanev1.GroupVersion.String() {
		return
	}

	if _, has := machine.Annotations[controlplanev1.PreTerminateHookAnnotation]; !has {
		w.fault(Hooks, "Machine %s of TalosControlPlane %s was created without the annotation %s", machine.Name, owner.Name, controlplanev1.PreTerminateHookAnnotation)
	}
}
