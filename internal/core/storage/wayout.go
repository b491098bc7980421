// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"fmt"
	"slices"
	"strings"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	// wayOutPrefix begins the last part of a hold's message.
	wayOutPrefix = "To end the wait"

	// briefLength leaves room for a hold in a message that is limited to 1 KiB.
	briefLength = 900
)

// WayOut names what a held deletion would lose, and the one command that lets it continue. If accepting the loss of
// the volumes does not satisfy the systems, that command removes the storage hooks.
func WayOut(machine *clusterv1.Machine, systems System, request Request) string {
	verdict := systems.Delete(request)

	var names, claims []string

	for _, volume := range verdict.Blocking() {
		names = append(names, volume.Name)
		claims = append(claims, volume.claimOrName())
	}

	if len(names) == 0 {
		return UncheckedWayOut(machine)
	}

	slices.Sort(claims)
	loss := " and give up this node's data of " + strings.Join(slices.Compact(claims), ", ")

	// The annotation is overwritten, so it must repeat what is already accepted.
	request.AcceptedLosses = slices.Compact(slices.Sorted(slices.Values(slices.Concat(request.AcceptedLosses, names))))

	if verdict.MayStart() || !systems.Delete(request).MayStart() {
		return wayOut(loss+" without a further check", removeHooks(machine))
	}

	return wayOut(loss, kubectl("annotate", machine, "--overwrite", bootstrapv1.AcceptDataLossAnnotation+"="+strings.Join(request.AcceptedLosses, ",")))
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

	cause, _, _ := strings.Cut(message, ". "+wayOutPrefix)
	rest := ". For the rest, run in the management cluster: " + kubectl("describe", machine)

	return prose.ShortenTo(cause, briefLength-len(rest)) + rest
}

func (v VolumeVerdict) claimOrName() string {
	if v.PVC == "" {
		return v.Name
	}

	return v.Namespace + "/" + v.PVC
}
