// SPDX-License-Identifier: Apache-2.0

package scheduler

import (
	"context"
	"maps"

	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// insistedRevision returns the current revision if the user insists on it, or "". It removes a consent for another one.
func (s watcher) insistedRevision(ctx context.Context) nodeops.Revision {
	record := consents.Read(s.TCP.Annotations).Of(consents.Insist)
	if len(record) == 0 {
		return ""
	}

	question := s.Revision.Insistence()
	changed := s.TCP.DeepCopy()
	consents.Remove(changed.Annotations, consents.Insist, func(e consents.Entry) bool { return !consents.Record{e}.Covers(question) })

	if !maps.Equal(changed.Annotations, s.TCP.Annotations) {
		// The entry has no effect, so a failure must not stop the watch.
		if err := s.Client.Patch(ctx, changed, objects.IfUnchanged(s.TCP)); err != nil {
			ctrl.LoggerFrom(ctx).V(4).Info("Failed to remove a lapsed consent; retrying", "err", err)
		}
	}

	if !record.Covers(question) {
		return ""
	}

	return s.Revision
}
