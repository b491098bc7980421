// SPDX-License-Identifier: Apache-2.0

package talosconsent

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/records"
)

// hasConsents reports whether an object has a record or a retired annotation.
func hasConsents(object client.Object) bool {
	_, recorded := object.GetAnnotations()[controlplanev1.ConsentsAnnotation]

	return recorded || len(consents.RetiredIn(object.GetAnnotations())) > 0
}

// tidyAll tidies the records of a Cluster, and reports whether it has any.
func (r *Reconciler) tidyAll(ctx context.Context, cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane) (hasRecords bool, _ error) {
	machines, err := objects.Machines(ctx, r.Client, client.ObjectKeyFromObject(cluster))

	if hasConsents(cluster) {
		hasRecords = true
		err = errors.Join(err, r.tidy(ctx, cluster, cluster, &clusterv1.Cluster{}))
	}

	if hasConsents(tcp) {
		hasRecords = true
		err = errors.Join(err, r.tidy(ctx, cluster, tcp, &controlplanev1.TalosControlPlane{}))
	}

	for i := range machines {
		if hasConsents(&machines[i]) {
			hasRecords = true
			err = errors.Join(err, r.tidy(ctx, cluster, &machines[i], &clusterv1.Machine{}))
		}
	}

	return hasRecords, err
}

// tidy logs the consents that no TalosConsent has brought, converts retired annotations, and drops expired entries. It
// reads the object into live, because the cache has no managed fields.
func (r *Reconciler) tidy(ctx context.Context, cluster *clusterv1.Cluster, cached, live client.Object) error {
	if err := r.APIReader.Get(ctx, client.ObjectKeyFromObject(cached), live); err != nil {
		return client.IgnoreNotFound(err)
	}

	now := r.Clock.Now()

	if err := history.Append(ctx, r.Client, cluster, givenOtherwise(live, now)...); err != nil {
		return err
	}

	record := consents.Read(live.GetAnnotations()).Dated(now)
	if mayExpire(live) {
		record = record.Unexpired(now, mayBeDeleted(live))
	}

	changed, _ := live.DeepCopyObject().(client.Object)
	annotations := changed.GetAnnotations()

	// Its applier would put an annotation back, so that one stays. The record keeps it from counting again.
	maps.DeleteFunc(annotations, func(key, value string) bool {
		return len(consents.RetiredIn(map[string]string{key: value})) > 0 && records.ApplierOf(live, key) == ""
	})
	record.Store(annotations)

	if maps.Equal(annotations, live.GetAnnotations()) {
		return nil
	}

	for _, kept := range consents.RetiredIn(annotations) {
		r.Recorder.Eventf(live, nil, corev1.EventTypeWarning, "ConsentAnnotationRetired", "Convert",
			"Annotation %s is retired, and counts only once. Remove it from the manifest that %s applies", kept.Key, records.ApplierOf(live, kept.Key))
	}

	return r.Client.Patch(ctx, changed, objects.IfUnchanged(live))
}

// mayExpire is true for a Machine whose consents are not in use. Those of other objects end with their questions.
func mayExpire(object client.Object) bool {
	machine, isMachine := object.(*clusterv1.Machine)

	return isMachine && machine.DeletionTimestamp.IsZero() && !metav1.HasAnnotation(machine.ObjectMeta, controlplanev1.OperationAnnotation)
}

// mayBeDeleted reports whether a Machine's deletion is held, or a rollout is to replace it.
func mayBeDeleted(object client.Object) bool {
	machine, _ := object.(*clusterv1.Machine)

	return conditions.Has(machine, controlplanev1.MachineDeletionAllowedCondition) || conditions.IsFalse(machine, clusterv1.MachineUpToDateCondition)
}

// givenOtherwise returns the history entries of an object's retired annotations, and of what commands have asked ahead
// of time. Their IDs stay the same, so each is logged once.
func givenOtherwise(object client.Object, now time.Time) (entries []controlplanev1.HistoryEntry) {
	id := func(consent any) string {
		return fmt.Sprintf("consent/%s/%.8x", object.GetName(), sha256.Sum256(fmt.Append(nil, consent)))
	}

	for _, retired := range consents.RetiredIn(object.GetAnnotations()) {
		entry := historyEntry(object, id(retired), now, strings.TrimSpace(string(retired.Kind)+" "+retired.Value))
		entry.Cause = "annotation " + retired.Key
		entries = append(entries, entry)
	}

	for _, given := range consents.Read(object.GetAnnotations()) {
		if given.Command != "" {
			entry := historyEntry(object, id(given), given.Time, string(given.Kind)+" "+strings.Join(given.Subjects, ","))
			entry.Cause = "the question of the " + given.Command + " command"
			entries = append(entries, entry)
		}
	}

	return entries
}
