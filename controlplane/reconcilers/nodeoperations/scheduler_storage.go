// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/storage/checks"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// storageWarningIntervals is the number of health intervals between two searches for unprotected data. Each lists all PersistentVolumes.
const storageWarningIntervals = 5

// storageWarnings is the result of the last search, for one generation of the TalosControlPlane.
type storageWarnings struct {
	messages   []string
	generation int64
	expires    time.Time
}

// unprotectedData names the claims whose storage check only warns. A new warning is also an event.
func (s *scope) unprotectedData(ctx context.Context) []string {
	last, now := &s.shared.storageWarnings, s.Clock.Now()
	if last.generation == s.tcp.Generation && now.Before(last.expires) {
		return last.messages
	}

	if _, err := s.ClusterCache.GetUncachedClient(ctx, s.key); err != nil {
		return last.messages
	}

	last.generation, last.expires = s.tcp.Generation, now.Add(storageWarningIntervals*s.HealthInterval)

	ctx, cancel := context.WithTimeout(ctx, kubernetesTimeout)
	defer cancel()

	reader := workload.Storage{Management: s.Client, Clients: s.ClusterCache, Cluster: s.key}

	messages, err := checks.Advisory(s.tcp).AtStake(reader.Source(ctx), now)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(3).Info("Failed to check for unprotected data", "err", err)

		return last.messages
	}

	for _, message := range messages {
		if !slices.Contains(last.messages, message) {
			s.Recorder.Eventf(s.tcp, nil, corev1.EventTypeWarning, "StorageUnprotected", "Schedule", "%s", prose.ShortenTo(message, maxEventNote))
		}
	}

	last.messages = messages

	return messages
}
