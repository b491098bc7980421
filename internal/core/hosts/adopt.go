// SPDX-License-Identifier: Apache-2.0

package hosts

import (
	"cmp"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
)

// Adoptable reports whether a Machine may adopt a host. A retained host qualifies, because it was never reset.
func Adoptable(host *infrastructurev1.TalosHost) bool {
	record, err := RecordOf(host)
	unclaimed := record.Phase == infrastructurev1.HostAvailable || record.Phase == infrastructurev1.HostRetained

	return err == nil && unclaimed && host.DeletionTimestamp.IsZero() && !Paused(host)
}

// MayHaveSurvived reports whether a free host may still run as a node: no probe has found it in maintenance mode.
func MayHaveSurvived(host *infrastructurev1.TalosHost) bool {
	return Adoptable(host) && !claimable(host)
}

// Adopt records a claim on an adoptable host. The caller stores the host with an optimistic lock.
func Adopt(host *infrastructurev1.TalosHost, claim infrastructurev1.HostClaim) error {
	record, err := RecordOf(host)
	if err != nil {
		return err
	}

	return Record{Phase: infrastructurev1.HostClaimed, Claim: claim, Adopted: true, SystemUUID: record.SystemUUID}.Store(host)
}

// adopting waits until the host responds as the node of its Machine. It makes no call.
func (s Snapshot) adopting() Decision {
	if s.Node.Mode == Maintenance {
		return s.stay(s.status(infrastructurev1.ConfigLostReason,
			"is in maintenance mode, so there is no node to adopt; correct its address, or delete Machine %s", s.Record.Claim.MachineName))
	}

	if problem := cmp.Or(s.duplicate(), s.notIn(Member), s.wrongUUID()); problem.isSet() {
		return s.stay(problem)
	}

	// The node never reads the data, but rendering it pins the config contract, and must precede linking the Node.
	if !s.Claimant.HasBootstrapData {
		return s.stay(s.waitingForData())
	}

	s.Record.Phase = infrastructurev1.HostProvisioned
	s.Record.SystemUUID = s.Node.SystemUUID
	s.Record.Container = s.Node.InContainer()

	return s.provisioned()
}
