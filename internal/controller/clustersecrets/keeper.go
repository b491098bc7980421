// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"context"
	"fmt"
	"sync"

	"golang.org/x/sync/singleflight"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/lru"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// Keeper creates and maintains cluster Secrets. All reconcilers of a manager share one.
type Keeper struct {
	// Made is called for each bundle that was created here, to count them. It may be nil.
	Made func()

	client   client.Client
	live     client.Reader
	versions *inputs.Reader
	recorder events.EventRecorder
	clock    clock.PassiveClock
	options  []secrets.Option

	bundles *lru.Cache[inputs.Version, opened]
	proofs  *lru.Cache[proof, bool]
	states  *lru.Cache[types.UID, knownState]

	// making deduplicates concurrent attempts to create the same Secrets.
	making singleflight.Group

	// copying is held while a user-provided bundle is copied.
	copying sync.Mutex
}

// New returns a Keeper. cached holds the Secrets with the cluster-name label, including the values of cluster Secrets.
// live reads uncached objects, and metadata caches the metadata of all Secrets. clock dates certificates, and options
// configure bundle generation.
func New(cached client.Client, live, metadata client.Reader, recorder events.EventRecorder, clock clock.PassiveClock, options ...secrets.Option,
) *Keeper {
	return &Keeper{
		client: cached, live: live, versions: inputs.NewReader(cached, live, metadata), recorder: recorder, clock: clock, options: options,
		bundles: lru.New[inputs.Version, opened](maxOpenBundles), proofs: lru.New[proof, bool](maxProofs), states: lru.New[types.UID, knownState](maxStates),
	}
}

// FaultError is a problem with a cluster's secrets that the user must fix. It names the Secret and key, never a value.
type FaultError struct {
	// Reason is a SecretsBundleAvailable condition reason.
	Reason string

	// Again means that no watch reports the fix, so the caller must retry.
	Again bool

	// Leftover means that a Secret is of an earlier, same-named Cluster. It clears once a current machine uses it.
	Leftover bool

	Err error
}

func (f *FaultError) Error() string { return f.Err.Error() }

func (f *FaultError) Unwrap() error { return f.Err }

func invalid(err error) error {
	return &FaultError{Reason: bootstrapv1.SecretsBundleInvalidReason, Err: err}
}

func mismatch(err error) error {
	return &FaultError{Reason: bootstrapv1.SecretsBundleMismatchReason, Err: err}
}

// find returns a Secret, or nil if it does not exist. Unlabeled Secrets are read live. A Secret that is in no cache yet
// is found when create fails with AlreadyExists.
func (k *Keeper) find(ctx context.Context, key client.ObjectKey) (*corev1.Secret, error) {
	secret, err := k.cached(ctx, key)
	if secret != nil || err != nil {
		return secret, err
	}

	version, err := k.version(ctx, key)
	if version == (inputs.Version{}) || err != nil {
		return nil, err
	}

	return k.read(ctx, key)
}

// version returns the version of any Secret from the metadata cache, or zero if it does not exist.
func (k *Keeper) version(ctx context.Context, key client.ObjectKey) (inputs.Version, error) {
	return k.versions.Version(ctx, key.Namespace, machineconfig.ObjectKey{Kind: machineconfig.KindSecret, Name: key.Name})
}

// cached returns a Secret from the cache, or nil if the cache does not have it.
func (k *Keeper) cached(ctx context.Context, key client.ObjectKey) (*corev1.Secret, error) {
	return objects.FindSecret(ctx, k.client, key)
}

// shared is like cached, but returns the cache's own, read-only maps. Every machine reads the bundle repeatedly.
func (k *Keeper) shared(ctx context.Context, key client.ObjectKey) (*corev1.Secret, error) {
	return objects.FindSecret(ctx, k.client, key, client.UnsafeDisableDeepCopy)
}

// read bypasses the cache. It returns nil if the Secret does not exist.
func (k *Keeper) read(ctx context.Context, key client.ObjectKey) (*corev1.Secret, error) {
	return objects.FindSecret(ctx, k.live, key)
}

// create creates a Secret and returns nil, or returns the existing one. A quota or policy rejection is a *FaultError.
func (k *Keeper) create(ctx context.Context, secret *corev1.Secret) (existing *corev1.Secret, err error) {
	err = k.client.Create(ctx, secret)

	if apierrors.IsAlreadyExists(err) {
		existing, err := k.read(ctx, client.ObjectKeyFromObject(secret))
		if existing == nil && err == nil {
			err = fmt.Errorf("secret %s: it was deleted right after it had been created", secret.Name)
		}

		return existing, err
	}

	if err != nil {
		err = RedactCreateError(ctx, k.client, secret, err)
	}

	return nil, writeError(secret, "create", err)
}

func keyOf(cluster *clusterv1.Cluster, name string) client.ObjectKey {
	return client.ObjectKey{Namespace: cluster.Namespace, Name: name}
}
