// SPDX-License-Identifier: Apache-2.0

package talosconfig

import (
	"context"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

const maxRefreshed = 4096

// refreshed is a MachinePool's last render result, valid until its inputs or Secret change.
type refreshed struct {
	inputs  inputs.Fingerprint
	secret  inputs.Version
	outcome outcome
}

// refresh updates a MachinePool's Secret, but only when an input changed: a newer Ichor may render different bytes, and
// some providers then replace every instance. A failed render leaves the Secret unchanged.
func (r *Reconciler) refresh(ctx context.Context, seen observation, secret *corev1.Secret) (outcome, error) {
	// A move drops the status, so restore the pinned contract from the Secret.
	if seen.config.Status.ConfigContract == "" {
		seen.config.Status.ConfigContract = descriptionOf(secret).contract
	}

	observed, err := r.Inputs.Observe(ctx, seen.subject())
	if err != nil {
		return outcome{}, err
	}

	current, err := r.fingerprint(ctx, seen, observed)
	if err != nil {
		return outcome{}, err
	}

	// The fingerprint covers only the bundle, so verify the derived Secrets too.
	if _, err := r.Secrets.CheckCached(ctx, seen.cluster, seen.owner.String()); err != nil {
		return r.keepSecretAfterFailure(seen, secret, current, renderInputs{}, err)
	}

	last, cached := r.refreshed.Get(seen.config.UID)
	sameInputs := cached && last.inputs == current

	if sameInputs && last.secret == inputs.ContentVersion(secret) {
		return last.outcome, nil
	}

	in, err := r.resolve(ctx, seen, observed)
	if err != nil {
		return r.keepSecretAfterFailure(seen, secret, current, in, err)
	}

	// Another manager rewrote the Secret for the same inputs. Keep it, or both would overwrite each other forever.
	if !isRenderedFrom(secret, in.fingerprint) && isRendered(secret) && sameInputs {
		ctrl.LoggerFrom(ctx).Info("Keeping the machine config that another manager rendered from the same inputs", "Secret", klog.KObj(secret))
	} else if !isRenderedFrom(secret, in.fingerprint) {
		config, err := r.renderConfig(ctx, observed, in)
		if err != nil {
			return r.keepSecretAfterFailure(seen, secret, current, in, err)
		}

		updated, done, err := r.update(ctx, seen, secret, config, in)
		if updated == nil || err != nil {
			return done, err
		}

		secret = updated
	}

	done := available(secret)
	r.refreshed.Add(seen.config.UID, refreshed{current, inputs.ContentVersion(secret), done})

	return done, nil
}

// isRenderedFrom reports whether the Secret's config was rendered from inputs with this fingerprint.
func isRenderedFrom(secret *corev1.Secret, fingerprint string) bool {
	return isRendered(secret) && fingerprint != "" && secret.Annotations[bootstrapv1.InputsFingerprintAnnotation] == fingerprint
}

// isRendered reports whether the Secret has a config, a hash and an input fingerprint, and so is not damaged.
func isRendered(secret *corev1.Secret) bool {
	return !isEmpty(secret) && descriptionOf(secret).hash != "" && secret.Annotations[bootstrapv1.InputsFingerprintAnnotation] != ""
}

// update writes the annotations, and the config if it changed. It returns the resulting Secret, or nil with the outcome
// to report after a failure or during a pause.
func (r *Reconciler) update(ctx context.Context, seen observation, secret *corev1.Secret, config machineconfig.Config, in renderInputs,
) (*corev1.Secret, outcome, error) {
	updated, err := updatedSecret(secret, config, in)
	if err != nil {
		return nil, outcome{}, err
	}

	// A missing value or a modified annotation counts as a change.
	configDiffers := isEmpty(secret) || secret.Annotations[bootstrapv1.RenderedHashAnnotation] != config.Hash

	switch {
	case configDiffers && ptr.Deref(secret.Immutable, false):
		done, err := immutableSecret(seen, secret)

		return nil, done, err
	case configDiffers:
		updated.Data[dataKey] = config.Bytes
	case maps.Equal(secret.Annotations, updated.Annotations):
		return secret, outcome{}, nil
	}

	if paused, err := r.isPausedNow(ctx, seen); paused || err != nil {
		return nil, outcome{}, err
	}

	if err = r.Secrets.VerifyUnchanged(ctx, in.bundle); err != nil {
		return nil, outcome{}, err
	}

	// The optimistic lock preserves a newer config written by another manager.
	if err = r.Client.Patch(ctx, updated, objects.IfUnchanged(secret)); err != nil {
		done, err := updateFailed(secret, err)

		return nil, done, err
	}

	r.deferrer.DeferNextReconcileUntilCacheUpToDate(seen.config, secretKind, updated.ResourceVersion)

	if configDiffers {
		r.recordUpdated(seen.config, updated, config)
		ctrl.LoggerFrom(ctx).Info("Rendered the machine config again", "Secret", klog.KObj(updated), "contract", config.Contract.String(), "hash", config.Hash)
	}

	return updated, outcome{}, nil
}

// fingerprint hashes the cached inputs, including the cluster's bundle.
func (r *Reconciler) fingerprint(ctx context.Context, seen observation, observed inputs.Observed) (inputs.Fingerprint, error) {
	bundle, err := objects.FindSecret(ctx, r.Client, client.ObjectKey{Namespace: seen.cluster.Namespace, Name: secrets.BundleName(seen.cluster.Name)})
	if err != nil {
		return inputs.Fingerprint{}, err
	}

	return r.Inputs.Fingerprint(ctx, observed, inputs.ContentVersion(bundle), seen.config.Status.ConfigContract)
}

// keepSecretAfterFailure returns the outcome of a failed render for a MachinePool, whose existing Secret stays usable.
// It caches the outcome under the fingerprint current, so that the same inputs are not rendered again.
func (r *Reconciler) keepSecretAfterFailure(seen observation, secret *corev1.Secret, current inputs.Fingerprint, in renderInputs, err error) (outcome, error) {
	failure, err := failed(in, err)
	if failure == (outcome{}) {
		return failure, err
	}

	done := existingSecretOutcome(secret)
	done.rendered = failure.rendered

	// Leave the bundle condition unchanged if it is unknown.
	done.bundle = failure.bundle

	// Do not cache a failure of the cluster's secrets: its fix may be in a Secret that the fingerprint does not cover.
	if clustersecrets.ReasonOf(err) == "" {
		r.refreshed.Add(seen.config.UID, refreshed{current, inputs.ContentVersion(secret), done})
	}

	return done, err
}

// updateFailed reports a failed update, which is retried.
func updateFailed(secret *corev1.Secret, err error) (outcome, error) {
	err = secrets.RedactAPIError(err)
	fault := fmt.Errorf("secret %s: update: %w", secret.Name, err)

	// Another manager won or the Secret was deleted; retry.
	if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		return outcome{}, fault
	}

	cause := fmt.Sprintf("Failed to update Secret %s: the API server returned %s; retrying", secret.Name, secrets.AnswerOf(err))
	if secrets.IsRefusal(err) {
		cause = fmt.Sprintf("The API server rejected the update of Secret %s: %s", secret.Name, err)
	}

	done := existingSecretOutcome(secret)
	done.rendered = falseState(bootstrapv1.TalosConfigRenderFailedReason, cause)

	return done, fault
}

// immutableSecret reports that the Secret cannot be updated. The error is terminal: deleting it triggers a watch.
func immutableSecret(seen observation, secret *corev1.Secret) (outcome, error) {
	fault := fmt.Errorf("secret %s: is immutable and cannot be updated for %s %s: delete it to regenerate it",
		secret.Name, seen.owner.machine.Kind, seen.owner.machine.Name)

	done := existingSecretOutcome(secret)
	done.rendered = falseState(bootstrapv1.TalosConfigRenderFailedReason, fault.Error())

	return done, reconcile.TerminalError(fault)
}

// updatedSecret returns the Secret with new annotations, ready for the new config. Other keys are preserved.
func updatedSecret(secret *corev1.Secret, config machineconfig.Config, in renderInputs) (*corev1.Secret, error) {
	annotations, err := describe(secret.Name, config, in)
	if err != nil {
		return nil, err
	}

	updated := secret.DeepCopy()
	updated.Annotations = labels.Merge(secret.Annotations, annotations)

	if updated.Data == nil {
		updated.Data = map[string][]byte{}
	}

	return updated, nil
}
