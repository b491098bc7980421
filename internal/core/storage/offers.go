// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/maesh-dev/ichor/internal/core/consents"
)

// Check is one of the checks of a System, such as Delete.
type Check func(Request) Verdict

// OfferLoss returns the sentence that asks to accept the loss of all that blocks a check on a Machine. It returns "" if
// the check does not need that, or would still block.
func OfferLoss(kind consents.Kind, machine string, check Check, request Request) string {
	verdict := check(request)
	question := consents.Question{Kind: kind, Machine: machine, Subjects: leastLosses(verdict, check, request)}
	request.AcceptedLosses = slices.Concat(request.AcceptedLosses, question.Subjects)

	if len(question.Subjects) == 0 || verdict.MayStart() || !check(request).MayStart() {
		return ""
	}

	return wayOutPrefix + verdict.givingUp() + " " + question.List() + ", run " + question.Command()
}

// OneReplica names the node's replica of a volume among the accepted losses. That does not cover the volume's last copy.
func OneReplica(volume string) string { return volume + ":replica" }

// leastLosses is losses, but names only the node's replica where that suffices. If the other copies of such a volume
// fail before the deletion, the user is asked again.
func leastLosses(verdict Verdict, check Check, request Request) []string {
	names := verdict.losses()
	request.AcceptedLosses = slices.Concat(request.AcceptedLosses, xslices.Map(names, OneReplica))

	remaining := check(request)
	whole := sets.New(remaining.StrandedOSDs...)

	for _, volume := range remaining.Blocking() {
		if !volume.Evictable {
			whole.Insert(volume.Name)
		}
	}

	for i, name := range names {
		if !whole.Has(name) {
			names[i] = OneReplica(name)
		}
	}

	return names
}

// losses names all that a user would have to give up.
func (v Verdict) losses() []string {
	names := slices.Clone(v.StrandedOSDs)
	for _, volume := range v.Blocking() {
		names = append(names, volume.Name)
	}

	return names
}

// givingUp continues wayOutPrefix with the losses as their users know them.
func (v Verdict) givingUp() string {
	claims := slices.Clone(v.StrandedOSDs)
	for _, volume := range v.Blocking() {
		claims = append(claims, volume.claimOrName())
	}

	slices.Sort(claims)

	return " and give up this node's data of " + strings.Join(slices.Compact(claims), ", ")
}

// OfferDowntime returns the sentence that asks to accept the downtime of the strict-local volumes that block a reboot,
// or "" if none waits for that. verdict is the result of the check.
func OfferDowntime(machine string, verdict Verdict, check Check, request Request) string {
	waiting := verdict.waitingStrictLocal()
	if len(waiting) == 0 {
		return ""
	}

	request.Acknowledged = slices.Concat(request.Acknowledged, waiting)
	if len(check(request).waitingStrictLocal()) > 0 { // The policy accepts no acknowledgement.
		return ""
	}

	question := consents.Question{Kind: consents.StrictLocal, Machine: machine, Subjects: waiting}

	return "To let the volumes " + question.List() + " be unavailable for one reboot, run " + question.Command()
}

func (v Verdict) waitingStrictLocal() (names []string) {
	for _, volume := range v.Blocking() {
		if volume.Reason == ReasonStrictLocal && volume.NeedsUser {
			names = append(names, volume.Name)
		}
	}

	return names
}
