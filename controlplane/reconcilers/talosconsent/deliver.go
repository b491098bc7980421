// SPDX-License-Identifier: Apache-2.0

package talosconsent

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/adapter/offers"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/consents"
)

// offerGrace is how long a TalosConsent waits for its question. After a move or a restart, that takes a while to return.
const offerGrace = 5 * time.Minute

// deliverAll delivers the TalosConsents whose IDs are offered, and returns the others.
func (r *Reconciler) deliverAll(ctx context.Context, cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane, pending []controlplanev1.TalosConsent,
) (unoffered []controlplanev1.TalosConsent, errs error) {
	for i := range pending {
		done, err := r.deliver(ctx, cluster, tcp, &pending[i])
		if err == nil && !done {
			unoffered = append(unoffered, pending[i])
		}

		errs = errors.Join(errs, err)
	}

	return unoffered, errs
}

// deliver logs a consent, records it, and deletes it. The history comes first, so that none takes effect unlogged.
func (r *Reconciler) deliver(ctx context.Context, cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane, consent *controlplanev1.TalosConsent,
) (done bool, _ error) {
	// A stale cache could deliver a consent again after it has been used.
	if err := r.APIReader.Get(ctx, client.ObjectKeyFromObject(consent), consent); err != nil {
		return true, client.IgnoreNotFound(err)
	}

	offer, offered, err := offers.Find(ctx, r.Client, cluster, tcp, consent.Spec.ID)
	if err != nil {
		return false, err
	}

	if offered {
		err = r.record(ctx, cluster, tcp, consent, offer)
	} else if done, err = offers.Recorded(ctx, r.Client, cluster, consent); !done { // An earlier attempt may have ended the question.
		return false, err
	}

	if err != nil {
		return false, err
	}

	return true, client.IgnoreNotFound(r.Client.Delete(ctx, consent))
}

func (r *Reconciler) record(ctx context.Context, cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane, consent *controlplanev1.TalosConsent,
	offer consents.Offer,
) error {
	var object client.Object = tcp

	switch {
	case offer.Entry.Kind == consents.TakeOver:
		object = cluster
	case offer.Machine != "":
		object = &clusterv1.Machine{}
		if err := r.Client.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: offer.Machine}, object); err != nil {
			return fmt.Errorf("read Machine %s: %w", offer.Machine, err)
		}
	}

	entry := historyEntry(object, offers.HistoryID(consent), consent.CreationTimestamp.Time, offer.Message)
	entry.RequestedBy = consent.Spec.AcceptedBy

	if err := history.Append(ctx, r.Client, cluster, entry); err != nil {
		return err
	}

	changed, _ := object.DeepCopyObject().(client.Object)
	consents.Add(changed, offer.Entry, r.Clock.Now())

	return r.Client.Patch(ctx, changed, objects.IfUnchanged(object))
}

// historyEntry describes a consent that concerns a Machine, a TalosControlPlane or a Cluster.
func historyEntry(object client.Object, id string, given time.Time, description string) controlplanev1.HistoryEntry {
	entry := controlplanev1.HistoryEntry{ID: id, Kind: historyKind, Description: description, StartTime: metav1.NewTime(given), Result: "Accepted"}

	if machine, isMachine := object.(*clusterv1.Machine); isMachine {
		return history.About(machine, entry)
	}

	return entry
}

// rejectOverdue deletes the TalosConsents of a Cluster whose IDs have not been offered for offerGrace.
func (r *Reconciler) rejectOverdue(ctx context.Context, cluster client.ObjectKey, unoffered []controlplanev1.TalosConsent) (errs error) {
	stored, _ := r.unoffered.LoadAndDelete(cluster)
	earlier, _ := stored.(map[string]time.Time)
	current := map[string]time.Time{}

	for i := range unoffered {
		consent := &unoffered[i]

		since, known := earlier[consent.Name]
		if !known {
			since = r.Clock.Now()
		}

		current[consent.Name] = since

		if r.Clock.Since(since) >= offerGrace {
			r.Recorder.Eventf(consent, nil, corev1.EventTypeWarning, "ConsentRejected", "Delete",
				"Nothing in Cluster %s waits for the ID %q, so it is not accepted. Copy the current ID from the message that asks", cluster.Name, consent.Spec.ID)

			errs = errors.Join(errs, client.IgnoreNotFound(r.Client.Delete(ctx, consent)))
		}
	}

	if len(current) > 0 {
		r.unoffered.Store(cluster, current)
	}

	return errs
}
