// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"fmt"
	"strings"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	// wayOutPrefix begins the last part of a hold's message.
	wayOutPrefix = "To end the wait"

	// briefLength leaves room for a hold in a message that is limited to 1 KiB.
	briefLength = 900

	// briefOfferLength is how much of that an offer may take from the cause.
	briefOfferLength = 600
)

// WayOut names what a held deletion would lose, and the one command that lets it continue. If accepting the loss of
// the volumes does not satisfy the systems, that command removes the storage hooks.
func WayOut(machine *clusterv1.Machine, systems System, request Request) string {
	if offer := OfferDeletion(machine, systems, request); offer != "" {
		return offer
	}

	verdict := systems.Delete(request)
	if len(verdict.losses()) == 0 {
		return UncheckedWayOut(machine)
	}

	return wayOut(verdict.givingUp()+" without a further check", removeHooks(machine))
}

// OfferDeletion is OfferLoss for the deletion of a Machine, with a command that names its Cluster.
func OfferDeletion(machine *clusterv1.Machine, systems System, request Request) string {
	return prose.ForCluster(OfferLoss(consents.DataLoss, machine.Name, systems.Delete, request), machine.Namespace, machine.Spec.ClusterName)
}

// UncheckedWayOut is WayOut for a deletion whose volumes are unknown.
func UncheckedWayOut(machine *clusterv1.Machine) string {
	return wayOut(" and give up any data on this node unchecked", removeHooks(machine))
}

// removeHooks returns the command that removes the storage hooks. Ichor would restore them on a Machine that is not deleted.
func removeHooks(machine *clusterv1.Machine) string {
	command := kubectl("annotate", machine, controlplanev1.StoragePreDrainHookAnnotation+"-", controlplanev1.StoragePreTerminateHookAnnotation+"-")
	if machine.DeletionTimestamp.IsZero() {
		return kubectl("delete", machine, "--wait=false") + " && " + command
	}

	return command
}

func wayOut(loss, command string) string {
	return fmt.Sprintf("%s%s, run in the management cluster: %s", wayOutPrefix, loss, command)
}

func kubectl(verb string, machine *clusterv1.Machine, arguments ...string) string {
	return prose.ShellWords(append([]string{"kubectl", verb, "-n", machine.Namespace, "machines.cluster.x-k8s.io", machine.Name}, arguments...)...)
}

// BriefHold fits the message of a Machine's hold into an event or a plan. It never leaves a part of the way out, but
// names the command that shows all of it.
func BriefHold(machine *clusterv1.Machine, message string) string {
	if len(message) <= briefLength {
		return message
	}

	cause, way, _ := strings.Cut(message, ". "+wayOutPrefix)
	if strings.Contains(way, "ichor accept ") && len(way) <= briefOfferLength {
		return prose.ShortenTo(message, briefLength)
	}

	rest := ". For the rest, run in the management cluster: " + kubectl("describe", machine)

	return prose.ShortenTo(cause, briefLength-len(rest)) + rest
}

func (v VolumeVerdict) claimOrName() string {
	if v.PVC == "" {
		return v.Name
	}

	return v.Namespace + "/" + v.PVC
}
