// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/lru"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// StaleInput names a TalosClusterConfig, TalosStorage or TalosConfigPatch whose cached copy is stale as of this call, or returns
// "". Caches are independent, so a Machine can appear before a patch created just ahead of it. Call StaleInput before rendering
// a config that is never rendered again. It costs one metadata list per kind, shared by concurrent callers.
func (r *Reader) StaleInput(ctx context.Context, namespace string) (string, error) {
	return r.stalenessChecks.after(namespace, func() (string, error) { return r.firstStale(ctx, namespace) })
}

func (r *Reader) firstStale(ctx context.Context, namespace string) (string, error) {
	for _, each := range []struct {
		kind   string
		cached client.ObjectList
	}{
		{machineconfig.KindTalosClusterConfig, &bootstrapv1.TalosClusterConfigList{}},
		{machineconfig.KindTalosStorage, &bootstrapv1.TalosStorageList{}},
		{machineconfig.KindTalosConfigPatch, &bootstrapv1.TalosConfigPatchList{}},
	} {
		name, err := r.staleObject(ctx, namespace, each.kind, each.cached)
		if err != nil {
			return "", err
		}

		if name != "" {
			return each.kind + " " + name, nil
		}
	}

	return "", nil
}

// staleObject compares the cached objects of a kind with a live list, and names one that is stale, or returns "".
func (r *Reader) staleObject(ctx context.Context, namespace, kind string, cached client.ObjectList) (string, error) {
	live := &metav1.PartialObjectMetadataList{}
	live.SetGroupVersionKind(bootstrapv1.GroupVersion.WithKind(kind + "List"))

	if err := r.live.List(ctx, live, client.InNamespace(namespace)); err != nil {
		return "", &secrets.ReadError{Object: kind + "s", Err: err}
	}

	if err := r.cache.List(ctx, cached, client.InNamespace(namespace), client.UnsafeDisableDeepCopy); err != nil {
		return "", fmt.Errorf("list %T: %w", cached, err)
	}

	byName := map[string]metav1.Object{}

	if err := meta.EachListItem(cached, func(item runtime.Object) error {
		object, err := meta.Accessor(item)
		if err == nil {
			byName[object.GetName()] = object
		}

		return err
	}); err != nil {
		return "", fmt.Errorf("list %T: %w", cached, err)
	}

	return difference(byName, live), nil
}

// difference returns the first name whose cached state predates the live list, or "". It modifies cached.
func difference(cached map[string]metav1.Object, live *metav1.PartialObjectMetadataList) string {
	var names []string

	for i := range live.Items {
		now := &live.Items[i]

		if then, ok := cached[now.Name]; !ok || then.GetUID() != now.UID || then.GetGeneration() < now.Generation {
			names = append(names, now.Name)
		}

		delete(cached, now.Name)
	}

	// A cached object that the list lacks is either deleted or newer than the list. Only a deleted one is stale.
	for name, object := range cached {
		if order, err := resourceversion.CompareResourceVersion(object.GetResourceVersion(), live.ResourceVersion); err == nil && order <= 0 {
			names = append(names, name)
		}
	}

	if len(names) == 0 {
		return ""
	}

	return slices.Min(names)
}

// maxStalenessChecks limits the namespaces tracked by stalenessChecks. An eviction costs one extra check.
const maxStalenessChecks = 1024

// stalenessChecks shares a staleness check among concurrent callers in a namespace.
type stalenessChecks struct {
	begun       atomic.Int64
	byNamespace *lru.Cache[string, *stalenessCheck]
}

type stalenessCheck struct {
	mu     sync.Mutex
	number int64
	found  string
	err    error
}

func newStalenessChecks() *stalenessChecks {
	return &stalenessChecks{byNamespace: lru.New[string, *stalenessCheck](maxStalenessChecks)}
}

// after returns the result of a call of find that began after this call did. Concurrent callers share one such call.
func (l *stalenessChecks) after(namespace string, find func() (string, error)) (string, error) {
	called := l.begun.Load()
	last := l.byNamespace.GetOrAdd(namespace, &stalenessCheck{})

	last.mu.Lock()
	defer last.mu.Unlock()

	// Do not inherit another caller's context error.
	ended := errors.Is(last.err, context.Canceled) || errors.Is(last.err, context.DeadlineExceeded)
	if last.number > called && !ended {
		return last.found, last.err
	}

	last.number = l.begun.Add(1)
	last.found, last.err = find()

	return last.found, last.err
}
