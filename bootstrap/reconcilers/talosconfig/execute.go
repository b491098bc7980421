// SPDX-License-Identifier: Apache-2.0

package talosconfig

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"

	"golang.org/x/sync/semaphore"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	capicontroller "sigs.k8s.io/cluster-api/util/controller"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/metrics"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// dataKey is the data Secret key required by Cluster API's bootstrap contract.
const dataKey = "value"

// execute runs the action and returns its outcome. Input errors are not retried: fixing an input triggers a watch.
func (r *Reconciler) execute(ctx context.Context, seen observation, next action) (outcome, error) {
	switch next := next.(type) {
	case wait:
		ctrl.LoggerFrom(ctx).V(3).Info(next.message)

		return waiting(next), nil
	case keep:
		return r.keep(ctx, seen, next.secret)
	case refresh:
		return r.refresh(ctx, seen, next.secret)
	case claim:
		return r.claim(ctx, seen, next.secret)
	case adopt:
		return adopted(next.name, seen.owner.machine.Kind), nil
	case refuse:
		return outcome{dataSecret: falseState(next.reason, next.message)}, reconcile.TerminalError(errors.New(next.message))
	case skipLostSecret:
		return secretNotNeeded(seen.config.Name, next.message), nil
	case render:
		return r.render(ctx, seen, next.again)
	}

	return outcome{}, fmt.Errorf("action %T is not known", next)
}

// keep returns the outcome for a data Secret that stays unchanged. The outcome has the Secret's annotations, which
// restore the status after a move, and the result of checking the cluster's secrets.
func (r *Reconciler) keep(ctx context.Context, seen observation, secret *corev1.Secret) (outcome, error) {
	done := existingSecretOutcome(secret)
	done.bundle = conditionState{} // unchanged, unless the check below has a result

	if seen.cluster == nil || !seen.cluster.DeletionTimestamp.IsZero() {
		return done, nil
	}

	verified, err := r.Secrets.CheckCached(ctx, seen.cluster, seen.owner.String())

	switch fault, isFault := errors.AsType[*clustersecrets.FaultError](err); {
	case isFault:
		done.bundle = falseState(fault.Reason, prose.Shorten(fault.Error()))
	case err != nil:
		return outcome{}, err
	case verified:
		done.bundle = trueState(bootstrapv1.SecretsBundleAvailableReason, "")
	}

	return done, nil
}

// isEmpty reports whether the Secret has no config. The cache stores a placeholder for non-empty values.
func isEmpty(secret *corev1.Secret) bool { return len(secret.Data[dataKey]) == 0 }

func existingSecretOutcome(secret *corev1.Secret) outcome {
	if isEmpty(secret) {
		message := fmt.Sprintf("Secret %s has no value for the key %q: delete the Secret to regenerate it", secret.Name, dataKey)

		return outcome{dataSecret: falseState(bootstrapv1.TalosConfigDataSecretNotAvailableReason, message)}
	}

	return available(secret)
}

// claim makes the TalosConfig the controlling owner, replacing a reference with an old UID, and sets the label that the
// cache selects by. It patches only metadata, because values are not cached.
func (r *Reconciler) claim(ctx context.Context, seen observation, secret *corev1.Secret) (outcome, error) {
	claimed := secret.DeepCopy()
	claimed.OwnerReferences = append(slices.DeleteFunc(claimed.OwnerReferences, func(ref metav1.OwnerReference) bool {
		return refersToSameName(ref, seen.config)
	}), controllerReference(seen.config))
	metav1.SetMetaDataLabel(&claimed.ObjectMeta, clusterv1.ClusterNameLabel, seen.owner.clusterName)

	// The optimistic lock preserves an owner that was set concurrently.
	if err := r.Client.Patch(ctx, claimed, objects.IfUnchanged(secret)); err != nil {
		return r.claimFailed(ctx, seen, secret, secrets.RedactAPIError(err))
	}

	r.deferrer.DeferNextReconcileUntilCacheUpToDate(seen.config, secretKind, claimed.ResourceVersion)
	r.recordClaimed(seen.config, claimed)

	return r.keep(ctx, seen, claimed)
}

// claimFailed returns the outcome of a failed owner update, and an error for a retry. A joined machine stays ready.
func (r *Reconciler) claimFailed(ctx context.Context, seen observation, secret *corev1.Secret, err error) (outcome, error) {
	fault := fmt.Errorf("secret %s: set its owner: %w", secret.Name, err)

	switch {
	case seen.owner.joined:
		done, keepErr := r.keep(ctx, seen, secret)

		return done, errors.Join(fault, keepErr)
	case secrets.IsRefusal(err):
		return outcome{dataSecret: falseState(bootstrapv1.TalosConfigDataSecretNotAvailableReason, fmt.Sprintf(
			"The API server rejected the owner reference that protects Secret %s from garbage collection: %s", secret.Name, err))}, fault
	default:
		return outcome{}, fault
	}
}

// staleCacheError means the cache of render inputs is temporarily stale.
type staleCacheError struct{ object string }

func (e *staleCacheError) Error() string {
	return e.object + ": the controller's cache is stale; the config will be rendered once it catches up"
}

// render claims the machine's addresses, then renders the config and creates the data Secret.
func (r *Reconciler) render(ctx context.Context, seen observation, again bool) (outcome, error) {
	allocated, pending, err := r.claimAddresses(ctx, seen)

	switch {
	case err != nil:
		return outcome{}, err
	case pending != "":
		return waiting(wait{bootstrapv1.TalosConfigWaitingForAddressReason, prose.Shorten(pending)}), nil
	case !maps.Equal(allocated, values.OfConfig(seen.config)):
		return outcome{}, r.recordAddresses(ctx, seen.config, allocated) // The next reconcile renders.
	}

	return r.createSecret(ctx, seen, again)
}

// createSecret renders the config and creates the data Secret. recreated means that an earlier one was deleted.
func (r *Reconciler) createSecret(ctx context.Context, seen observation, recreated bool) (outcome, error) {
	// The machine boots from this render, so it must include every input created before it.
	stale, err := r.Inputs.StaleInput(ctx, seen.config.Namespace)
	if err != nil {
		return outcome{}, err
	}

	if stale != "" {
		return outcome{}, &staleCacheError{stale}
	}

	observed, err := r.Inputs.Observe(ctx, seen.subject())
	if err != nil {
		return outcome{}, err
	}

	if observed.AwaitsHostValues() {
		return waiting(wait{bootstrapv1.TalosConfigWaitingForHostReason, fmt.Sprintf(
			"Waiting for the infrastructure manager to copy the values of its TalosHost to %s", seen.owner)}), nil
	}

	in, err := r.resolve(ctx, seen, observed)
	if err != nil {
		return failed(in, err)
	}

	config, err := r.renderConfig(ctx, observed, in)
	if err != nil {
		return failed(in, err)
	}

	secret, err := dataSecret(seen, config, in)
	if err != nil {
		return outcome{}, err
	}

	if paused, err := r.isPausedNow(ctx, seen); paused || err != nil {
		return outcome{}, err
	}

	if err = r.Secrets.VerifyUnchanged(ctx, in.bundle); err != nil {
		return outcome{}, err
	}

	if err = r.Client.Create(ctx, secret); apierrors.IsAlreadyExists(err) {
		return r.handleExistingSecret(ctx, seen)
	}

	if err != nil {
		return r.createRejected(ctx, secret, err)
	}

	r.deferrer.DeferNextReconcileUntilCacheUpToDate(seen.config, secretKind, secret.ResourceVersion)
	r.recordCreated(seen.config, secret, config, recreated)
	ctrl.LoggerFrom(ctx).Info("Rendered the machine config", "Secret", klog.KObj(secret), "contract", config.Contract.String(), "hash", config.Hash)

	return available(secret), nil
}

// renderSlots limits renders to one per processor. A render makes no request, so more would only hold more memory.
var renderSlots = semaphore.NewWeighted(int64(runtime.GOMAXPROCS(0)))

func (r *Reconciler) renderConfig(ctx context.Context, observed inputs.Observed, in renderInputs) (machineconfig.Config, error) {
	if err := renderSlots.Acquire(ctx, 1); err != nil {
		return machineconfig.Config{}, fmt.Errorf("wait for other renders: %w", err)
	}
	defer renderSlots.Release(1)

	// Pass a recent config of any machine, whose results the render can reuse.
	if previous, ok := r.recent.Get().(*machineconfig.Config); ok {
		in.render.Previous = *previous
	}

	began := r.Clock.Now()
	config, err := r.Inputs.RenderNew(ctx, observed, in.render)
	metrics.RenderTook(r.Clock.Since(began))

	if err != nil {
		return machineconfig.Config{}, err
	}

	r.recent.Put(&config)

	for _, warning := range config.Warnings {
		ctrl.LoggerFrom(ctx).Info("Rendered with a warning", "warning", warning)
	}

	return config, nil
}

// handleExistingSecret reads the data Secret live after Create returned AlreadyExists, and decides again. The cache
// lacked it because another manager has just written it, or because it has no cluster-name label.
func (r *Reconciler) handleExistingSecret(ctx context.Context, seen observation) (outcome, error) {
	secret := &corev1.Secret{}
	if err := r.APIReader.Get(ctx, client.ObjectKeyFromObject(seen.config), secret); err != nil {
		// If it was deleted again, the retry creates it.
		return outcome{}, &secrets.ReadError{Object: "Secret " + seen.config.Name, Err: err}
	}

	seen.secret = secret

	return r.execute(ctx, seen, decideSecret(seen))
}

// The kinds of which the cache must have seen a write before the next reconcile.
var (
	secretKind = capicontroller.StructuredObject(corev1.SchemeGroupVersion, machineconfig.KindSecret)
	configKind = capicontroller.StructuredObject(bootstrapv1.GroupVersion, machineconfig.KindTalosConfig)
)

// dataSecret builds the bootstrap data Secret. Its annotations duplicate the status, which a move drops.
func dataSecret(seen observation, config machineconfig.Config, in renderInputs) (*corev1.Secret, error) {
	annotations, err := describe(seen.config.Name, config, in)
	if err != nil {
		return nil, err
	}

	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Name:            seen.config.Name,
			Namespace:       seen.config.Namespace,
			Labels:          map[string]string{clusterv1.ClusterNameLabel: seen.cluster.Name},
			Annotations:     annotations,
			OwnerReferences: []metav1.OwnerReference{controllerReference(seen.config)},
		},
		Type: clusterv1.ClusterSecretType,
		Data: map[string][]byte{dataKey: config.Bytes},
	}, nil
}

// controllerReference omits blockOwnerDeletion, which is not needed and would require permission on finalizers.
func controllerReference(config *bootstrapv1.TalosConfig) metav1.OwnerReference {
	return metav1.OwnerReference{
		APIVersion: bootstrapv1.GroupVersion.String(),
		Kind:       machineconfig.KindTalosConfig,
		Name:       config.Name,
		UID:        config.UID,
		Controller: new(true),
	}
}
