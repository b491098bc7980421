// SPDX-License-Identifier: Apache-2.0

package talosconfig

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// action is the one thing that a reconcile does.
//
//sumtype:decl
type action interface{ isAction() }

type (
	// wait does nothing until the next watch event.
	wait struct{ reason, message string }

	// render renders the config and creates the Secret. again means that the Secret existed before.
	render struct{ again bool }

	// keep leaves the TalosConfig's own Secret unchanged.
	keep struct{ secret *corev1.Secret }

	// refresh updates a MachinePool's Secret in place if its inputs changed. New instances boot from it.
	refresh struct{ secret *corev1.Secret }

	// claim restores the Secret's owner reference or label.
	claim struct{ secret *corev1.Secret }

	// adopt accepts existing bootstrap data that Ichor did not write. It is never overwritten.
	adopt struct{ name string }

	// refuse reports that the Secret name is taken or reserved.
	refuse struct{ reason, message string }

	// skipLostSecret accepts a Secret that was lost or changed after the machine joined and no longer needs it.
	skipLostSecret struct{ message string }
)

func (wait) isAction()           {}
func (render) isAction()         {}
func (keep) isAction()           {}
func (refresh) isAction()        {}
func (claim) isAction()          {}
func (adopt) isAction()          {}
func (refuse) isAction()         {}
func (skipLostSecret) isAction() {}

// decide picks the next action. It is pure. Existing data is checked before any wait, so a machine always keeps its config.
func decide(seen observation) action {
	config := seen.config
	owner := seen.owner

	switch {
	case owner == nil:
		return wait{bootstrapv1.TalosConfigWaitingForOwnerReason, "Waiting for a Machine or MachinePool to own the TalosConfig"}

	case owner.dataSecretName != "" && owner.dataSecretName != config.Name:
		return adopt{owner.dataSecretName}

	case seen.secret != nil:
		return decideSecret(seen)

	case owner.joined:
		return skipLostSecret{fmt.Sprintf("Secret %s does not exist; %s", config.Name, joinedMessage)}

	case mayHaveJoined(seen):
		return wait{bootstrapv1.TalosConfigDataSecretNotAvailableReason, fmt.Sprintf(
			"Secret %s does not exist, and the status of %s was lost in a move or restore: waiting for Cluster API to find its Node; if the machine "+
				"never joined, delete the Machine", config.Name, owner)}
	}

	if cluster, reserved := secrets.ReservedFor(config.Name); reserved {
		return refuseReserved(config.Name, cluster)
	}

	if missing := renderBlocker(seen); missing != (wait{}) {
		return missing
	}

	return render{again: owner.dataSecretName != "" || ptr.Deref(config.Status.Initialization.DataSecretCreated, false)}
}

// mayHaveJoined reports whether the machine was provisioned from the data Secret, but the status that would show
// whether it joined was lost, as in a move. A new render would not match what the node booted from.
func mayHaveJoined(seen observation) bool {
	return seen.owner.provisioned && seen.owner.dataSecretName == seen.config.Name && !ptr.Deref(seen.config.Status.Initialization.DataSecretCreated, false)
}

// renderBlocker returns what blocks the render of an owned TalosConfig, or the zero value.
func renderBlocker(seen observation) wait {
	owner := seen.owner
	cluster := seen.cluster

	switch {
	case !owner.object.GetDeletionTimestamp().IsZero():
		return wait{bootstrapv1.TalosConfigDataSecretNotAvailableReason, fmt.Sprintf("%s is being deleted and needs no bootstrap data", owner)}
	case cluster == nil:
		return wait{bootstrapv1.TalosConfigWaitingForClusterReason, fmt.Sprintf("Waiting for Cluster %s to exist", owner.clusterName)}

	case !cluster.DeletionTimestamp.IsZero():
		return wait{
			bootstrapv1.TalosConfigDataSecretNotAvailableReason,
			fmt.Sprintf("Cluster %s is being deleted and gets no new machines", cluster.Name),
		}

	case !provisioned(cluster):
		return wait{
			bootstrapv1.TalosConfigWaitingForClusterInfrastructureReason,
			fmt.Sprintf("Waiting for the infrastructure of Cluster %s to be provisioned", cluster.Name),
		}

	case !cluster.Spec.ControlPlaneEndpoint.IsValid():
		return wait{
			bootstrapv1.TalosConfigWaitingForControlPlaneEndpointReason,
			fmt.Sprintf("Waiting for Cluster %s to have a control-plane endpoint (spec.controlPlaneEndpoint)", cluster.Name),
		}

	case owner.machine.Kind == machineconfig.KindMachinePool && len(seen.config.Spec.AddressClaims) > 0:
		return wait{
			bootstrapv1.TalosConfigDataSecretNotAvailableReason,
			fmt.Sprintf("The instances of %s share one config and cannot have addresses: recreate the TalosConfig without spec.addressClaims", owner),
		}

	case owner.machine.FollowsControlPlane():
		return wait{
			bootstrapv1.TalosConfigWaitingForClusterReason,
			fmt.Sprintf("Waiting for a control-plane Machine of Cluster %s, whose Kubernetes version %s follows. If the control plane has no Machines, set spec.version",
				cluster.Name, owner),
		}

	case owner.needsHost:
		return wait{
			bootstrapv1.TalosConfigWaitingForHostReason,
			fmt.Sprintf("Waiting for %s to claim a TalosHost, whose patches are part of its config", owner),
		}
	}

	return wait{}
}

const joinedMessage = "the machine has joined and does not read it again"

// decideSecret picks the action for an existing Secret with the TalosConfig's name.
func decideSecret(seen observation) action {
	ownership := ownershipOf(seen.secret, seen.config, seen.owner)

	// A running machine must not be marked unready, and replaced, over a Secret it no longer needs.
	if owner := seen.owner; owner != nil && owner.joined {
		switch {
		case ownership == ownedByOther && owner.dataSecretName == seen.secret.Name:
			return skipLostSecret{fmt.Sprintf("Secret %s was replaced by one that %s; %s", seen.secret.Name, describeOwner(seen.secret), joinedMessage)}
		case ownership != ownedByOther && isEmpty(seen.secret):
			return skipLostSecret{fmt.Sprintf("Secret %s has no value for the key %q any more; %s", seen.secret.Name, dataKey, joinedMessage)}
		}
	}

	switch ownership {
	case ownedByConfig:
		if seen.secret.Labels[clusterv1.ClusterNameLabel] != seen.owner.clusterName {
			return claim{seen.secret}
		}

		// A Machine keeps its original bootstrap data. A MachinePool's must stay current for later instances.
		if seen.owner.machine.Kind == machineconfig.KindMachinePool && renderBlocker(seen) == (wait{}) {
			return refresh{seen.secret}
		}

		return keep{seen.secret}
	case ownerLost:
		return claim{seen.secret}
	case ownedByUser:
		return adopt{seen.secret.Name}
	default:
		return refuseForeign(seen.secret)
	}
}

// refuseForeign rejects a Secret of another owner. A reserved name gets the same answer whether or not the cluster has
// created that Secret yet, and never the advice to delete it.
func refuseForeign(secret *corev1.Secret) refuse {
	if cluster, reserved := secrets.ReservedFor(secret.Name); reserved {
		return refuseReserved(secret.Name, cluster)
	}

	return refuse{bootstrapv1.TalosConfigDataSecretForeignReason, fmt.Sprintf(
		"Secret %s exists and %s; it is not reused: delete or rename it", secret.Name, describeOwner(secret))}
}

func refuseReserved(name, cluster string) refuse {
	return refuse{bootstrapv1.TalosConfigNameReservedReason, fmt.Sprintf(
		"Secret name %s is reserved by Cluster %s: recreate the TalosConfig with another name", name, cluster)}
}

func describeOwner(secret *corev1.Secret) string {
	if controller := metav1.GetControllerOf(secret); controller != nil {
		return fmt.Sprintf("belongs to %s %s (UID %s)", controller.Kind, controller.Name, controller.UID)
	}

	return "has no controlling owner"
}
