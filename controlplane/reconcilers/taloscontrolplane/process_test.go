// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	capicontroller "sigs.k8s.io/cluster-api/util/controller"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/talos"
)

// pollPeriod and healthPeriod are the manager's defaults.
const (
	pollPeriod   = 20 * time.Second
	healthPeriod = time.Minute
)

// errKilled is returned to every call of a killed manager.
var errKilled = errors.New("the manager was killed")

// process is a simulated manager process. Its cache may be stale, except for its own writes.
type process struct {
	*Reconciler

	life  *life
	store *store
	name  string
	dead  bool

	// cache is the manager's cached view of the API. behind is true if the cache must be refreshed before the next reconcile, so that the
	// manager sees its own writes.
	cache  client.WithWatch
	seen   int
	behind bool

	stop context.CancelFunc
	ctx  context.Context //nolint:containedctx // That of the process: it ends with it.
}

// newProcess starts a simulated manager on a fake management cluster.
func newProcess(l *life, s *store, name string) *process {
	p := &process{life: l, store: s, name: name}
	logger := funcr.New(func(_, args string) { l.say("%s: %s", name, args) }, funcr.Options{})
	p.ctx, p.stop = context.WithCancel(ctrl.LoggerInto(l.ctx, logger))

	cached, live := p.client(), p.live()
	metadata := metadataCache{reader: cached}
	recorder := &events.FakeRecorder{}

	p.Reconciler = &Reconciler{
		Client: cached, APIReader: live, Metadata: metadata, Recorder: recorder, Clock: l.clock,
		Secrets:      clustersecrets.New(cached, live, metadata, recorder, l.clock),
		ClusterCache: clustercache.NewFakeEmptyClusterCache(),
		// The nodes verify certificates against real time.
		Talos:       talos.NewPool(talos.Options{Timeout: time.Minute}),
		GracePeriod: 5 * time.Minute, HealthInterval: healthPeriod, PollInterval: pollPeriod,

		deletions: capicontroller.NewClientWithDeleteResponseFromClient(cached), deferrer: p,
		memory: newMemory(), retries: newRetries(pollPeriod),
	}

	return p
}

// DeferNextReconcileUntilCacheUpToDate records that the cache must catch up with a write.
func (p *process) DeferNextReconcileUntilCacheUpToDate(metav1.Object, capicontroller.GroupVersionKindType, string) {
	p.behind = true
}

// ClearConsistencyStore is a no-op that satisfies the interface.
func (p *process) ClearConsistencyStore(client.ObjectKey, types.UID) {}

// client returns a client that reads from the manager's cache. A fault can be injected at each of its writes.
func (p *process) client() client.Client {
	return interceptor.NewClient(p.store.WithWatch, interceptor.Funcs{
		Get: func(ctx context.Context, _ client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
			if p.dead {
				return errKilled
			}

			if err := p.cache.Get(ctx, key, object, options...); err != nil {
				return err
			}

			// The cache holds only Secrets with a cluster label.
			if secret, ok := object.(*corev1.Secret); ok && secret.Labels[clusterv1.ClusterNameLabel] == "" {
				return apierrors.NewNotFound(corev1.Resource("secrets"), key.Name)
			}

			return nil
		},
		List: func(ctx context.Context, _ client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			if p.dead {
				return errKilled
			}

			return p.cache.List(ctx, list, options...)
		},
		Create: func(ctx context.Context, c client.WithWatch, object client.Object, options ...client.CreateOption) error {
			return p.step(stepOf("create", object), func() error { return c.Create(ctx, object, options...) })
		},
		Delete: func(ctx context.Context, c client.WithWatch, object client.Object, options ...client.DeleteOption) error {
			return p.step(stepOf("delete", object), func() error { return c.Delete(ctx, object, options...) })
		},
		Update: func(ctx context.Context, c client.WithWatch, object client.Object, options ...client.UpdateOption) error {
			return p.step(stepOf("update", object), func() error { return c.Update(ctx, object, options...) })
		},
		Patch: func(ctx context.Context, c client.WithWatch, object client.Object, patch client.Patch, options ...client.PatchOption) error {
			return p.step(stepOf("patch", object), func() error { return c.Patch(ctx, object, patch, options...) })
		},
		Apply: p.applyStep,
		SubResourcePatch: func(ctx context.Context, c client.Client, resource string, object client.Object, patch client.Patch, options ...client.SubResourcePatchOption) error {
			return p.step(stepOf("patch "+resource, object), func() error { return c.SubResource(resource).Patch(ctx, object, patch, options...) })
		},
		SubResourceApply: func(ctx context.Context, c client.Client, resource string, applied runtime.ApplyConfiguration, options ...client.SubResourceApplyOption) error {
			return p.step(applying("apply "+resource, applied), func() error { return c.SubResource(resource).Apply(ctx, applied, options...) })
		},
	})
}

// live returns an uncached reader. Uncached reads guard actions that must not be repeated, so a fault can be injected at each.
func (p *process) live() client.Reader {
	return interceptor.NewClient(p.store.WithWatch, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
			return p.step(stepOf("read", object), func() error { return c.Get(ctx, key, object, options...) })
		},
	})
}

func (p *process) applyStep(ctx context.Context, c client.WithWatch, applied runtime.ApplyConfiguration, options ...client.ApplyOption) error {
	return p.step(applying("apply", applied), func() error { return c.Apply(ctx, applied, options...) })
}

// applying describes a server-side apply for the failure log.
func applying(verb string, applied runtime.ApplyConfiguration) string {
	if object, ok := applied.(client.Object); ok {
		return stepOf(verb, object)
	}

	return verb
}

// stepOf describes an API request for the failure log.
func stepOf(verb string, object client.Object) string {
	if kind := object.GetObjectKind().GroupVersionKind().Kind; kind != "" {
		return verb + " " + kind
	}

	return fmt.Sprintf("%s %T", verb, object)
}

// metadataCache implements the part of the metadata cache that the reconciler uses.
type metadataCache struct {
	cache.Cache

	reader client.Reader
}

func (c metadataCache) Get(ctx context.Context, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
	return c.reader.Get(ctx, key, object, options...)
}

// step performs an API request, unless a fault kills the manager first.
func (p *process) step(what string, do func() error) error {
	if p.dead {
		return errKilled
	}

	p.life.happen(p, what, false)

	if p.dead {
		return errKilled
	}

	err := do()

	// After a conflict, the next read must see the conflicting write.
	if apierrors.IsConflict(err) {
		p.syncCache()
	}

	p.life.happen(p, what, true)

	if p.dead {
		return errKilled
	}

	return err
}

// kill ends the process. Its state is lost, and its further calls have no effect.
func (p *process) kill() {
	p.dead = true
	p.stop()
	p.Talos.Close()
}

// syncCache brings the cache up to date.
func (p *process) syncCache() {
	p.behind = false

	if p.cache != nil && p.seen == p.store.writes {
		return
	}

	objects, err := p.store.objects(p.life.ctx)
	p.life.must(err)

	p.cache, p.seen = seenAt(objects), p.store.writes
}

// reconcile runs one reconcile, possibly with a stale cache, and returns the requeue delay.
func (p *process) reconcile() time.Duration {
	if p.cache == nil || p.behind || p.life.rng.IntN(3) > 0 {
		p.syncCache()
	}

	result, err := p.Reconcile(p.ctx, ctrl.Request{NamespacedName: lifeKey})

	if tcp := (&controlplanev1.TalosControlPlane{}); p.store.Get(p.life.ctx, lifeKey, tcp) == nil {
		plan := tcp.Status.Plan
		p.life.say("%s: %s %s: %s (%v)", p.name, plan.Action, plan.Reason, plan.Message, err)
	}

	if err != nil && result.IsZero() {
		return retryDelay
	}

	return result.RequeueAfter
}
