// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// spendConsents removes the consents of an idle Machine that its last operation has used, or that have lapsed.
func spendConsents(annotations map[string]string, polled *poll, before, next *nodeops.State) {
	if unreachable := polled.Node.Active == nil; unreachable || next.Running() {
		return
	}

	work := &before.Record.Work
	assessment := &polled.Assessment
	formatted := work.Formats && nodeops.Hash(polled.Node.Active) == work.ConfigHash
	rebooted := before.Running() && work.Reboots() && polled.Node.BootID != before.Record.Before.BootID
	nothingWaits := assessment.InSync && !assessment.Work.Pending() && !assessment.Problem.Blocks()

	// An entry without an ID may have been given ahead of the change that needs it.
	consents.Remove(annotations, consents.OverwriteDisks, func(e consents.Entry) bool { return formatted || (assessment.InSync && e.ID != "") })
	consents.Remove(annotations, consents.EraseVolumes, func(consents.Entry) bool { return assessment.InSync })
	consents.Remove(annotations, consents.EraseData, func(consents.Entry) bool { return assessment.InSync || (rebooted && len(work.Erases) > 0) })
	consents.Remove(annotations, consents.StrictLocal, func(consents.Entry) bool { return rebooted || nothingWaits })
	consents.Remove(annotations, consents.DropExtension, func(consents.Entry) bool { return nothingWaits })
}
