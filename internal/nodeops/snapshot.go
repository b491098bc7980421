// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"encoding/json"
	"time"

	"github.com/robfig/cron/v3"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// maxSnapshotAge is how long one snapshot covers an upgrade, which may have been paused or blocked since.
const maxSnapshotAge = time.Hour

// SnapshotRecord is the value of controlplanev1.EtcdSnapshotAnnotation.
type SnapshotRecord struct {
	controlplanev1.EtcdSnapshotStatus

	// Upgrade identifies the upgrade that the last snapshots were taken for.
	Upgrade string `json:"upgrade,omitempty"`
}

// SnapshotRecordOf returns a control plane's record. An invalid one counts as none, which only causes another snapshot.
func SnapshotRecordOf(tcp *controlplanev1.TalosControlPlane) SnapshotRecord {
	var record SnapshotRecord
	if json.Unmarshal([]byte(tcp.Annotations[controlplanev1.EtcdSnapshotAnnotation]), &record) != nil {
		return SnapshotRecord{}
	}

	return record
}

// Covers reports whether a recent snapshot exists for an upgrade.
func (r SnapshotRecord) Covers(upgrade string, now time.Time) bool {
	return r.Upgrade == upgrade && now.Sub(r.LastSuccessTime.Time) < maxSnapshotAge
}

// Due reports whether a cron schedule in UTC has fired since the last snapshot. The first is due at once, to prove that the target works.
func (r SnapshotRecord) Due(schedule string, now time.Time) bool {
	parsed, err := cron.ParseStandard(schedule)
	if err != nil {
		return false // there is no schedule
	}

	next := parsed.Next(r.LastSuccessTime.UTC())

	return !next.IsZero() && !next.After(now)
}
