// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"slices"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

// offline decides on a volume that is unavailable while the node is down. It passes with a warning if the volume is
// detached, or is attached here and the drain is still to come. Otherwise it blocks with the given reason.
func (b reboot) offline(v *volumeState, reason storage.Reason) storage.VolumeVerdict {
	if result := b.staysDetached(v, reason); result != pass() {
		return result
	}

	if v.detached() || (!b.request.Drained && v.Status.CurrentNodeID == b.request.Node) {
		result := warn("will be unavailable until the node is back")
		result.Offline = true

		return result
	}

	inUse := slices.ContainsFunc(v.tickets, func(t Ticket) bool { return t.forWorkload() || t.Type == ticketManual })
	if len(v.tickets) > 0 && !inUse {
		return v.tickets[0].wait()
	}

	result := deny(reason, "has no replica on another node and is still attached, so stop the workload that uses it")
	result.NeedsUser = inUse && !v.usedOnlyByJobs()

	if !v.strictLocal() && b.state.kubernetesNodes > 1 {
		result.Detail += ", or " + b.state.commands.replicasAdvice(v, v.Spec.NumberOfReplicas+1)
	}

	return result
}

func (v *volumeState) usedOnlyByJobs() bool {
	workloads := v.Status.KubernetesStatus.Workloads

	return len(workloads) > 0 && !slices.ContainsFunc(workloads, func(w Workload) bool { return w.Type != "Job" })
}

// staysDetached checks that Longhorn will not attach the volume by itself while its last replica is cordoned or down.
// Such an attachment would hang, or leave the volume faulted.
func (b reboot) staysDetached(v *volumeState, reason storage.Reason) storage.VolumeVerdict {
	settings := v.settings
	cordonEvicts := settings[settingDrainPolicy] == policyEvict || settings[settingDrainPolicy] == policyEvictLastReplica
	rebuildsOffline := settings.enabled(settingOfflineRebuilding, v.Spec.OfflineRebuilding)

	switch {
	case v.faulted():
	case v.Spec.Standby:
		// Longhorn never detaches a standby volume, and never salvages one.
		return needUser(reason, "is a standby volume with no replica on another node, so activate it, or %s", b.state.commands.replicasAdvice(v, v.Spec.NumberOfReplicas+1))
	case b.state.kubernetesNodes == 1: // There is no other node to evict to or to rebuild on.
	case cordonEvicts && v.rebuildsDisabled():
		return needUser(reason, "would be attached for an eviction that cannot finish, so %s", b.state.commands.rebuildLimitAdvice())
	case rebuildsOffline && !settings.enabled(settingAutoSalvage, ""):
		return needUser(reason, "would be attached for an offline rebuild while its only replica is down, and stay faulted, so turn on %s %s",
			settingAutoSalvage, b.state.commands.patchAdvice("settings", settingAutoSalvage, "true", "value"))
	}

	return pass()
}
