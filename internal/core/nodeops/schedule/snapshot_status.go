// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

const (
	// snapshotGrace is how long a scheduled snapshot may take before it is overdue.
	snapshotGrace = 15 * time.Minute

	defaultSnapshotsKept = 3
)

// DefaultSnapshots returns the settings for a control plane without any, under a manager that takes snapshots by default.
func DefaultSnapshots(directory string) controlplanev1.EtcdSnapshotSpec {
	return controlplanev1.EtcdSnapshotSpec{Mode: controlplanev1.SnapshotBeforeUpgrade, Retention: defaultSnapshotsKept, Directory: directory}
}

// RolloutOf returns the ID under which a snapshot is recorded that precedes the replacement of control-plane Machines.
func RolloutOf(tcp *controlplanev1.TalosControlPlane) string {
	return "rollout to " + tcp.Spec.Version + " on " + tcp.Spec.MachineTemplate.Spec.InfrastructureRef.Name
}

// Condition returns EtcdSnapshotsCurrentCondition, which is false after a failed or an overdue snapshot. initialized is
// when the control plane was initialized, or zero. The first scheduled snapshot is due at that time.
func (r SnapshotRecord) Condition(cron string, initialized, now time.Time) metav1.Condition {
	condition := metav1.Condition{Type: controlplanev1.EtcdSnapshotsCurrentCondition, Status: metav1.ConditionFalse}
	due, scheduled := r.NextDue(cron)
	last := "The last one that succeeded is from " + r.LastSuccessTime.UTC().Format(time.RFC3339)

	if r.LastSuccessTime.IsZero() {
		due = initialized
		last = "None has succeeded yet"
	}

	switch {
	case r.Failure != "":
		condition.Reason = controlplanev1.SnapshotFailedReason
		condition.Message = fmt.Sprintf("An etcd snapshot has failed: %s. %s", r.Failure, last)
	case scheduled && !due.IsZero() && now.Sub(due) > snapshotGrace:
		condition.Reason = controlplanev1.SnapshotOverdueReason
		condition.Message = fmt.Sprintf("The etcd snapshot of %s is overdue; check the control-plane manager's log. %s", due.UTC().Format(time.RFC3339), last)
	default:
		condition.Status = metav1.ConditionTrue
		condition.Reason = controlplanev1.SnapshotsCurrentReason
	}

	return condition
}
