// SPDX-License-Identifier: Apache-2.0

package safety

import (
	"cmp"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// checkStorage blocks a reboot that would endanger a volume, or disrupt too many storage nodes.
func (d Disruption) checkStorage() nodeops.Blocker {
	if d.storageUnread() {
		return unread(FactStorage)
	}

	limit := d.Request.Policy.MaxConcurrentDisruptions
	checksLonghorn := d.Request.Policy.Reboot.Strategy != bootstrapv1.StorageStrategyNone

	countsAgainstLimit := checksLonghorn && !d.Request.Drained && d.Longhorn.HoldsData(d.Request.Node)
	isOtherStorageNode := func(node string) bool { return node != d.Request.Node && d.Longhorn.HoldsData(node) }

	if countsAgainstLimit && lists.Count(d.Request.Disrupted, isOtherStorageNode) >= limit {
		return nodeops.Queued("other storage nodes go first (maxConcurrentDisruptions is %d)", limit)
	}

	// A reboot may take a volume's last replica offline for a while, but an erasure loses it, so it has its own check.
	if len(d.Work.Erases) > 0 {
		erase := d.Storage.Confirming(d.Longhorn).Erase
		request := d.Request
		request.AcceptedLosses = request.AcceptedErasures

		if verdict := erase(request); !verdict.OK() {
			offer := storage.OfferLoss(consents.EraseData, d.Machine, erase, request)

			return nodeops.Blocked(controlplanev1.StorageBlockedReason, "%s", prose.JoinNonEmpty(". ", verdict.Message(), offer))
		}
	}

	return d.blockerOf(d.Storage.Reboot(d.Request))
}

func (d Disruption) storageUnread() bool { return d.Longhorn == nil || len(d.Storage) == 0 }

// blockerOf converts a storage system's verdict on a reboot. Until the node is drained, a verdict also passes if
// evicting the node's replicas can still make the reboot safe (MayStart).
func (d Disruption) blockerOf(verdict storage.Verdict) nodeops.Blocker {
	switch {
	case verdict.OK(), verdict.MayStart() && !d.Request.Drained:
		return nodeops.Blocker{}
	case verdict.NeedsUser():
		return nodeops.Blocked(controlplanev1.StorageBlockedReason, "%s", d.explain(verdict, d.Storage.Reboot))
	default:
		return nodeops.Blocked(controlplanev1.StorageUnsafeReason, "%s", verdict.Message())
	}
}

// checkStorageServes is the rule for urgent work: it blocks a reboot that would interrupt a storage system. If one
// cannot be read, a node whose API server is down may still reboot, because that may make it readable.
func (d Disruption) checkStorageServes() nodeops.Blocker {
	if d.storageUnread() {
		return unread(FactStorage)
	}

	for _, system := range d.Storage {
		verdict := system.Repair(d.Request)
		unreadable := verdict.Result == storage.ResultUnknown && !verdict.Has(storage.ReasonDataIncomplete, storage.ReasonReplicaNodeNotReady)
		excused := unreadable && d.restoresAPI()

		if !verdict.OK() && !excused {
			return nodeops.Blocked(controlplanev1.StorageUnsafeReason, "%s", d.explain(verdict, system.Repair))
		}
	}

	return nodeops.Blocker{}
}

// explain returns the message of a check's verdict on a reboot, with the consent that it waits for, if any.
func (d Disruption) explain(verdict storage.Verdict, check storage.Check) string {
	return prose.JoinNonEmpty(". ", verdict.Message(), storage.OfferDowntime(d.Machine, verdict, check, d.Request))
}

// Evicts reports whether replicas are moved off the node before the reboot.
func (d Disruption) Evicts() bool {
	return d.Longhorn != nil && d.Longhorn.EvictsBeforeReboot(d.Request)
}

// SkipsInstanceManagers reports whether Longhorn's instance managers stay during the drain.
func (d Disruption) SkipsInstanceManagers() bool {
	return cmp.Or(d.Longhorn, longhorn.NotInstalled()).SkipsInstanceManagers(d.Request)
}
