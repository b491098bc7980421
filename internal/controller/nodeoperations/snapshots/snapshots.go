// SPDX-License-Identifier: Apache-2.0

package snapshots

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/snapshot"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/version"
)

const (
	defaultRetention = 10
	snapshotTimeout  = time.Hour
)

var (
	lastSuccessGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "ichor_etcd_snapshot_last_success_timestamp_seconds",
		Help: "Time of a Cluster's last successful etcd snapshot.",
	}, []string{"namespace", "cluster"})

	dueGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "ichor_etcd_snapshot_due_timestamp_seconds",
		Help: "Time at which a Cluster's next scheduled etcd snapshot is or was due.",
	}, []string{"namespace", "cluster"})
)

func init() { ctrlmetrics.Registry.MustRegister(lastSuccessGauge, dueGauge) }

// DeleteMetrics deletes the series of a Cluster.
func DeleteMetrics(cluster client.ObjectKey) {
	lastSuccessGauge.DeleteLabelValues(cluster.Namespace, cluster.Name)
	dueGauge.DeleteLabelValues(cluster.Namespace, cluster.Name)
}

// Taker takes the etcd snapshots of one Cluster.
type Taker struct {
	*scope.Scope

	tasks *scope.Tasks
	root  string
}

// New returns a Taker that runs its snapshots as tasks. root is the directory that may hold snapshots, or empty.
func New(s *scope.Scope, tasks *scope.Tasks, root string) *Taker { return &Taker{s, tasks, root} }

func (s *Taker) spec() controlplanev1.EtcdSnapshotSpec {
	return cmp.Or(s.TCP.Spec.NodeOperations.EtcdSnapshot, s.DefaultSnapshots)
}

// Check blocks an upgrade of the control plane until a recent etcd snapshot for it is stored, if the user wants one. It
// starts that snapshot, so it must be the last precondition.
func (s *Taker) Check(ctx context.Context, m *nodeops.Machine) nodeops.Blocker {
	record := schedule.SnapshotRecordOf(s.TCP)

	upgrade := s.ControlPlaneVersion() // the target identifies the upgrade: a Kubernetes version, or else a Talos image
	if m.Work().Kind == nodeops.KindUpgrade {
		upgrade = string(m.Work().Goal)
	}

	if s.spec().Mode != controlplanev1.SnapshotBeforeUpgrade || record.Covers(upgrade, s.Clock.Now()) {
		return nodeops.Blocker{}
	}

	s.start(ctx, upgrade)

	if record.Failure != "" {
		return nodeops.Blocked(controlplanev1.WaitingForSnapshotReason, "failed to take an etcd snapshot; retrying: %s", record.Failure)
	}

	return nodeops.Blocked(controlplanev1.WaitingForSnapshotReason, "taking an etcd snapshot")
}

// Since takes a snapshot unless one has been begun since a time, or the cluster takes none. It returns what it waits for.
func (s *Taker) Since(ctx context.Context, earliest time.Time) (waitsFor string) {
	record := schedule.SnapshotRecordOf(s.TCP)

	if mode := s.spec().Mode; mode == "" || mode == controlplanev1.SnapshotOff || !record.LastSuccessTime.Time.Before(earliest) {
		return ""
	}

	s.start(ctx, "")

	return prose.WithCause("waiting for the etcd snapshot", record.Failure)
}

// TakeIfDue updates the snapshot metrics, and starts a snapshot if the schedule or a waiting rollout needs one.
func (s *Taker) TakeIfDue(ctx context.Context) {
	record := schedule.SnapshotRecordOf(s.TCP)
	cron := s.TCP.Spec.NodeOperations.EtcdSnapshot.Schedule
	if !record.LastSuccessTime.IsZero() || cron != "" {
		lastSuccessGauge.WithLabelValues(s.Key.Namespace, s.Key.Name).Set(float64(max(record.LastSuccessTime.Unix(), 0)))
	}

	if due, scheduled := record.NextDue(cron); scheduled {
		dueGauge.WithLabelValues(s.Key.Namespace, s.Key.Name).Set(float64(max(due.Unix(), 0)))
	} else {
		dueGauge.DeleteLabelValues(s.Key.Namespace, s.Key.Name)
	}

	rollout := schedule.RolloutOf(s.TCP)

	switch {
	case s.Connection == nil || !conditions.IsTrue(s.TCP, controlplanev1.InitializedCondition): // there is no etcd to reach yet
	case s.TCP.Status.Plan.Reason == controlplanev1.PlanSnapshotBeforeRolloutReason && !record.Covers(rollout, s.Clock.Now()):
		s.start(ctx, rollout)
	case record.Due(cron, s.Clock.Now()):
		s.start(ctx, "")
	}
}

// start takes a snapshot in the background. upgrade identifies the upgrade that it precedes, or is "" if scheduled.
func (s *Taker) start(ctx context.Context, upgrade string) {
	// A pause after each attempt limits retries, and lets the cache show the attempt's record.
	if ended := s.Memory.SnapshotEnded.Load(); ended != nil && s.Clock.Since(*ended) < 3*s.PollInterval {
		return
	}

	// Tasks are keyed by Machine. The slash keeps this key apart from all Machine names.
	key := client.ObjectKey{Namespace: s.Key.Namespace, Name: s.Key.Name + "/snapshot"}

	s.tasks.Run(ctx, key, func(ctx context.Context) error {
		defer func() { s.Memory.SnapshotEnded.Store(new(s.Clock.Now())) }()

		return s.take(ctx, upgrade)
	}, func(err error) {
		if err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to record the etcd snapshot; retrying")
		}
	})
}

// take saves a snapshot, and records the outcome on the TalosControlPlane. It fails only if it cannot record that.
func (s *Taker) take(ctx context.Context, upgrade string) error {
	record := schedule.SnapshotRecordOf(s.TCP)
	info := snapshot.InfoOf(s.Connection.Bundle, controlplane.BootstrapMarkOf(s.TCP.Annotations).Record.Machine, s.TCP, s.Clock.Now())
	info.Talos = cmp.Or(info.Talos, s.reportedTalos(ctx))
	next := record.With(info.Name(), info.Taken, upgrade)

	saved, err := s.save(ctx, info, next.Pinned)
	if saved { // err may still report that older snapshots could not be deleted
		record = next
		s.Recorder.Eventf(s.TCP, nil, corev1.EventTypeNormal, "EtcdSnapshotSaved", "Snapshot", "Saved etcd snapshot %s", record.Name)
	}

	if err != nil {
		record.Failure = prose.ShortenTo(err.Error(), scope.MaxEventNote)
		s.Recorder.Eventf(s.TCP, nil, corev1.EventTypeWarning, "EtcdSnapshotFailed", "Snapshot", "%s", record.Failure)
	}

	encoded, err := json.Marshal(record)
	if err != nil {
		return err
	}

	return s.AnnotateTCP(ctx, controlplanev1.EtcdSnapshotAnnotation, string(encoded))
}

// reportedTalos returns the oldest Talos version in the Machines' statuses, or "". It is the fallback for the version
// in the TalosControlPlane's status, which is still empty when the up command takes its snapshot.
func (s *Taker) reportedTalos(ctx context.Context) string {
	machines, _ := s.Machines(ctx) // A snapshot without the version is better than none.

	var oldest version.Talos

	for i := range machines {
		if talos := upgradepath.ReportedVersions(&machines[i]).Talos; !talos.IsZero() && (oldest.IsZero() || talos.Compare(oldest) < 0) {
			oldest = talos
		}
	}

	return oldest.String()
}

// save streams a snapshot to the store, and prunes older ones except pinned. It reports whether the new one is stored.
func (s *Taker) save(ctx context.Context, info snapshot.Info, pinned []string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()

	store, err := snapshot.OpenStore(ctx, s.APIReader, s.spec(), s.root, s.Key)
	if err != nil {
		return false, err
	}

	content, err := s.Talos.Snapshot(ctx)
	if err != nil {
		return false, err
	}
	defer content.Close() //nolint:errcheck // Closing a pipe cannot fail.

	return snapshot.Save(ctx, store, info, content, int(cmp.Or(s.spec().Retention, defaultRetention)), pinned...)
}
