// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"encoding/json"
	"time"

	"github.com/robfig/cron/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// maxSnapshotAge is how long one snapshot covers an upgrade, which may have been paused or blocked since.
const maxSnapshotAge = time.Hour

// SnapshotRecord is the value of controlplanev1.EtcdSnapshotAnnotation.
type SnapshotRecord struct {
	controlplanev1.EtcdSnapshotStatus

	// Upgrade identifies the upgrade that the last snapshots were taken for.
	Upgrade string `json:"upgrade,omitempty"`

	// Pinned names the first and the latest snapshot that were taken for Upgrade. Retention keeps them. The first is the
	// only one that is certain to precede all of an upgrade that takes hours.
	Pinned []string `json:"pinned,omitempty"`
}

// With returns the record after a snapshot has been stored. upgrade identifies the upgrade that the snapshot precedes,
// and is empty for a scheduled one. An upgrade's first and latest snapshots are pinned, so that retention keeps them.
func (r SnapshotRecord) With(name string, taken time.Time, upgrade string) SnapshotRecord {
	r.EtcdSnapshotStatus = controlplanev1.EtcdSnapshotStatus{Name: name, LastSuccessTime: metav1.NewTime(taken)}

	switch {
	case upgrade == "": // a scheduled snapshot is not pinned
	case upgrade == r.Upgrade && len(r.Pinned) > 0:
		r.Pinned = []string{r.Pinned[0], name}
	default:
		r.Upgrade = upgrade
		r.Pinned = []string{name}
	}

	return r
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

// Due reports whether a UTC schedule has fired since the last snapshot. The first is due at once, to test the target.
func (r SnapshotRecord) Due(schedule string, now time.Time) bool {
	next, scheduled := r.NextDue(schedule)

	return scheduled && !next.After(now)
}

// NextDue returns when a cron schedule first fires after the last snapshot, or false if there is none or it never does.
func (r SnapshotRecord) NextDue(schedule string) (time.Time, bool) {
	parsed, err := cron.ParseStandard(schedule)
	if err != nil {
		return time.Time{}, false
	}

	next := parsed.Next(r.LastSuccessTime.UTC())

	return next, !next.IsZero()
}
