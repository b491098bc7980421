// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// DelayManagement has wait run before each of the manager's writes and live reads. A request whose context has ended by
// then is not served.
func (c *Cluster) DelayManagement(wait func(context.Context)) { c.managementDelay.Store(&wait) }

func (c *Cluster) afterDelay(ctx context.Context, request func() error) error {
	if wait := c.managementDelay.Load(); wait != nil {
		if (*wait)(ctx); ctx.Err() != nil {
			return ctx.Err()
		}
	}

	return request()
}

// DelayedAPI returns the management API as DelayManagement affects it.
func (c *Cluster) DelayedAPI() client.WithWatch { return c.withDelayedWrites(c.API) }

func (c *Cluster) withDelayedWrites(api client.WithWatch) client.WithWatch {
	return interceptor.NewClient(api, interceptor.Funcs{
		Create: func(ctx context.Context, api client.WithWatch, object client.Object, options ...client.CreateOption) error {
			return c.afterDelay(ctx, func() error { return api.Create(ctx, object, options...) })
		},
		Update: func(ctx context.Context, api client.WithWatch, object client.Object, options ...client.UpdateOption) error {
			return c.afterDelay(ctx, func() error { return api.Update(ctx, object, options...) })
		},
		Patch: func(ctx context.Context, api client.WithWatch, object client.Object, patch client.Patch, options ...client.PatchOption) error {
			return c.afterDelay(ctx, func() error { return api.Patch(ctx, object, patch, options...) })
		},
	})
}

func (c *Cluster) withDelayedReads(api client.Reader) client.Reader { return delayedReader{api, c} }

type delayedReader struct {
	client.Reader

	c *Cluster
}

func (r delayedReader) Get(ctx context.Context, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
	return r.c.afterDelay(ctx, func() error { return r.Reader.Get(ctx, key, object, options...) })
}
