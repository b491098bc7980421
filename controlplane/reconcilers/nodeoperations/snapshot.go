// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/snapshot"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	defaultRetention = 10
	snapshotTimeout  = time.Hour
)

// checkSnapshot blocks the upgrade of a control-plane Machine that has passed all other preconditions, until its etcd snapshot is stored.
func (s *scope) checkSnapshot(ctx context.Context, m *nodeops.Machine) nodeops.Blocker {
	record := schedule.SnapshotRecordOf(s.tcp)

	upgrade := s.controlPlaneVersion()
	if m.Work().Kind == nodeops.KindUpgrade {
		upgrade = m.Work().Goal
	}

	if s.tcp.Spec.NodeOperations.EtcdSnapshot.Mode != controlplanev1.SnapshotBeforeUpgrade || record.Covers(upgrade, s.Clock.Now()) {
		return nodeops.Blocker{}
	}

	s.startSnapshot(ctx, upgrade)

	if record.Failure != "" {
		return nodeops.Blocked(controlplanev1.WaitingForSnapshotReason, "failed to take an etcd snapshot; retrying: %s", record.Failure)
	}

	return nodeops.Blocked(controlplanev1.WaitingForSnapshotReason, "taking an etcd snapshot")
}

// snapshotOnSchedule starts a scheduled snapshot when one is due.
func (s *scope) snapshotOnSchedule(ctx context.Context) {
	record, cron := schedule.SnapshotRecordOf(s.tcp), s.tcp.Spec.NodeOperations.EtcdSnapshot.Schedule
	if !record.LastSuccessTime.IsZero() || cron != "" {
		snapshotGauge.WithLabelValues(s.key.Namespace, s.key.Name).Set(float64(max(record.LastSuccessTime.Unix(), 0)))
	}

	if due, scheduled := record.NextDue(cron); scheduled {
		snapshotDueGauge.WithLabelValues(s.key.Namespace, s.key.Name).Set(float64(max(due.Unix(), 0)))
	} else {
		snapshotDueGauge.DeleteLabelValues(s.key.Namespace, s.key.Name)
	}

	if s.connection != nil && conditions.IsTrue(s.tcp, controlplanev1.InitializedCondition) && record.Due(cron, s.Clock.Now()) {
		s.startSnapshot(ctx, "")
	}
}

// startSnapshot leaves a gap between attempts, which limits retries and lets the cache catch up with the last record. upgrade is empty
// for a scheduled snapshot.
func (s *scope) startSnapshot(ctx context.Context, upgrade string) {
	if ended := s.shared.snapshotEnded.Load(); ended != nil && s.Clock.Since(*ended) < 3*s.PollInterval {
		return
	}

	// No Machine can have this name.
	key := client.ObjectKey{Namespace: s.key.Namespace, Name: s.key.Name + "/snapshot"}

	s.tasks.run(ctx, key, func(ctx context.Context) error {
		defer func() { s.shared.snapshotEnded.Store(new(s.Clock.Now())) }()

		return s.takeSnapshot(ctx, upgrade)
	}, func(err error) {
		if err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to record the etcd snapshot; retrying")
		}
	})
}

func (s *scope) takeSnapshot(ctx context.Context, upgrade string) error {
	record := schedule.SnapshotRecordOf(s.tcp)
	now := s.Clock.Now()
	next := record.With(snapshot.Name(now), now, upgrade)

	saved, err := s.saveSnapshot(ctx, next)
	if saved {
		record = next
		s.Recorder.Eventf(s.tcp, nil, corev1.EventTypeNormal, "EtcdSnapshotSaved", "Snapshot", "Saved etcd snapshot %s", record.Name)
	}

	if err != nil {
		record.Failure = prose.ShortenTo(err.Error(), maxEventNote)
		s.Recorder.Eventf(s.tcp, nil, corev1.EventTypeWarning, "EtcdSnapshotFailed", "Snapshot", "%s", record.Failure)
	}

	encoded, err := json.Marshal(record)
	if err != nil {
		return err
	}

	changed := s.tcp.DeepCopy()
	metav1.SetMetaDataAnnotation(&changed.ObjectMeta, controlplanev1.EtcdSnapshotAnnotation, string(encoded))

	return s.Client.Patch(ctx, changed, client.MergeFrom(s.tcp))
}

func (s *scope) saveSnapshot(ctx context.Context, record schedule.SnapshotRecord) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()

	store, err := s.snapshotStore(ctx)
	if err != nil {
		return false, err
	}

	content, err := s.nodes.Snapshot(ctx)
	if err != nil {
		return false, err
	}
	defer content.Close() //nolint:errcheck // Closing a pipe cannot fail.

	retention := cmp.Or(s.tcp.Spec.NodeOperations.EtcdSnapshot.Retention, defaultRetention)

	return snapshot.Save(ctx, store, record.Name, content, int(retention), record.Pinned...)
}

func (s *scope) snapshotStore(ctx context.Context) (snapshot.Store, error) {
	spec := s.tcp.Spec.NodeOperations.EtcdSnapshot

	ref := spec.S3.CredentialsSecretRef
	if ref == nil {
		return snapshot.NewDirectory(s.SnapshotRoot, spec.Directory, s.key)
	}

	secret := &corev1.Secret{}
	if err := s.APIReader.Get(ctx, client.ObjectKey{Namespace: s.key.Namespace, Name: ref.Name}, secret); err != nil {
		return nil, &secrets.ReadError{Object: "Secret " + ref.Name, Err: err}
	}

	return snapshot.NewBucket(spec.S3, secret, s.key)
}
