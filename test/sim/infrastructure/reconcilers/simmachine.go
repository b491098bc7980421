// SPDX-License-Identifier: Apache-2.0

package reconcilers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"

	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=simmachines,verbs=list;watch;patch
// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=simmachines/status,verbs=patch
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=machines,verbs=list;watch;patch

// concurrentMachines is how many SimMachines are reconciled at once.
const concurrentMachines = 20

// simMachines creates the simulated machine of each SimMachine, boots it with its Machine's bootstrap data, and reports
// its state.
type simMachines struct{ *provider }

func (r simMachines) addTo(mgr ctrl.Manager) error {
	kind := machineKind[*infrav1.SimMachine, clusterv1.Machine]{
		provider: r.provider, finalizer: infrav1.MachineFinalizer, owner: util.GetOwnerMachine, maintain: r.reconcile,
		providerIDs: func(object *infrav1.SimMachine) []string { return []string{idOf(object)} },
	}
	ofMachine := util.MachineToInfrastructureMapFunc(infrav1.GroupVersion.WithKind("SimMachine"))

	return kind.complete(mgr, &infrav1.SimMachineList{}, ctrl.NewControllerManagedBy(mgr).
		For(&infrav1.SimMachine{}).
		Watches(&clusterv1.Machine{}, handler.EnqueueRequestsFromMapFunc(ofMachine)).
		WithOptions(controller.Options{MaxConcurrentReconciles: concurrentMachines}))
}

// idOf returns the machine's current or future provider ID.
func idOf(object *infrav1.SimMachine) string {
	if object.Spec.ProviderIDSource == infrav1.ProviderIDSourcePlaceholder {
		return cmp.Or(object.Spec.ProviderID, fmt.Sprintf("tinkerbell://%s/%s", object.Namespace, object.UID))
	}

	return cmp.Or(object.Spec.ProviderID, fmt.Sprintf("sim:///%s/%s/%s", object.Namespace, object.Name, object.UID))
}

// reconcile creates and boots the simulated machine to match its spec.
func (r simMachines) reconcile(ctx context.Context, cluster *clusterv1.Cluster, owner *clusterv1.Machine, object *infrav1.SimMachine) (ctrl.Result, error) {
	machine := r.farm.Machine(idOf(object))

	if machine == nil && object.Spec.ProviderID != "" {
		of, err := r.findSettings(ctx, cluster)
		if err != nil {
			return ctrl.Result{}, err
		}

		// Restore the machine if an earlier process kept it. Report an error here only if no machine was returned: a restored
		// machine that fails to boot still exists, and reports that failure itself.
		if machine, err = r.farm.Restore(ctx, of, object.Name, idOf(object)); machine == nil && err != nil {
			setReady(object, metav1.ConditionFalse, infrav1.BootFailedReason, err.Error())

			return ctrl.Result{RequeueAfter: pollInterval}, nil
		}
	}

	// The provider ID is written once the machine has booted. A lost machine is never recreated: its disk would be empty,
	// and controllers that rely on its etcd member or volumes must learn of the loss.
	if machine == nil && object.Spec.ProviderID != "" {
		setReady(object, metav1.ConditionFalse, infrav1.MachineLostReason,
			"the machine and all that it held are gone, as when a provider that keeps its machines in memory (no --data-dir) has been restarted; "+
				"delete the Machine, to have another one")

		return ctrl.Result{}, nil
	}

	if machine == nil || !machine.Provisioned() {
		config, missing, err := r.userData(ctx, cluster, owner, object)
		if config == nil {
			setReady(object, metav1.ConditionFalse, missing.reason, missing.message)

			return ctrl.Result{}, err
		}

		if machine == nil {
			of, err := r.findSettings(ctx, cluster)
			if err != nil {
				return ctrl.Result{}, err
			}

			if machine, err = r.farm.Make(of, idOf(object), nodeOptions(object.Name, idOf(object), object.Spec)); err != nil {
				setReady(object, metav1.ConditionFalse, creationFailure(err), err.Error())

				return ctrl.Result{RequeueAfter: pollInterval}, nil
			}
		}

		machine.SetFaults(nodeFaults(object.Spec, machine))

		if object.Spec.Power == infrav1.PowerOff {
			setReady(object, metav1.ConditionFalse, infrav1.PoweredOffReason, "spec.power is Off: the machine has never been on")

			return ctrl.Result{}, nil
		}

		if err := machine.Provision(ctx, config, object.Spec.FirstBoot == infrav1.FirstBootMaintenance); err != nil {
			return r.notProvisioned(cluster, object, machine, owner, err)
		}
	}

	r.runCloudController(ctx, cluster, object, machine)
	r.observe(ctx, cluster, owner, object, machine)

	return ctrl.Result{RequeueAfter: pollInterval}, r.labelHypervisor(ctx, owner, object)
}

func creationFailure(err error) string {
	if errors.Is(err, talossim.ErrNoHost) {
		return infrav1.WaitingForHostReason
	}

	return infrav1.InvalidSpecReason
}

// notProvisioned reports why an existing machine did not get its config.
func (r simMachines) notProvisioned(
	cluster *clusterv1.Cluster, object *infrav1.SimMachine, machine *machines.Machine, owner *clusterv1.Machine, err error,
) (ctrl.Result, error) {
	setProvisioned(cluster, object, owner, machine)

	switch {
	case errors.Is(err, machines.ErrRefused):
		setReady(object, metav1.ConditionFalse, infrav1.ConfigRefusedReason, refused(owner))
	case machine.Node.BootError() != nil:
		setReady(object, metav1.ConditionFalse, infrav1.BootFailedReason, err.Error())
	default:
		setReady(object, metav1.ConditionFalse, infrav1.ConfigNotAppliedReason, err.Error())
	}

	return ctrl.Result{RequeueAfter: pollInterval}, nil
}

// observe applies the spec's faults and power state, and reports the machine's state.
func (r simMachines) observe(ctx context.Context, cluster *clusterv1.Cluster, owner *clusterv1.Machine, object *infrav1.SimMachine, machine *machines.Machine) {
	node := machine.Node
	machine.SetFaults(nodeFaults(object.Spec, machine))

	switch object.Spec.Power {
	case infrav1.PowerOff:
		node.PowerOff()
	case infrav1.PowerOn:
		// Ignore the error: BootError reports a failed boot.
		_ = node.PowerOn(ctx)
	}

	setProvisioned(cluster, object, owner, machine)

	maintenance, refusal := node.Maintenance()

	switch {
	case !node.On():
		setReady(object, metav1.ConditionFalse, infrav1.PoweredOffReason, "")
	case node.BootError() != nil:
		setReady(object, metav1.ConditionFalse, infrav1.BootFailedReason, node.BootError().Error())
	case maintenance && refusal != nil:
		setReady(object, metav1.ConditionFalse, infrav1.ConfigRefusedReason, refused(owner))
	case node.Failure() != nil:
		setReady(object, metav1.ConditionFalse, infrav1.ComponentFailedReason, node.Failure().Error())
	default:
		setReady(object, metav1.ConditionTrue, infrav1.RunningReason, "")
	}
}

// refused returns the condition message for a node that rejected its machine config. It omits the node's own message,
// which may quote the config.
func refused(owner *clusterv1.Machine) string {
	return fmt.Sprintf("the node stays in maintenance mode: it refuses the machine config in Secret %s", ptr.Deref(owner.Spec.Bootstrap.DataSecretName, ""))
}

// setProvisioned reports that the machine exists, with its addresses.
func setProvisioned(cluster *clusterv1.Cluster, object *infrav1.SimMachine, owner *clusterv1.Machine, machine *machines.Machine) {
	object.Status.FailureDomain = owner.Spec.FailureDomain

	switch source := object.Spec.AddressSource; {
	case source == infrav1.AddressSourceGuestAgent:
		reported := guestAddresses(cluster, object, machine)
		object.Status.Addresses = append(reported, clusterv1.MachineAddress{Type: clusterv1.MachineInternalDNS, Address: object.Name})

		if len(reported) == 0 {
			return
		}
	case source != infrav1.AddressSourceCreation || object.Spec.ProviderID == "":
		object.Status.Addresses = addresses(object.Spec.Faults, machine)
	}

	if object.Spec.ProvisionedWhen != infrav1.ProvisionedWhenNodeRegistered || machine.Node.Registered() {
		object.Spec.ProviderID = idOf(object)
		object.Status.Initialization.Provisioned = new(true)
	}
}

// addresses returns the machine's addresses as the platform knows them.
func addresses(faults infrav1.Faults, machine *machines.Machine) []clusterv1.MachineAddress {
	var all []clusterv1.MachineAddress

	if faults.VirtualAddress != "" {
		all = append(all, clusterv1.MachineAddress{Type: clusterv1.MachineInternalIP, Address: faults.VirtualAddress})
	}

	if !faults.NoAddress {
		all = append(all, clusterv1.MachineAddress{Type: clusterv1.MachineInternalIP, Address: machine.Node.Address()},
			clusterv1.MachineAddress{Type: clusterv1.MachineHostName, Address: machine.Node.Name()})
	}

	return all
}

// nodeOptions returns the options for a node with the given name and provider ID.
func nodeOptions(name, providerID string, spec infrav1.SimMachineSpec) talossim.NodeOptions {
	if spec.ProviderIDSource != "" {
		providerID = "" // turns the node's own cloud controller off
	}

	return talossim.NodeOptions{
		Name: name, ProviderID: providerID, Image: spec.Image,
		Blank: spec.Disk == infrav1.DiskBlank, Metal: spec.Platform == infrav1.PlatformMetal,
	}
}

// nodeFaults converts the faults in a SimMachine's spec into the simulator's type.
func nodeFaults(spec infrav1.SimMachineSpec, machine *machines.Machine) talossim.Faults {
	f := spec.Faults

	return talossim.Faults{
		Unreachable: f.Unreachable, BlackHole: f.BlackHole, Delay: time.Duration(f.DelayMilliseconds) * time.Millisecond,
		WrongCA: f.WrongCA, ClockSkew: time.Duration(f.ClockSkewSeconds) * time.Second, Hostname: f.Hostname, TimeUnsynced: f.TimeUnsynced,
		LeaveFails: f.LeaveFails, EtcdNeverStarts: f.EtcdNeverStarts, EtcdNeverCatchesUp: f.EtcdNeverCatchesUp,
		BootFails: f.BootFails, NeverReady: f.NeverReady,
		ServiceWaits: f.ServiceWaits, NodeNotReady: f.NodeNotReady || awaitsPodNetwork(spec, machine),
	}
}
